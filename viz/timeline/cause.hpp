#pragma once

#include "viz/timeline/activity.hpp"
#include "viz/timeline/raw_incident.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::viz::timeline {

struct Cause {
  enum class Kind : std::uint8_t {
    unknown,
    shutdown,
    transferred,
    removed,
    failed,  // its process ended by itself
    quorum_lost,
    stepped_down,  // by a majority, and it is not known of all why
    stopped,
    slow_disk,
    full_disk,
    paused,
    partitioned,
    deposed,  // another had begun a later term
  };
  Kind kind = Kind::unknown;
  bool likely = false;  // it fits and nothing speaks against it; else it is proved
  TimeRange since;      // when the member did not serve any more
  std::vector<std::string> evidence;
  std::int64_t duration_us = 0;     // it stood still, or its disk took so long
  std::int64_t uncertainty_us = 0;  // or by so much less
  std::string detail;               // why it failed, or by what it was ordered
  std::string successor;            // who deposed it, or to whom it handed over
};

// Why `member` went away or did not lead any more: the first cause that fits the signs, by when
// they began. "Unknown" is a good answer.
Cause find_cause(const RawIncident& raw,
                 const std::string& member,
                 const Cluster& cluster,
                 const ActivityTracker& activity);

}  // namespace graftd::viz::timeline
