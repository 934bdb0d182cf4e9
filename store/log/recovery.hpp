#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"
#include "store/log/tables.hpp"

namespace graftd::store::log {

struct StoredLog {
  raft::Identity identity;
  raft::RecoveredLog recovered;
};

// Ours, of this format, with our tables and no others.
void check_format(Database& database);

// Reads everything once and checks everything on the way: checksum of each row, no hole in the
// indexes, the hash chain, and that the log ends where the state row says. Throws LogDamage at
// the first flaw; writes nothing.
StoredLog read_log(PreparedStatements& statements);

// Of term, vote, and the first and last entry: an older copy has others, or is as good.
Digest compute_rows_digest(Database& database);

}  // namespace graftd::store::log
