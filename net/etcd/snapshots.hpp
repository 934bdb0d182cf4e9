#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

namespace graftd::etcd {

// Creates a handler for Maintenance.Snapshot, which streams a backup (net/service/backup.hpp),
// padded to a size that etcd clients accept.
std::shared_ptr<Handler> make_snapshot_handler();

}  // namespace graftd::etcd
