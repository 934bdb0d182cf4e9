#pragma once

#include "cmd/sim/disk.hpp"
#include "store/state/state.hpp"
#include "test/store/scratch.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace graftd::test {

// An orderly stop, and the next start.
struct Restart {};

using Step = std::variant<raft::LogWrite, kv::SnapshotWrite, Restart>;

// What a server's disk is asked for in its life: elections, entries, conflicts, snapshots,
// compaction, a state that a leader sends, restarts. Always the same.
std::vector<Step> standard_script();

// What is on the disk after the first `steps` of them, by the model that the simulator uses.
sim::Disk disk_after(const std::vector<Step>& script, std::size_t steps);

// As a node does.
store::state::Stores open_or_create_stores(store::DataDirectory& directory);

}  // namespace graftd::test
