#pragma once

#include "cmd/node/options/options.hpp"

#include <cstdint>
#include <string>

// Divides Options::memory_limit among the store, the Raft log and the clients.
// docs/operations/quota.md describes the result.

namespace graftd::node {

// Lowers the defaults of -client-memory and of the limits on the log and on pending requests, if
// the memory is too small for them. Call it before the flags are applied.
void scale_defaults_to_memory(Options& options);

// Returns the default of -quota-bytes: a whole number of MiB, from 4 MiB to 4 GiB, that fits in
// memory beside the other limits in `options`.
std::uint64_t default_quota_bytes(const Options& options);

// Sets the quota to `bytes`. With Policy::strict_quota, that limits the encoded size, and
// Options::quota_bytes becomes what fits in memory.
void set_quota(Options& options, std::uint64_t bytes);

// Returns a warning if a store that fills the quota may not fit in memory, or an empty string.
std::string quota_warning(const Options& options);

}  // namespace graftd::node
