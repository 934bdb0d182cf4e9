#include "store/state/wipe.hpp"

#include <string>

namespace graftd::store::state {

void remove_stores(DataDirectory& directory) {
  for (const std::string file : {"state.db-shm",
                                 "state.db-wal",
                                 "state.db",
                                 "raft.db-shm",
                                 "raft.db-wal",
                                 "raft.db",
                                 "incarnations",
                                 "identity"}) {
    if (directory.contains(file)) {
      directory.remove(file);
    }
  }
}

}  // namespace graftd::store::state
