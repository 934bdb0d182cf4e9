#pragma once

#include "test/sim/timeline/leader_faults.hpp"
#include "viz/timeline/timeline.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::sim {

// A leader in the simulator's own record.
struct Reigned {
  std::uint64_t term = 0;
  std::string leader;
  std::string before;  // who led until then; empty: nobody ever
  // What had kept the one before from leading. Of several at the same time each may be the cause.
  Troubles troubles;
  bool is_told = false;    // by who did it, so that nobody has to guess
  bool is_hidden = false;  // the servers told too little for anybody to know it
  Troubles plausible;      // what else fits all that they told; to guess at it is no fault
};

// What the story tells wrongly of who led, and why it changed; nothing when it is as the record has
// it. Each change has to be told once, no other, and by its cause.
std::vector<std::string> judge(const viz::story::Story& story,
                               const std::vector<Reigned>& record,
                               StoryCounts& counts);

}  // namespace graftd::sim
