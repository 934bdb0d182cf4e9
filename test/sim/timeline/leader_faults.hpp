#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>

namespace graftd::sim {

// A condition that can cause a leader to lose leadership.
enum class LeaderFault : std::uint8_t {
  killed,    // The process exited without emitting its stop event.
  shutdown,  // A clean shutdown was requested.
  paused,
  partitioned,  // Separated from so many voters that no quorum remains.
  slow_disk,
  full_disk,
  removed,             // Not a voter in the current configuration.
  transfer_requested,  // A leadership transfer was requested or in progress.
  quorum_down,         // No quorum remains because voters are down.
  quorum_stalled,      // No quorum remains because running voters are paused or blocked on disk.
};

// The number of LeaderFault enumerators.
constexpr std::size_t leader_fault_count =
    static_cast<std::size_t>(LeaderFault::quorum_stalled) + 1;

// Returns the fault's label for test output.
std::string_view name_of(LeaderFault fault);

using LeaderFaults = std::set<LeaderFault>;

// Counts leader changes by their true cause and by the certainty with which the timeline explained
// them.
struct TimelineStats {
  // The leader changes that had one particular fault as their only possible cause.
  struct CauseStats {
    std::uint32_t changes = 0;  // The sum of the three counts below.
    std::uint32_t proven = 0;   // The timeline stated a cause as a fact.
    std::uint32_t likely = 0;   // The timeline marked its cause as likely.
    std::uint32_t unknown = 0;  // The timeline named no cause.
  };

  std::array<CauseStats, leader_fault_count> causes{};  // Indexed by LeaderFault.
  std::uint32_t multiple_faults = 0;  // Changes at which several faults overlapped.
  std::uint32_t no_fault = 0;         // Changes at which no fault affected the leader.

  // Adds the counts of `other` to this object.
  void merge(const TimelineStats& other);
};

}  // namespace graftd::sim
