#pragma once

#include "core/replica/effects.hpp"
#include "core/types.hpp"

#include <functional>

namespace graftd {

// Asks the replica; `done` is called later, on the thread that asks.
using AskReplica = std::function<void(
    Request request, Duration patience, std::function<void(const Answer&)> done)>;

}  // namespace graftd
