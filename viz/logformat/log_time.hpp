#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

// Times as log lines tell them: with any number of digits, and with or without a zone and a year.

namespace graftd::viz::logformat {

inline constexpr std::int64_t us_per_s = 1'000'000;

struct LogTime {
  std::int64_t us = 0;             // since 1970; without a zone: as if it were UTC
  std::int64_t resolution_us = 1;  // it stands for all from `us` on, up to here
  bool has_zone = false;

  bool is_coarse() const { return resolution_us >= us_per_s; }
};

// "2026-12-18T21:18:06.912Z", "2026/12/18 21:18:09" and what lies between them, from the front of
// `text`. That stays as it is when there is none.
std::optional<LogTime> consume_time(std::string_view& text);
// "Dec 18 21:18:06": of the last year in which that was before `now_us`.
std::optional<LogTime> consume_yearless_time(std::string_view& text, std::int64_t now_us);
// Since 1970: "1526587299.0737681" in seconds; digits only in whatever unit fits.
std::optional<LogTime> parse_epoch_time(std::string_view text);

// "1.6s", "1m2.5s", "350.2ms", "12µs", in µs; a plain number is of seconds.
std::optional<std::int64_t> parse_duration_us(std::string_view text);

// What a line's own time and that of its wrapping say together. The own one is when it happened,
// but for the zone: some programs write local time and do not say so.
std::optional<LogTime> reconcile_times(const std::optional<LogTime>& inner,
                                       const std::optional<LogTime>& outer);

}  // namespace graftd::viz::logformat
