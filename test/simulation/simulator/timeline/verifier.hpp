#pragma once

#include "test/simulation/simulator/timeline/ground_truth.hpp"
#include "viz/health/timeline/timeline.hpp"

#include <string>
#include <vector>

// Compares the structured fields of a timeline with the ground truth. Both functions return one
// message per false or missing claim.

namespace graftd::sim {

// Checks the timeline of a finished run, after the cluster has recovered:
//
//   * Every leader is reported exactly once, and no other.
//   * A cause, a kind and a member's state are true. An incident need not have a cause.
//   * Each announced fault is one incident, from its start until the cluster has recovered.
//   * An outage lists the announced faults that were active when it began.
//   * No write was both sent and acknowledged within an outage.
std::vector<std::string> verify_timeline(const viz::timeline::Timeline& timeline,
                                         const GroundTruth& truth,
                                         TimelineStats& stats);

// Checks the timeline of a run in progress: the incident of each active fault is open, and no write
// succeeds during an outage.
std::vector<std::string> verify_live_timeline(const viz::timeline::Timeline& timeline,
                                              const GroundTruth& truth);

// Returns `incident` and its steps as text, with simulated times.
std::string describe(const viz::timeline::Incident& incident);

}  // namespace graftd::sim
