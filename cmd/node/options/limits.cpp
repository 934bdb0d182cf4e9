#include "cmd/node/options/limits.hpp"

#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/usage_error.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <thread>

namespace graftd::node {

namespace {

constexpr std::uint64_t gibibyte = std::uint64_t{1} << 30;

// Formats a positive multiple of 1 KiB in the largest unit that divides it: "64MiB".
std::string format_size(std::uint64_t bytes) {
  if (bytes % gibibyte == 0) {
    return fmt::format("{}GiB", bytes >> 30);
  }
  return bytes % (1U << 20) == 0 ? fmt::format("{}MiB", bytes >> 20)
                                 : fmt::format("{}KiB", bytes >> 10);
}

// Returns the supported unit that a suffix such as "GB", "g" or " GiB" probably means, or an empty
// string.
std::string_view suggest_unit(std::string_view text) {
  constexpr std::array<std::pair<char, std::string_view>, 3> units = {
      {{'k', "KiB"}, {'m', "MiB"}, {'g', "GiB"}}};
  const std::size_t letter_pos = text.find_first_not_of(' ');
  const std::string_view suffix = text.substr(std::min(letter_pos + 1, text.size()));
  const bool is_unit =
      letter_pos != std::string_view::npos &&
      (suffix.empty() || suffix == "b" || suffix == "B" || suffix == "ib" || suffix == "iB");
  for (const auto& [initial, unit] : units) {
    if (is_unit && (text[letter_pos] | 0x20) == initial) {
      return unit;
    }
  }
  return {};
}

void reject_unsupported_unit(const std::string& flag, const std::string& text) {
  const std::size_t digits_end = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::string_view unit = suggest_unit(std::string_view(text).substr(digits_end));
  if (digits_end > 0 && !unit.empty()) {
    throw cli::UsageError(fmt::format("{}: \"{}\" has an unsupported unit; write {}{}",
                                      flag,
                                      text,
                                      text.substr(0, digits_end),
                                      unit));
  }
}

}  // namespace

std::uint64_t parse_size(const std::string& flag,
                         const std::string& text,
                         std::uint64_t max,
                         std::uint64_t min) {
  constexpr std::array<std::pair<std::string_view, int>, 3> units = {
      {{"KiB", 10}, {"MiB", 20}, {"GiB", 30}}};
  for (const auto& [unit, shift] : units) {
    if (text.ends_with(unit)) {
      const std::string number = text.substr(0, text.size() - unit.size());
      try {
        return parse_count(flag, number, max >> shift, ((min - 1) >> shift) + 1) << shift;
      } catch (const cli::UsageError&) {
        throw cli::UsageError(
            fmt::format("{}: \"{}\" is not a valid size; use a whole number with KiB, MiB or GiB, "
                        "from {} to {}",
                        flag,
                        text,
                        format_size(std::max<std::uint64_t>(min, 1 << 10)),
                        format_size(max)));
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
    throw cli::UsageError(
        fmt::format("{}: \"{}\" is not a number between {} and {}", flag, text, min, max));
  }
  return value;
}

std::uint64_t parse_revision_bump(const std::string& name, const std::string& text) {
  constexpr std::uint64_t amount_max = 10'000'000'000'000;  // See kv::bumped_revision().
  std::uint64_t amount = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), amount);
  if (error != std::errc{} || end != text.data() + text.size() || amount == 0 ||
      amount > amount_max) {
    throw cli::UsageError(
        fmt::format("{}: \"{}\" is not a number from 1 to {}; give more than the "
                    "number of writes that may have been lost",
                    name,
                    text,
                    amount_max));
  }
  return amount;
}

std::string expand_home(const std::string& path, const cli::Environment& environment) {
  if (path != "~" && !path.starts_with("~/")) {
    return path;
  }
  const std::optional<std::string> home = environment("HOME");
  if (!home || home->empty()) {
    throw cli::UsageError(fmt::format(
        "the path \"{}\" needs HOME in the environment; write the full path instead", path));
  }
  return *home + path.substr(1);
}

// With few cores, waking a separate thread costs a request more time than the thread saves.
std::size_t http_threads_default() {
  return std::min<std::size_t>(std::thread::hardware_concurrency() / 4, 4);
}

Duration parse_timeout(const std::string& flag, const std::string& text) {
  constexpr Duration timeout_max = std::chrono::hours(1);
  constexpr Duration timeout_min = std::chrono::milliseconds(1);
  const Duration duration = cli::parse_duration_flag(flag, text);
  if (duration < timeout_min || duration > timeout_max) {
    throw cli::UsageError(fmt::format("{}: {} is not between 1ms and 1h", flag, text));
  }
  return duration;
}

}  // namespace graftd::node
