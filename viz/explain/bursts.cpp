#include "viz/explain/bursts.hpp"

#include "core/json_writer.hpp"
#include "viz/scanner.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <optional>

namespace graftd::viz::explain {

namespace {

// Returns the longest gap within a burst. etcd repeats its warnings about a peer every 5 to 7 s.
// Events in the life of a process must stay apart.
std::int64_t burst_gap_us(Signal signal) {
  const bool is_event = problem_of(signal) == nullptr || signal == Signal::empty_start ||
                        signal == Signal::sealed_start || signal == Signal::sealed;
  // hashicorp/raft logs the progress of a restore every 10 s.
  return (is_event ? 1 : signal == Signal::slow_restore ? 15 : 8) * logformat::us_per_s;
}

// Replaces the words that contain a digit or a path, so that similar messages compare equal.
std::string mask_variable_words(std::string_view message) {
  constexpr std::size_t message_bytes_max = 120;
  message = truncate_utf8(message, 4 * message_bytes_max);
  std::string masked;
  while (!message.empty() && masked.size() < message_bytes_max) {
    const std::string_view word = message.substr(0, message.find(' '));
    message.remove_prefix(std::min(word.size() + 1, message.size()));
    masked += masked.empty() ? "" : " ";
    const bool is_status_code = word.size() <= 4 && masked.ends_with("code: ");
    masked += is_status_code || word.find_first_of("0123456789/") == npos ? word : "*";
  }
  return escape_controls(masked);
}

// Returns the text by which similar lines are grouped: the message and its error.
std::string summarize_message(const Classification& match, const logformat::Line& line) {
  const bool names_unit = line.module.ends_with(".service");
  return mask_variable_words(names_unit ? line.text : line.message) +
         (match.error.empty() ? "" : ": " + mask_variable_words(match.error));
}

// Returns a line for quoting, as valid UTF-8. Of a zap line, only the message and its fields
// remain.
std::string quote_line(std::string_view text) {
  constexpr std::size_t sample_bytes_max = 400;
  if (const std::size_t message = text.find("\"msg\":"); text.starts_with('{') && message != npos) {
    text.remove_prefix(message);
    text.remove_suffix(text.ends_with('}') ? 1 : 0);
    text = text.substr(0, text.find(",\"stacktrace\":"));
  }
  return escape_controls(truncate_utf8(text, sample_bytes_max)) +
         (text.size() > sample_bytes_max ? " ..." : "");
}

// Requires: `series` has at least two bursts.
void join_closest_bursts(std::vector<Burst>& series) {
  const auto gap_before = [](auto burst) { return std::abs(burst->from_us - (burst - 1)->to_us); };
  auto closest = series.begin() + 1;
  for (auto burst = closest; burst != series.end(); ++burst) {
    closest = gap_before(burst) < gap_before(closest) ? burst : closest;
  }
  merge_burst(*(closest - 1), *closest);
  series.erase(closest);
}

}  // namespace

void merge_burst(Burst& burst, const Burst& other) {
  if (burst.from_us == 0 || (other.from_us != 0 && other.from_us < burst.from_us)) {
    burst.from_us = other.from_us;
  }
  burst.to_us = std::max(burst.to_us, other.to_us);
  burst.count += other.count;
  burst.level = std::max(burst.level, other.level);
  if (other.signal == burst.signal && other.worst_us > burst.worst_us) {
    burst.worst_us = other.worst_us;
    burst.sample = other.sample;
    burst.evidence = other.evidence;
    burst.details = other.details;
  }
}

bool BurstCollector::add(logformat::Line& line, const LineOrigin& origin) {
  if (line.time && line.format != logformat::Format::bare &&
      line.format != logformat::Format::kubernetes) {
    record({.signal = Signal::running}, line, origin);
  }
  const std::optional<Classification> match = classify_line(line);
  if (match && match->signal != Signal::routine) {
    record(*match, line, origin);
  }
  return match.has_value();
}

// Returns the series for a line, or null if it does not exist and there is no room for it.
std::vector<Burst>* BurstCollector::find_series(Signal signal,
                                                const LineOrigin& origin,
                                                std::string_view detail) {
  const SeriesKey key(
      signal, origin.writer_key, origin.writer.substr(0, MemberNames::name_bytes_max), detail);
  if (const auto found = series_.find(key); found != series_.end()) {
    return &found->second;
  }
  const std::size_t thirds = signal == Signal::uncataloged ? 1 : detail.empty() ? 3 : 2;
  return series_.size() < series_max / 3 * thirds ? &series_[key] : nullptr;
}

void BurstCollector::record(const Classification& match,
                            logformat::Line& line,
                            const LineOrigin& origin) {
  std::vector<Burst>* series =
      match.signal == Signal::uncataloged
          ? find_series(match.signal, origin, summarize_message(match, line))
          : find_series(match.signal, origin, match.peer);
  const bool is_problem = problem_of(match.signal) != nullptr;
  if (series == nullptr) {
    overflow_ += is_problem ? 1 : 0;
    return;
  }
  if (series->empty() ||
      std::abs(origin.at_us - series->back().to_us) > burst_gap_us(match.signal)) {
    constexpr std::size_t guaranteed_bursts = 4;
    if (series->size() >= (burst_count_ < bursts_max ? bursts_per_series_max : guaranteed_bursts)) {
      join_closest_bursts(*series);
    } else {
      ++burst_count_;
    }
    series->push_back({.signal = match.signal,
                       .level = match.level,
                       .writer_key = origin.writer_key,
                       .writer = std::string(origin.writer.substr(0, MemberNames::name_bytes_max)),
                       .peer = std::string(match.peer),
                       .from_us = origin.at_us});
  }
  Burst& burst = series->back();
  if (is_problem && (burst.count == 0 || match.duration_us > burst.worst_us)) {
    burst.worst_us = match.duration_us;
    burst.message = summarize_message(match, line);
    burst.sample = quote_line(line.text);
    burst.details = quote_line(describe_details(match.signal, line));
    burst.evidence = fmt::format("{}{}", origin.location_prefix, origin.number);
  }
  burst.from_us = std::min(burst.from_us, origin.at_us);
  burst.to_us = std::max(burst.to_us, origin.at_us);
  burst.level = std::max(burst.level, match.level);
  ++burst.count;
}

std::vector<Burst> BurstCollector::bursts() const {
  std::vector<Burst> all;
  for (const auto& [key, series] : series_) {
    all.insert(all.end(), series.begin(), series.end());
  }
  return all;
}

}  // namespace graftd::viz::explain
