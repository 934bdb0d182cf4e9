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

namespace graftd::store::state {

// The state after all checks; nothing has been written yet. The statements point into it.
struct VerifiedState {
  explicit VerifiedState(Database opened) : database(std::move(opened)) {}

  VerifiedState(const VerifiedState&) = delete;
  VerifiedState& operator=(const VerifiedState&) = delete;

  Database database;
  PreparedStatements statements{database};
  SnapshotRow row;
  kv::StateMachine state_machine;
  kv::Sessions sessions;
  kv::History history;  // to be taken into `values`, as the leases
  kv::Leases leases;
};

// state.db, complete and durable, or none: it gets its name last.
void create_state_database(DataDirectory& directory, const raft::Identity& identity);

// Reads all of it and checks all of it. StoreError for the first flaw, with the file as it was.
std::unique_ptr<VerifiedState> open_and_verify_state(const DataDirectory& directory,
                                                     const raft::Identity& identity,
                                                     Position log_base);

// Puts a state together while its rows are still being read: who reads them hands them over in
// batches, and another thread checks and stores them. With a million keys that halves the time of a
// start.
class KeyLoader {
 public:
  // Keys and values that can be added before load() is called.
  static constexpr std::size_t buffer_bytes = std::size_t{2} << 20;

  explicit KeyLoader(std::uint64_t generation) : generation_(generation) {}

  // ---- the thread that reads ----

  // A part of a run; the oldest run first. Waits when load() lags.
  void add_block(std::string_view bytes);
  // Behind all of them: a row of `large_value`.
  void add_large_value(std::string_view key,
                       Revision revision,
                       std::string_view value,
                       std::uint64_t checksum);
  // Nothing more comes; always said.
  void finish();

  // ---- the one that loads ----

  // Returns after end(). LogDamage if a row does not match its checksum.
  kv::StateMachine load();

 private:
  struct Row {
    std::size_t key_bytes = 0;
    std::size_t value_bytes = 0;
    Revision revision;
    std::uint64_t checksum = 0;
  };

  // No allocation a row: the bytes lie behind each other. Without rows: parts of runs.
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
  std::vector<Batch> free_batches_;  // to be filled again
  bool finished_ = false;

  kv::StateMachine state_machine_;
  std::uint64_t loaded_rows_ = 0;
};

}  // namespace graftd::store::state
