#pragma once

#include "cmd/sim/output/event_lines.hpp"
#include "cmd/sim/plan.hpp"
#include "test/sim/timeline/verifier.hpp"
#include "viz/timeline/timeline.hpp"

#include <functional>
#include <string>
#include <vector>

namespace graftd::sim {

// Three to seven healthy servers to which one known thing after another happens; in a part of the
// runs several at the same time.
struct TimelinePlan {
  Plan plan;
  bool emits_fault_events = false;  // by who makes them, as `graftd chaos` does
};

TimelinePlan random_timeline_plan(std::uint64_t seed, Duration length);

// What vizor's story tells of a run, and the simulator's record of the same.
struct TimelineRun {
  std::string violation;  // the run itself failed; empty: it did not
  viz::timeline::Timeline timeline;
  std::vector<Leadership> leaderships;
};

struct TimelineRunOptions {
  std::function<void(const std::string&)> on_trace_line;  // each line of the trace
  EventEmitter::LineCallback on_event_line;               // each event line that the story hears
};

TimelineRun run_timeline(const TimelinePlan& plan, const TimelineRunOptions& run_options = {});

}  // namespace graftd::sim
