#pragma once

#include "core/kv/command.hpp"
#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"

#include <memory>
#include <optional>
#include <string>

// The store/log module persists a node's Raft log, term, vote and identity. Raft requires them to
// be durable before the node sends a message that depends on them, and a node that silently lost
// some of them could cause the loss of committed data. The module therefore fsyncs every write and
// refuses to start from data that it cannot verify.
//
// The log is a series of segments, each a SQLite database in WAL mode. One raft::LogWrite is one
// transaction with one fsync in the current segment, which has the newest entries and all other
// rows. The whole log is read into memory at startup; afterwards it serves no reads for Raft.
//
// Two files take turns. Once all entries of the previous segment are compacted, its file is cleared
// and begins the next one. Large entries therefore live and die in a WAL, and are written only
// once.
//
//   log.hpp                 LogStore, the interface for other modules
//   tables.hpp              the schema, the row checksums and the SQL statements
//   recovery.hpp            reading and verifying the rows at startup
//   wal_check.hpp           distinguishing a corrupt WAL from one that a crash left torn
//   files.hpp               the `identity` file and the checks across files
//   repair.hpp              replacing files that are found damaged at startup
//   incarnations_file.hpp   the `incarnations` file, which reveals rolled-back disks
//
// Invariants, all verified at startup:
//
//   * Every row matches its checksum. SQLite's pages have no checksums of their own.
//   * The entries follow the base (the position just before the first entry) without gaps, their
//     terms never decrease, and each log hash continues the previous one.
//   * The hard state row records the last position in the same transaction as the entries, so a
//     log that has lost its tail is not mistaken for a shorter log.
//   * The current segment belongs to the same directory as the `identity` file and is not older
//     than it.
//
// Snapshots are in store/state. The caller decides when to compact, and must make the snapshot
// durable first. See docs/internals/storage.md.

namespace graftd::store::log {

// Returns a random, nonzero ID for a data directory that is about to be initialized.
StorageId random_storage_id();

// The durable Raft log, term and vote of one node.
//
// After startup only the disk thread may use the object, except that any thread may call
// identity(). The DataDirectory must outlive it.
//
// create() and open() throw StoreError if the stored data is invalid, and leave it unchanged. Any
// later I/O failure aborts the process: a node that cannot persist its state must not send
// messages, and a failed fsync must not be retried, because the kernel drops the dirty pages. The
// exception is a full disk in try_write(), which is detected before the fsync.
class LogStore {
 public:
  // The usual argument of run_maintenance(), which is 2 MiB.
  static constexpr int maintenance_pages = 512;

  // Returns true if `directory` has been initialized for a node, even if some of its files are
  // missing: that is, if raft.db, its WAL or the `identity` file exists.
  static bool exists(const DataDirectory& directory);

  // Returns the ID of the node that owns `directory`, without starting the log. Throws StoreError
  // if no intact file has it.
  static NodeId stored_node_id(const DataDirectory& directory);

  // Initializes `directory` for a node's first start, with the hard state and entries of `initial`,
  // and opens the log. This start gets the number `identity.incarnation` + 1. `identity.cluster`
  // may be empty for a node that has not joined a cluster yet. A crash never leaves a partially
  // created log. Throws StoreError.
  static LogStore create(DataDirectory& directory,
                         raft::Identity identity,
                         const raft::RecoveredLog& initial);
  // Opens and verifies an existing log, then durably records a new incarnation, the number that
  // identifies this start of the node: max(stored incarnation, `min_previous`) + 1. Throws
  // StoreError if the data is missing or corrupt, or does not belong to `expected_node`.
  // Throws StoreTooLargeError if the entries exceed `memory_max` bytes.
  static LogStore open(DataDirectory& directory,
                       const NodeId& expected_node,
                       Incarnation min_previous = {},
                       std::uint64_t memory_max = UINT64_MAX);

  // Checkpoints the WAL and records a clean shutdown. If that fails, the next start recovers as
  // after a crash.
  ~LogStore();
  LogStore(LogStore&&) noexcept;
  // Closes this log as the destructor does, recording a clean shutdown, then takes over the other.
  LogStore& operator=(LogStore&&) noexcept;

  // Returns the node's cluster ID, node ID, storage ID (the ID of its data directory) and
  // incarnation (the number of this process start).
  const raft::Identity& identity() const;
  // Returns the position just before the first entry of the log. Compaction advances it.
  Position base() const;
  // Makes the log consistent with the recovered snapshot, whose last entry is at
  // `snapshot_position`. Does nothing if the log contains that position or starts right after it.
  // Otherwise durably discards all entries, so that the log starts after the snapshot. This is
  // needed after a crash between installing a leader's snapshot and resetting the log. Call it
  // before release_recovered() and before any write.
  void align_with_snapshot(const Position& snapshot_position);
  // Returns what release_recovered() will return.
  const raft::RecoveredLog& recovered() const;
  // Describes the fsynced writes that open() has found missing. Empty if there are none.
  const std::string& loss() const;

  // Moves out what was read at startup: the hard state, the entries and each peer's last known
  // incarnation (start number). Call it once, before the first write(). The snapshot is not
  // included; StateStore provides it.
  raft::RecoveredLog release_recovered();

  // Moves this log to the new cluster `cluster`, to recover from a permanent loss of quorum. Keeps
  // all entries, committed or not, and applies the entries and the hard state of `write`, which
  // must have both. The change is atomic and durable; a failed write aborts the process.
  void force_new_cluster(const ClusterId& cluster, const raft::LogWrite& write);

  // Applies `write` to the log and the hard state in one transaction; durable on return. Aborts the
  // process on any failure, including a full disk. Requires: the new entries continue the log.
  void write(const raft::LogWrite& write);
  // Applies `write` to the log and the hard state in one transaction; durable on return. Returns
  // false if the disk is full or a file is displaced: the log and the hard state are then
  // unchanged, and the caller may retry. Throws CorruptionError if the files are damaged; the next
  // write must then replace them. Aborts the process on any other failure. Requires: the new
  // entries continue the log.
  bool try_write(const raft::LogWrite& write);

  // Returns the path of the directory, or of an open file of the log, that was deleted, moved or
  // replaced. See DataDirectory::is_displaced().
  std::optional<std::string> find_displaced_file() const;

  // Begins a new segment if the current one has `pages` pages of entries and the previous one is
  // compacted, or performs a checkpoint if the WAL has that many pages and few entries. Call it
  // between writes. A full disk postpones the work; any other failure aborts the process.
  //
  // Work that has just fallen due waits until the WAL has grown by another `delay_pages`. All
  // members write the same log, so without different delays they would pause at the same entry.
  void run_maintenance(int pages = maintenance_pages, int delay_pages = 0);
  // Compacts the stored log through `saved`, an entry that a durable snapshot includes, and frees
  // the disk space of compacted segments instead of keeping it for reuse. The caller may keep these
  // entries in memory and compact them later. Call it between writes while the disk is nearly full.
  // A failure aborts the process.
  void release_space(Index saved = {});

  // Notes that the writes so far are durable, so that the next start notices if they are lost. Does
  // not wait for the disk, and ignores a full one. Call it soon after a write.
  void record_synced();

  struct ScrubResult {
    bool is_complete = false;  // The pass is over. Damage ends it too.
    std::string damage{};      // The file and the defect, if any.
    bool is_repaired = false;  // Otherwise, damage needs a raft::LogWrite::replaces_files.
  };

  // Verifies about the next `bytes` of the files. Does nothing while one of them is displaced.
  ScrubResult scrub(std::uint64_t bytes);

 private:
  struct Impl;
  explicit LogStore(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace graftd::store::log
