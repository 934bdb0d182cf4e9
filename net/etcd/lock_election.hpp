#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

namespace graftd::etcd {

// Etcd's services for locks and elections: whoever has the oldest key below a name holds the lock,
// or leads. Each key hangs on a lease, so that nobody holds it for longer than he lives.

// Creates a handler for Lock, which responds when the client holds the lock.
std::shared_ptr<Handler> make_lock_handler();
void handle_unlock(ServiceContext& context,
                   const etcdserverpb::UnlockRequest& request,
                   const Responder<etcdserverpb::UnlockResponse>& respond);

// Creates a handler for Campaign, which responds when the client has been elected.
std::shared_ptr<Handler> make_campaign_handler();
void handle_proclaim(ServiceContext& context,
                     const etcdserverpb::ProclaimRequest& request,
                     const Responder<etcdserverpb::ProclaimResponse>& respond);
void handle_leader(ServiceContext& context,
                   const etcdserverpb::LeaderRequest& request,
                   const Responder<etcdserverpb::LeaderResponse>& respond);
void handle_resign(ServiceContext& context,
                   const etcdserverpb::ResignRequest& request,
                   const Responder<etcdserverpb::ResignResponse>& respond);
// Creates a handler for Observe, which streams each leader and each value that it proclaims.
std::shared_ptr<Handler> make_observe_handler();

}  // namespace graftd::etcd
