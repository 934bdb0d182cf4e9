#pragma once

#include "core/types.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::bench {

// How long things took, in buckets that are at most 1/128 as wide as their values (after
// HdrHistogram): constant memory, and percentiles at most 0.8 % too high.
class LatencyHistogram {
 public:
  void add(Duration latency);

  std::uint64_t count() const { return count_; }

  Duration mean() const;

  Duration max() const { return max_; }

  // The shortest time that at least `percent` of all did not exceed; 0 without any. 0 <= percent
  // <= 100.
  Duration percentile(double percent) const;

 private:
  static constexpr std::size_t values_bits = 40;  // of microseconds: 12 days
  static constexpr std::size_t exact_bits = 8;    // below, each microsecond has its bucket
  static constexpr std::size_t bucket_count =
      (1U << exact_bits) + (values_bits - exact_bits) * (1U << (exact_bits - 1));

  static std::size_t bucket_index(std::uint64_t value);
  static std::uint64_t bucket_upper_bound(std::size_t bucket);

  std::array<std::uint64_t, bucket_count> counts_ = {};
  std::uint64_t count_ = 0;
  std::uint64_t sum_ = 0;
  Duration max_ = Duration(0);
};

// What a run of `graftd client bench` measured, after warming up.
struct Result {
  LatencyHistogram writes;  // of those that succeeded
  LatencyHistogram reads;
  std::map<std::string, std::uint64_t, std::less<>> errors;  // by class
  Duration elapsed = Duration(0);
  Duration longest_gap = Duration(0);       // the longest time in which nothing succeeded
  std::uint64_t not_sent = 0;               // with a rate: due, but no connection was free in time
  std::vector<std::uint64_t> written_keys;  // numbers of keys that may be there now
  bool any_succeeded = false;               // something succeeded, if only while warming up

  std::uint64_t successes() const { return writes.count() + reads.count(); }

  std::uint64_t failures() const;
};

std::string to_text(const Result& result);
// One line: {"seconds":..,"writes":{"count":..,"per_second":..,"p50_us":..},...}
std::string to_json(const Result& result);

}  // namespace graftd::bench
