#pragma once

#include "cmd/node/options/options.hpp"

#include <cstdint>
#include <string>

// Divides Options::memory_limit among the store, the Raft log and the clients.
// docs/operations/quota.md describes the result.

namespace graftd::node {

// Sets the default of -client-memory, and lowers the limits on the log and on pending requests if
// the memory is too small for them. Call it before the flags are applied.
void scale_defaults_to_memory(Options& options);

// Returns the memory that clients may use even beside a full store.
std::uint64_t guaranteed_client_memory(const Options& options);

// Returns what clients may use in addition while the store takes `store_bytes` (kv::Cost::memory).
// The result changes in steps of one MiB.
std::uint64_t spare_client_memory(const Options& options, std::uint64_t store_bytes);

// Returns what the operator must raise to give clients more memory.
std::string name_client_memory_bound(const Options& options);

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
// Returns the error for a store that needs `memory_bytes` (kv::Cost::memory), with the memory limit
// at which it would take 80% of the room.
std::string describe_memory_shortage(const Options& options, std::uint64_t memory_bytes);

}  // namespace graftd::node
