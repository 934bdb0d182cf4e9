#pragma once

#include "core/replica/effects.hpp"
#include "store/data_directory.hpp"
#include "store/log/log.hpp"

#include <cstdint>
#include <memory>
#include <optional>

namespace graftd::store::state {

// The state of one node on its disk: SQLite `state.db`, see docs/internals/storage.md. The log goes
// on behind it; what is in it may go from the log.
//
// After start-up only one thread may use it. `directory` must outlive it. Errors are handled as in
// LogStore: a StoreError at the start, with the file as it was, and the end of the process later.
class StateStore {
 public:
  // Reads and checks everything. Without a file, one is made when the log needs none: `log_base` is
  // where that begins.
  static StateStore open(DataDirectory& directory,
                         const raft::Identity& identity,
                         Position log_base);

  ~StateStore();
  StateStore(StateStore&&) noexcept;
  StateStore& operator=(StateStore&&) noexcept;

  // Once, right after open().
  kv::Snapshot release_recovered();

  // One transaction; durable on return. The cost is that of what it says, not that of the state.
  // Returns the bytes it said.
  std::uint64_t write(const kv::SnapshotWrite& write);
  // The same, but nothing if there is no space for it: then nothing of it is on the disk, and it
  // may be tried again.
  std::optional<std::uint64_t> try_write(const kv::SnapshotWrite& write);

  static constexpr std::size_t default_run_threshold = 64;

  // What can wait, a bit at a time: merges what was saved, when there are so many runs of it
  // (store/state/sorted_runs.hpp) or they are large, and gives space back that old states took.
  // True: there is more to do, and space to do it in.
  bool run_maintenance(std::size_t run_threshold = default_run_threshold);

 private:
  struct Impl;
  explicit StateStore(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

// Both databases of a directory.
struct Stores {
  log::LogStore log;
  StateStore state;
  kv::Snapshot snapshot;  // that the state recovered

  // Once: what the log recovered, and the snapshot.
  replica::RecoveredState release_recovered();
};

// Opens the state of a directory whose log is open; the log goes on from there.
Stores open_stores(DataDirectory& directory, log::LogStore log);

// What the start of that node would be refused for, as a StoreError; nothing is changed. Returns
// whether the node was ever a member.
bool verify_stores(DataDirectory& directory, const NodeId& expected_node);

}  // namespace graftd::store::state
