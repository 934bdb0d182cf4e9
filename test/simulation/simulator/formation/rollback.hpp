#pragma once

#include "test/simulation/simulator/formation/operator.hpp"

#include <vector>

namespace graftd::sim::life_cycle {

// The episode in which so many voters return from older disks that no majority is intact. The other
// members keep running, and may have the leader, or they are away while a second history begins.
// From the moment at which a member detects that, every acknowledged write that is on some disk
// must stay on one. The operator then follows the advice, and forces a survivor.
//
// `members` are all members, in the order in which they are copied. Requires: they serve in one
// cluster. Throws InvariantViolation.
void roll_back_majority(World& world, Operator& admin, const std::vector<Machine*>& members);

}  // namespace graftd::sim::life_cycle
