#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>

namespace graftd::sim {

// What can end the reign of a leader.
enum class LeaderFault : std::uint8_t {
  killed,
  shutdown,
  paused,
  partitioned,  // from some, so that no majority is left
  slow_disk,
  full_disk,
  removed,
  transfer_requested,
  quorum_down,     // others were down
  quorum_stalled,  // others ran, but stood still or waited for their disks
};

constexpr std::size_t leader_fault_count =
    static_cast<std::size_t>(LeaderFault::quorum_stalled) + 1;

std::string_view name_of(LeaderFault fault);

using LeaderFaults = std::set<LeaderFault>;

// How often a trouble cost a leader, and what the story said.
struct TimelineStats {
  struct CauseStats {
    std::uint32_t changes = 0;  // that had this cause alone
    std::uint32_t proven = 0;
    std::uint32_t likely = 0;
    std::uint32_t unknown = 0;
  };

  std::array<CauseStats, leader_fault_count> causes{};
  std::uint32_t multiple_faults = 0;  // there was more than one trouble at the same time
  std::uint32_t no_fault = 0;         // nothing had been done to the leader

  void merge(const TimelineStats& other);
};

}  // namespace graftd::sim
