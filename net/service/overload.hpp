#pragma once

#include "core/replica/base/options.hpp"
#include "net/clients/client_budget.hpp"

#include <cstddef>
#include <cstdint>

// Derives the limits of the gates that protect a node from overload. docs/reference/limits.md lists
// the main gates with their limits, errors and metrics.
//
// A request passes the gates in this order:
//
//   1. net::ClientBudget bounds what all clients hold, and makes the largest consumer give way.
//   2. RequestScheduler bounds what is in progress at the replica, and lets clients take turns.
//   3. replica::AdmissionControl bounds the replica's pending requests, including forwarded ones.
//   4. replica::WriteThrottle slows writes to the speed of the disks.
//
// The operator sets the limits of the last two, and the memory for clients. The replica cannot tell
// clients apart, so all other limits are chosen to be reached before those of the replica.

namespace graftd::service {

// Returns the default limits of a budget, scaled so that authenticated and anonymous connections
// together hold at most `bytes` of memory. Requires: `bytes` exceeds the anonymous reserve.
net::ClientBudgetOptions budget_for_memory(std::size_t bytes);

// Returns the limits of the client port, for `memory_bytes` of memory and a process that can open
// `open_files_max` files.
net::ClientBudgetOptions client_port_budget(const replica::Options& replica,
                                            std::size_t memory_bytes,
                                            std::size_t open_files_max);

// Returns the limits of the metrics port. It has a small budget of its own, so that its callers
// take nothing from the clients, and so that probes succeed while the clients are at their limits.
net::ClientBudgetOptions metrics_port_budget();

// A lane of the RequestScheduler is full once one of its sums has reached its limit.
struct LaneLimit {
  std::uint64_t requests = 0;
  std::uint64_t bytes = 0;  // Of the requests and their expected responses.
};

struct LaneLimits {
  LaneLimit small;
  LaneLimit medium;
  LaneLimit other;                    // For each of the remaining lanes.
  std::uint64_t value_bytes_max = 0;  // The largest value that a client can write.
};

// Returns the limits of the lanes in front of a replica with the given options.
LaneLimits lane_limits(const replica::Options& replica);

}  // namespace graftd::service
