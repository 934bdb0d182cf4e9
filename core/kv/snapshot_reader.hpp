#pragma once

#include "core/kv/mvcc/key_version.hpp"
#include "core/kv/state_machine.hpp"

#include <cstdint>
#include <vector>

namespace graftd::kv {

// Reads the keys and the history of a store as of one revision, piece by piece, while writes
// continue. Every value is returned once: as a change if it was written at or after the compacted
// revision, and otherwise as a base key.
//
// The history is read first, so that it can be freed early. A change is preceded by the base key
// that it replaced, if any. The remaining base keys come from a SnapshotView.
class SnapshotReader {
 public:
  // Starts at the current state of `store`, and opens its view for `follower`. The caller must
  // close that view.
  SnapshotReader(StateMachine& store, NodeId follower);

  // Appends the next base keys to `kvs` and the next changes to `changes`, and returns their
  // approximate size. Stops after about `bytes_max`, but always makes progress. The receiver must
  // load `kvs` before `changes`. Requires: !is_lost(store).
  std::uint64_t read(StateMachine& store,
                     std::uint64_t bytes_max,
                     std::vector<KeyValue>& kvs,
                     std::vector<KeyVersion>& changes);

  // Returns true once read() has returned everything.
  bool finished() const { return !has_unread_history() && !has_unread_keys_; }

  bool has_unread_history() const { return next_revision_ <= last_revision_; }

  // Returns the oldest revision that the store must retain for read() and extend().
  Revision revision_needed() const { return std::min(next_revision_, last_revision_); }

  // Returns true if `store` has freed history that read() has yet to return.
  bool is_lost(const StateMachine& store) const {
    return has_unread_history() && store.history().retained() > next_revision_;
  }

  // Makes read() continue with the changes up to the current revision of `store`. Returns false if
  // some of them were already freed. Requires: finished().
  bool extend(const StateMachine& store);

 private:
  std::uint64_t read_history(const StateMachine& store,
                             std::uint64_t bytes_max,
                             std::vector<KeyValue>& kvs,
                             std::vector<KeyVersion>& changes);

  NodeId follower_;
  Revision base_before_;  // Older values are base keys that have not been read yet.
  Revision last_revision_;
  Revision next_revision_;
  std::size_t next_offset_ = 0;  // The number of changes of `next_revision_` that have been read.
  bool has_unread_keys_ = true;
};

}  // namespace graftd::kv
