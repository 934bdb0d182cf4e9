#pragma once

#include "core/kv/command.hpp"
#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"

#include <memory>
#include <optional>
#include <string>

namespace graftd::store::log {

// Of a directory that is about to be initialised; never 0.
StorageId random_storage_id();

// The log, term and vote of one node on its disk: SQLite `raft.db`, see docs/internals/storage.md.
//
// After start-up only one thread may use it, the disk thread; identity() may be read by others,
// too. `directory` must outlive it.
//
// Whatever is wrong with the stored data is a StoreError of create() and open(), with no byte of
// it changed. Whatever fails later ends the process, but for lack of space, which is seen before
// anything is synced: a server that cannot write must not speak, and a sync that failed once must
// not be tried again, because the kernel drops the pages.
class LogStore {
 public:
  // Whether this directory was ever initialised, even if files went missing since.
  static bool exists(const DataDirectory& directory);

  // The node that an initialised directory belongs to. StoreError when there is none.
  static NodeId stored_node_id(const DataDirectory& directory);

  // First start. `identity.incarnation` is counted up from what is given; the cluster is empty for
  // a node that has yet to join one. All or nothing: a crash on the way leaves no initialised
  // directory.
  static LogStore create(DataDirectory& directory,
                         raft::Identity identity,
                         const raft::RecoveredLog& initial);
  // Later starts: checks everything, then counts the incarnation up, to one later than `before`.
  static LogStore open(DataDirectory& directory,
                       const NodeId& expected_node,
                       Incarnation min_previous = {});

  ~LogStore();
  LogStore(LogStore&&) noexcept;
  LogStore& operator=(LogStore&&) noexcept;

  const raft::Identity& identity() const;
  // The position just before the first entry.
  Position base() const;
  // Before take_recovered() and before anything is written: the log as it goes on from a state that
  // ends there: behind it, or, when it does not hold that entry, not at all. That is what a crash
  // leaves when a state that a leader sent has come to the disk and the log has not been dropped.
  void align_with_snapshot(const Position& snapshot_position);
  // Once, before the first write; without a state.
  raft::RecoveredLog release_recovered();

  // Until take_recovered(): whether it ever held an entry.
  bool was_member() const;

  // Before take_recovered(): goes on as the only voter of a new cluster, in a term of its own, with
  // all entries, committed or not, followed by `bump`. All or nothing. Returns the last entry that
  // was there; nothing, and nothing is changed, when there was none.
  std::optional<Position> force_new_cluster(const ClusterId& cluster,
                                            const Member& self,
                                            const kv::BumpRevision& bump);

  // One transaction; durable on return. Stops the process if that fails.
  void write(const raft::LogWrite& write);
  // The same, but false if there is no space for it: then nothing of it is on the disk, and it may
  // be tried again.
  bool try_write(const raft::LogWrite& write);

  // 2 MiB: often enough that no write waits long for it, seldom enough that a sync more in some
  // hundred does not count.
  static constexpr int idle_checkpoint_pages = 512;
  // Between writes, while nobody waits for one: copies the WAL into raft.db when it has so many
  // pages. Stops the process if that fails.
  void maybe_checkpoint(int wal_pages = idle_checkpoint_pages);

 private:
  struct Impl;
  explicit LogStore(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace graftd::store::log
