#include "net/service/overload.hpp"

#include "net/http/fd_limit.hpp"

#include <algorithm>

namespace graftd::service {

namespace {

// The shares of the lanes, in sixty-fourths of the replica's limits on pending requests. By default
// that is 2, 3 and 5 MiB. A lane for scans thus holds 20 pages, or two unpaged results.
constexpr std::uint64_t whole_share = 64;
constexpr LaneLimits lane_shares{.small = {.requests = 8, .bytes = 2},
                                 .medium = {.requests = 4, .bytes = 3},
                                 .other = {.requests = 4, .bytes = 5}};

// The leader also holds the writes that followers forward. It has room for this many members whose
// three lanes for writes are full. Beyond that, or while one user has filled them and others get in
// beside it, it may reject writes with `busy`. Large writes are not counted as requests, because a
// few dozen of them fill their lane.
constexpr std::uint64_t saturated_members_max = 5;
static_assert(saturated_members_max *
                  (lane_shares.small.bytes + lane_shares.medium.bytes + lane_shares.other.bytes) <
              whole_share);
static_assert(saturated_members_max * (lane_shares.small.requests + lane_shares.medium.requests) <
              whole_share);

}  // namespace

net::ClientBudgetOptions budget_for_memory(std::size_t bytes) {
  constexpr std::size_t bytes_per_stream = 2 << 10;
  net::ClientBudgetOptions budget;
  const std::size_t memory = bytes - budget.anonymous_limits.memory;
  budget.limits.memory = memory;
  budget.limits.streams = memory / bytes_per_stream;
  budget.limits.watches = budget.limits.streams;
  return budget;
}

net::ClientBudgetOptions client_port_budget(const replica::Options& replica,
                                            std::size_t memory_bytes,
                                            std::size_t open_files_max) {
  // The budget with its reserve stays below the replica's limits, which leaves room for the node's
  // own requests.
  constexpr std::size_t parts = net::ClientBudget::reserve_divisor;
  const auto without_reserve = [](std::uint64_t limit) { return limit * (parts - 1) / parts + 1; };
  net::ClientBudgetOptions budget = budget_for_memory(memory_bytes);
  budget.limits.requests = without_reserve(replica.pending_requests_max);
  budget.limits.request_bytes = without_reserve(replica.pending_bytes_max);
  http::fit_to_fd_limit(budget, open_files_max);
  return budget;
}

net::ClientBudgetOptions metrics_port_budget() {
  net::ClientBudgetOptions budget = budget_for_memory(32 << 20);
  budget.requires_credentials = [] { return true; };  // The oldest connection yields to a new one.
  budget.anonymous_limits.connections = 32;
  return budget;
}

// The lanes never shrink below their default size. With lower limits, the budget makes clients give
// way before a lane is full.
LaneLimits lane_limits(const replica::Options& replica) {
  const replica::Options defaults;
  const std::uint64_t requests =
      std::max(replica.pending_requests_max, defaults.pending_requests_max);
  const std::uint64_t bytes = std::max(replica.pending_bytes_max, defaults.pending_bytes_max);
  const auto limit_for = [&](LaneLimit share) {
    return LaneLimit{requests * share.requests / whole_share, bytes / whole_share * share.bytes};
  };
  return {limit_for(lane_shares.small),
          limit_for(lane_shares.medium),
          limit_for(lane_shares.other),
          replica.request_bytes_max};
}

}  // namespace graftd::service
