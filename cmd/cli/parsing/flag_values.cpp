#include "cmd/cli/parsing/flag_values.hpp"

#include "core/text/ascii.hpp"
#include "core/text/byte_size.hpp"
#include "core/time/timestamp.hpp"
#include "net/loop/clock.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

namespace graftd::cli {
namespace {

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
  const std::string text(number);
  const std::size_t digits = std::min(text.find('.'), text.size());
  return digits <= seconds_digits_max
             ? text + "s for seconds"
             : fmt::format("{}ms for milliseconds, or {}s for seconds", text, text);
}

// Returns the digits of "11000" or ":11000", and an empty string for any other form. A host name
// never consists of digits only.
std::string_view bare_port(std::string_view text) {
  text.remove_prefix(text.starts_with(':') ? 1 : 0);
  return text.find_first_not_of("0123456789") == std::string_view::npos ? text : "";
}

[[noreturn]] void throw_bad_address(std::string_view flag, const std::string& message) {
  throw UsageError(fmt::format("{}: {}", flag, message));
}

constexpr std::string_view list_separators = ",;";
constexpr std::string_view whitespace = " \t\r\n";

std::string_view trim_whitespace(std::string_view text) {
  const std::size_t begin = std::min(text.find_first_not_of(whitespace), text.size());
  text.remove_prefix(begin);
  return text.substr(0, text.find_last_not_of(whitespace) + 1);
}

// Returns the supported unit that a suffix such as "GB", "g" or " GiB" probably means, or an empty
// string.
std::string_view suggest_size_unit(std::string_view text) {
  constexpr std::array<std::pair<char, std::string_view>, 3> units = {
      {{'k', "KiB"}, {'m', "MiB"}, {'g', "GiB"}}};
  const std::size_t letter_pos = text.find_first_not_of(' ');
  const std::string suffix =
      to_lower(std::string(text.substr(std::min(letter_pos + 1, text.size()))));
  const bool is_unit =
      letter_pos != std::string_view::npos && (suffix.empty() || suffix == "b" || suffix == "ib");
  for (const auto& [initial, unit] : units) {
    if (is_unit && (text[letter_pos] | 0x20) == initial) {
      return unit;
    }
  }
  return {};
}

void reject_unsupported_unit(const std::string& flag, const std::string& text) {
  const std::size_t digits_end = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::string_view unit = suggest_size_unit(std::string_view(text).substr(digits_end));
  if (digits_end > 0 && !unit.empty()) {
    throw UsageError(fmt::format("{}: \"{}\" has an unsupported unit; write {}{}",
                                 flag,
                                 text,
                                 text.substr(0, digits_end),
                                 unit));
  }
}

}  // namespace

HostPort parse_address_flag(std::string_view flag,
                            std::string_view text,
                            std::uint16_t default_port,
                            std::string_view default_host) {
  const std::string quoted = fmt::format("\"{}\"", text);
  const std::string_view port = bare_port(text);
  const std::string with_dummy_host = "host:" + std::string(port);
  auto parsed = parse_endpoint(port.empty() ? text : with_dummy_host, default_port);
  if (!parsed) {
    throw_bad_address(
        flag, port.empty() ? parsed.error().message : quoted + " is not a port from 1 to 65535");
  }
  HostPort address = *std::move(parsed);
  if (!port.empty()) {
    address.host = default_host;
  }
  return address;
}

std::vector<HostPort> parse_endpoints(std::string_view flag,
                                      std::string_view text,
                                      std::uint16_t default_port) {
  std::vector<HostPort> endpoints;
  for (std::string_view remaining = trim_whitespace(text);
       !remaining.empty() || endpoints.empty();) {
    const std::size_t end = std::min(remaining.find_first_of(list_separators), remaining.size());
    std::string_view item = trim_whitespace(remaining.substr(0, end));
    if (item.empty()) {
      throw_bad_address(
          flag,
          fmt::format("\"{}\" has an empty address; write the list as node0:11000,node1:11000",
                      text));
    }
    while (!item.empty()) {
      const std::size_t blank = std::min(item.find_first_of(whitespace), item.size());
      endpoints.push_back(parse_address_flag(flag, item.substr(0, blank), default_port));
      item = trim_whitespace(item.substr(blank));
    }
    remaining = trim_whitespace(remaining.substr(std::min(end + 1, remaining.size())));
  }
  return endpoints;
}

std::string format_endpoints(const std::vector<HostPort>& endpoints) {
  std::string text;
  for (const HostPort& endpoint : endpoints) {
    text += (text.empty() ? "" : ",") + to_string(endpoint);
  }
  return text;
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

bool parse_boolean_flag(std::string_view flag, std::string_view text) {
  const std::string word = to_lower(std::string(text));
  const bool is_true = word == "1" || word == "true" || word == "yes" || word == "on";
  if (!is_true && word != "0" && word != "false" && word != "no" && word != "off") {
    throw UsageError(
        fmt::format("{} takes a boolean: \"{}\" is neither true nor false", flag, text));
  }
  return is_true;
}

std::vector<std::string> split_list(std::string_view text) {
  constexpr std::string_view skipped = ", \t\r\n";
  std::vector<std::string> items;
  std::size_t begin = text.find_first_not_of(skipped);
  while (begin != std::string_view::npos) {
    const std::size_t comma = text.find(',', begin);
    items.emplace_back(text.substr(begin, text.find_last_not_of(skipped, comma) + 1 - begin));
    begin = text.find_first_not_of(skipped, comma);
  }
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
  constexpr std::array<std::pair<std::string_view, int>, 3> units = {
      {{"kib", 10}, {"mib", 20}, {"gib", 30}}};
  for (const auto& [unit, shift] : units) {
    if (to_lower(text).ends_with(unit)) {
      const std::string number = text.substr(0, text.size() - unit.size());
      try {
        return parse_count(flag, number, max >> shift, ((min - 1) >> shift) + 1) << shift;
      } catch (const UsageError&) {
        throw UsageError(
            fmt::format("{}: \"{}\" is not a valid size; use a whole number with KiB, MiB or GiB, "
                        "from {} to {}",
                        flag,
                        text,
                        format_bytes(std::max<std::uint64_t>(min, 1 << 10)),
                        format_bytes(max)));
      }
    }
  }
  reject_unsupported_unit(flag, text);
  return parse_count(flag, text, max, min);
}

std::uint64_t parse_count(const std::string& flag,
                          const std::string& text,
                          std::uint64_t max,
                          std::uint64_t min) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (text.empty() || error != std::errc() || end != text.data() + text.size() || value < min ||
      value > max) {
    throw UsageError(
        fmt::format("{}: \"{}\" is not a number between {} and {}", flag, text, min, max));
  }
  return value;
}

When parse_when(const std::string& flag, const std::string& text) {
  using std::chrono::duration_cast, std::chrono::nanoseconds;
  if (!text.empty() && text.find_first_not_of("0123456789") == std::string::npos) {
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
