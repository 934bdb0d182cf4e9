#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"
#include "store/log/tables.hpp"

// Reads and verifies the contents of a segment at startup.

namespace graftd::store::log {

// Verifies that `database` is a graftd log database with exactly the expected schema. Throws
// CorruptionError otherwise.
void check_format(Database& database);

// Runs the query PreparedStatements::read_hard_state and verifies its row. Throws CorruptionError.
HardStateRow read_hard_state(Statement& row);

// Runs the query PreparedStatements::read_identity and verifies its row. Throws CorruptionError.
raft::Identity read_identity(Statement& row);
// Runs the query PreparedStatements::read_base and verifies its row. Throws CorruptionError.
Position read_base(Statement& row);

// Returns the position of the last entry of the log `recovered`. If the log has no entries, returns
// its base: the position of the last compacted entry, or all zeros if there is none.
Position last_position(const raft::RecoveredLog& recovered);

// Appends the stored entries that follow `log` and precede `end` to it. Verifies the checksum of
// each row, that indexes are consecutive and terms never decrease, and the log hash chain. Throws
// CorruptionError at the first problem. Subtracts the payloads from `bytes_left`, and returns false
// if they exceed it.
bool read_entries(PreparedStatements& statements,
                  Index end,
                  raft::RecoveredLog& log,
                  std::uint64_t& bytes_left);

// Returns a hash of the term, the vote and the log's start and end positions in raft.db. The hash
// is recorded at a clean shutdown, so that the next start can detect that raft.db was replaced by
// an older copy.
Digest compute_rows_digest(Database& database);

}  // namespace graftd::store::log
