#include "cmd/node/options/sizing.hpp"

#include "cmd/cli/flag_values.hpp"
#include "core/kv/quota.hpp"
#include "core/replica/write_throttle.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace graftd::node {

namespace {

constexpr std::uint64_t one_mib = 1 << 20;

// Returns the size that the Raft log can reach, under sustained writes or while it is kept for a
// follower that receives a snapshot.
std::uint64_t log_bytes_bound(const replica::Options& limits) {
  return std::max(replica::SnapshotPacer::backlog_bytes_max(limits) + limits.trailing_bytes_max +
                      limits.uncommitted_bytes_max,
                  limits.follower_log_bytes_max());
}

// Returns the quota that fits in the usable memory without `reserved` bytes, if each byte of the
// quota needs `percent` / 100 bytes of memory.
std::uint64_t quota_within(const Options& options, std::uint64_t reserved, std::uint64_t percent) {
  const std::uint64_t usable = options.memory_limit.usable_bytes;
  return (usable - std::min(usable, reserved)) / percent * 100 / one_mib * one_mib;
}

// Returns the largest quota that fits under full load. Data takes up to 1.5 times its size, and
// slow watches may keep another quarter of the quota in memory. The log is counted twice, because
// it keeps values alive that are already compacted, and a snapshot in progress copies them.
std::uint64_t largest_fitting_quota(const Options& options) {
  const replica::Options& replica = options.replica;
  return quota_within(
      options,
      options.client_memory_bytes + 2 * log_bytes_bound(replica) + replica.pending_bytes_max,
      188);
}

// A follower that receives a snapshot holds its old store and the new one, each at 1.5 times its
// size.
std::uint64_t quota_for_two_stores(const Options& options) {
  const std::uint64_t reserved = options.client_memory_bytes + log_bytes_bound(options.replica);
  return std::clamp(std::min(quota_within(options, reserved, 300), largest_fitting_quota(options)),
                    4 * one_mib,
                    kv::quota_bytes_max);
}

}  // namespace

void scale_defaults_to_memory(Options& options) {
  const auto scale = [&](auto& bytes, std::uint64_t divisor, std::uint64_t mib_min) {
    const std::uint64_t mib = options.memory_limit.usable_bytes / divisor / one_mib;
    bytes = std::min<std::uint64_t>(bytes, std::max(mib, mib_min) * one_mib);
  };
  replica::Options& replica = options.replica;
  scale(options.client_memory_bytes, 8, client_memory_min / one_mib);
  scale(replica.pending_bytes_max, 16, 8);
  scale(replica.unsaved_bytes_max, 16, 8);
  scale(replica.uncommitted_bytes_max, 64, 4);
  scale(replica.inflight_bytes_max, 64, 4);
  scale(replica.trailing_bytes_max, 128, 2);
  scale(replica.snapshot_bytes_max, 256, 1);
}

// The upper bound keeps several nodes on one large machine from exhausting it with history.
std::uint64_t default_quota_bytes(const Options& options) {
  return std::min(quota_for_two_stores(options), 4096 * one_mib);
}

void set_quota(Options& options, std::uint64_t bytes) {
  options.strict_quota_bytes = options.policy.strict_quota ? bytes : 0;
  options.quota_bytes = options.policy.strict_quota ? quota_for_two_stores(options) : bytes;
}

std::string quota_warning(const Options& options) {
  if (options.strict_quota_bytes > options.quota_bytes) {
    return fmt::format(
        "the quota is {}, but {} ({}) has room for only {} of data, at which writes stop; give the "
        "member more memory if it must store more",
        cli::format_bytes(options.strict_quota_bytes),
        options.memory_limit.source,
        cli::format_bytes(options.memory_limit.bytes),
        cli::format_bytes(options.quota_bytes));
  }
  const std::uint64_t fitting = largest_fitting_quota(options);
  if (options.quota_bytes <= fitting) {
    return "";
  }
  return fmt::format(
      "the quota is {}, but {} ({}) has room for only {} of data; the node may run out of memory: "
      "give it more, or lower {}{}",
      cli::format_bytes(options.quota_bytes),
      options.memory_limit.source,
      cli::format_bytes(options.memory_limit.bytes),
      cli::format_bytes(fitting),
      options.name_of(Setting::quota_bytes),
      options.client_memory_bytes > client_memory_min
          ? " or " + options.name_of(Setting::client_memory)
          : "");
}

}  // namespace graftd::node
