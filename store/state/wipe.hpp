#pragma once

#include "store/data_directory.hpp"

// Deletes the files of a node, so that it can start over in the same data directory.

namespace graftd::store::state {

// Deletes both databases, their WALs, and the `incarnations` and `identity` files, so that
// `directory` can be initialized again. Other files are kept. The stores must be closed. Throws
// StoreError.
void remove_stores(DataDirectory& directory);

}  // namespace graftd::store::state
