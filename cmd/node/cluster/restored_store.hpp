#pragma once

#include "cmd/node/cluster/open_store.hpp"

namespace graftd::node {

// Creates, in `directory`, the stores of the node `name` in a cluster with a new ID and
// `configuration`, which must list that node, and returns them open. The first log entry is covered
// by a snapshot with `data` and `alarms`, so nodes that join receive that snapshot.
//
// The caller must have fenced the directory, and its record must say that the store is incomplete.
// Throws store::StoreError.
OpenedStore create_restored_store(store::DataDirectory& directory,
                                  const NodeId& name,
                                  const Configuration& configuration,
                                  kv::StateMachine data,
                                  const kv::Alarms& alarms);

}  // namespace graftd::node
