#pragma once

#include "viz/explain/catalog.hpp"
#include "viz/explain/line_classifier.hpp"
#include "viz/explain/member_names.hpp"
#include "viz/logformat/envelope.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace graftd::viz::explain {

// The lines of one member that have the same signal and peer and follow each other closely. Times
// are in microseconds since the Unix epoch, and 0 if the log has no timestamps.
struct Burst {
  Signal signal = Signal::uncataloged;
  LineLevel level = LineLevel::none;  // The highest level of the lines.
  MemberKey writer_key = 0;           // See LineOrigin.
  std::string writer;                 // Empty if unknown.
  std::string peer;                   // Empty if the lines name none.
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  std::uint64_t count = 0;
  std::int64_t worst_us = 0;  // The longest duration that a line reports.
  std::string message;        // The message, with '*' for the words that vary.
  std::string sample;         // The line with `worst_us`, or else the first line.
  std::string evidence;       // The location of `sample`.
  std::string details{};      // The result of describe_details() for `sample`.
};

// Adds the times and counts of `other` to `burst`, and takes its sample if that is worse.
void merge_burst(Burst& burst, const Burst& other);

// Where and when a line was written.
struct LineOrigin {
  std::string_view writer;   // The name of the pod, host or file.
  MemberKey writer_key = 0;  // Identifies the writer more precisely; 0 if not known.
  std::int64_t at_us = 0;
  // The two parts of the line's location, such as "node0.log:" and 17.
  std::string_view location_prefix;
  std::uint64_t number = 0;
};

// Condenses any number of log lines into a bounded number of bursts. Not thread-safe.
class BurstCollector {
 public:
  // Maximum number of series, which are combinations of writer, signal, and peer or message.
  // Uncataloged messages and peers can each take a third, so that they cannot displace the rest.
  static constexpr std::size_t series_max = 1536;
  // Beyond either limit, a series joins its two closest bursts to make room for a new one.
  static constexpr std::size_t bursts_per_series_max = 256;
  static constexpr std::size_t bursts_max = 4096;

  // Classifies and records `line`. Returns true if it is in the catalog or is a warning or error.
  bool add(logformat::Line& line, const LineOrigin& origin);

  // Returns all bursts, in no particular order.
  std::vector<Burst> bursts() const;

  // Returns the number of classified lines that were not recorded because of series_max.
  std::uint64_t overflow() const { return overflow_; }

 private:
  using SeriesKey = std::tuple<Signal, MemberKey, std::string, std::string>;

  std::vector<Burst>* find_series(Signal signal, const LineOrigin& origin, std::string_view detail);
  void record(const Classification& match, logformat::Line& line, const LineOrigin& origin);

  std::map<SeriesKey, std::vector<Burst>> series_;
  std::size_t burst_count_ = 0;
  std::uint64_t overflow_ = 0;
};

}  // namespace graftd::viz::explain
