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

namespace graftd::store::log {

// What the file `identity` says beside raft.db. It is written after raft.db at each start and at
// each orderly stop, so that a raft.db that went missing, came from another directory or is older
// than it should be is recognised, and so is a WAL that is gone though it was needed.
struct IdentityFile {
  raft::Identity identity;
  // An orderly stop leaves everything in raft.db and needs no WAL.
  bool clean_shutdown = false;
  // What raft.db had then (digest_of_rows); not said by older programs.
  std::optional<Digest> rows_digest{};
};

std::string encode_identity_file(const IdentityFile& identity_file);
// Nothing unless the bytes are whole and of our format.
std::optional<IdentityFile> decode_identity_file(std::string_view bytes);

Position last_position(const raft::RecoveredLog& recovered);

// The log after all checks; nothing has been written yet. The statements point into it.
struct VerifiedLog {
  explicit VerifiedLog(Database opened) : database(std::move(opened)) {}

  VerifiedLog(const VerifiedLog&) = delete;
  VerifiedLog& operator=(const VerifiedLog&) = delete;

  Database database;
  PreparedStatements statements{database};
  StoredLog stored;
  bool is_first_start = false;
  bool wal_is_torn = false;  // a crash cut short its first transaction, and there is no other
};

// raft.db, complete and durable, or none: it gets its name last.
void create_log_database(DataDirectory& directory,
                         const raft::Identity& identity,
                         const raft::RecoveredLog& initial);

// Whose directory it is, by its mark. StoreError when it is nobody's.
NodeId read_node_id(const DataDirectory& directory);

// Compares the files with each other, then reads the log. StoreError for the first flaw, with
// every file as it was.
std::unique_ptr<VerifiedLog> open_and_verify_log(DataDirectory& directory,
                                                 const NodeId& expected_node);

// Counts the incarnation up, in raft.db and then in the mark, to one later than `before`, too.
// Until then it is 0 in both, which is how a directory that never started is told from one that
// lost files. Brings an older format up to date. StoreError if that cannot be written.
void begin_incarnation(DataDirectory& directory, VerifiedLog& log, Incarnation min_previous);

void commit_identity_row(VerifiedLog& log);
void write_identity_file(DataDirectory& directory, const IdentityFile& identity_file);

}  // namespace graftd::store::log
