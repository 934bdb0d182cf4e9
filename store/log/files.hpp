#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"
#include "store/log/recovery.hpp"
#include "store/log/tables.hpp"
#include "store/sqlite.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

// Creation and startup verification of raft.db, its WAL and the `identity` file. LogStore (log.hpp)
// is the interface for other modules.

namespace graftd::store::log {

// The contents of the text file `identity` in the data directory. The file is written after raft.db
// at every start and clean shutdown. Comparing the two reveals a raft.db that is missing, outdated
// or from another directory, and a missing WAL that was still needed.
struct IdentityFile {
  // Only the cluster, node, storage ID and incarnation are stored.
  raft::Identity identity;
  // True if the node shut down cleanly. Then raft.db is complete and its WAL is not needed.
  bool clean_shutdown = false;
  // The result of compute_rows_digest() at the clean shutdown. Absent while the node runs, and in
  // files written by older versions.
  std::optional<Digest> rows_digest{};
};

// Returns the text of the `identity` file: a header, one "name value" line per field, and a
// checksum. Requires: the cluster and node IDs contain no newline.
std::string encode_identity_file(const IdentityFile& identity_file);
// Parses the text of the `identity` file. Returns nullopt if the text is malformed, has another
// format version or does not match its checksum.
std::optional<IdentityFile> decode_identity_file(std::string_view bytes);

// Returns the position of the last entry of the log `recovered`. If the log has no entries, returns
// its base: the position of the last compacted entry, or all zeros if there is none.
Position last_position(const raft::RecoveredLog& recovered);

// An open raft.db that has passed the startup checks, together with its contents; the result of
// open_and_verify_log(). It cannot be copied or moved, because `statements` refers to `database`.
struct VerifiedLog {
  // Takes ownership of the open raft.db. It verifies nothing; open_and_verify_log() does that.
  explicit VerifiedLog(Database opened) : database(std::move(opened)) {}

  VerifiedLog(const VerifiedLog&) = delete;
  VerifiedLog& operator=(const VerifiedLog&) = delete;

  Database database;
  PreparedStatements statements{database};
  StoredLog stored;
  bool is_first_start = false;  // True if the `identity` file does not exist yet.
  // True if the WAL has data but no complete transaction, because a crash interrupted the first
  // one.
  bool wal_is_torn = false;
};

// Creates raft.db with `identity` and the term, vote, start position and entries of `initial`.
// Durable on return; after a crash the file is either complete or absent. Throws StoreError.
void create_log_database(DataDirectory& directory,
                         const raft::Identity& identity,
                         const raft::RecoveredLog& initial);

// Returns the ID of the node that owns `directory`, according to its `identity` file. Throws
// StoreError if that file is missing or corrupt.
NodeId read_node_id(const DataDirectory& directory);

// Opens raft.db, reads the whole log, and verifies it together with the WAL, the `identity` file
// (the directory's owner) and the `incarnations` file (the recent process starts). Changes no file.
// Throws StoreError at the first problem, or if the directory does not belong to `expected_node`.
std::unique_ptr<VerifiedLog> open_and_verify_log(DataDirectory& directory,
                                                 const NodeId& expected_node);

// Records a new start of the node by setting its incarnation (start counter) to
// max(stored value, `min_previous`) + 1. Updates `log`, then raft.db, the `incarnations` file and
// the `identity` file, in that order. Throws StoreError if a write fails.
//
// The incarnation is 0 until the first call, which distinguishes a directory that has never been
// started from one that has lost files.
void begin_incarnation(DataDirectory& directory, VerifiedLog& log, Incarnation min_previous);

// Atomically replaces the `identity` file in `directory`. Durable on return. Throws StoreError.
void write_identity_file(DataDirectory& directory, const IdentityFile& identity_file);

}  // namespace graftd::store::log
