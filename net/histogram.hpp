#pragma once

#include "core/base/types.hpp"

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace graftd::net {

// A monotonic counter that only one thread may increment and any thread may read. With a single
// writer, add() needs no atomic read-modify-write and costs as much as a plain increment.
class Counter {
 public:
  // Increases the counter by `amount`. Only one thread may call it.
  void add(std::uint64_t amount = 1) { value_.store(value() + amount, std::memory_order_relaxed); }

  // Returns the current count. Any thread may call it.
  std::uint64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::uint64_t> value_ = 0;
};

// Returns `count` bucket bounds in microseconds, each twice the previous one.
template <std::size_t count>
constexpr std::array<std::int64_t, count> doubling_bounds_us(std::int64_t first_us) {
  std::array<std::int64_t, count> bounds{};
  for (std::size_t i = 0; i < count; ++i) {
    bounds[i] = first_us << i;
  }
  return bounds;
}

// Returns the bounds of buckets that divide each power of two below 2^`bits` microseconds into
// `steps` equal parts, as HdrHistogram does. A bucket is thus at most 1/`steps` as wide as its
// values, and the values below 2 * `steps` have a bucket each.
template <std::size_t steps, std::size_t bits>
constexpr auto log_linear_bounds_us() {
  static_assert(std::has_single_bit(steps));
  std::array<std::int64_t, steps*(bits + 1 - std::size_t{std::countr_zero(steps)})> bounds{};
  for (std::size_t i = 1; i < bounds.size(); ++i) {
    const std::size_t doublings = i < steps ? 0 : i / steps - 1;
    bounds[i] = bounds[i - 1] + (std::int64_t{1} << doublings);
  }
  return bounds;
}

// A latency histogram with fixed buckets, by default from 50 microseconds to 10 seconds. Only one
// thread may call observe(), which is meant for hot paths and neither allocates nor reads a clock.
// Any thread may take a Snapshot, which has the arithmetic.
class Histogram {
 public:
  // The inclusive upper bound of each default bucket, in microseconds. One more bucket counts all
  // longer durations.
  static constexpr std::array<std::int64_t, 17> upper_bounds_us = {50,
                                                                   100,
                                                                   200,
                                                                   500,
                                                                   1'000,
                                                                   2'000,
                                                                   5'000,
                                                                   10'000,
                                                                   20'000,
                                                                   50'000,
                                                                   100'000,
                                                                   200'000,
                                                                   500'000,
                                                                   1'000'000,
                                                                   2'000'000,
                                                                   5'000'000,
                                                                   10'000'000};

  // The shortest and the longest duration that a bucket counts.
  struct Bucket {
    std::int64_t min_us = 0;
    std::int64_t max_us = 0;

    std::int64_t midpoint_us() const { return (min_us + max_us + 1) / 2; }
  };

  // A copy of a histogram's bucket counts and sum at one point in time. Not thread-safe.
  struct Snapshot {
    std::span<const std::int64_t> bounds_us = upper_bounds_us;
    // The number of observations in each bucket (not cumulative). The last bucket is unbounded.
    std::vector<std::uint64_t> counts = std::vector<std::uint64_t>(bounds_us.size() + 1);
    std::uint64_t sum_us = 0;  // The sum of all observed durations, in microseconds.

    // Records one duration, for a histogram that no other thread reads.
    void observe(Duration elapsed);
    // Returns the total number of observations in all buckets.
    std::uint64_t count() const;
    // Returns the range of `counts[index]`. The unbounded bucket has that of the one before it.
    Bucket bucket(std::size_t index) const;
    // Returns the bucket of the shortest duration that at least `percent` percent of the
    // observations do not exceed, or nullopt if there are none. Requires: 0 <= percent <= 100.
    std::optional<Bucket> percentile(double percent) const;
    // Adds the counts and the sum of `other`, which must have the same bounds.
    Snapshot& operator+=(const Snapshot& other);
    // Returns the observations that were made after `earlier`, a snapshot of the same histogram.
    Snapshot since(const Snapshot& earlier) const;
  };

  Histogram() = default;

  // Creates a histogram with the ascending `bounds_us`, which must have static storage duration.
  explicit Histogram(std::span<const std::int64_t> bounds_us) : bounds_us_(bounds_us) {}

  // Records one duration; a negative one counts as zero. Only one thread may call it.
  void observe(Duration elapsed);
  // Returns a copy of the counts and the sum. Any thread may call it, but the copy is not atomic:
  // it may reflect only part of a concurrent observe().
  Snapshot snapshot() const;

 private:
  std::span<const std::int64_t> bounds_us_ = upper_bounds_us;
  std::vector<Counter> counts_ = std::vector<Counter>(bounds_us_.size() + 1);
  Counter sum_us_;
};

}  // namespace graftd::net
