#pragma once

#include "cmd/node/cluster/open_store.hpp"

namespace graftd::node {

// Creates, in `directory`, the stores of the node `name` as the only member `self` of a forming
// cluster with a new ID, and returns them open. The first log entry is covered by a snapshot with
// `data` and `alarms`, so nodes that join receive that snapshot. Chooses the storage ID.
//
// The caller must have fenced the directory, and its record must say that the store is incomplete.
// Throws store::StoreError.
OpenedStore create_restored_store(store::DataDirectory& directory,
                                  const NodeId& name,
                                  Member self,
                                  kv::StateMachine data,
                                  const kv::Alarms& alarms);

}  // namespace graftd::node
