#pragma once

#include "cmd/cli/bad_usage.hpp"
#include "core/duration.hpp"
#include "core/host_port.hpp"
#include "core/types.hpp"

#include <fmt/core.h>

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

// What stands behind flags. All that parses throws BadUsage with a sentence that begins with
// `what`, the name of the flag, and says what is wrong.
namespace graftd::cli {

// The choice of that name.
template <class Choice>
Choice parse_choice(std::string_view flag,
                    std::string_view text,
                    std::initializer_list<std::pair<std::string_view, Choice>> choices) {
  std::string names;
  for (const auto& [name, choice] : choices) {
    if (name == text) {
      return choice;
    }
    names += (names.empty() ? "" : ", ") + std::string(name);
  }
  throw UsageError(fmt::format("{}: \"{}\" is not one of {}", flag, text, names));
}

// As read_endpoint (core/host_port.hpp). A port alone, "11000" or ":11000", is one of
// `host_default`.
HostPort parse_address_flag(std::string_view flag,
                            std::string_view text,
                            std::uint16_t default_port,
                            std::string_view default_host = "127.0.0.1");

// Those who are asked by HTTP. Between them stand commas, semicolons or blanks; people write them
// into files and variables, where the last comma may have nobody behind it.
std::vector<HostPort> parse_endpoints(std::string_view flag,
                                      std::string_view text,
                                      std::uint16_t default_port);

// As read_time (core/duration.hpp), in whole microseconds; and "0", which needs no unit.
Duration parse_duration_flag(std::string_view flag, std::string_view text);

// The shortest exact form: "1m30s", "150ms", "0s".
std::string format_duration(Duration duration);

}  // namespace graftd::cli
