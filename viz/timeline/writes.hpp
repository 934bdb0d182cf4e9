#pragma once

#include "viz/timeline/observation.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

namespace graftd::viz::timeline {

// What clients saw of their writes: how many, how quick, and which ones had to wait.
class WriteTracker {
 public:
  struct Stats {
    std::uint64_t count = 0;
    std::int64_t p50_us = 0;
  };

  struct Waits {
    std::int64_t longest_us = 0;
    std::uint64_t unknown = 0;  // nobody knows whether they were carried out
  };

  void observe(const Observation& obs, const ClientWrite& write);

  // Nothing when none is known, or when it is too long ago.
  std::optional<Stats> stats_between(std::int64_t from_us, std::int64_t to_us) const;
  // Of those that were under way at some time between the two.
  std::optional<Waits> waits_between(std::int64_t from_us, std::int64_t to_us) const;

 private:
  // Beyond, the oldest ones are forgotten.
  static constexpr std::size_t seconds_max = 3600;
  static constexpr std::size_t slow_max = 512;
  static constexpr std::int64_t slow_us = 20'000;
  // Each is 1.25 times as long as the one before; the first ends at 16 us.
  static constexpr std::size_t bucket_count = 72;

  struct SecondHistogram {
    std::int64_t begin_us = 0;
    std::array<std::uint32_t, bucket_count> buckets{};
  };

  struct SlowWrite {
    std::int64_t from_us = 0;
    std::int64_t to_us = 0;
    bool unknown = false;
  };

  std::deque<SecondHistogram> seconds_;
  std::deque<SlowWrite> slow_;
  bool evicted_ = false;
};

}  // namespace graftd::viz::timeline
