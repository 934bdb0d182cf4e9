#pragma once

#include "core/kv/request.hpp"
#include "core/kv/state_machine.hpp"

namespace graftd::replica {

// The errors that both reads and applied commands can produce.

// Returns the `compacted` error for a request at revision `requested`. The message quotes the
// oldest available revision from `revisions`, and `requested` unless it is 0.
kv::Error compacted_error(Revision requested, const Revisions& revisions);

// Returns the `future_revision` error for a request at revision `requested`. The message quotes the
// current revision from `revisions`, and `requested` unless it is 0.
kv::Error future_revision_error(Revision requested, const Revisions& revisions);

// Returns the client error for a command that the state machine rejected with `error`, which must
// not be `none`. Some messages quote the revisions or the usage of `store`.
kv::Error command_error(kv::TxnError error, const kv::StateMachine& store);
// Returns how to make room in a store with this usage, as a clause for a message.
std::string quota_advice(const kv::QuotaStatus& quota);

// Returns the error for a request that was authorized against outdated users or roles.
kv::Error stale_auth_error();

// Returns the error that ends a watch because its member has lost the leader.
kv::Error leader_lost_error();

// Returns the error for a request that a member does not serve because of `state`.
kv::Error unavailable_error(ServiceState state);

// Returns the error for a request that needs the store while a received snapshot is being loaded.
kv::Error loading_snapshot_error();

}  // namespace graftd::replica
