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

// -1 when there is none.
int number_at(std::string_view text, std::size_t at, std::size_t digits) {
  if (at + digits > text.size()) {
    return -1;
  }
  int value = 0;
  for (std::size_t i = at; i < at + digits; ++i) {
    if (!is_digit(text[i])) {
      return -1;
    }
    value = value * 10 + (text[i] - '0');
  }
  return value;
}

std::optional<std::int64_t> day_us(int year, int month, int day) {
  const std::chrono::year_month_day date{std::chrono::year(year),
                                         std::chrono::month(static_cast<unsigned>(month)),
                                         std::chrono::day(static_cast<unsigned>(day))};
  if (year < 1970 || year > 2200 || !date.ok()) {
    return std::nullopt;
  }
  return std::chrono::sys_days(date).time_since_epoch().count() * us_per_day;
}

// "21:18:06"
std::optional<std::int64_t> clock_us(std::string_view text, std::size_t at) {
  const int hour = number_at(text, at, 2);
  const int minute = number_at(text, at + 3, 2);
  const int second = number_at(text, at + 6, 2);
  if (hour < 0 || hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 60 ||
      text[at + 2] != ':' || text[at + 5] != ':') {
    return std::nullopt;
  }
  return (std::int64_t{hour} * 3600 + minute * 60 + second) * us_per_s;
}

// Digits behind the seconds, if there are any.
void take_fraction(std::string_view& text, Moment& moment) {
  if (text.size() < 2 || (text[0] != '.' && text[0] != ',') || !is_digit(text[1])) {
    return;
  }
  text.remove_prefix(1);
  while (!text.empty() && is_digit(text.front())) {
    moment.unit_us /= 10;
    moment.us += (text.front() - '0') * moment.unit_us;
    text.remove_prefix(1);
  }
  moment.unit_us = std::max<std::int64_t>(moment.unit_us, 1);
}

// "Z", "+08:00" or "+0800".
void take_zone(std::string_view& text, Moment& moment) {
  if (text.starts_with('Z')) {
    text.remove_prefix(1);
    moment.zoned = true;
    return;
  }
  if (!text.starts_with('+') && !text.starts_with('-')) {
    return;
  }
  const bool colon = text.size() > 3 && text[3] == ':';
  const int hours = number_at(text, 1, 2);
  const int minutes = number_at(text, colon ? 4 : 3, 2);
  if (hours < 0 || minutes < 0) {
    return;
  }
  const std::int64_t east_us = (std::int64_t{hours} * 3600 + minutes * 60) * us_per_s;
  moment.us -= text.front() == '+' ? east_us : -east_us;
  moment.zoned = true;
  text.remove_prefix(colon ? 6 : 5);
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
  constexpr std::size_t size = 19;
  if (text.size() < size || !is_digit(text[0]) || (text[4] != '-' && text[4] != '/') ||
      text[7] != text[4] || (text[10] != 'T' && text[10] != ' ')) {
    return std::nullopt;
  }
  const auto day = day_us(number_at(text, 0, 4), number_at(text, 5, 2), number_at(text, 8, 2));
  const auto clock = clock_us(text, 11);
  if (!day || !clock) {
    return std::nullopt;
  }
  Moment moment{.us = *day + *clock, .unit_us = us_per_s};
  text.remove_prefix(size);
  take_fraction(text, moment);
  take_zone(text, moment);
  return moment;
}

std::optional<Moment> take_yearless_time(std::string_view& text, std::int64_t now_us) {
  constexpr std::string_view months = "JanFebMarAprMayJunJulAugSepOctNovDec";
  constexpr std::size_t size = 15;
  if (text.size() < size || text[3] != ' ' || text[6] != ' ') {
    return std::nullopt;
  }
  const std::size_t month = months.find(text.substr(0, 3));
  const int day = text[4] == ' ' ? number_at(text, 5, 1) : number_at(text, 4, 2);
  const auto clock = clock_us(text, 7);
  if (month == std::string_view::npos || month % 3 != 0 || !clock) {
    return std::nullopt;
  }
  const std::chrono::sys_days today{std::chrono::days(now_us / us_per_day)};
  const int year = static_cast<int>(std::chrono::year_month_day(today).year());
  for (const int each : {year, year - 1, year - 2, year - 3, year - 4}) {  // for a 29 February
    const auto begin = day_us(each, static_cast<int>(month / 3) + 1, day);
    if (begin && *begin + *clock <= now_us + us_per_day) {
      Moment moment{.us = *begin + *clock, .unit_us = us_per_s};
      text.remove_prefix(size);
      take_fraction(text, moment);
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
