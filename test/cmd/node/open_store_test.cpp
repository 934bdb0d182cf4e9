#include "cmd/node/cluster/open_store.hpp"

#include <doctest/doctest.h>

#include <chrono>

// Tests the incarnation numbers that a node derives from the clock.

namespace graftd::node {

TEST_CASE("a clock that is centuries off does not exhaust the incarnation numbers") {
  using std::chrono::system_clock;
  const auto incarnation_for = [](std::chrono::hours since_1970) {
    return incarnation_at(system_clock::time_point(since_1970));
  };
  constexpr std::chrono::hours year(8766);
  CHECK(incarnation_for(50 * year) < incarnation_for(51 * year));
  const Incarnation latest = incarnation_for(290 * year);
  CHECK(latest == incarnation_for(291 * year));
  CHECK(latest.value + 1'000'000 < incarnation_max.value);
  CHECK(incarnation_for(-year) == Incarnation{0});
}

}  // namespace graftd::node
