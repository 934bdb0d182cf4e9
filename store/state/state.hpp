#pragma once

#include "core/replica/base/effects.hpp"
#include "store/data_directory.hpp"
#include "store/log/log.hpp"
#include "store/state/value_files.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

// The store/state module persists snapshots of the state machine, so that the Raft log can be
// compacted (thesis §5.1). The SQLite database state.db always holds the state as of exactly one
// log entry. It is loaded into memory at startup. Only large values stay on disk, in files beside
// it.
//
// There are four kinds of write (kv::SnapshotWrite), and each is atomic:
//
//   * A delta is a local, incremental snapshot. It stores only what has changed since the previous
//     snapshot, so its cost does not depend on the size of the state.
//   * A chunk is part of a complete snapshot. Chunks fill incoming.db, so an interrupted transfer
//     leaves the old snapshot intact, and a repair needs nothing of a damaged file. The last chunk
//     renames that file to state.db, unless it comes from the leader.
//   * A load reads the leader's snapshot from incoming.db, and renames it if it is intact.
//   * Restored values, which another member has supplied, are appended like those of a delta.
//
// The database has a rollback journal, so a new value is written once.
//
// Each put and delete is appended once to the `block` table, from which startup rebuilds both the
// keys and the MVCC history. Sessions and leases are opaque records in the `metadata` table.
//
//   state.hpp              StateStore, and Stores, which pairs it with the Raft log
//   stored_snapshot.hpp    the open files, which the next four share
//   deltas.hpp             saving a delta or restored values
//   snapshot_replacer.hpp  saving and installing a complete snapshot
//   space_reclaimer.hpp    deciding when to give space back
//   snapshot_scrub.hpp     verifying the files while the node runs, and repairing them
//   tables.hpp             the schema, the row checksums and the SQL statements
//   blocks.hpp             the encoding of puts and deletes
//   value_files.hpp        the files with the large values
//   garbage_collector.hpp  removing the versions that compaction has made unreachable
//   recovery.hpp           loading and verifying the snapshot at startup
//   scrub.hpp              the part of a scrub that rereads state.db
//   salvage.hpp            reading the state of a stopped node, even if it is damaged
//   wipe.hpp               deleting the files of a node
//
// Invariants: the snapshot's log index never decreases, and is never before the base of the log.
// Every row has a checksum, and a hash of the whole state reveals missing or stale rows at startup.
//
// The replica decides when to take a snapshot and what it contains. See docs/internals/storage.md.

namespace graftd::store::log {
struct VerifiedLog;
}  // namespace graftd::store::log

namespace graftd::store::state {

// The durable snapshot of one node's state machine, stored in the SQLite database state.db. Log
// entries that the snapshot includes may be compacted.
//
// After startup only one thread may use the object. The DataDirectory must outlive it. open()
// throws StoreError if the stored data is invalid, and leaves it unchanged. Any later I/O failure
// aborts the process, except for a full disk in try_write() and run_maintenance(). The methods that
// write or scrub throw DamageError for damage that they cannot repair, and then change nothing.
// After one with Fault::state_file, only a complete snapshot can be written.
class StateStore {
 public:
  // Opens state.db, loads the snapshot and verifies that it is intact and belongs to `identity`.
  // `log_base` is the position just before the Raft log's first entry; the snapshot must reach at
  // least that far. Throws StoreError, or StoreTooLargeError if it needs more than `memory_max`
  // bytes.
  static StateStore open(DataDirectory& directory,
                         const raft::Identity& identity,
                         Position log_base,
                         std::uint64_t memory_max = UINT64_MAX);

  // Returns a store whose state.db is unreadable. It keeps all files until a complete snapshot
  // replaces them, and reports an empty snapshot with `metadata`.
  static StateStore open_unreadable(DataDirectory& directory,
                                    const raft::Identity& identity,
                                    const kv::SnapshotMetadata& metadata);

  ~StateStore();
  StateStore(StateStore&&) noexcept;
  StateStore& operator=(StateStore&&) noexcept;

  // Moves out the state machine snapshot that open() loaded from state.db. Call it once, before the
  // first write.
  kv::Snapshot release_recovered();

