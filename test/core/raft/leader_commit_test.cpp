#include "core/raft/leader_commit.hpp"

#include <doctest/doctest.h>

#include <chrono>

// Tests how a follower tracks the commit index that its leader reported recently.

using namespace graftd::raft;
using namespace graftd;
using namespace std::chrono_literals;

TEST_CASE("the recent commit index is the one that the leader reported a period ago") {
  LeaderCommitTracker tracker;
  CHECK_FALSE(tracker.recent_commit());
  const auto observe = [&](Duration at, std::uint64_t index) {
    tracker.observe(Instant(at), {index}, 500ms);
    return tracker.recent_commit()->value;
  };
  CHECK(observe(10s, 100) == 100);
  CHECK(observe(10s + 100ms, 120) == 100);
  CHECK(observe(10s + 500ms, 200) == 100);
  CHECK(observe(10s + 900ms, 280) == 100);
  CHECK(observe(11s, 300) == 200);
  CHECK(observe(11s + 500ms, 400) == 300);
}

TEST_CASE("after a long silence the recent commit index is the latest one reported") {
  LeaderCommitTracker tracker;
  tracker.observe(Instant(1s), {100}, 500ms);
  tracker.observe(Instant(1min), {9000}, 500ms);
  CHECK(tracker.recent_commit() == Index{9000});
}
