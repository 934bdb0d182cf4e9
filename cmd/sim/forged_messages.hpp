#pragma once

#include "cmd/sim/random.hpp"
#include "core/raft/message.hpp"

namespace graftd::sim {

// What a stranger says to a server on the peers' port, under the name of a member: a message of any
// kind with any number in any field. `near` is where the server is, so that some are plausible.
//
// He does not know the directory of that member, so his answers have to count for nothing. What he
// must not be able to say does not come up: a whole state, a write of his own, entries that
// continue the hash chain. Only a certificate keeps those out.
raft::Message forge_message(
    Rng& rng, const NodeId& claimed_sender, const NodeId& to, Term near_term, Index last_index);

}  // namespace graftd::sim
