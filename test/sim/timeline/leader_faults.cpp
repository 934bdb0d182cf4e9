#include "test/sim/timeline/leader_faults.hpp"

namespace graftd::sim {

std::string_view name_of(Trouble trouble) {
  switch (trouble) {
    case Trouble::killed:
      return "killed";
    case Trouble::told_to_end:
      return "told to end";
    case Trouble::stood_still:
      return "stood still";
    case Trouble::cut_off:
      return "cut off";
    case Trouble::slow_disk:
      return "slow disk";
    case Trouble::full_disk:
      return "full disk";
    case Trouble::removed:
      return "removed";
    case Trouble::asked_to_hand_over:
      return "asked to hand over";
    case Trouble::too_few_left:
      return "too few left";
    case Trouble::too_few_awake:
      return "too few awake";
  }
  return "";
}

void StoryCounts::merge(const StoryCounts& other) {
  for (std::size_t i = 0; i < causes.size(); ++i) {
    causes[i].changes += other.causes[i].changes;
    causes[i].proved += other.causes[i].proved;
    causes[i].likely += other.causes[i].likely;
    causes[i].unknown += other.causes[i].unknown;
  }
  several += other.several;
  none += other.none;
}

}  // namespace graftd::sim
