#pragma once

#include "core/types.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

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

// A latency histogram with fixed buckets from 50 microseconds to 10 seconds. It is meant for hot
// paths, so it neither allocates nor reads a clock. Only one thread may call observe(); any thread
// may call snapshot().
class Histogram {
 public:
  // The inclusive upper bound of each bucket, in microseconds. One more bucket counts all longer
  // durations.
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

  // A copy of a histogram's bucket counts and sum at one point in time.
  struct Snapshot {
    // The number of observations in each bucket (not cumulative). The last bucket has no upper
    // bound.
    std::array<std::uint64_t, upper_bounds_us.size() + 1> counts = {};
    std::uint64_t sum_us = 0;  // The sum of all observed durations, in microseconds.

    // Returns the total number of observations in all buckets.
    std::uint64_t count() const;
    // Adds the counts and the sum of `other`, to combine several histograms.
    Snapshot& operator+=(const Snapshot& other);
  };

  // Records one duration; a negative one counts as zero. Only one thread may call it.
  void observe(Duration elapsed);
  // Returns a copy of the counts and the sum. Any thread may call it, but the copy is not atomic:
  // it may reflect only part of a concurrent observe().
  Snapshot snapshot() const;

 private:
  std::array<Counter, upper_bounds_us.size() + 1> counts_;
  Counter sum_us_;
};

}  // namespace graftd::net
