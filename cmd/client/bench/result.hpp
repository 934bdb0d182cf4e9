#pragma once

#include "core/base/types.hpp"
#include "net/histogram.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::bench {

// The latencies of one kind of request. Percentiles are overestimated by at most 0.8%.
class Latencies {
 public:
  Latencies();

  // Records one latency. A negative value counts as 0.
  void add(Duration latency);

  std::uint64_t count() const { return histogram_.count(); }

  // Returns the mean of the recorded latencies, or 0 if there are none.
  Duration mean() const;

  // Returns the largest recorded latency, or 0 if there is none.
  Duration max() const { return max_; }

  // Returns the smallest latency that at least `percent` percent of the samples do not exceed,
  // rounded up to its bucket's bound but never above max(). Returns 0 if there are no samples.
  // Requires: 0 <= percent <= 100.
  Duration percentile(double percent) const;

 private:
  net::Histogram::Snapshot histogram_;
  Duration max_ = Duration(0);
};

// The measurements of one run of `graftd client bench`. They exclude the warm-up unless noted.
struct Result {
  Latencies writes;                                          // Latencies of successful writes.
  Latencies reads;                                           // Latencies of successful reads.
  std::map<std::string, std::uint64_t, std::less<>> errors;  // Counts by error label.
  Duration elapsed = Duration(0);                            // The length of the measured period.
  Duration longest_gap = Duration(0);  // The longest time without a successful request.
  // With a fixed rate, the scheduled requests that were never sent because all connections were
  // busy. Includes the warm-up.
  std::uint64_t not_sent = 0;
  // The numbers of the keys that the run, including the warm-up, may have written, in order.
  std::vector<std::uint64_t> written_keys;
  bool any_succeeded = false;  // A request succeeded, possibly during the warm-up.

  // Returns the number of successful reads and writes in the measured period.
  std::uint64_t successes() const { return writes.count() + reads.count(); }

  // Returns the number of failed requests in the measured period: the sum of `errors`.
  std::uint64_t failures() const;
};

// Formats `result` for the terminal: a table of throughput and latency percentiles, followed by the
// longest time without a successful request and the error counts.
std::string to_text(const Result& result);
// Formats `result` as one line of JSON with a trailing newline:
// {"seconds":...,"writes":{"count":...,"per_second":...,"p50_us":...},...}
std::string to_json(const Result& result);

}  // namespace graftd::bench
