#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"

namespace graftd {

// The file `incarnations`: the last starts of this directory, and the last known one of each
// other server (core/raft/incarnations.cpp). It lies beside raft.db, so that a graftd that does not
// know it goes on with the directory; without it nothing is known.

// Fills in `identity.starts` and returns those of the others. Throws StoreError.
KnownStarts read_starts(const DataDirectory& directory, Identity& identity);

// Durable on return. Throws StoreError, of which LackOfSpace leaves all as it was.
void write_starts(DataDirectory& directory, const Identity& identity, const KnownStarts& others);

}  // namespace graftd
