#pragma once

#include "core/kv/mvcc/key_map.hpp"
#include "core/kv/mvcc/key_version.hpp"

#include <cstdint>

// Placeholders for the values that the compacted revision replaced.
//
// The changes of the compacted revision stay in the history, because a watch may start there. No
// read needs the values that they replaced, and in etcd such a watch gets no prev_kv, so History
// frees those values. A placeholder is a VersionedValue, which lets snapshots transfer it like any
// other value. Only the functions in this file know its encoding: the create revision 0, which no
// key has, and the freed size in place of the lease ID.

namespace graftd::kv {

// Frees the bytes of `versioned` and turns it into a placeholder.
inline void replace_with_placeholder(VersionedValue& versioned) {
  versioned.metadata.create_revision = {};
  versioned.metadata.lease = {versioned.value.size()};
  versioned.value = {};
}

// Returns true if the bytes of `versioned` were freed by replace_with_placeholder().
inline bool is_placeholder(const VersionedValue& versioned) {
  return versioned.value.empty() && versioned.metadata.create_revision == Revision{};
}

// Returns the size of the value in bytes, also if it has been freed. The quota is charged for this
// size, so that its usage does not depend on when a member frees the value.
inline std::uint64_t original_size(const VersionedValue& versioned) {
  return is_placeholder(versioned) ? versioned.metadata.lease.value : versioned.value.size();
}

}  // namespace graftd::kv
