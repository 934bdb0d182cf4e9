#include "cmd/cli/parsing/flag_values.hpp"

#include "core/text/ascii.hpp"
#include "core/text/byte_size.hpp"
#include "core/text/number.hpp"
#include "core/time/timestamp.hpp"
#include "net/loop/clock.hpp"

#include <boost/algorithm/string/predicate.hpp>
#include <boost/algorithm/string/split.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <locale>
#include <optional>
#include <ranges>

namespace graftd::cli {
namespace {

constexpr const char* list_whitespace = " \t\r\n";

struct SizeUnit {
  std::string_view name;
  int shift;  // The unit is 1 << shift bytes.
};

constexpr std::array<SizeUnit, 3> size_units = {{{"KiB", 10}, {"MiB", 20}, {"GiB", 30}}};

bool has_only_digits(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, is_digit);
}

std::optional<std::uint64_t> parse_between(std::string_view text,
                                           std::uint64_t min,
                                           std::uint64_t max) {
  const auto number = parse_number<std::uint64_t>(text);
  if (!number || *number < min || *number > max) {
    return std::nullopt;
  }
  return *number;
}

// Returns the items between `separators`, including empty ones, without surrounding whitespace.
std::vector<std::string> list_items(std::string_view text, const char* separators) {
  std::vector<std::string> items;
  boost::split(items, text, is_char_of(separators));
  for (std::string& item : items) {
    boost::trim_if(item, is_char_of(list_whitespace));
  }
  return items;
}

std::string describe_duration_error(DurationError error) {
  switch (error) {
    case DurationError::empty:
      return "is empty";
    case DurationError::negative:
      return "is negative";
    case DurationError::no_number:
      return "is not a duration";
    case DurationError::no_unit:
      return "has no unit";
    case DurationError::unknown_unit:
      return "has an unknown unit (known: us, ms, s, m, h, d)";
    case DurationError::too_precise:
      return "is finer than a microsecond";
    case DurationError::overflow:
      return "is too long";
  }
  return "";
}

// Suggests a unit for a bare number. A number below 100 almost certainly means seconds; a larger
// one may mean milliseconds or seconds.
std::string suggest_unit(std::string_view number) {
  constexpr std::size_t seconds_digits_max = 2;
  const std::string_view whole_part = number.substr(0, number.find('.'));
  if (whole_part.size() <= seconds_digits_max) {
    return fmt::format("{}s for seconds", number);
  }
  return fmt::format("{0}ms for milliseconds, or {0}s for seconds", number);
}

// Throws UsageError if `text` is a number with a unit such as "GB" or "g", which probably means one
// of size_units.
void reject_unsupported_unit(const std::string& flag, const std::string& text) {
  const std::string number(text.begin(), std::ranges::find_if_not(text, is_digit));
  const std::string suffix =
      to_lower(boost::trim_left_copy_if(text.substr(number.size()), is_char_of(" ")));
  for (const SizeUnit& unit : size_units) {
    const std::string initial{to_lower(unit.name.front())};
    if (!number.empty() && (suffix == initial || suffix == initial + "b")) {
      throw UsageError(fmt::format(
          "{}: \"{}\" has an unsupported unit; write {}{}", flag, text, number, unit.name));
    }
  }
}

}  // namespace

std::expected<HostPort, AddressError> parse_address_or_port(std::string_view text,
                                                            std::uint16_t default_port,
                                                            std::string_view default_host) {
  // A host name never consists of digits only.
  const std::string_view digits = text.substr(text.starts_with(':') ? 1 : 0);
  if (!has_only_digits(digits)) {
    return parse_endpoint(text, default_port);
  }
  const auto port = parse_number<std::uint16_t>(digits);
  if (!port || *port == 0) {
    return std::unexpected(AddressError{fmt::format("\"{}\" is not a port from 1 to 65535", text)});
  }
  return HostPort{std::string(default_host), *port};
}

HostPort parse_address_flag(std::string_view flag,
                            std::string_view text,
                            std::uint16_t default_port,
                            std::string_view default_host) {
  const auto address = parse_address_or_port(text, default_port, default_host);
  if (!address) {
    throw UsageError(fmt::format("{}: {}", flag, address.error().message));
  }
  return *address;
}

std::vector<HostPort> parse_endpoints(std::string_view flag,
                                      std::string_view text,
                                      std::uint16_t default_port) {
  std::vector<std::string> items = list_items(text, ",;");
  if (items.size() > 1 && items.back().empty()) {
    items.pop_back();  // The list ends with a separator.
  }
  std::vector<HostPort> endpoints;
  for (const std::string& item : items) {
    // An empty item may be an unset shell variable, as in "$A,$B".
    if (item.empty()) {
      throw UsageError(
          fmt::format("{}: \"{}\" has an empty address; write the list as node0:11000,node1:11000",
                      flag,
                      text));
    }
    for (const std::string& word : list_items(item, list_whitespace)) {
      if (!word.empty()) {
        endpoints.push_back(parse_address_flag(flag, word, default_port));
      }
    }
  }
  return endpoints;
}

