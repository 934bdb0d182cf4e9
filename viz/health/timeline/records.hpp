#pragma once

#include "viz/health/diagnosis/finding.hpp"
#include "viz/health/timeline/observation_log.hpp"
#include "viz/health/timeline/timeline.hpp"

#include <cstdint>
#include <deque>
#include <limits>
#include <vector>

namespace graftd::viz::timeline {

// The end of what has not ended. Durations can be added to it.
inline constexpr std::int64_t never_us = std::numeric_limits<std::int64_t>::max() / 2;

// The input of the timeline.
struct Records {
  const ObservationLog& observations;
  const Moments& moments;
  const std::deque<Injection>& injections;          // Oldest first.
  const std::vector<diagnosis::Finding>& findings;  // Worst first.
  std::int64_t election_timeout_us = 0;
  // The moments or faults before this time have been dropped, so its incidents are left out.
  std::int64_t complete_from_us = 0;
  bool is_live = false;  // More input may follow, so what has not ended is in the present tense.
  // The observations and the faults before this time are not read.
  std::int64_t read_from_us = 0;

  // Returns how long the members may take to notice a failure and to report it: an election timer
  // runs for up to two timeouts, and reports are a second apart.
  std::int64_t reaction_us() const { return 2 * election_timeout_us + 1'000'000; }
};

}  // namespace graftd::viz::timeline
