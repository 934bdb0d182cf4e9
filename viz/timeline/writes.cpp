#include "viz/timeline/writes.hpp"

#include <algorithm>

namespace graftd::viz::timeline {

namespace {

constexpr double first_bucket_us = 16;
constexpr double bucket_growth = 1.25;

}  // namespace

void WriteTracker::observe(const Observation& obs, const ClientWrite& write) {
  const std::int64_t duration_us = std::max<std::int64_t>(0, write.duration_us);
  const std::int64_t end_us = obs.when.from_us + duration_us;
  const bool committed = write.outcome == ClientWrite::Outcome::committed;
  if (duration_us >= slow_us || !committed) {
    slow_.push_back({.from_us = obs.when.from_us,
                     .to_us = end_us,
                     .unknown = write.outcome == ClientWrite::Outcome::unknown});
    if (slow_.size() > slow_max) {
      slow_.pop_front();
    }
  }
  if (!committed) {
    return;
  }
  // Writes arrive almost in order. A late one is counted in the newest histogram.
  if (seconds_.empty() || seconds_.back().begin_us + second <= end_us) {
    seconds_.push_back({.begin_us = end_us - end_us % second});
  }
  if (seconds_.size() > seconds_max) {
    seconds_.pop_front();
    evicted_ = true;
  }
  std::size_t bucket = 0;
  for (double bound_us = first_bucket_us;
       bound_us < static_cast<double>(duration_us) && bucket + 1 < bucket_count;
       bound_us *= bucket_growth) {
    ++bucket;
  }
  ++seconds_.back().buckets.at(bucket);
}

std::optional<WriteTracker::Stats> WriteTracker::stats_between(std::int64_t from_us,
                                                               std::int64_t to_us) const {
  if (seconds_.empty() || (evicted_ && from_us < seconds_.front().begin_us)) {
    return std::nullopt;
  }
  std::array<std::uint64_t, bucket_count> buckets{};
  Stats stats;
  for (const SecondHistogram& histogram : seconds_) {
    if (histogram.begin_us + second <= from_us || histogram.begin_us >= to_us) {
      continue;
    }
    for (std::size_t i = 0; i < bucket_count; ++i) {
      buckets.at(i) += histogram.buckets.at(i);
      stats.count += histogram.buckets.at(i);
    }
  }
  if (stats.count == 0) {
    return std::nullopt;
  }
  double bound_us = first_bucket_us;
  std::uint64_t cumulative = 0;
  for (const std::uint64_t count : buckets) {
    cumulative += count;
    if (2 * cumulative >= stats.count) {
      break;
    }
    bound_us *= bucket_growth;
  }
  stats.p50_us = static_cast<std::int64_t>(bound_us);
  return stats;
}

std::optional<WriteTracker::Waits> WriteTracker::waits_between(std::int64_t from_us,
                                                               std::int64_t to_us) const {
  std::optional<Waits> waits;
  for (const SlowWrite& write : slow_) {
    if (write.to_us < from_us || write.from_us > to_us) {
      continue;
    }
    waits = waits.value_or(Waits{});
    waits->longest_us = std::max(waits->longest_us, write.to_us - write.from_us);
    waits->unknown += write.unknown ? 1U : 0U;
  }
  return waits;
}

}  // namespace graftd::viz::timeline
