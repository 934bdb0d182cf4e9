#pragma once

#include "core/kv/state_machine.hpp"
#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"
#include "store/state/tables.hpp"

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

// Creation of state.db, and its verification and loading at startup. StateStore (state.hpp) is the
// interface for other modules.

namespace graftd::store::state {

// An open state.db that has passed the startup checks, together with the snapshot loaded from it;
// the result of open_and_verify_state(). It cannot be copied or moved, because `statements` refers
// to `database`.
struct VerifiedState {
  // Takes ownership of the open state.db. It verifies nothing; open_and_verify_state() does that.
  explicit VerifiedState(Database opened) : database(std::move(opened)) {}

  VerifiedState(const VerifiedState&) = delete;
  VerifiedState& operator=(const VerifiedState&) = delete;

  Database database;
  PreparedStatements statements{database};
  SnapshotRow row;  // Describes the loaded snapshot and names the node that owns it.
  kv::StateMachine state_machine;
  kv::Sessions sessions;
  kv::History history;  // Used only during loading, then moved into `state_machine`.
  kv::Leases leases;    // Used only during loading, then moved into `state_machine`.
};

// Creates state.db with an empty snapshot that belongs to the node `identity`. Durable on return;
// after a crash the file is either complete or absent. Throws StoreError.
void create_state_database(DataDirectory& directory, const raft::Identity& identity);

// Opens state.db, loads the whole snapshot into memory and verifies it, without changing the file.
// Throws StoreError if the file is corrupt, belongs to a node or directory other than `identity`,
// or ends before `log_base`, the position just before the Raft log's first entry.
std::unique_ptr<VerifiedState> open_and_verify_state(const DataDirectory& directory,
                                                     const raft::Identity& identity,
                                                     Position log_base);

// Builds the state machine's keys from the rows of state.db while they are still being read. A
// reader thread calls add_block(), add_large_value() and finish(); a second thread runs load().
// With a million keys, this halves the startup time.
class KeyLoader {
 public:
  // The approximate number of bytes that can be queued for load() before the reader thread blocks.
  static constexpr std::size_t buffer_bytes = std::size_t{2} << 20;

  // Creates a loader for the rows of one snapshot. `generation` is the number that tags those rows
  // (SnapshotRow::generation); it is needed to verify their checksums.
  explicit KeyLoader(std::uint64_t generation) : generation_(generation) {}

  // ---- Reader thread ----

  // Queues a copy of one block of a sorted run, whose checksum the caller has verified. Add blocks
  // in order, oldest run first. Blocks while the queue is full.
  void add_block(std::string_view bytes);
  // Queues a copy of one row of the `large_value` table; load() verifies its `checksum`. Call it
  // only after the last add_block(). Blocks while the queue is full.
  void add_large_value(std::string_view key,
                       Revision revision,
                       std::string_view value,
                       std::uint64_t checksum);
  // Signals that no more rows will be added, so that load() can return on its thread. Call it even
  // if reading the rows has failed; otherwise load() blocks forever.
  void finish();

  // ---- Loading thread ----

  // Applies the rows that another thread queues with add_block() and add_large_value(), blocking
  // until that thread calls finish(). Returns a state machine with the keys, but without MVCC
  // history or leases. Throws CorruptionError if a block cannot be decoded or a large value does
  // not match its checksum.
  kv::StateMachine load();

 private:
  // A row of `large_value`. Its key and value are stored consecutively in Batch::bytes.
  struct Row {
    std::size_t key_bytes = 0;
    std::size_t value_bytes = 0;
    Revision revision;
    std::uint64_t checksum = 0;
  };

  // Rows concatenated in one buffer, to avoid an allocation per row. If `rows` is empty, `bytes`
  // holds blocks of sorted runs.
  struct Batch {
    std::string bytes;
    std::vector<Row> rows;
  };

  void submit_batch();
  bool next_batch(Batch& batch);
  void load_large_values(const Batch& batch);
  void load_blocks(const Batch& batch);

  std::uint64_t generation_;
  Batch current_batch_;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Batch> queue_;
  std::vector<Batch> free_batches_;  // Empty batches whose buffers can be reused.
  bool finished_ = false;

  kv::StateMachine state_machine_;
  std::uint64_t loaded_rows_ = 0;
};

}  // namespace graftd::store::state
