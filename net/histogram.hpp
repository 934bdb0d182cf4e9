#pragma once

#include "core/types.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace graftd::net {

// A number that one thread counts up and any may read. It costs that thread what a plain one does.
class Counter {
 public:
  void add(std::uint64_t amount = 1) { value_.store(value() + amount, std::memory_order_relaxed); }

  std::uint64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::uint64_t> value_ = 0;
};

// How often things took how long, in fixed buckets: made for the hot path, so it neither allocates
// nor looks at a clock. One thread adds, any may read.
class Histogram {
 public:
  // The longest time in each bucket; there is one more for all beyond.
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

  // What was counted up to a moment.
  struct Snapshot {
    std::array<std::uint64_t, upper_bounds_us.size() + 1> counts = {};
    std::uint64_t sum_us = 0;

    std::uint64_t count() const;
    Snapshot& operator+=(const Snapshot& other);
  };

  void observe(Duration elapsed);
  Snapshot snapshot() const;

 private:
  std::array<Counter, upper_bounds_us.size() + 1> counts_;
  Counter sum_us_;
};

}  // namespace graftd::net
