#include "store/state/wipe.hpp"

namespace graftd::store::state {

void remove_stores(DataDirectory& directory) {
  for (const char* file : store_files) {
    if (directory.contains(file)) {
      directory.remove(file);
    }
  }
}

}  // namespace graftd::store::state
