#include "cmd/node/options/sizing.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "core/replica/writes/write_throttle.hpp"
#include "core/text/byte_size.hpp"

#include <fmt/format.h>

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
constexpr std::uint64_t default_client_memory_max = 1792 * one_mib;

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
  const std::uint64_t clients = options.client_memory_bytes;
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

// Returns the memory quota of a member with default settings, apart from the arguments.
std::uint64_t memory_quota_with(const MemoryLimit& limit, std::uint64_t client_memory) {
  Options options;
  options.memory_limit = limit;
  options.client_memory_bytes = client_memory;
  scale_defaults_to_memory(options);
  return memory_quota(options);
}

// Returns the smallest multiple of 64 MiB that, as the memory limit, gives a memory quota of
// `quota`. The other limits grow with the memory, so there is no formula for the inverse.
std::uint64_t find_sufficient_limit(const Options& options, std::uint64_t quota) {
  constexpr std::uint64_t step = 64 * one_mib;
  MemoryLimit limit = options.memory_limit;
  const bool is_default = options.client_memory_bytes == default_client_memory(limit);
  const auto clients = [&] {
    return is_default ? default_client_memory(limit) : options.client_memory_bytes;
  };
  do {
    const std::uint64_t growth = step - limit.bytes % step;
    limit.bytes += growth;
    limit.usable_bytes += growth;
  } while (memory_quota_with(limit, clients()) < quota);
  return limit.bytes;
}

// Returns the largest -client-memory below the current one that gives a memory quota of `quota`.
std::optional<std::uint64_t> find_sufficient_client_memory(const Options& options,
                                                           std::uint64_t quota) {
  for (std::uint64_t bytes = (options.client_memory_bytes - 1) / one_mib * one_mib;
       bytes >= client_memory_min;
       bytes -= one_mib) {
    if (memory_quota_with(options.memory_limit, bytes) >= quota) {
      return bytes;
    }
  }
  return std::nullopt;
}

// Logins can take a full store slightly beyond its quota, and the size of a machine's memory varies
// a little between boots.
bool would_lower_below_usage(std::uint64_t own, std::uint64_t cluster, std::uint64_t used) {
  return own < cluster && own < used - used / 100;
}

}  // namespace

std::uint64_t default_client_memory(const MemoryLimit& limit) {
  const std::uint64_t third = limit.usable_bytes / 3 / one_mib * one_mib;
  return std::clamp(third, client_memory_min, default_client_memory_max);
}

void check_client_memory(const Options& options) {
  const MemoryLimit& limit = options.memory_limit;
  const std::uint64_t most = (limit.usable_bytes - limit.usable_bytes / 10) / one_mib * one_mib;
  const std::uint64_t allowed = std::max(most, client_memory_min);
  if (options.client_memory_bytes > allowed) {
    throw cli::UsageError(fmt::format(
        "{}: {} leaves the store less than a tenth of the {} that are usable within {}; give at "
        "most {}MiB, or give the member more memory",
        options.name_of(Setting::client_memory),
        format_bytes(options.client_memory_bytes),
        format_bytes(limit.usable_bytes),
        limit.source,
        allowed / one_mib));
  }
}

// The log belongs to the store's side, so it shrinks if the clients take more than their third.
void scale_defaults_to_memory(Options& options) {
  const std::uint64_t usable = options.memory_limit.usable_bytes;
  const std::uint64_t left = usable - std::min<std::uint64_t>(usable, options.client_memory_bytes);
  const std::uint64_t basis = std::min(usable, left + left / 2);
  const auto scale = [basis](auto& bytes, std::uint64_t divisor, std::uint64_t mib_min) {
    const std::uint64_t mib = basis / divisor / one_mib;
    bytes = std::min<std::uint64_t>(bytes, std::max(mib, mib_min) * one_mib);
  };
  replica::Options& replica = options.replica;
  scale(replica.pending_bytes_max, 16, 8);
  scale(replica.unsaved_bytes_max, 16, 8);
  scale(replica.uncommitted_bytes_max, 64, 4);
  scale(replica.inflight_bytes_max, 64, 4);
  scale(replica.trailing_bytes_max, 128, 2);
  scale(replica.snapshot_bytes_max, 256, 1);
}

// History grows until it fills the quota. The bounds keep it from exhausting a small disk, or the
// memory of one large machine with several nodes.
std::uint64_t default_quota_bytes(const Options& options) {
  const std::uint64_t disk_mib =
      std::min<std::uint64_t>(disk_capacity(options.data_directory) / 4 / one_mib, 2048);
  return std::clamp(memory_quota(options), disk_mib * one_mib, 4096 * one_mib);
}

// A store that has grown beyond its quota still loads, so that the operator can delete keys.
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
                           kv::Quota::change_cost(48, std::nullopt, /*is_delete=*/false);
  return fmt::format(
      "the quota is {}, and {} ({}) has room for {} of keys and small values, or about {} versions "
      "of Kubernetes objects, beside {} for clients",
      format_bytes(options.configured_quota_bytes()),
      options.memory_limit.source,
      format_bytes(options.memory_limit.bytes),
      format_bytes(memory),
      memory / version.memory / 1000 * 1000,
      format_bytes(options.client_memory_bytes));
}

std::string describe_memory_shortage(const Options& options,
                                     std::uint64_t memory_bytes,
                                     std::uint64_t quota_max) {
  const std::uint64_t quota = std::min(memory_bytes + memory_bytes / 4, quota_max);
  std::string advice = fmt::format("give the member at least {} MiB",
                                   find_sufficient_limit(options, quota) / one_mib);
  if (const std::optional<std::uint64_t> clients = find_sufficient_client_memory(options, quota)) {
    advice += fmt::format(
        ", or set {}={}MiB", options.name_of(Setting::client_memory), *clients / one_mib);
  }
  return fmt::format(
      "the keys, small values and recent writes need {} of memory, but {} ({}) has room for "
      "only {} beside {} for clients; {}",
      format_bytes(memory_bytes),
      options.memory_limit.source,
      format_bytes(options.memory_limit.bytes),
      format_bytes(memory_quota(options)),
      format_bytes(options.client_memory_bytes),
      advice);
}

// The default quota depends on the memory too.
std::optional<std::string> find_share_shortage(const Options& options,
                                               const kv::QuotaStatus& store) {
  if (would_lower_below_usage(
          memory_quota(options), store.memory_limit_bytes, store.memory_bytes)) {
    return describe_memory_shortage(options, store.memory_bytes, store.memory_limit_bytes);
  }
  const std::uint64_t quota = options.configured_quota_bytes();
  if (store.is_strict || !would_lower_below_usage(quota, store.limit_bytes, store.used_bytes()) ||
      quota != default_quota_bytes(options)) {
    return std::nullopt;
  }
  return fmt::format(
      "the store holds {}, but the default quota for this member's memory and disk is only {}; set "
      "{}={}MiB to keep the cluster's quota",
      format_bytes(store.used_bytes()),
      format_bytes(quota),
      options.name_of(Setting::quota_bytes),
      (store.limit_bytes + one_mib - 1) / one_mib);
}

}  // namespace graftd::node
