#include "viz/logformat/log_time.hpp"

#include "core/ascii.hpp"
#include "viz/timestamp.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstdlib>

namespace graftd::viz::foreign {

namespace {

constexpr std::int64_t us_per_day = 86'400 * us_per_s;

// Returns nullopt if the date is invalid, or too early or too late for a log line.
std::optional<Moment> to_moment(const DateTime& parsed) {
  const int year = static_cast<int>(parsed.date.year());
  if (year < 1970 || year > 2200 || !parsed.date.ok()) {
    return std::nullopt;
  }
  return Moment{
      .us = std::chrono::floor<std::chrono::microseconds>(parsed.since_epoch()).count(),
      .unit_us = std::chrono::ceil<std::chrono::microseconds>(parsed.time.resolution).count(),
      .zoned = parsed.utc_offset.has_value()};
}

std::optional<double> take_number(std::string_view& text) {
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

std::optional<Moment> take_time(std::string_view& text) {
  std::string_view rest = text;
  const std::optional<DateTime> parsed = consume_date_time(rest);
  const std::optional<Moment> moment = parsed ? to_moment(*parsed) : std::nullopt;
  if (moment) {
    text = rest;
  }
  return moment;
}

std::optional<Moment> take_yearless_time(std::string_view& text, std::int64_t now_us) {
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
  for (const int each : {year, year - 1, year - 2, year - 3, year - 4}) {  // for a 29 February
    const auto date = std::chrono::year(each) / (static_cast<int>(month / 3) + 1) / day;
    const auto moment = to_moment({.date = date, .time = *time, .utc_offset = std::nullopt});
    if (moment && moment->us <= now_us + us_per_day) {
      text = rest;
      return moment;
    }
  }
  return std::nullopt;
}

std::optional<Moment> read_epoch(std::string_view text) {
  if (const auto ns = parse_timestamp(text); ns && text.find('.') == std::string_view::npos) {
    return Moment{.us = *ns / 1000, .zoned = true};
  }
  const auto seconds = take_number(text);
  constexpr double seconds_max = 7'258'118'400;  // in the year 2200
  if (!seconds || !text.empty() || *seconds < 0 || *seconds > seconds_max) {
    return std::nullopt;
  }
  return Moment{.us = std::llround(*seconds * us_per_s), .zoned = true};
}

std::optional<std::int64_t> read_duration(std::string_view text) {
  constexpr std::array<Unit, 7> units = {{{"ns", 0.001},
                                          {"µs", 1},
                                          {"us", 1},
                                          {"ms", 1000},
                                          {"s", us_per_s},
                                          {"m", 60.0 * us_per_s},
                                          {"h", 3600.0 * us_per_s}}};
  constexpr double us_max = 1e15;
  double sum = 0;
  bool any = false;
  while (!text.empty()) {
    const auto value = take_number(text);
    const auto unit = std::find_if(
        units.begin(), units.end(), [&](const Unit& it) { return text.starts_with(it.name); });
    if (!value || (unit == units.end() && (any || !text.empty()))) {
      return std::nullopt;
    }
    sum += *value * (unit == units.end() ? us_per_s : unit->us);
    text.remove_prefix(unit == units.end() ? 0 : unit->name.size());
    any = true;
  }
  if (!any || std::abs(sum) > us_max) {
    return std::nullopt;
  }
  return std::llround(sum);
}

std::optional<Moment> reconcile(const std::optional<Moment>& own,
                                const std::optional<Moment>& outer) {
  if (!own || !outer) {
    return own ? own : outer;
  }
  constexpr std::int64_t quarter_us = 900 * us_per_s;
  constexpr std::int64_t delay_us = 30 * us_per_s;  // from the program to who wrapped it
  Moment moment = *own;
  const std::int64_t apart = outer->us - own->us;
  const std::int64_t zone =
      std::llround(static_cast<double>(apart) / static_cast<double>(quarter_us)) * quarter_us;
  if (!own->zoned && std::abs(apart - zone) < delay_us && std::abs(zone) <= us_per_day) {
    moment.us += zone;
    moment.zoned = outer->zoned;
    if (moment.is_coarse() && !outer->is_coarse() && outer->us >= moment.us &&
        outer->us < moment.us + moment.unit_us) {
      return Moment{.us = outer->us, .unit_us = outer->unit_us, .zoned = outer->zoned};
    }
  }
  return moment;
}

}  // namespace graftd::viz::foreign
