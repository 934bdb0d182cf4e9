#include "net/histogram.hpp"

#include <algorithm>
#include <numeric>

namespace graftd::net {

void Histogram::observe(Duration elapsed) {
  const std::int64_t us = std::max<std::int64_t>(elapsed.count(), 0);
  const auto* const bound = std::lower_bound(upper_bounds_us.begin(), upper_bounds_us.end(), us);
  counts_[static_cast<std::size_t>(bound - upper_bounds_us.begin())].add();
  sum_us_.add(static_cast<std::uint64_t>(us));
}

Histogram::Snapshot Histogram::snapshot() const {
  Snapshot result;
  for (std::size_t i = 0; i < counts_.size(); ++i) {
    result.counts[i] = counts_[i].value();
  }
  result.sum_us = sum_us_.value();
  return result;
}

std::uint64_t Histogram::Snapshot::count() const {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

Histogram::Snapshot& Histogram::Snapshot::operator+=(const Snapshot& other) {
  for (std::size_t i = 0; i < counts.size(); ++i) {
    counts[i] += other.counts[i];
  }
  sum_us += other.sum_us;
  return *this;
}

}  // namespace graftd::net
