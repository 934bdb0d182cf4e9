#pragma once

#include "test/simulation/simulator/formation/world.hpp"

#include <cstdint>
#include <functional>
#include <string>

// Simulates the life cycle of a cluster: core/formation together with the production replica.
//
// A seed chooses how the nodes are configured (--initial-cluster, -peers or -join), how many there
// are, and a few *episodes*: disagreeing member lists, emptied directories, a removal, a restore, a
// force, a conversion, a rollback, copies or a move. Processes crash and the network is partitioned
// in between. After each episode the faults end, and an operator does what the nodes' messages say.
// All nodes must then serve in one cluster, which has every write that it has acknowledged. History
// checks each step: no second cluster accepts writes, and no acknowledged write is discarded.

namespace graftd::sim::life_cycle {

struct FormationResult {
  std::string violation;  // Empty if the run has passed.
  RuleCounts rule_counts{};
  Duration simulated{};
};

// Runs one seed. `on_trace_line` may be empty.
FormationResult simulate_formation(std::uint64_t seed,
                                   const std::function<void(const std::string&)>& on_trace_line);

}  // namespace graftd::sim::life_cycle
