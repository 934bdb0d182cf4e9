#pragma once

#include "test/sim/checked/plan.hpp"
#include "test/sim/timeline/verifier.hpp"
#include "viz/sim/event_lines.hpp"
#include "viz/timeline/timeline.hpp"

#include <functional>
#include <string>
#include <vector>

// Tests vizor's incident timeline (viz/timeline) against simulated runs, where the true cause of
// every leader change is known.
//
// The timeline infers from events which server led and why leadership changed. run_timeline()
// simulates a cluster under faults and feeds its events to the timeline builder. Independently, it
// samples the simulator's state to record what really happened. verify_timeline() then requires
// that every leader change is reported exactly once, with the right servers and a true cause.
//
// The events do not always determine the cause: a paused leader can look like a partitioned one.
// The record of each change therefore also lists the plausible causes, which the timeline may give
// as a guess but not as a fact.
//
//   timeline_plan.cpp   derives a cluster and its faults from a seed
//   links.hpp           simulates the connection notifications of net/peers
//   ground_truth.hpp    records the faults that really affected each server
//   leader_faults.hpp   the kinds of faults, and statistics about them
//   claim.hpp           parses the title of an incident
//   verifier.hpp        compares the timeline with the ground truth
//   main.cpp            the program graftd_timeline_sim
//
// Only leadership periods and incidents about leader changes are verified. The network is fast and
// loses messages only during partitions, and all events reach the timeline.

namespace graftd::sim {

// The parameters of one timeline test: a cluster of three to seven voters, and faults of the kinds
// that the timeline can name.
struct TimelinePlan {
  Plan plan;
  // Injected faults are announced by events, as by `graftd chaos`.
  bool emits_fault_events = false;
};

// Returns the plan that `seed` determines, with faults for `length` of simulated time. In most
// plans the faults occur one at a time; in the others they may overlap.
TimelinePlan random_timeline_plan(std::uint64_t seed, Duration length);

// The result of run_timeline(): vizor's timeline of a run, and the ground truth to compare it with.
struct TimelineRun {
  std::string violation;  // The simulator invariant that the run violated; empty if none.
  viz::timeline::Timeline timeline;
  std::vector<Leadership> leaderships;  // The true leaders, oldest first.
};

// Optional callbacks for observing a run of run_timeline().
struct TimelineRunOptions {
  std::function<void(const std::string&)> on_trace_line;  // Receives the simulator's trace.
  EventEmitter::LineCallback on_event_line;  // Receives each event that is fed to the timeline.
};

// Simulates `plan`, lets the cluster recover, and returns the timeline and the true leaders. Does
// not compare them; see verify_timeline(). An invariant violation ends the run early and is
// returned in TimelineRun::violation.
TimelineRun run_timeline(const TimelinePlan& plan, const TimelineRunOptions& run_options = {});

}  // namespace graftd::sim
