#include "net/histogram.hpp"

#include "core/base/ensure.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace graftd::net {

namespace {

std::size_t bucket_of(std::span<const std::int64_t> bounds_us, Duration elapsed) {
  return static_cast<std::size_t>(
      std::lower_bound(bounds_us.begin(), bounds_us.end(), elapsed.count()) - bounds_us.begin());
}

std::uint64_t nonnegative_us(Duration elapsed) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(elapsed.count(), 0));
}

}  // namespace

void Histogram::observe(Duration elapsed) {
  counts_[bucket_of(bounds_us_, elapsed)].add();
  sum_us_.add(nonnegative_us(elapsed));
}

Histogram::Snapshot Histogram::snapshot() const {
  Snapshot result{.bounds_us = bounds_us_};
  std::ranges::transform(counts_, result.counts.begin(), &Counter::value);
  result.sum_us = sum_us_.value();
  return result;
}

void Histogram::Snapshot::observe(Duration elapsed) {
  ++counts[bucket_of(bounds_us, elapsed)];
  sum_us += nonnegative_us(elapsed);
}

std::uint64_t Histogram::Snapshot::count() const {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

Histogram::Bucket Histogram::Snapshot::bucket(std::size_t index) const {
  const std::size_t bounded = std::min(index, bounds_us.size() - 1);
  return {.min_us = bounded == 0 ? 0 : bounds_us[bounded - 1] + 1, .max_us = bounds_us[bounded]};
}

std::optional<Histogram::Bucket> Histogram::Snapshot::percentile(double percent) const {
  const double rank = std::max(std::ceil(static_cast<double>(count()) * percent / 100), 1.0);
  std::uint64_t cumulative = 0;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    cumulative += counts[i];
    if (cumulative >= static_cast<std::uint64_t>(rank)) {
      return bucket(i);
    }
  }
  return std::nullopt;
}

Histogram::Snapshot& Histogram::Snapshot::operator+=(const Snapshot& other) {
  ensure(other.counts.size() == counts.size(), "only histograms with the same buckets are added");
  for (std::size_t i = 0; i < counts.size(); ++i) {
    counts[i] += other.counts[i];
  }
  sum_us += other.sum_us;
  return *this;
}

Histogram::Snapshot Histogram::Snapshot::since(const Snapshot& earlier) const {
  ensure(earlier.counts.size() == counts.size(),
         "snapshots of one histogram have the same buckets");
  Snapshot difference = *this;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    difference.counts[i] -= earlier.counts[i];
  }
  difference.sum_us -= earlier.sum_us;
  return difference;
}

}  // namespace graftd::net