std::string format_endpoints(const std::vector<HostPort>& endpoints) {
  const auto to_text = [](const HostPort& endpoint) { return to_string(endpoint); };
  return fmt::to_string(fmt::join(endpoints | std::views::transform(to_text), ","));
}

net::ListenAddress parse_listen_address_flag(std::string_view flag, std::string_view text) {
  const auto parsed = net::parse_listen_address(text);
  if (!parsed) {
    throw UsageError(fmt::format("{}: {}", flag, parsed.error().message));
  }
  net::ListenAddress listen = *parsed;
  listen.flag = flag;
  return listen;
}

std::optional<bool> parse_boolean(std::string_view text) {
  const std::string word = to_lower(std::string(text));
  if (word == "1" || word == "true" || word == "yes" || word == "on") {
    return true;
  }
  if (word == "0" || word == "false" || word == "no" || word == "off") {
    return false;
  }
  return std::nullopt;
}

bool parse_boolean_flag(std::string_view flag, std::string_view text) {
  const std::optional<bool> value = parse_boolean(text);
  if (!value.has_value()) {
    throw UsageError(
        fmt::format("{} takes a boolean: \"{}\" is neither true nor false", flag, text));
  }
  return *value;
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> items = list_items(text, ",");
  std::erase(items, "");
  return items;
}

Duration parse_duration_flag(std::string_view flag, std::string_view text) {
  if (text == "0") {
    return Duration(0);
  }
  const std::string lowercase = to_lower(std::string(text));
  const auto parsed = parse_duration(lowercase);
  if (parsed && text.ends_with('M') && !lowercase.contains('h')) {
    throw UsageError(
        fmt::format("{}: the M in \"{}\" could mean months or millions; write {} for minutes",
                    flag,
                    text,
                    lowercase));
  }
  if (parsed && std::chrono::floor<Duration>(*parsed) == *parsed) {
    return std::chrono::floor<Duration>(*parsed);
  }
  const DurationError error = parsed.error_or(DurationError::too_precise);
  const bool is_number = text.find_first_not_of("0123456789.") == std::string_view::npos;
  if (error == DurationError::no_unit && is_number) {
    throw UsageError(
        fmt::format("{}: \"{}\" has no unit; write {}", flag, text, suggest_unit(text)));
  }
  throw UsageError(fmt::format("{}: \"{}\" {}; durations look like 150ms, 1s or 1m30s",
                               flag,
                               text,
                               describe_duration_error(error)));
}

std::uint64_t parse_size(const std::string& flag,
                         const std::string& text,
                         std::uint64_t max,
                         std::uint64_t min) {
  const auto unit = std::ranges::find_if(size_units, [&](const SizeUnit& candidate) {
    return boost::iends_with(text, candidate.name, std::locale::classic());
  });
  if (unit == size_units.end()) {
    reject_unsupported_unit(flag, text);
    return parse_count(flag, text, max, min);
  }
  const std::uint64_t count_min = ((min - 1) >> unit->shift) + 1;  // Rounds up.
  const std::optional<std::uint64_t> count =
      parse_between(text.substr(0, text.size() - unit->name.size()), count_min, max >> unit->shift);
  if (!count) {
    throw UsageError(
        fmt::format("{}: \"{}\" is not a valid size; use a whole number with KiB, MiB or GiB, "
                    "from {} to {}",
                    flag,
                    text,
                    format_bytes(std::max<std::uint64_t>(min, 1 << 10)),
                    format_bytes(max)));
  }
  return *count << unit->shift;
}

std::uint64_t parse_count(const std::string& flag,
                          const std::string& text,
                          std::uint64_t max,
                          std::uint64_t min) {
  const std::optional<std::uint64_t> count = parse_between(text, min, max);
  if (!count) {
    throw UsageError(
        fmt::format("{}: \"{}\" is not a number between {} and {}", flag, text, min, max));
  }
  return *count;
}

When parse_when(const std::string& flag, const std::string& text) {
  using std::chrono::duration_cast, std::chrono::nanoseconds;
  if (has_only_digits(text)) {
    return {.revision = Revision{parse_count(flag, text, json_safe_limit)}};
  }
  if (const auto ago = parse_duration(text)) {
    return {.time = net::wall_now() - duration_cast<Duration>(*ago)};
  }
  if (const std::optional<std::int64_t> time_ns = parse_timestamp(text)) {
    return {.time = WallInstant(duration_cast<Duration>(nanoseconds(*time_ns)))};
  }
  throw UsageError(
      fmt::format("{}: \"{}\" is not a time or a revision; use a time with a zone, such as "
                  "2026-12-29T14:05:00Z, or an age such as 10m or 26h",
                  flag,
                  text));
}

}  // namespace graftd::cli
