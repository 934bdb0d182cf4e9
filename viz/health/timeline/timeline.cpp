#include "viz/health/timeline/timeline.hpp"

#include <algorithm>

namespace graftd::viz::timeline {

void Timeline::keep_newest(std::size_t count) {
  if (incidents.size() <= count) {
    return;
  }
  incidents.resize(count);
  const std::int64_t from_us = incidents.empty() ? now.at_us : incidents.back().from_us;
  const auto first = static_cast<std::ptrdiff_t>(moment_index_at(moments, from_us - 1));
  moments.erase(moments.begin(), moments.begin() + first);
  std::erase_if(leaders, [&](const LeadershipPeriod& period) { return period.to_us < from_us; });
  const std::int64_t led_us =
      leaders.empty() ? from_us : std::min(from_us, leaders.front().from_us);
  std::erase_if(healthy_periods,
                [&](const HealthyPeriod& period) { return period.to_us < led_us; });
}

std::size_t moment_index_at(const Moments& moments, std::int64_t at_us) {
  const auto later = std::ranges::upper_bound(
      moments, at_us, {}, [](const auto& moment) { return moment->mark.at_us; });
  return later == moments.begin() ? 0 : static_cast<std::size_t>(later - moments.begin()) - 1;
}

std::string to_text(const Text& text) {
  std::string out;
  for (const TextSpan& span : text) {
    out += span.text;
  }
  return out;
}

}  // namespace graftd::viz::timeline
