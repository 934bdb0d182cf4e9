#pragma once

#include "core/replica/effects.hpp"
#include "core/types.hpp"

#include <functional>

namespace graftd::api {

// Asks the replica; `done` is called later, on the thread that asks.
using SubmitFunction =
    std::function<void(kv::Request request,
                       Duration timeout,
                       std::function<void(const replica::ClientResponse&)> done)>;

}  // namespace graftd::api
