#pragma once

#include "cmd/node/options/options.hpp"
#include "core/kv/quota/quota.hpp"

#include <cstdint>
#include <optional>
#include <string>

// Divides Options::memory_limit among the store, the Raft log and the clients, once at the start.
// docs/operations/sizing.md describes the result.

namespace graftd::node {

// Returns the default of -client-memory: a third of the usable memory, from 32 to 1,792 MiB.
std::uint64_t default_client_memory(const MemoryLimit& limit);

// Throws cli::UsageError if -client-memory leaves the store less than a tenth of the usable memory.
void check_client_memory(const Options& options);

// Lowers the limits on the log and on pending requests if the memory is too small for them. Call it
// after -client-memory is known, and before the other flags are applied.
void scale_defaults_to_memory(Options& options);

// Returns the default of -quota-bytes, a whole number of MiB: 2 GiB or a quarter of a smaller disk,
// but at least what fits in memory, up to 4 GiB.
std::uint64_t default_quota_bytes(const Options& options);

// Sets the quota to `bytes`, and the limits on the store's memory to what fits beside the other
// limits in `options`.
void set_quota(Options& options, std::uint64_t bytes);

// Returns the size of the largest Raft log with which the member can start.
std::uint64_t loadable_log_bytes(const Options& options);

// Returns a sentence about the quota and the number of keys that fit in memory.
std::string describe_quota(const Options& options);
// Returns the error for a store that needs `memory_bytes` (kv::Cost::memory). It names the memory
// limit and, if there is one, the -client-memory at which the store would take 80% of the memory
// quota, or at which that quota is `quota_max`.
std::string describe_memory_shortage(const Options& options,
                                     std::uint64_t memory_bytes,
                                     std::uint64_t quota_max = kv::quota_bytes_max);

// Returns an error if this member's memory would lower the cluster's quota below what `store`
// holds, which would stop the writes of all members. A lower -quota-bytes is the operator's
// decision.
std::optional<std::string> find_share_shortage(const Options& options,
                                               const kv::QuotaStatus& store);

}  // namespace graftd::node
