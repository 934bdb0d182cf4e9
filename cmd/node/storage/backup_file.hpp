#pragma once

#include "cmd/node/options/options.hpp"
#include "core/kv/snapshot.hpp"

#include <functional>

// Backups of a store that no replica uses. These functions block.

namespace graftd::node {

// Passes an etcd snapshot of `data` to `write`, piece by piece. Throws std::runtime_error if the
// data is damaged.
void write_backup(const kv::StateMachine& data,
                  const ClusterId& cluster,
                  const Configuration& configuration,
                  const std::function<void(std::string_view)>& write);

// Writes `outvoted` to the file outvoted.backup in the member's directory, if the disk has room for
// that and for a repair. Logs the result.
void keep_outvoted_state(const Options& options,
                         const ClusterId& cluster,
                         const kv::Snapshot& outvoted);

}  // namespace graftd::node