  // Stores `write`, an incremental snapshot or one chunk of a leader's snapshot, atomically;
  // durable on return. Returns the approximate size of its keys and records in bytes.
  // Aborts the process on any failure, including a full disk. Requires: a completed snapshot has no
  // lower log index than the stored one.
  std::uint64_t write(const kv::SnapshotWrite& write);
  // Stores `write`, an incremental snapshot or one chunk of a leader's snapshot, atomically;
  // durable on return. Returns the approximate size of its keys and records in bytes.
  // Returns nullopt if the disk is full or a file is displaced: the stored snapshot is then
  // unchanged, and the caller may retry. Aborts the process on any other failure.
  std::optional<std::uint64_t> try_write(const kv::SnapshotWrite& write);

  // The default amount of garbage below which run_maintenance() starts no collection.
  static constexpr std::uint64_t default_garbage_bytes_min = 8 << 20;

  // Performs one small step of background work: deleting the rows of obsolete snapshots, removing
  // compacted versions (if they exceed `garbage_bytes_min`), or returning free pages to the file
  // system. Returns true if the caller should call again, and false if nothing is left to do or the
  // disk is full. If `garbage_bytes_min` is 0, no garbage and no free page is kept.
  bool run_maintenance(std::uint64_t garbage_bytes_min = default_garbage_bytes_min);

  struct ScrubResult {
    bool is_complete = false;  // The step has finished a pass.
    // Describes the damage that the step has found and repaired, if there was any.
    std::optional<std::string> repaired_damage{};
  };

  // Verifies about the next `bytes` of the files. Does nothing while a file is displaced.
  ScrubResult scrub(std::uint64_t bytes);

  // Returns the path of state.db or of an open value file if it was deleted, moved or replaced. See
  // DataDirectory::is_displaced().
  std::optional<std::string> find_displaced_file() const;

  // Returns why the first damaged value could not be read by open(), or an empty string.
  const std::string& value_damage() const;

  // Returns the size of the value files. While some are deleted but open, run_maintenance() must be
  // called from time to time to close them.
  ValueFiles::Usage value_usage() const;

 private:
  struct Impl;
  explicit StateStore(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

// The two open databases of a data directory, the Raft log and the snapshot store, as returned by
// open_stores().
struct Stores {
  log::LogStore log;
  StateStore state;
  kv::Snapshot snapshot;  // Loaded from `state`; valid until release_recovered().
  std::optional<replica::DamageFound> damage{};
  bool knows_users = true;  // False if the users and roles were in an unreadable snapshot.

  // Moves out the log contents and the snapshot that were read at startup, from which the replica
  // is constructed. Call it once, before the first write.
  replica::RecoveredState release_recovered();
};

// Opens the snapshot store in `directory`, whose Raft log `log` is already open, and returns both.
// Creates state.db in a new directory. If the log does not contain the snapshot's last entry,
// resets it to begin after the snapshot. Damage is reported in the result if it is confined to
// values, or if there is another voter. Otherwise throws StoreError. A read error in state.db is
// damage unless `should_retry`, which gets its description and may wait, returns true.
Stores open_stores(DataDirectory& directory,
                   log::LogStore log,
                   std::uint64_t memory_max = UINT64_MAX,
                   const std::function<bool(const std::string&)>& should_retry = {});

struct LostWrites {
  std::string description;
  bool is_only_voter = false;  // No other member can supply them.
};

// Returns nullopt unless `log` has lost fsynced writes, now or before an earlier start, and the
// member has not caught up since.
std::optional<LostWrites> find_lost_writes(const DataDirectory& directory,
                                           const log::VerifiedLog& log);

// Throws the StoreError that open_stores() would throw for a log with the contents `log`. Changes
// no file, except by rolling back an interrupted transaction. Returns true if the node has ever
// stored a snapshot.
bool verify_state(DataDirectory& directory,
                  const raft::Identity& identity,
                  const raft::RecoveredLog& log,
                  std::uint64_t memory_max = UINT64_MAX);

// Runs the startup checks on the snapshot that belongs to `log` without changing any file,
// and therefore not on a snapshot whose last transaction was interrupted.
// Throws the StoreError that would keep the node from starting. Returns true if the node has
// ever stored a log entry or a snapshot, which shows that it has been a member of a cluster.
bool verify_stores(DataDirectory& directory,
                   const log::VerifiedLog& log,
                   std::uint64_t memory_max = UINT64_MAX);

}  // namespace graftd::store::state
