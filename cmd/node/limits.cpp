#include "cmd/node/limits.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/flag_values.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace graftd {

namespace {

constexpr std::uint64_t gibibyte = std::uint64_t{1} << 30;

constexpr std::array<NodeLimit, 20> limits = {{
    {"key-bytes-max", &ReplicaOptions::key_bytes_max, 1 << 16, "maximum key size"},
    {"value-bytes-max", &ReplicaOptions::value_bytes_max, 64 << 20, "maximum value size"},
    {"txn-ops-max",
     &ReplicaOptions::pairs_max,
     100'000,
     "maximum key-value pairs per write, or comparisons plus operations per transaction"},
    {"requests-max",
     &ReplicaOptions::requests_max,
     1'000'000,
     "reject requests with 429 busy when N client requests are pending"},
    {"request-bytes-max",
     &ReplicaOptions::request_bytes_max,
     16 * gibibyte,
     "reject requests with 429 busy when pending client requests reach this size"},
    {"append-entries-max",
     &ReplicaOptions::append_entries_max,
     100'000,
     "maximum entries per AppendEntries message"},
    {"append-bytes-max",
     &ReplicaOptions::append_bytes_max,
     gibibyte,
     "maximum size of an AppendEntries message"},
    {"inflight-messages-max",
     &ReplicaOptions::inflight_messages_max,
     100'000,
     "maximum unacknowledged AppendEntries messages per follower"},
    {"inflight-bytes-max",
     &ReplicaOptions::inflight_bytes_max,
     16 * gibibyte,
     "maximum size of unacknowledged AppendEntries messages per follower"},
    {"uncommitted-bytes-max",
     &ReplicaOptions::uncommitted_bytes_max,
     16 * gibibyte,
     "reject writes with 429 busy when uncommitted log entries reach this size"},
    {"sessions-max",
     &ReplicaOptions::sessions_max,
     16'384,
     "maximum client sessions; beyond N, the least recently used session is evicted"},
    {"history-bytes-max",
     &ReplicaOptions::history_bytes_max,
     16 * gibibyte,
     "compact old revisions when the in-memory key history exceeds this size"},
    {"snapshot-threshold",
     &ReplicaOptions::snapshot_threshold,
     1'000'000'000,
     "take a snapshot at the next -snapshot-interval once N entries have been applied since the "
     "last one"},
    {"snapshot-bytes-max",
     &ReplicaOptions::snapshot_bytes_max,
     16 * gibibyte,
     "take a snapshot as soon as the entries applied since the last one reach this size"},
    {"trailing-logs",
     &ReplicaOptions::trailing_logs,
     1'000'000'000,
     "log entries to keep after a snapshot, for lagging followers"},
    {"trailing-bytes-max",
     &ReplicaOptions::trailing_bytes_max,
     16 * gibibyte,
     "maximum size of the log entries kept after a snapshot"},
    {"log-bytes-max",
     &ReplicaOptions::log_bytes_max,
     64 * gibibyte,
     "reject writes with 429 busy when the Raft log reaches this size"},
    {"disk-reserve",
     &ReplicaOptions::disk_reserve,
     1024 * gibibyte,
     "reject writes when free disk space falls below this size"},
    {"snapshot-part-bytes-max",
     &ReplicaOptions::snapshot_part_bytes_max,
     16 << 20,
     "maximum size of a snapshot chunk sent to a follower"},
    {"promote-lag-max",
     &ReplicaOptions::promote_lag_max,
     1'000'000,
     "promote a learner to voter only if it is at most N entries behind"},
}};

bool is_size(const NodeLimit& limit) {
  const std::string_view flag = limit.flag;
  return flag.find("bytes") != std::string_view::npos || flag == "disk-reserve";
}

// Formats a positive multiple of 1 KiB in the largest unit that divides it: "64MiB".
std::string size_text(std::uint64_t bytes) {
  if (bytes % gibibyte == 0) {
    return std::to_string(bytes >> 30) + "GiB";
  }
  return bytes % (1U << 20) == 0 ? std::to_string(bytes >> 20) + "MiB"
                                 : std::to_string(bytes >> 10) + "KiB";
}

}  // namespace

