#include "core/event/recorder.hpp"

#include "core/raft/effects.hpp"

#include <doctest/doctest.h>

// Tests the event recorder: sequence numbers, trace levels, causes and the hybrid logical clock.

namespace graftd::event {

namespace {

Timestamps timestamps_at(std::int64_t us) {
  return {Instant(Duration(us)), WallInstant(Duration(us))};
}

}  // namespace

TEST_CASE("sequence numbers have no gaps when the trace level filters out events") {
  Recorder recorder({"n0"}, {3}, TraceLevel::core);
  raft::Effects out;
  raft::StepContext ctx{timestamps_at(10), out};
  recorder.record(ctx, LeaderSeen{});
  recorder.record(ctx, MessageSend{});
  recorder.record(ctx, LeaderSeen{});
  REQUIRE(out.events.size() == 2);
  CHECK(out.events[0].seq == 1);
  CHECK(out.events[1].seq == 2);
  CHECK(out.events[1].incarnation == Incarnation{3});
}

TEST_CASE("no events are recorded at trace level off") {
  Recorder recorder({"n0"}, {1}, TraceLevel::off);
  raft::Effects out;
  raft::StepContext ctx{timestamps_at(10), out};
  recorder.record(ctx, LeaderSeen{});
  CHECK(out.events.empty());
}

TEST_CASE("the event that begins a step is the cause of the later events of that step") {
  Recorder recorder({"n0"}, {1}, TraceLevel::full);
  raft::Effects out;
  raft::StepContext ctx{timestamps_at(10), out};
  recorder.begin_step();
  recorder.record_as_cause(ctx, MessageReceive{});
  recorder.record(ctx, LeaderSeen{});
  recorder.begin_step();
  recorder.record(ctx, LeaderSeen{});
  CHECK(out.events[0].cause == 0);
  CHECK(out.events[1].cause == 1);
  CHECK(out.events[2].cause == 0);
}

TEST_CASE("the source file of an event is relative to the repository root") {
  Recorder recorder({"n0"}, {1}, TraceLevel::core);
  raft::Effects out;
  raft::StepContext ctx{timestamps_at(10), out};
  recorder.record(ctx, LeaderSeen{});
  CHECK(out.events.at(0).file == "test/core/event/recorder_test.cpp");
}

TEST_CASE("the hybrid clock is monotonic even if the wall clock goes back") {
  Recorder recorder({"n0"}, {1}, TraceLevel::off);
  Hlc last;
  for (const std::int64_t us : {100, 100, 90, 50, 101, 10}) {
    const Hlc now = recorder.advance_clock(timestamps_at(us).wall);
    CHECK(now > last);
    last = now;
  }
}

TEST_CASE("timestamps taken after receiving a message are later than that of the message") {
  Recorder recorder({"n0"}, {1}, TraceLevel::off);
  recorder.merge_clock({5000, 7}, timestamps_at(100).wall);
  CHECK(recorder.advance_clock(timestamps_at(101).wall) > Hlc{5000, 7});
  CHECK(recorder.advance_clock(timestamps_at(6000).wall) == Hlc{6000, 0});
}

}  // namespace graftd::event
