#pragma once

#include "store/data_directory.hpp"

// Deletes the files of a node, so that it can start over in the same data directory.

#include <array>

namespace graftd::store::state {

// The files of the log and the snapshot, in the order in which they can be deleted.
inline constexpr std::array store_files = {"incoming.db-journal",
                                           "incoming.db",
                                           "raft.db.rewritten",
                                           "raft2.db.rewritten",
                                           "members",
                                           "synced",
                                           "state.db-journal",
                                           "state.db",
                                           "raft2.db-shm",
                                           "raft2.db-wal",
                                           "raft2.db",
                                           "raft.db-shm",
                                           "raft.db-wal",
                                           "raft.db",
                                           "incarnations",
                                           "identity"};

// Deletes the databases, their journals, the value files, and the `incarnations` and `identity`
// files, so that `directory` can be initialized again. Other files are kept. The stores must be
// closed. Throws StoreError.
void remove_stores(DataDirectory& directory);

}  // namespace graftd::store::state
