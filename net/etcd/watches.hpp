#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

namespace graftd::etcd {

// Creates a handler for Watch.Watch, which multiplexes many watches on one stream. Each watch is a
// cursor into the MVCC history that advances only as fast as the client reads.
std::shared_ptr<Handler> make_watch_handler();

}  // namespace graftd::etcd
