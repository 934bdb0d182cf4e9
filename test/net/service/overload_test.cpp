#include "net/service/overload.hpp"

#include <doctest/doctest.h>

// Tests how the limits of the gates follow the operator's settings.

namespace graftd::service {

TEST_CASE("the budget with its reserve stays below the replica's limits") {
  replica::Options replica;
  replica.pending_requests_max = 1000;
  const net::ClientBudgetOptions budget = client_port_budget(replica, 512 << 20, 1 << 20);
  CHECK(budget.limits.requests == 751);
  CHECK(budget.limits.request_bytes == (48 << 20) + 1);
}

TEST_CASE("the anonymous reserve is a part of the memory for clients") {
  const net::ClientBudgetOptions budget = budget_for_memory(32 << 20);
  CHECK(budget.limits.memory == 28 << 20);
  CHECK(budget.anonymous_limits.memory == 4 << 20);
}

TEST_CASE("the lanes grow with the replica's limits, and never shrink") {
  replica::Options replica;
  replica.pending_requests_max = 16;
  replica.pending_bytes_max = 128 << 20;
  const LaneLimits lanes = lane_limits(replica);
  CHECK(lanes.small.requests == 1024);
  CHECK(lanes.medium.requests == 512);
  CHECK(lanes.other.bytes == 10 << 20);
}

}  // namespace graftd::service
