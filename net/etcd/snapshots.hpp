#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

namespace graftd {

// Answers with a backup of graftd (core/kv/backup.hpp), of a size that etcd's clients take for that
// of a snapshot.
std::shared_ptr<EtcdCall> save_snapshot(std::shared_ptr<EtcdStore> store);

}  // namespace graftd
