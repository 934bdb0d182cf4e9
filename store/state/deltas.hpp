#pragma once

#include "core/kv/snapshot.hpp"
#include "store/state/stored_snapshot.hpp"

#include <cstdint>

namespace graftd::store::state {

// The writes that add to the stored snapshot. Each is atomic, and returns about how many bytes it
// has stored. Both throw CorruptionError while state.db is damaged. Run them in try_writing().

std::uint64_t save_delta(StoredSnapshot& stored, const kv::SnapshotDelta& delta);
std::uint64_t save_restored_values(StoredSnapshot& stored, const kv::RestoredValues& restored);

}  // namespace graftd::store::state
