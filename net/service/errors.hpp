#pragma once

#include "core/kv/request.hpp"

#include <string_view>

// The errors of both APIs at a member that starts or stops, and at a watch that needs fragments.
// Clients may retry after them.

namespace graftd::service {

inline kv::Error starting_error() {
  return {kv::ErrorCode::unavailable,
          "this node is starting: it is loading its data or waiting for its cluster; see its log "
          "for details"};
}

// Returns true if `message` is that of starting_error(), to which a member may append details.
inline bool is_starting_error(std::string_view message) {
  return message.starts_with(starting_error().message);
}

inline kv::Error shutdown_error() {
  return {kv::ErrorCode::unavailable, "this server is shutting down; try another endpoint"};
}

// A part of the reason for canceling a watch whose events do not fit in one response. The archiver
// looks for it, because etcd's API has no code for a cancellation.
constexpr std::string_view fragment_advice = "watch with the fragment option";

}  // namespace graftd::service
