#pragma once

#include "viz/health/diagnosis/verdict.hpp"
#include "viz/health/timeline/records.hpp"
#include "viz/health/timeline/timeline.hpp"

#include <cstddef>
#include <cstdint>

namespace graftd::viz::timeline {

inline constexpr std::size_t members_max = 16;     // Former members are dropped first.
inline constexpr std::size_t incidents_max = 200;  // The newest incidents are kept.
inline constexpr std::size_t steps_max = 40;       // The middle steps are replaced by a count.

// Returns the timeline as of `now_us`, when `verdict` holds, with its newest `count` incidents. For
// a recording, pass the time and the verdict of its end; its summary counts only the incidents that
// were built. The records from before those incidents are not read, so they cost no time.
Timeline build_timeline(const Records& records,
                        const diagnosis::Verdict& verdict,
                        std::int64_t now_us,
                        std::size_t count);

}  // namespace graftd::viz::timeline
