#include "net/health/thresholds.hpp"

namespace graftd::health {

bool is_running_out(const LimitUse& use) {
  const std::int64_t minutes =
      use.is_bytes ? threshold::size_full_in_minutes : threshold::count_full_in_minutes;
  return use.full_seconds >= threshold::full_seconds ||
         (use.growth_per_minute > 0 && use.used + minutes * use.growth_per_minute >= use.limit);
}

}  // namespace graftd::health
