#pragma once

#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>

namespace graftd::peers {

// The bytes received from and sent to one peer, over all connections since this server started.
// Includes frame headers but not TLS overhead.
struct Traffic {
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
};

// A snapshot of the statistics of this server's peer connections, for metrics.
struct Stats {
  std::map<NodeId, Traffic> traffic;       // For each of the other members.
  std::uint64_t rejected_connections = 0;  // Inbound connections without an accepted handshake.
  // The largest message count and the largest size among the outbound send queues, followed by the
  // limits of a single queue.
  std::size_t queue_messages = 0;
  std::size_t queue_bytes = 0;
  std::size_t queue_messages_max = 0;
  std::size_t queue_bytes_max = 0;
};

}  // namespace graftd::peers
