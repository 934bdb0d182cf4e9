#pragma once

#include "store/state/snapshot_replacer.hpp"
#include "store/state/state.hpp"
#include "store/state/stored_snapshot.hpp"

#include <cstdint>

namespace graftd::store::state {

// Verifies the stored snapshot in steps: state.db, then the value files, and then the file
// `members`. It repairs what needs no other member. Not thread-safe.
class SnapshotScrub {
 public:
  // The arguments must outlive this object.
  SnapshotScrub(StoredSnapshot& stored, const SnapshotReplacer& replacer)
      : stored_(stored), replacer_(replacer) {}

  // See StateStore::scrub(). Throws DamageError, CorruptionError or SqliteError for damage that
  // remains, and StoreError if a file cannot be opened.
  StateStore::ScrubResult step(std::uint64_t bytes);

 private:
  void rescue_values(const ValueFiles::ScrubResult& result, std::uint64_t bytes);
  // Returns true if the file `members` was damaged, and has been written again.
  bool repair_members_file();

  StoredSnapshot& stored_;
  const SnapshotReplacer& replacer_;
  bool is_scrubbing_values_ = false;
};

}  // namespace graftd::store::state
