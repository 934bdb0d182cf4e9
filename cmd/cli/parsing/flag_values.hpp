#pragma once

#include "cmd/cli/parsing/usage_error.hpp"
#include "core/base/types.hpp"
#include "core/text/host_port.hpp"
#include "core/time/duration.hpp"
#include "core/time/when.hpp"
#include "net/sockets/listener.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <cstdint>
#include <expected>
#include <initializer_list>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Parsers for the values of flags. Those that take `flag`, the name of the flag including its dash,
// reject invalid input by throwing UsageError with a message that begins with that name.
namespace graftd::cli {

// Returns the value that `choices` pairs with the name `text`. If there is none, throws a
// UsageError that names `flag` and lists the valid names.
template <class Choice>
Choice parse_choice(std::string_view flag,
                    std::string_view text,
                    std::initializer_list<std::pair<std::string_view, Choice>> choices) {
  for (const auto& [name, choice] : choices) {
    if (name == text) {
      return choice;
    }
  }
  throw UsageError(fmt::format(
      "{}: \"{}\" is not one of {}", flag, text, fmt::join(choices | std::views::keys, ", ")));
}

// Parses HOST, HOST:PORT or an HTTP URL (see parse_endpoint() in core/text/host_port.hpp). A
// missing port is `default_port`, and a port alone ("11000" or ":11000") gets `default_host`.
std::expected<HostPort, AddressError> parse_address_or_port(
    std::string_view text, std::uint16_t default_port, std::string_view default_host = "127.0.0.1");

// Parses the value of `flag` with parse_address_or_port(). Throws UsageError if it is invalid.
HostPort parse_address_flag(std::string_view flag,
                            std::string_view text,
                            std::uint16_t default_port,
                            std::string_view default_host = "127.0.0.1");

// Parses the value of `flag` as a list of HTTP endpoints separated by commas, semicolons or
// whitespace; a trailing separator is allowed. A missing port is `default_port`, and a missing host
// is 127.0.0.1. Throws UsageError if the list is empty or has an empty or invalid address.
std::vector<HostPort> parse_endpoints(std::string_view flag,
                                      std::string_view text,
                                      std::uint16_t default_port);

// Joins `endpoints` with commas, as parse_endpoints() reads them.
std::string format_endpoints(const std::vector<HostPort>& endpoints);

// Parses the value of `flag` with net::parse_listen_address(). Throws UsageError if it is invalid.
net::ListenAddress parse_listen_address_flag(std::string_view flag, std::string_view text);

// Parses 1, true, yes or on, or their opposites, in any case. Returns nullopt for any other text.
std::optional<bool> parse_boolean(std::string_view text);

// Parses the value of `flag` with parse_boolean(). Throws UsageError if it is invalid.
bool parse_boolean_flag(std::string_view flag, std::string_view text);

// Splits `text` at commas. Removes the whitespace around each item, and omits empty items.
std::vector<std::string> split_list(std::string_view text);

// Parses the value of `flag` as a duration such as "150ms" or "1m30s". Only "0" needs no unit.
// Units may have capitals, except for an M by itself, which would turn a retention of months into
// minutes.
// Throws UsageError if `text` is malformed, negative, or not a whole number of microseconds.
Duration parse_duration_flag(std::string_view flag, std::string_view text);

// Parses `text` as a size from `min` to `max` bytes, inclusive, written in bytes or with KiB, MiB
// or GiB. Otherwise throws a UsageError that names `flag`. Requires: `min` is at least 1.
std::uint64_t parse_size(const std::string& flag,
                         const std::string& text,
                         std::uint64_t max,
                         std::uint64_t min = 1);

// Parses `text` as a decimal number from `min` to `max`, inclusive. Otherwise throws a
// UsageError that names `flag`.
std::uint64_t parse_count(const std::string& flag,
                          const std::string& text,
                          std::uint64_t max,
                          std::uint64_t min = 1);

// Parses the value of `flag` as a revision, an RFC 3339 time, or a duration that says how long ago
// it was. Throws UsageError.
When parse_when(const std::string& flag, const std::string& text);

}  // namespace graftd::cli
