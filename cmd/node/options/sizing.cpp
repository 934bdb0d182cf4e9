#include "cmd/node/options/sizing.hpp"

#include "cmd/cli/flag_values.hpp"
#include "core/kv/quota/quota.hpp"
#include "core/replica/writes/write_throttle.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>

namespace graftd::node {

namespace {

constexpr std::uint64_t one_mib = 1 << 20;

// The memory that is set aside for 100 bytes of the quota. Data takes up to 1.4 times its size, and
// slow watches may keep another quarter of the quota in memory.
constexpr std::uint64_t store_percent = 175;
// No quota refuses a delete. Deleting a store of tiny keys peaks at 2.2 times its size.
constexpr std::uint64_t deleted_store_percent = 235;

// Enough to admit 16,384 TLS connections with a client certificate and a watch each.
constexpr std::uint64_t shared_client_memory_max = 1792 * one_mib;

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

// Returns the largest quota that fits under full load, and while all keys are deleted at once. The
// log is counted twice, because it keeps values alive that are already compacted, and a snapshot in
// progress copies them.
std::uint64_t memory_quota(const Options& options) {
  const std::uint64_t clients = guaranteed_client_memory(options);
  const std::uint64_t writes =
      2 * log_bytes_bound(options.replica) + options.replica.pending_bytes_max;
  const std::uint64_t under_load = quota_within(options, clients + writes, store_percent);
  const std::uint64_t deletable = quota_within(options, clients, deleted_store_percent);
  return std::clamp(std::min(under_load, deletable), 4 * one_mib, kv::quota_bytes_max);
}

// Returns the size of the file system on which `path` is or will be.
std::uint64_t disk_capacity(std::filesystem::path path) {
  std::error_code ignored;  // The capacity is then reported as unlimited.
  path = std::filesystem::absolute(path, ignored);
  while (path.has_relative_path() && !std::filesystem::exists(path, ignored)) {
    path = path.parent_path();
  }
  return std::filesystem::space(path, ignored).capacity;
}

}  // namespace

void scale_defaults_to_memory(Options& options) {
  const auto scale = [&](auto& bytes, std::uint64_t divisor, std::uint64_t mib_min) {
    const std::uint64_t mib = options.memory_limit.usable_bytes / divisor / one_mib;
    bytes = std::min<std::uint64_t>(bytes, std::max(mib, mib_min) * one_mib);
  };
  replica::Options& replica = options.replica;
  scale(replica.pending_bytes_max, 16, 8);
  scale(replica.unsaved_bytes_max, 16, 8);
  scale(replica.uncommitted_bytes_max, 64, 4);
  scale(replica.inflight_bytes_max, 64, 4);
  scale(replica.trailing_bytes_max, 128, 2);
  scale(replica.snapshot_bytes_max, 256, 1);
  const MemoryLimit& limit = options.memory_limit;
  options.client_memory_bytes =
      limit.is_shared ? shared_client_memory_max : std::max(limit.bytes, client_memory_min);
}

std::uint64_t guaranteed_client_memory(const Options& options) {
  const std::uint64_t eighth = options.memory_limit.usable_bytes / 8 / one_mib * one_mib;
  return std::min<std::uint64_t>(options.client_memory_bytes,
                                 std::clamp(eighth, client_memory_min, 512 * one_mib));
}

// An eighth of the unused memory is left to the page cache, the sockets and the allocator.
std::uint64_t spare_client_memory(const Options& options, std::uint64_t store_bytes) {
  const std::uint64_t quota = memory_quota(options);
  const std::uint64_t unused = (quota - std::min(quota, store_bytes)) * store_percent / 100;
  const std::uint64_t spare = (unused - unused / 8) / one_mib * one_mib;
  return std::min(spare, options.client_memory_bytes - guaranteed_client_memory(options));
}

std::string name_client_memory_bound(const Options& options) {
  const std::string& flag = options.name_of(Setting::client_memory);
  const std::uint64_t wanted = options.client_memory_bytes - guaranteed_client_memory(options);
  if (spare_client_memory(options, options.quota_bytes) == wanted) {
    return flag;
  }
  if (spare_client_memory(options, 0) < wanted) {
    return options.memory_limit.source;
  }
  return fmt::format("{} and {}", flag, options.memory_limit.source);
}

// History grows until it fills the quota. The bounds keep it from exhausting a small disk, or the
// memory of one large machine with several nodes.
std::uint64_t default_quota_bytes(const Options& options) {
  const std::uint64_t disk_mib =
      std::min<std::uint64_t>(disk_capacity(options.data_directory) / 4 / one_mib, 2048);
  return std::clamp(memory_quota(options), disk_mib * one_mib, 4096 * one_mib);
}

// A store beyond the quota still starts if it can, so that the operator can delete keys.
void set_quota(Options& options, std::uint64_t bytes) {
  const std::uint64_t memory = memory_quota(options);
  const bool is_strict = options.policy.strict_quota;
  options.quota_bytes = is_strict ? memory : std::min(memory, bytes);
  options.strict_quota_bytes = is_strict ? bytes : 0;
  options.disk_quota_bytes = !is_strict && bytes > memory ? bytes : 0;
  options.replica.store_memory_max =
      std::max(memory + memory / 2, quota_within(options, log_bytes_bound(options.replica), 130));
}

std::uint64_t loadable_log_bytes(const Options& options) {
  return std::max(options.memory_limit.usable_bytes, log_bytes_bound(options.replica));
}

std::string describe_quota(const Options& options) {
  const std::uint64_t memory = memory_quota(options);
  const kv::Cost version = kv::Quota::key_cost(48, kv::large_value_bytes_min, {}) +
                           kv::Quota::change_cost(48, std::nullopt, false);
  return fmt::format(
      "the quota is {}, and {} ({}) has room for {} of keys and small values, or about {} versions "
      "of Kubernetes objects",
      cli::format_bytes(options.configured_quota_bytes()),
      options.memory_limit.source,
      cli::format_bytes(options.memory_limit.bytes),
      cli::format_bytes(memory),
      memory / version.memory / 1000 * 1000);
}

// The other limits grow with the memory, so there is no formula for the inverse.
std::string describe_memory_shortage(const Options& options, std::uint64_t memory_bytes) {
  constexpr std::uint64_t step = 64 * one_mib;
  const MemoryLimit& limit = options.memory_limit;
  const auto room_with = [&](std::uint64_t bytes) {
    Options larger;
    larger.memory_limit.bytes = bytes;
    larger.memory_limit.usable_bytes = limit.usable_bytes + bytes - limit.bytes;
    scale_defaults_to_memory(larger);
    return memory_quota(larger);
  };
  std::uint64_t needed = (limit.bytes / step + 1) * step;
  while (room_with(needed) < std::min(memory_bytes + memory_bytes / 4, kv::quota_bytes_max)) {
    needed += step;
  }
  return fmt::format(
      "the keys, small values and recent writes need {} of memory, but {} ({}) has room for "
      "only {}; give the member at least {} MiB",
      cli::format_bytes(memory_bytes),
      limit.source,
      cli::format_bytes(limit.bytes),
      cli::format_bytes(memory_quota(options)),
      needed / one_mib);
}

}  // namespace graftd::node
