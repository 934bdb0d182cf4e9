#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>

namespace graftd::sim {

// What can end the reign of a leader.
enum class Trouble : std::uint8_t {
  killed,
  told_to_end,
  stood_still,
  cut_off,  // from some, so that no majority is left
  slow_disk,
  full_disk,
  removed,
  asked_to_hand_over,
  too_few_left,   // others were down
  too_few_awake,  // others ran, but stood still or waited for their disks
};

constexpr std::size_t troubles = static_cast<std::size_t>(Trouble::too_few_awake) + 1;

std::string_view name_of(Trouble trouble);

using Troubles = std::set<Trouble>;

// How often a trouble cost a leader, and what the story said.
struct StoryCounts {
  struct Cause {
    std::uint32_t changes = 0;  // that had this cause alone
    std::uint32_t proved = 0;
    std::uint32_t likely = 0;
    std::uint32_t unknown = 0;
  };

  std::array<Cause, troubles> causes{};
  std::uint32_t several = 0;  // there was more than one trouble at the same time
  std::uint32_t none = 0;     // nothing had been done to the leader

  void merge(const StoryCounts& other);
};

}  // namespace graftd::sim
