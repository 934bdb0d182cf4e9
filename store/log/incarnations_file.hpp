#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"

// The file `incarnations` stores the recent incarnations (starts) of this data directory and the
// last known incarnation of each peer. Raft uses them to detect a disk that was rolled back
// (core/raft/incarnations.cpp). They are kept outside raft.db so that a version of graftd that does
// not know the file can still use the directory.

namespace graftd::store::log {

// Reads the `incarnations` file; an incarnation is the number that identifies one start of a node.
// Appends those of `identity.node` to `identity.incarnations`, newest first, and returns the last
// known one of each peer. A missing file counts as empty. Throws StoreError if the file is
// unreadable or corrupt.
raft::PeerIncarnations read_incarnations_file(const DataDirectory& directory,
                                              raft::Identity& identity);

// Atomically replaces the `incarnations` file, which lists the numbers of this node's recent starts
// (`identity.incarnations`) and of each peer's last known start (`peers`). Durable on return.
// Throws StoreError; after a NoSpaceError the old file is intact.
void write_incarnations_file(DataDirectory& directory,
                             const raft::Identity& identity,
                             const raft::PeerIncarnations& peers);

}  // namespace graftd::store::log
