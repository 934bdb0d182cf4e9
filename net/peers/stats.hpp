#pragma once

#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>

namespace graftd::peers {

// Bytes that came from one peer and went to it, on all streams with it since this server's start.
struct Traffic {
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
};

// What people who watch a server want to know of its links.
struct Stats {
  std::map<NodeId, Traffic> traffic;       // of the other members
  std::uint64_t rejected_connections = 0;  // connections that never became a link
  // What waits for the peer that has most, and the limits of each.
  std::size_t queue_messages = 0;
  std::size_t queue_bytes = 0;
  std::size_t queue_messages_max = 0;
  std::size_t queue_bytes_max = 0;
};

}  // namespace graftd::peers
