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

namespace graftd {

// The state after all checks; nothing has been written yet. The statements point into it.
struct CheckedState {
  explicit CheckedState(Database opened) : database(std::move(opened)) {}

  CheckedState(const CheckedState&) = delete;
  CheckedState& operator=(const CheckedState&) = delete;

  Database database;
  StateStatements statements{database};
  HeadRow row;
  StateMachine values;
  Sessions sessions;
  History pages;  // to be taken into `values`, as the leases
  Leases leases;
};

// state.db, complete and durable, or none: it gets its name last.
void make_state_file(DataDirectory& directory, const Identity& identity);

// Reads all of it and checks all of it. StoreError for the first flaw, with the file as it was.
std::unique_ptr<CheckedState> check_state(const DataDirectory& directory,
                                          const Identity& identity,
                                          Position log_base);

// Puts a state together while its rows are still being read: who reads them hands them over in
// batches, and another thread checks and stores them. With a million keys that halves the time of a
// start.
class CellLoader {
 public:
  // Keys and values that can be added before load() is called.
  static constexpr std::size_t bytes_without_waiting = std::size_t{2} << 20;

  explicit CellLoader(std::uint64_t generation) : generation_(generation) {}

  // ---- the thread that reads ----

  // A part of a run; the oldest run first. Waits when load() lags.
  void add_part(std::string_view bytes);
  // Behind all of them: a row of `large_value`.
  void add(std::string_view key, Revision revision, std::string_view value, std::uint64_t sum);
  // Nothing more comes; always said.
  void end();

  // ---- the one that loads ----

  // Returns after end(). LogDamage if a row does not match its checksum.
  StateMachine load();

 private:
  struct Row {
    std::size_t key_bytes = 0;
    std::size_t value_bytes = 0;
    Revision revision;
    std::uint64_t sum = 0;
  };

  // No allocation a row: the bytes lie behind each other. Without rows: parts of runs.
  struct Batch {
    std::string bytes;
    std::vector<Row> rows;
  };

  void hand_over();
  bool next(Batch& batch);
  void load_rows(const Batch& batch);
  void load_parts(const Batch& batch);

  std::uint64_t generation_;
  Batch filling_;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Batch> waiting_;
  std::vector<Batch> empty_;  // to be filled again
  bool ended_ = false;

  StateMachine values_;
  std::uint64_t loaded_ = 0;
};

}  // namespace graftd
