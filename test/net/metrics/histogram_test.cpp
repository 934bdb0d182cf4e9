#include "net/histogram.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstdint>

// Tests the buckets, differences and percentiles of a histogram.

namespace graftd::net {

TEST_CASE("log-linear buckets hold one value each at first, and then divide each power of two") {
  constexpr std::array<std::int64_t, 16> bounds_us = {
      0, 1, 2, 3, 4, 5, 6, 7, 9, 11, 13, 15, 19, 23, 27, 31};
  CHECK(log_linear_bounds_us<4, 5>() == bounds_us);
}

TEST_CASE("a percentile is the bucket of the duration with that rank") {
  static constexpr auto bounds_us = doubling_bounds_us<3>(10);
  Histogram histogram(bounds_us);
  CHECK_FALSE(histogram.snapshot().percentile(50));
  for (const std::int64_t us : {-1, 10, 11, 1000}) {
    histogram.observe(Duration(us));
  }
  const Histogram::Snapshot snapshot = histogram.snapshot();
  CHECK(snapshot.percentile(0).value().min_us == 0);
  CHECK(snapshot.percentile(50).value().max_us == 10);
  CHECK(snapshot.percentile(51).value().min_us == 11);
  CHECK(snapshot.percentile(75).value().midpoint_us() == 16);
  CHECK(snapshot.percentile(100).value().max_us == 40);
}

TEST_CASE("the difference of two snapshots has only the durations between them") {
  Histogram histogram;
  histogram.observe(Duration(5000));
  const Histogram::Snapshot earlier = histogram.snapshot();
  histogram.observe(Duration(70));
  const Histogram::Snapshot recent = histogram.snapshot().since(earlier);
  CHECK(recent.count() == 1);
  CHECK(recent.sum_us == 70);
  CHECK(recent.percentile(100).value().max_us == 100);
}

}  // namespace graftd::net
