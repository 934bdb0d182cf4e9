#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"

namespace graftd::store::log {

// The file `incarnations`: the last starts of this directory, and the last known one of each
// other server (core/raft/incarnations.cpp). It lies beside raft.db, so that a graftd that does not
// know it goes on with the directory; without it nothing is known.

// Fills in `identity.starts` and returns those of the others. Throws StoreError.
raft::PeerIncarnations read_incarnations_file(const DataDirectory& directory,
                                              raft::Identity& identity);

// Durable on return. Throws StoreError, of which LackOfSpace leaves all as it was.
void write_incarnations_file(DataDirectory& directory,
                             const raft::Identity& identity,
                             const raft::PeerIncarnations& peers);

}  // namespace graftd::store::log
