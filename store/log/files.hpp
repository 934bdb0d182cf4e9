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

namespace graftd {

// What the file `identity` says beside raft.db. It is written after raft.db at each start and at
// each orderly stop, so that a raft.db that went missing, came from another directory or is older
// than it should be is recognised, and so is a WAL that is gone though it was needed.
struct DirectoryMark {
  Identity identity;
  // An orderly stop leaves everything in raft.db and needs no WAL.
  bool stopped = false;
  // What raft.db had then (digest_of_rows); not said by older programs.
  std::optional<Digest> rows{};
};

std::string encode_mark(const DirectoryMark& mark);
// Nothing unless the bytes are whole and of our format.
std::optional<DirectoryMark> decode_mark(std::string_view bytes);

Position end_of(const RecoveredLog& recovered);

// The log after all checks; nothing has been written yet. The statements point into it.
struct CheckedLog {
  explicit CheckedLog(Database opened) : database(std::move(opened)) {}

  CheckedLog(const CheckedLog&) = delete;
  CheckedLog& operator=(const CheckedLog&) = delete;

  Database database;
  LogStatements statements{database};
  StoredLog stored;
  bool first_start = false;
  bool wal_is_torn = false;  // a crash cut short its first transaction, and there is no other
};

// raft.db, complete and durable, or none: it gets its name last.
void make_log_file(DataDirectory& directory, const Identity& identity, const RecoveredLog& first);

// Whose directory it is, by its mark. StoreError when it is nobody's.
NodeId node_in(const DataDirectory& directory);

// Compares the files with each other, then reads the log. StoreError for the first flaw, with
// every file as it was.
std::unique_ptr<CheckedLog> check_log(DataDirectory& directory, const NodeId& expected_node);

// Counts the incarnation up, in raft.db and then in the mark, to one later than `before`, too.
// Until then it is 0 in both, which is how a directory that never started is told from one that
// lost files. Brings an older format up to date. StoreError if that cannot be written.
void count_start(DataDirectory& directory, CheckedLog& log, Incarnation before);

void write_identity(CheckedLog& log);
void write_mark(DataDirectory& directory, const DirectoryMark& mark);

}  // namespace graftd
