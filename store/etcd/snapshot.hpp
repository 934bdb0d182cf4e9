#pragma once

#include "core/kv/backup.hpp"

#include <string_view>

namespace graftd::store::etcd {

// A file that `etcdctl snapshot save` has written, or the `db` of a member that was stopped.
bool is_snapshot(std::string_view bytes);

// Its keys as they were in the end, with revisions, versions and leases, as the parts of a backup.
// What is wrong with it; nothing: it is whole.
kv::BackupError read_snapshot(std::string_view bytes,
                              const kv::BackupReader::ChunkCallback& on_chunk);

}  // namespace graftd::store::etcd
