#pragma once

#include "core/kv/request.hpp"

namespace graftd::replica {

// The errors that both reads and applied commands can produce. `store` holds the current and the
// compacted revision, which the messages quote.

// Returns the error for a revision that has been compacted. A `requested` of 0 is not quoted.
kv::Error compacted_error(Revision requested, const Revisions& revisions);

// Returns the error for a revision that does not exist yet. A `requested` of 0 is not quoted.
kv::Error future_revision_error(Revision requested, const Revisions& revisions);

// Returns the error for a command that the state machine rejected with `flaw`.
kv::Error command_error(kv::TxnError error, const Revisions& revisions);

// Returns the error for a request that was authorized against outdated users or roles.
kv::Error stale_auth_error();

}  // namespace graftd::replica
