#pragma once

#include "core/kv/snapshot.hpp"
#include "store/data_directory.hpp"

#include <functional>
#include <string>

// Reads the whole state of a stopped node, for `graftd export`. The files may be modified, so
// the directory must be a copy. Its value files may be hard links, and the result keeps them open.

namespace graftd::store::state {

// The state machine of a node after all entries of its log, committed or not.
struct FinalState {
  ClusterId cluster;  // Empty if it was lost.
  Position position;  // The last entry that was applied.
  Configuration configuration;
  kv::StateMachine store;
};

// Verifies `directory` as a start does, and applies the whole log. Throws StoreError.
FinalState read_final_state(DataDirectory& directory);

// Receives a message for the operator about data that is damaged, missing or doubtful.
using LossCallback = std::function<void(const std::string&)>;

// Like read_final_state(), but skips what is damaged and reports it to `on_loss`. A key whose
// latest value is known to be lost is left out, so the result may be a state that never existed.
// Also reads a log that a repair has set aside (store/log/repair.hpp). Throws StoreError if no key
// is intact.
FinalState salvage_final_state(DataDirectory& directory, const LossCallback& on_loss);

}  // namespace graftd::store::state
