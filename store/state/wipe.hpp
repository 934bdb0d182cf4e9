#pragma once

#include "store/data_directory.hpp"

#include <string>

// Deletes or archives the files of a node, so that it can start over in the same data directory.

namespace graftd::store::state {

// Deletes both databases, their WALs, and the `incarnations` and `identity` files, so that
// `directory` can be initialized again. Other files are kept. The stores must be closed. Throws
// StoreError.
void remove_stores(DataDirectory& directory);

// Moves the node's databases and its `incarnations` and `identity` files into a new subdirectory
// "diverged-N", and returns that name. The subdirectory is a valid data directory, from which an
// operator can recover data. The stores must be closed. After a crash, resume_archiving() completes
// the move. Throws StoreError.
std::string archive_stores(DataDirectory& directory);
// Completes an archive_stores() that a crash interrupted; does nothing if there was none. Call it
// at startup, before opening the stores. Throws StoreError.
void resume_archiving(DataDirectory& directory);

}  // namespace graftd::store::state
