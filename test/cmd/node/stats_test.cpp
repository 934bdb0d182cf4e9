#include "cmd/node/stats.hpp"

#include <doctest/doctest.h>

#include <chrono>

// Tests StallDetector, which detects that the node's process was not running for some time.

namespace graftd::node {

TEST_CASE("a stall is reported once, and only when a tick is long overdue") {
  using std::chrono::milliseconds;
  const auto at = [](int ms) { return Instant(milliseconds(ms)); };
  StallDetector detector;
  CHECK_FALSE(detector.on_activity(at(5000)));  // No tick is scheduled.
  detector.on_tick_scheduled(at(7000));
  CHECK_FALSE(detector.on_activity(at(7499)));  // The node was idle, and the tick is barely late.
  CHECK_FALSE(detector.on_activity(at(8000)));  // The tick is late, but the node was running.
  CHECK(detector.on_activity(at(9000)) == Duration(milliseconds(1000)));
  CHECK_FALSE(detector.on_activity(at(20000)));
  CHECK(detector.last_activity() == at(20000));
}

}  // namespace graftd::node
