#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

namespace graftd::viz {

struct TimeOfDay {
  std::chrono::nanoseconds since_midnight{};
  // The value of the last digit: one second if the text has no fraction.
  std::chrono::nanoseconds resolution{};
};

// A date and time as written, before the zone is applied.
struct DateTime {
  std::chrono::year_month_day date{};
  TimeOfDay time;
  std::optional<std::chrono::minutes> utc_offset;  // Empty if the text names no zone.

  // Returns the time since 1970. A time without a zone counts as UTC.
  std::chrono::nanoseconds since_epoch() const;
};

// The consume functions parse a prefix of `text` and remove it. If the prefix does not match, they
// return nullopt and leave `text` unchanged.

// Parses "21:18:06" and an optional fraction after '.' or ','. Digits after the ninth are ignored.
std::optional<TimeOfDay> consume_time_of_day(std::string_view& text);

// Parses RFC 3339 and the variants found in logs: "2026-12-18" or "2026/12/18", 'T' or a space, a
// time of day, and optionally "Z", "+08:00" or "+0800" (or "+08" at the end of the text). The year
// must be from 1700 to 2260, so that the time fits into 64 bits of nanoseconds.
std::optional<DateTime> consume_date_time(std::string_view& text);

// Nanoseconds since 1970. Digits only: 19 are nanoseconds, 16 micro-, 13 milliseconds, 10 seconds.
// Else RFC 3339 with up to nine digits of fraction and "Z", "+08:00" or "+0800". Nothing for
// anything else; times stay as integers, because a string does not sort and a double is not exact.
std::optional<std::int64_t> parse_timestamp(std::string_view text);

}  // namespace graftd::viz
