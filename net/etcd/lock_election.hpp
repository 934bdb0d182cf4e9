#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

// etcd's Lock and Election services. Each contender creates the key "NAME/LEASE_ID", and the one
// whose key has the lowest create revision holds the lock or leads the election. The key is
// attached to the contender's lease, so a client that dies releases the lock when its lease
// expires.

namespace graftd::etcd {

// Creates a handler for Lock.Lock, which responds with the client's key once the client holds the
// lock. A request without a lease is given a new lease of 60 seconds. If the call is canceled or
// fails while it waits, the key is deleted.
std::shared_ptr<Handler> make_lock_handler();
// Handles Lock.Unlock: releases a lock by deleting the key that Lock returned. Succeeds even if the
// key does not exist.
void handle_unlock(ServiceContext& context,
                   const etcdserverpb::UnlockRequest& request,
                   const Responder<etcdserverpb::UnlockResponse>& respond);

// Creates a handler for Election.Campaign, which responds with the leader key once the client has
// been elected. Canceling the call while it waits withdraws the candidate.
std::shared_ptr<Handler> make_campaign_handler();
// Handles Election.Proclaim: replaces the value of the leader's key without a new election. Fails
// with "election: not leader" if the key in the request no longer exists with its create revision.
void handle_proclaim(ServiceContext& context,
                     const etcdserverpb::ProclaimRequest& request,
                     const Responder<etcdserverpb::ProclaimResponse>& respond);
// Handles Election.Leader: responds with the key and value of the election's current leader. Fails
// with "election: no leader" if there are no candidates.
void handle_leader(ServiceContext& context,
                   const etcdserverpb::LeaderRequest& request,
                   const Responder<etcdserverpb::LeaderResponse>& respond);
// Handles Election.Resign: gives up leadership by deleting the leader's key. Fails with "election:
// not leader" if that key no longer exists with its create revision.
void handle_resign(ServiceContext& context,
                   const etcdserverpb::ResignRequest& request,
                   const Responder<etcdserverpb::ResignResponse>& respond);
// Creates a handler for Election.Observe, which streams each leader of an election and each value
// that the leader proclaims.
std::shared_ptr<Handler> make_observe_handler();

}  // namespace graftd::etcd
