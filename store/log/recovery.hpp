#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"
#include "store/log/tables.hpp"

// Reads and verifies the contents of raft.db at startup.

namespace graftd::store::log {

// The contents of raft.db as read at startup: the node's identity, and its hard state and entries.
struct StoredLog {
  raft::Identity identity;
  raft::RecoveredLog recovered;
};

// Verifies that `database` is a graftd log database with exactly the expected schema. Throws
// UnsupportedFormatError if it has another format version, and CorruptionError for any other
// mismatch.
void check_format(Database& database);

// Runs the query PreparedStatements::read_hard_state and verifies its row. Throws CorruptionError.
HardStateRow read_hard_state(Statement& row);

// Reads the identity, the hard state and all entries from raft.db. Verifies the checksum of each
// row, that indexes are consecutive and terms never decrease, the log hash chain, and that the log
// ends where the hard state row says. Throws CorruptionError at the first problem. Writes nothing.
StoredLog read_log(PreparedStatements& statements);

// Returns a hash of the term, the vote and the log's start and end positions in raft.db. The hash
// is recorded at a clean shutdown, so that the next start can detect that raft.db was replaced by
// an older copy.
Digest compute_rows_digest(Database& database);

}  // namespace graftd::store::log
