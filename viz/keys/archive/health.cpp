#include "viz/keys/archive/health.hpp"

#include "core/time/duration.hpp"
#include "store/archive/archiver_state.hpp"
#include "store/archive/disk_space.hpp"
#include "store/archive/verify.hpp"

#include <fmt/format.h>

#include <optional>

namespace graftd::viz::archive {
namespace {

using store::archive::Condition;

std::optional<std::string> find_obstacle_to_restore(store::archive::Archive& archive) {
  if (archive.is_backup()) {
    return std::nullopt;  // Opening it has verified it.
  }
  if (archive.spans().back().bases.empty()) {
    return "the newest changes have no base yet, or files are missing; if that lasts, see the "
           "archiver's log";
  }
  return find_damage(archive, archive.find({}), store::archive::Check::sizes);
}

// An archiver that starts on a full disk cannot leave a report there.
std::string describe_staleness(const store::archive::Archive& archive, Duration lag) {
  if (lag < Duration{}) {
    return fmt::format("the archive ends {} in the future; check the clocks",
                       describe_duration(-lag));
  }
  const bool is_full = store::archive::measure_disk(archive.path()).available_bytes == 0;
  return fmt::format(
      "the archive is stale, because it ends {} ago{}; check that the archiver and any copying "
      "run, and see their logs",
      describe_duration(lag),
      is_full ? ", and its disk is full" : "");
}

}  // namespace

Health check_health(store::archive::Archive& archive, WallInstant now, Duration lag_max) {
  Health health{.lag = now - archive.spans().back().back().time};
  auto conditions = store::archive::load_archiver_state(archive.path()).conditions;
  if (const std::optional<std::string> obstacle = find_obstacle_to_restore(archive)) {
    conditions[Condition::damaged] = *obstacle;
  }
  health.is_restorable = !conditions.contains(Condition::damaged);
  for (const auto& [condition, clause] : conditions) {
    if (condition == Condition::paused || condition == Condition::damaged) {
      health.problems.push_back(clause);
    } else {
      health.warnings.push_back(clause);
    }
  }
  health.is_stale = std::chrono::abs(health.lag) > lag_max;
  if (health.is_stale) {
    health.problems.push_back(describe_staleness(archive, health.lag));
  }
  return health;
}

}  // namespace graftd::viz::archive