std::span<const NodeLimit> node_limits() { return limits; }

std::string help_of(const NodeLimit& limit) {
  constexpr std::uint64_t kibibyte = 1024;
  constexpr std::uint64_t mebibyte = kibibyte * kibibyte;
  const std::uint64_t value = ReplicaOptions().*limit.member;
  std::string text = std::string(limit.help) + " (default " + std::to_string(value);
  if (is_size(limit) && value % kibibyte == 0) {
    text += value % mebibyte == 0 ? ", " + std::to_string(value / mebibyte) + " MiB"
                                  : ", " + std::to_string(value / kibibyte) + " KiB";
  }
  return text + ")";
}

namespace {

// "1GB", "1g" and "1 GiB" all mean one of ours; empty for what means none.
std::string_view meant_unit(std::string_view typed) {
  constexpr std::array<std::pair<char, std::string_view>, 3> units = {
      {{'k', "KiB"}, {'m', "MiB"}, {'g', "GiB"}}};
  const std::size_t letter = typed.find_first_not_of(' ');
  const std::string_view end = typed.substr(std::min(letter + 1, typed.size()));
  const bool is_unit = letter != std::string_view::npos &&
                       (end.empty() || end == "b" || end == "B" || end == "ib" || end == "iB");
  for (const auto& [first, unit] : units) {
    if (is_unit && (typed[letter] | 0x20) == first) {
      return unit;
    }
  }
  return {};
}

void refuse_other_unit(const std::string& what, const std::string& text) {
  const std::size_t end = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::string_view unit = meant_unit(std::string_view(text).substr(end));
  if (end > 0 && !unit.empty()) {
    throw BadUsage(what + ": \"" + text + "\" has an unsupported unit; write " +
                   text.substr(0, end) + std::string(unit));
  }
}

}  // namespace

std::uint64_t parse_limit(const NodeLimit& limit, const std::string& text) {
  const std::string what = "-" + std::string(limit.flag);
  constexpr std::array<std::pair<std::string_view, int>, 3> units = {
      {{"KiB", 10}, {"MiB", 20}, {"GiB", 30}}};
  for (const auto& [unit, shift] : units) {
    if (is_size(limit) && text.ends_with(unit)) {
      const std::string number = text.substr(0, text.size() - unit.size());
      const std::uint64_t max = limit.value_max >> shift;
      try {
        return parse_count(what, number, max) << shift;
      } catch (const BadUsage&) {
        throw BadUsage(
            what + ": \"" + text +
            "\" is not a valid size; use a whole number with KiB, MiB or GiB, from 1KiB to " +
            size_text(limit.value_max));
      }
    }
  }
  if (is_size(limit)) {
    refuse_other_unit(what, text);
  }
  return parse_count(what, text, limit.value_max);
}

std::uint64_t parse_count(const std::string& what,
                          const std::string& text,
                          std::uint64_t max,
                          std::uint64_t min) {
  std::uint64_t value = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (text.empty() || error != std::errc() || stop != text.data() + text.size() || value < min ||
      value > max) {
    throw BadUsage(what + ": \"" + text + "\" is not a number between " + std::to_string(min) +
                   " and " + std::to_string(max));
  }
  return value;
}

// With few cores a thread of its own costs a request more, by its wake-ups, than it saves.
std::size_t http_threads_default() {
  return std::min<std::size_t>(std::thread::hardware_concurrency() / 4, 4);
}

Duration parse_timeout(const std::string& what, const std::string& text) {
  constexpr Duration timeout_max = std::chrono::hours(1);
  constexpr Duration timeout_min = std::chrono::milliseconds(1);
  const Duration duration = parse_duration(what, text);
  if (duration < timeout_min || duration > timeout_max) {
    throw BadUsage(what + ": " + text + " is not between 1ms and 1h");
  }
  return duration;
}

}  // namespace graftd
