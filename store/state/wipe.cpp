#include "store/state/wipe.hpp"

#include "store/log/repair.hpp"
#include "store/state/value_files.hpp"

namespace graftd::store::state {

void remove_stores(DataDirectory& directory) {
  ValueFiles(directory).delete_orphans();
  log::remove_damaged_files(directory);
  for (const char* file : store_files) {
    directory.remove(file);
  }
}

}  // namespace graftd::store::state
