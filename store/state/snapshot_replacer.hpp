#pragma once

#include "core/kv/snapshot.hpp"
#include "store/state/stored_snapshot.hpp"

#include <cstdint>
#include <memory>
#include <optional>

namespace graftd::store::state {

// Writes a complete snapshot into incoming.db, and then puts it in the place of state.db. A crash
// before that leaves the old snapshot. Not thread-safe.
class SnapshotReplacer {
 public:
  // Deletes what an earlier process has left of incoming.db. `stored` must outlive this object.
  explicit SnapshotReplacer(StoredSnapshot& stored);

  // Stores a chunk atomically, and returns about how many bytes it has. Run it in try_writing().
  std::uint64_t save(const kv::SnapshotChunk& chunk);
  // Verifies the leader's snapshot after its last chunk, and installs it if it is intact. Leaves
  // the result or the error in `load`. Run it in try_writing().
  void load(kv::SnapshotLoad& load);
  // Renames incoming.db to state.db. There is no way back, so any failure aborts the process.
  void install();

  // Returns true if some value files may belong to blocks that state.db does not have.
  bool is_receiving() const { return incoming_ && incoming_->tables != nullptr; }

 private:
  struct Incoming {
    std::uint64_t generation = 0;
    std::unique_ptr<Tables> tables{};  // Created for the first chunk that has contents.
    BlockUsage usage{};
  };

  void begin_incoming(kv::SnapshotChunk::Source source);
  void remove_incoming();
  kv::Snapshot load_incoming(const kv::SnapshotLoad& load);
  Database open_database(const char* name) const;

  StoredSnapshot& stored_;
  std::uint64_t last_generation_;
  std::optional<Incoming> incoming_;
};

}  // namespace graftd::store::state
