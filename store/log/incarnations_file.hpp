#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"

// The file `incarnations` stores the recent incarnations (starts) of this data directory and the
// last known incarnation of each peer. Raft uses them to detect a disk that was rolled back
// (core/raft/rollback_records.hpp). It also has the other reasons to distrust the directory: a
// known loss of writes, and the record of core/integrity.

namespace graftd::store::log {

// The contents of the file besides this node's incarnations; see raft::RecoveredLog.
struct IncarnationsFile {
  raft::PeerIncarnations peers{};
  Incarnation lost{};
  std::string integrity_record{};
  Incarnation damaged{};
};

// Reads the `incarnations` file; an incarnation is the number that identifies one start of a node.
// Appends those of `identity.node` to `identity.incarnations`, newest first, and returns the
// rest. A missing file counts as empty. Throws StoreError if the file is
// unreadable or corrupt.
IncarnationsFile read_incarnations_file(const DataDirectory& directory, raft::Identity& identity);

// Atomically replaces the `incarnations` file, which lists the numbers of this node's recent starts
// (`identity.incarnations`) and has `file`. Durable on return.
// Throws StoreError; after a NoSpaceError the old file is intact.
void write_incarnations_file(DataDirectory& directory,
                             const raft::Identity& identity,
                             const IncarnationsFile& file);

// Returns true if the file has exactly these contents. Throws StoreError.
bool has_incarnations_file(const DataDirectory& directory,
                           const raft::Identity& identity,
                           const IncarnationsFile& file);

}  // namespace graftd::store::log
