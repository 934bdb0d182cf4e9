#pragma once

#include "core/kv/request.hpp"
#include "core/replica/base/errors.hpp"

#include <string_view>

// The errors of both APIs at a member that stops, and at a watch that needs fragments.
// Clients may retry after them.

namespace graftd::service {

inline kv::Error shutdown_error() { return replica::unavailable_error(ServiceState::stopping); }

// A part of the reason for canceling a watch whose events do not fit in one response. The archiver
// looks for it, because etcd's API has no code for a cancellation.
constexpr std::string_view fragment_advice = "watch with the fragment option";

}  // namespace graftd::service
