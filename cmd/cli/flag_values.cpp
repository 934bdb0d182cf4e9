#include "cmd/cli/flag_values.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace graftd {
namespace {

std::string words_for(TimeFault fault) {
  switch (fault) {
    case TimeFault::empty:
      return "is empty";
    case TimeFault::negative:
      return "is negative";
    case TimeFault::no_number:
      return "is not a duration";
    case TimeFault::no_unit:
      return "has no unit";
    case TimeFault::unknown_unit:
      return "has an unknown unit (known: us, ms, s, m, h)";
    case TimeFault::too_fine:
      return "is finer than a microsecond";
    case TimeFault::too_long:
      return "is too long";
  }
  return "";
}

// Few are seconds: nobody means two milliseconds. Many may be either.
std::string with_likely_unit(std::string_view number) {
  constexpr std::size_t digits_of_seconds = 2;
  const std::string text(number);
  const std::size_t digits = std::min(text.find('.'), text.size());
  return digits <= digits_of_seconds ? text + "s for seconds"
                                     : text + "ms for milliseconds, or " + text + "s for seconds";
}

// "11000" and ":11000": empty for all else. No machine has a name of digits.
std::string_view lone_port(std::string_view text) {
  text.remove_prefix(text.starts_with(':') ? 1 : 0);
  return text.find_first_not_of("0123456789") == std::string_view::npos ? text : "";
}

[[noreturn]] void refuse_address(std::string_view what, const std::string& sentence) {
  throw BadUsage(std::string(what) + ": " + sentence);
}

constexpr std::string_view between_lists = ",;";
constexpr std::string_view blanks = " \t\r\n";

std::string_view trimmed_text(std::string_view text) {
  const std::size_t begin = std::min(text.find_first_not_of(blanks), text.size());
  text.remove_prefix(begin);
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

}  // namespace

HostPort parse_host_port(std::string_view what,
                         std::string_view text,
                         std::uint16_t port_default,
                         std::string_view host_default) {
  const std::string quoted = "\"" + std::string(text) + "\"";
  const std::string_view port = lone_port(text);
  const std::string whole = "host:" + std::string(port);
  auto read = read_endpoint(port.empty() ? text : whole, port_default);
  if (const BadAddress* bad = std::get_if<BadAddress>(&read)) {
    refuse_address(what, port.empty() ? bad->sentence : quoted + " is not a port from 1 to 65535");
  }
  HostPort address = std::get<HostPort>(std::move(read));
  if (!port.empty()) {
    address.host = host_default;
  }
  return address;
}

std::vector<HostPort> parse_endpoints(std::string_view what,
                                      std::string_view text,
                                      std::uint16_t port_default) {
  std::vector<HostPort> endpoints;
  for (std::string_view rest = trimmed_text(text); !rest.empty() || endpoints.empty();) {
    const std::size_t end = std::min(rest.find_first_of(between_lists), rest.size());
    std::string_view part = trimmed_text(rest.substr(0, end));
    if (part.empty()) {
      refuse_address(what,
                     "\"" + std::string(text) +
                         "\" has an empty address; write the list as node0:11000,node1:11000");
    }
    while (!part.empty()) {
      const std::size_t blank = std::min(part.find_first_of(blanks), part.size());
      endpoints.push_back(parse_host_port(what, part.substr(0, blank), port_default));
      part = trimmed_text(part.substr(blank));
    }
    rest = trimmed_text(rest.substr(std::min(end + 1, rest.size())));
  }
  return endpoints;
}

Duration parse_duration(std::string_view what, std::string_view text) {
  if (text == "0") {
    return Duration(0);
  }
  const auto read = read_time(text);
  const auto* time = std::get_if<std::chrono::nanoseconds>(&read);
  const auto whole = time == nullptr ? Duration(0) : std::chrono::floor<Duration>(*time);
  if (time != nullptr && whole == *time) {
    return whole;
  }
  const TimeFault fault = time == nullptr ? std::get<TimeFault>(read) : TimeFault::too_fine;
  const bool number = text.find_first_not_of("0123456789.") == std::string_view::npos;
  if (fault == TimeFault::no_unit && number) {
    throw BadUsage(std::string(what) + ": \"" + std::string(text) + "\" has no unit; write " +
                   with_likely_unit(text));
  }
  throw BadUsage(std::string(what) + ": \"" + std::string(text) + "\" " + words_for(fault) +
                 "; durations look like 150ms, 1s or 1m30s");
}

std::string to_string(Duration duration) {
  if (duration.count() == 0) {
    return "0s";
  }
  std::string text = duration.count() < 0 ? "-" : "";
  auto rest = static_cast<std::uint64_t>(duration.count());
  if (duration.count() < 0) {
    rest = ~rest + 1;
  }
  for (const TimeUnit& unit : time_units) {
    const auto us = static_cast<std::uint64_t>(unit.ns / 1000);
    if (us > 0 && rest >= us) {
      text += std::to_string(rest / us) + std::string(unit.name);
      rest %= us;
    }
  }
  return text;
}

}  // namespace graftd
