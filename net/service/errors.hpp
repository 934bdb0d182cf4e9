#pragma once

#include "core/kv/request.hpp"

// The errors of both APIs at a member that starts or stops. Clients may retry after them.

namespace graftd::service {

inline kv::Error starting_error() {
  return {kv::ErrorCode::unavailable,
          "this node is starting: it is loading its data or waiting for its cluster; see its log "
          "for details"};
}

inline kv::Error shutdown_error() {
  return {kv::ErrorCode::unavailable, "this server is shutting down; try another endpoint"};
}

}  // namespace graftd::service
