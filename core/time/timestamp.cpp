#include "core/time/timestamp.hpp"

#include "core/text/ascii.hpp"
#include "core/text/number.hpp"

#include <algorithm>
#include <chrono>
#include <limits>

namespace graftd {
namespace {

constexpr std::int64_t ns_per_s = 1'000'000'000;

// Returns `count` units in nanoseconds, or nullopt on overflow. Requires: `count` is not negative.
std::optional<std::int64_t> scale_to_ns(std::int64_t count, std::int64_t ns_per_unit) {
  if (count > std::numeric_limits<std::int64_t>::max() / ns_per_unit) {
    return std::nullopt;
  }
  return count * ns_per_unit;
}

std::optional<std::int64_t> parse_epoch_digits(std::string_view text) {
  const auto value = parse_number<std::int64_t>(text);
  if (!value) {
    return std::nullopt;
  }
  switch (text.size()) {
    case 19:
      return *value;
    case 16:
      return scale_to_ns(*value, 1'000);
    case 13:
      return scale_to_ns(*value, 1'000'000);
    case 10:
      return scale_to_ns(*value, ns_per_s);
    default:
      return std::nullopt;
  }
}

// Returns the number that the `count` characters at `pos` form, or -1 unless all of them are
// digits.
int digits_at(std::string_view text, std::size_t pos, std::size_t count) {
  if (pos + count > text.size()) {
    return -1;
  }
  const auto value = parse_number<std::uint16_t>(text.substr(pos, count));
  return value ? *value : -1;
}

std::optional<std::chrono::minutes> consume_utc_offset(std::string_view& text) {
  if (text.starts_with('Z') || text.starts_with('z')) {
    text.remove_prefix(1);
    return std::chrono::minutes(0);
  }
  if (!text.starts_with('+') && !text.starts_with('-')) {
    return std::nullopt;
  }
  const std::size_t minutes_pos = text.size() > 3 && text[3] == ':' ? 4 : 3;
  const int hours = digits_at(text, 1, 2);
  const int minutes = text.size() == minutes_pos ? 0 : digits_at(text, minutes_pos, 2);
  if (hours < 0 || hours > 23 || minutes < 0 || minutes > 59) {
    return std::nullopt;
  }
  const int sign = text.front() == '-' ? -1 : 1;
  text.remove_prefix(std::min(minutes_pos + 2, text.size()));
  return std::chrono::minutes(sign * (hours * 60 + minutes));
}

std::optional<std::int64_t> parse_rfc3339(std::string_view text) {
  std::string_view rest = text;
  const std::optional<DateTime> parsed = consume_date_time(rest);
  if (!parsed || !rest.empty() || !parsed->utc_offset || text[4] != '-') {
    return std::nullopt;
  }
  return parsed->since_epoch().count();
}

}  // namespace

std::chrono::nanoseconds DateTime::since_epoch() const {
  return std::chrono::sys_days(date).time_since_epoch() + time.since_midnight -
         utc_offset.value_or(std::chrono::minutes(0));
}

std::optional<TimeOfDay> consume_time_of_day(std::string_view& text) {
  const int hour = digits_at(text, 0, 2);
  const int minute = digits_at(text, 3, 2);
  const int second = digits_at(text, 6, 2);  // 60 is a leap second.
  if (hour < 0 || hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 60 ||
      text[2] != ':' || text[5] != ':') {
    return std::nullopt;
  }
  text.remove_prefix(8);
  TimeOfDay time{.since_midnight = std::chrono::seconds(hour * 3600 + minute * 60 + second),
                 .resolution = std::chrono::seconds(1)};
  if (text.size() >= 2 && (text[0] == '.' || text[0] == ',') && is_digit(text[1])) {
    for (text.remove_prefix(1); !text.empty() && is_digit(text.front()); text.remove_prefix(1)) {
      time.resolution /= 10;
      time.since_midnight += (text.front() - '0') * time.resolution;
    }
    time.resolution = std::max(time.resolution, std::chrono::nanoseconds(1));
  }
  return time;
}

std::optional<DateTime> consume_date_time(std::string_view& text) {
  constexpr std::size_t time_pos = 11;
  if (text.size() < time_pos || (text[4] != '-' && text[4] != '/') || text[7] != text[4] ||
      (text[10] != 'T' && text[10] != ' ')) {
    return std::nullopt;
  }
  const int year = digits_at(text, 0, 4);
  const int month = digits_at(text, 5, 2);
  const int day = digits_at(text, 8, 2);
  if (year < 1700 || year > 2260 || month < 0 || day < 0) {
    return std::nullopt;
  }
  const std::chrono::year_month_day date = std::chrono::year(year) / month / day;
  std::string_view rest = text.substr(time_pos);
  const std::optional<TimeOfDay> time = consume_time_of_day(rest);
  if (!date.ok() || !time) {
    return std::nullopt;
  }
  text = rest;
  return DateTime{.date = date, .time = *time, .utc_offset = consume_utc_offset(text)};
}

std::optional<std::int64_t> parse_timestamp(std::string_view text) {
  for (const char c : text) {
    if (!is_digit(c)) {
      return parse_rfc3339(text);
    }
  }
  return parse_epoch_digits(text);
}

}  // namespace graftd
