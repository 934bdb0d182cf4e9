#include "cmd/cli/logging/recurring_warnings.hpp"

#include <algorithm>
#include <chrono>

namespace graftd::logging {
namespace {

constexpr Duration recurrence_interval_min = std::chrono::seconds(5);
constexpr Duration recurrence_interval_max = std::chrono::minutes(11);
constexpr std::size_t warning_series_max = 256;

}  // namespace

bool RecurringWarnings::Series::is_over(Instant now) const {
  return now - last > recurrence_interval_max ||
         (is_recurring() && now - last > 2 * std::ranges::max(intervals));
}

void RecurringWarnings::add(const Message& message, Instant now) {
  const auto peer = std::ranges::find(message.fields, "peer", &Field::key);
  const std::string key = message.text + (peer == message.fields.end() ? "" : peer->value);
  const std::lock_guard lock(mutex_);
  std::erase_if(series_, [now](const auto& entry) { return entry.second.is_over(now); });
  if (series_.size() >= warning_series_max && !series_.contains(key)) {
    return;
  }
  Series& series = series_.try_emplace(key, Series{{}, now, now}).first->second;
  if (now - series.last >= recurrence_interval_min) {
    series.intervals = {now - series.last, series.intervals[0]};
    series.last = now;
    series.latest = message;
  }
}

std::vector<RecurringWarnings::Warning> RecurringWarnings::list(Instant now) const {
  const std::lock_guard lock(mutex_);
  std::vector<Warning> warnings;
  for (const auto& [key, series] : series_) {
    if (series.is_recurring() && !series.is_over(now)) {
      warnings.push_back({series.latest, series.last - series.first});
    }
  }
  return warnings;
}

// The instance is never destroyed, because threads may log while the process exits.
RecurringWarnings& recurring_warnings() {
  static auto* const instance = new RecurringWarnings();
  return *instance;
}

}  // namespace graftd::logging
