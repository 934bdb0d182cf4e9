#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

// Parses the timestamps and durations in log lines. A timestamp may have any number of fractional
// digits, and may lack a time zone or a year.

namespace graftd::viz::logformat {

// Microseconds per second.
inline constexpr std::int64_t us_per_s = 1'000'000;

// The timestamp of a log line, with its precision.
struct LogTime {
  std::int64_t us = 0;  // Microseconds since the Unix epoch. A time without a zone is read as UTC.
  std::int64_t resolution_us = 1;  // The true time is in [us, us + resolution_us).
  bool has_zone = false;           // True if the time zone is known, so that `us` is really UTC.

  // Returns true if the timestamp has only whole seconds.
  bool is_coarse() const { return resolution_us >= us_per_s; }
};

// Parses a date and time at the start of `text` and advances `text` past it. Accepts RFC 3339 and
// its variants in logs, such as "2026-12-18T21:18:06.912Z" and "2026/12/18 21:18:09". Returns
// nullopt, and leaves `text` unchanged, if there is no valid time in the years 1970 to 2200.
std::optional<LogTime> consume_time(std::string_view& text);
// Parses a syslog timestamp such as "Dec 18 21:18:06" at the start of `text` and advances `text`
// past it. Chooses the latest year in which the time is at most one day after `now_us`
// (microseconds since the Unix epoch). Returns nullopt, and leaves `text` unchanged, if there is no
// such timestamp.
std::optional<LogTime> consume_yearless_time(std::string_view& text, std::int64_t now_us);
// Parses all of `text` as a time since the Unix epoch. An integer with 13, 16 or 19 digits is in
// milliseconds, microseconds or nanoseconds, respectively; any other number, such as
// "1526587299.0737681", is in seconds. Returns nullopt if the text is invalid or out of range.
std::optional<LogTime> parse_epoch_time(std::string_view text);

// Parses all of `text` as a Go duration, such as "1.6s", "1m2.5s", "350.2ms" or "12µs", and returns
// it in microseconds. A number without a unit is in seconds. Returns nullopt if the text is empty,
// invalid or out of range.
std::optional<std::int64_t> parse_duration_us(std::string_view text);

// Chooses the time of a log line from its own timestamp, `inner`, and the one that a wrapper such
// as Docker added, `outer`. If either is nullopt, returns the other. Otherwise returns `inner`,
// with two refinements that apply only if `inner` has no time zone. First, a difference from
// `outer` of about a multiple of 15 minutes is taken for a zone offset and removed. Second, if
// `inner` has only whole seconds and `outer` lies within that second, `outer` is returned.
std::optional<LogTime> reconcile_times(const std::optional<LogTime>& inner,
                                       const std::optional<LogTime>& outer);

}  // namespace graftd::viz::logformat
