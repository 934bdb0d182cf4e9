#pragma once

#include "test/sim/timeline/leader_faults.hpp"
#include "viz/timeline/timeline.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::sim {

// A leader in the simulator's own record.
struct Leadership {
  std::uint64_t term = 0;
  std::string leader;
  std::string previous_leader;  // who led until then; empty: nobody ever
  // What had kept the one before from leading. Of several at the same time each may be the cause.
  LeaderFaults faults;
  bool has_fault_event = false;  // by who did it, so that nobody has to guess
  bool is_unobservable = false;  // the servers told too little for anybody to know it
  LeaderFaults plausible;        // what else fits all that they told; to guess at it is no fault
};

// What the story tells wrongly of who led, and why it changed; nothing when it is as the record has
// it. Each change has to be told once, no other, and by its cause.
std::vector<std::string> verify_timeline(const viz::timeline::Timeline& timeline,
                                         const std::vector<Leadership>& leaderships,
                                         TimelineStats& stats);

}  // namespace graftd::sim
