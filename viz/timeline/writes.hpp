#pragma once

#include "viz/timeline/observation.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

namespace graftd::viz::timeline {

// Collects the latencies and outcomes of client writes, so that the timeline can report the median
// latency of a healthy period and the delays during an incident. All times are in microseconds.
class WriteTracker {
 public:
  // The number of committed writes in an interval, and their median latency.
  struct Stats {
    std::uint64_t count = 0;
    std::int64_t p50_us = 0;  // Rounded up to the bound of a histogram bucket.
  };

  // A summary of the slow or failed writes that overlapped an interval.
  struct Waits {
    std::int64_t longest_us = 0;  // The highest latency among them.
    std::uint64_t unknown = 0;    // The number of writes whose outcome is unknown.
  };

  // Records one client write. `write` is the body of `obs`, whose time is the start of the write.
  void observe(const Observation& obs, const ClientWrite& write);

  // Returns the count and median latency of the writes that committed between `from_us` and
  // `to_us`; the interval is widened to whole seconds. Returns nullopt if there were none, or if
  // the interval starts before the retained data (the last 3,600 seconds that had writes).
  std::optional<Stats> stats_between(std::int64_t from_us, std::int64_t to_us) const;
  // Summarizes the slow (20 ms or more) or failed writes that were in flight at any time between
  // `from_us` and `to_us`. Returns nullopt if there were none among the last 512 such writes.
  std::optional<Waits> waits_between(std::int64_t from_us, std::int64_t to_us) const;

 private:
  // Above these counts, the oldest histograms and slow writes are evicted.
  static constexpr std::size_t seconds_max = 3600;
  static constexpr std::size_t slow_max = 512;
  static constexpr std::int64_t slow_us = 20'000;
  // The first latency bucket ends at 16 us, and each later bound is 1.25 times the previous one.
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
  bool evicted_ = false;  // A histogram has been evicted from seconds_.
};

}  // namespace graftd::viz::timeline
