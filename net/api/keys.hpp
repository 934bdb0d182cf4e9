#pragma once

#include "net/api/route_request.hpp"

// What is asked of keys, a reader for each route.

namespace graftd {

Reading read_put(const Asked& asked);
Reading read_put_raw(const Asked& asked);
Reading read_get(const Asked& asked);
Reading read_delete(const Asked& asked);
// Those that begin with a text.
Reading read_list(const Asked& asked);
Reading read_delete_all(const Asked& asked);
Reading read_compaction(const Asked& asked);

}  // namespace graftd
