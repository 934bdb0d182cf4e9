#pragma once

#include "viz/diagnosis/finding.hpp"
#include "viz/timeline/timeline.hpp"

#include <cstdint>
#include <vector>

// Links incidents to findings. Raft's own events show that a member exited or could not be reached,
// but rarely why. A finding supplies the reason if three things fit: it is about a member whose
// failure explains the incident, it has evidence from that time, and a problem of its kind can have
// that effect.

namespace graftd::viz::timeline {

// Makes the findings that best explain `incident.symptom` the cause of `incident`. If none fits,
// adds to the explanation which log would settle the cause. `findings` must be sorted worst first.
// `now_us` is taken as the end of an open incident. Call it once per incident.
void attribute_cause(Incident& incident,
                     const std::vector<diagnosis::Finding>& findings,
                     std::int64_t now_us);

// Returns true if an episode of `finding` overlaps the interval from `from_us` to `to_us`.
bool occurred_between(const diagnosis::Finding& finding, std::int64_t from_us, std::int64_t to_us);

}  // namespace graftd::viz::timeline
