#pragma once

#include "core/kv/backup.hpp"

#include <string>

namespace graftd::cli {

// Reads all of a backup, or of a snapshot of etcd, each part to `take`, until it is not as it was
// written. Throws BadUsage when there is no such file.
kv::BackupError read_backup(const std::string& path,
                            const kv::BackupReader::ChunkCallback& on_chunk);

}  // namespace graftd::cli
