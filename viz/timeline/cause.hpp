#pragma once

#include "viz/diagnosis/finding.hpp"
#include "viz/timeline/activity.hpp"
#include "viz/timeline/raw_incident.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::viz::timeline {

using diagnosis::CauseCode;

// The diagnosed reason why a member became unavailable or lost leadership, with the supporting
// evidence. Produced by find_cause().
struct Cause {
  CauseCode kind = CauseCode::unknown;
  bool likely = false;  // True if the cause only fits the evidence; false if it is proven.
  TimeRange since;      // When the member stopped serving.
  // The Observation::evidence references that support the cause.
  std::vector<std::string> evidence;
  std::int64_t duration_us = 0;     // The length of the pause; 0 if unknown.
  std::int64_t uncertainty_us = 0;  // The true duration may be shorter by up to this much.
  std::string detail;     // The exit error, or the kind of the injected fault; may be empty.
  std::string successor;  // The member that deposed the leader or was the target of its transfer.
  Exited::Request request = Exited::Request::stop;  // For CauseCode::shutdown.
};

// Determines why `member` became unavailable or lost leadership in the incident `raw`. Tries a
// fixed list of rules, roughly from direct evidence to inference, and returns the first match.
// Returns CauseCode::unknown rather than guessing if no rule matches.
Cause find_cause(const RawIncident& raw,
                 const std::string& member,
                 const Cluster& cluster,
                 const ActivityTracker& activity);

}  // namespace graftd::viz::timeline
