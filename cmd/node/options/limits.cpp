#include "cmd/node/options/limits.hpp"

#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "core/text/ascii.hpp"
#include "core/text/number.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

namespace graftd::node {

std::uint64_t parse_revision_bump(const std::string& name, const std::string& text) {
  constexpr std::uint64_t amount_max = 10'000'000'000'000;  // See kv::bumped_revision().
  const auto amount = parse_number<std::uint64_t>(text);
  if (!amount || *amount == 0 || *amount > amount_max) {
    throw cli::UsageError(
        fmt::format("{}: \"{}\" is not a number from 1 to {}; give more than the "
                    "number of writes that may have been lost",
                    name,
                    text,
                    amount_max));
  }
  return *amount;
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
  // A timeout is at most an hour, so a capital M can only mean minutes.
  const Duration duration = cli::parse_duration_flag(flag, to_lower(text));
  if (duration < timeout_min || duration > timeout_max) {
    throw cli::UsageError(fmt::format("{}: {} is not between 1ms and 1h", flag, text));
  }
  return duration;
}

}  // namespace graftd::node
