#include "store/failed_write.hpp"

#include <cstdio>
#include <cstdlib>

namespace graftd::store {

void abort_on_failed_write(const std::string& path, const std::exception& error) {
  std::fprintf(stderr,
               "graftd: cannot write to %s: %s. The node is exiting: a failed write is never "
               "retried, because the disk may have dropped it silently. Correct the cause of that "
               "error, then start the node again.\n",
               path.c_str(),
               error.what());
  std::abort();
}

}  // namespace graftd::store
