#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

namespace graftd {

// As many watches as the client wants, in one call. Each is a cursor in the store's history, as for
// everybody else: it goes on when the client has taken what it was told, and nothing piles up.
std::shared_ptr<EtcdCall> watch_keys(std::shared_ptr<EtcdStore> store);

}  // namespace graftd
