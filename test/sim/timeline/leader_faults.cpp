#include "test/sim/timeline/leader_faults.hpp"

namespace graftd::sim {

std::string_view name_of(LeaderFault fault) {
  switch (fault) {
    case LeaderFault::killed:
      return "killed";
    case LeaderFault::shutdown:
      return "clean shutdown";
    case LeaderFault::paused:
      return "paused";
    case LeaderFault::partitioned:
      return "partitioned";
    case LeaderFault::slow_disk:
      return "slow disk";
    case LeaderFault::full_disk:
      return "full disk";
    case LeaderFault::removed:
      return "removed";
    case LeaderFault::transfer_requested:
      return "leadership transfer";
    case LeaderFault::quorum_down:
      return "quorum down";
    case LeaderFault::quorum_stalled:
      return "quorum stalled";
  }
  return "";
}

void TimelineStats::merge(const TimelineStats& other) {
  for (std::size_t i = 0; i < causes.size(); ++i) {
    causes[i].changes += other.causes[i].changes;
    causes[i].proven += other.causes[i].proven;
    causes[i].likely += other.causes[i].likely;
    causes[i].unknown += other.causes[i].unknown;
  }
  multiple_faults += other.multiple_faults;
  no_fault += other.no_fault;
}

}  // namespace graftd::sim
