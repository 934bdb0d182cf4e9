#include "viz/logformat/log_time.hpp"

#include "core/ascii.hpp"
#include "core/timestamp.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstdlib>

namespace graftd::viz::logformat {

namespace {

constexpr std::int64_t us_per_day = 86'400 * us_per_s;

// Returns nullopt if the date is invalid, or too early or too late for a log line.
std::optional<LogTime> to_log_time(const DateTime& parsed) {
  const int year = static_cast<int>(parsed.date.year());
  if (year < 1970 || year > 2200 || !parsed.date.ok()) {
    return std::nullopt;
  }
  return LogTime{
      .us = std::chrono::floor<std::chrono::microseconds>(parsed.since_epoch()).count(),
      .resolution_us = std::chrono::ceil<std::chrono::microseconds>(parsed.time.resolution).count(),
      .has_zone = parsed.utc_offset.has_value()};
}

std::optional<double> consume_number(std::string_view& text) {
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || !std::isfinite(value)) {
    return std::nullopt;
  }
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return value;
}

struct Unit {
  std::string_view name;
  double us = 0;
};

}  // namespace

std::optional<LogTime> consume_time(std::string_view& text) {
  std::string_view rest = text;
  const std::optional<DateTime> parsed = consume_date_time(rest);
  const std::optional<LogTime> log_time = parsed ? to_log_time(*parsed) : std::nullopt;
  if (log_time) {
    text = rest;
  }
  return log_time;
}

std::optional<LogTime> consume_yearless_time(std::string_view& text, std::int64_t now_us) {
  constexpr std::string_view months = "JanFebMarAprMayJunJulAugSepOctNovDec";
  constexpr std::size_t size = 15;
  if (text.size() < size || text[3] != ' ' || text[6] != ' ') {
    return std::nullopt;
  }
  const std::size_t month = months.find(text.substr(0, 3));
  const char tens = text[4] == ' ' ? '0' : text[4];
  std::string_view rest = text.substr(7);
  const std::optional<TimeOfDay> time = consume_time_of_day(rest);
  if (month == std::string_view::npos || month % 3 != 0 || !is_digit(tens) || !is_digit(text[5]) ||
      !time) {
    return std::nullopt;
  }
  const int day = (tens - '0') * 10 + (text[5] - '0');
  const std::chrono::sys_days today{std::chrono::days(now_us / us_per_day)};
  const int year = static_cast<int>(std::chrono::year_month_day(today).year());
  // Going back four years finds a leap year for February 29.
  for (const int candidate_year : {year, year - 1, year - 2, year - 3, year - 4}) {
    const auto date = std::chrono::year(candidate_year) / (static_cast<int>(month / 3) + 1) / day;
    const auto log_time = to_log_time({.date = date, .time = *time, .utc_offset = std::nullopt});
    if (log_time && log_time->us <= now_us + us_per_day) {
      text = rest;
      return log_time;
    }
  }
  return std::nullopt;
}

std::optional<LogTime> parse_epoch_time(std::string_view text) {
  if (const auto ns = parse_timestamp(text); ns && text.find('.') == std::string_view::npos) {
    return LogTime{.us = *ns / 1000, .has_zone = true};
  }
  const auto seconds = consume_number(text);
  constexpr double seconds_max = 7'258'118'400;  // The beginning of the year 2200.
  if (!seconds || !text.empty() || *seconds < 0 || *seconds > seconds_max) {
    return std::nullopt;
  }
  return LogTime{.us = std::llround(*seconds * us_per_s), .has_zone = true};
}

std::optional<std::int64_t> parse_duration_us(std::string_view text) {
  constexpr std::array<Unit, 7> units = {{{"ns", 0.001},
                                          {"µs", 1},
                                          {"us", 1},
                                          {"ms", 1000},
                                          {"s", us_per_s},
                                          {"m", 60.0 * us_per_s},
                                          {"h", 3600.0 * us_per_s}}};
  constexpr double us_max = 1e15;
  double total_us = 0;
  bool has_component = false;
  while (!text.empty()) {
    const auto value = consume_number(text);
    const auto unit = std::find_if(units.begin(), units.end(), [&](const Unit& candidate) {
      return text.starts_with(candidate.name);
    });
    if (!value || (unit == units.end() && (has_component || !text.empty()))) {
      return std::nullopt;
    }
    total_us += *value * (unit == units.end() ? us_per_s : unit->us);
    text.remove_prefix(unit == units.end() ? 0 : unit->name.size());
    has_component = true;
  }
  if (!has_component || std::abs(total_us) > us_max) {
    return std::nullopt;
  }
  return std::llround(total_us);
}

std::optional<LogTime> reconcile_times(const std::optional<LogTime>& inner,
                                       const std::optional<LogTime>& outer) {
  if (!inner || !outer) {
    return inner ? inner : outer;
  }
  constexpr std::int64_t quarter_hour_us = 900 * us_per_s;
  // Between the program and the envelope's writer.
  constexpr std::int64_t delay_max_us = 30 * us_per_s;
  LogTime log_time = *inner;
  const std::int64_t difference_us = outer->us - inner->us;
  const std::int64_t zone_offset_us =
      std::llround(static_cast<double>(difference_us) / static_cast<double>(quarter_hour_us)) *
      quarter_hour_us;
  if (!inner->has_zone && std::abs(difference_us - zone_offset_us) < delay_max_us &&
      std::abs(zone_offset_us) <= us_per_day) {
    log_time.us += zone_offset_us;
    log_time.has_zone = outer->has_zone;
    if (log_time.is_coarse() && !outer->is_coarse() && outer->us >= log_time.us &&
        outer->us < log_time.us + log_time.resolution_us) {
      return LogTime{
          .us = outer->us, .resolution_us = outer->resolution_us, .has_zone = outer->has_zone};
    }
  }
  return log_time;
}

}  // namespace graftd::viz::logformat
