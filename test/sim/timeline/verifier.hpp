#pragma once

#include "test/sim/timeline/leader_faults.hpp"
#include "viz/timeline/timeline.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::sim {

// The ground truth about one elected leader, and about why its predecessor lost leadership.
struct Leadership {
  std::uint64_t term = 0;
  std::string leader;
  std::string previous_leader;  // Empty for the first leader of the run.
  // The faults that affected the previous leader. The timeline may name any of them as the cause.
  LeaderFaults faults;
  bool has_fault_event = false;  // An event announced the fault, so a guess is an error.
  bool is_unobservable = false;  // The events do not reveal the cause, so it may be omitted.
  LeaderFaults plausible;        // Other causes that fit the events; acceptable as a guess.
};

// Compares `timeline` with the true `leaderships` and returns one message per error, or an empty
// vector if the timeline is correct. Every leader and every leader change must be reported exactly
// once, with the right servers and an acceptable cause, and no others may be reported. Adds each
// change that was reported exactly once to `stats`.
std::vector<std::string> verify_timeline(const viz::timeline::Timeline& timeline,
                                         const std::vector<Leadership>& leaderships,
                                         TimelineStats& stats);

}  // namespace graftd::sim
