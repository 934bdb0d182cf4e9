#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

namespace graftd {

// Etcd's services for locks and elections: whoever has the oldest key below a name holds the lock,
// or leads. Each key hangs on a lease, so that nobody holds it for longer than he lives.

// Creates a handler for Lock, which responds when the client holds the lock.
std::shared_ptr<EtcdHandler> make_lock_handler();
void answer_unlock(EtcdStore& store,
                   const etcdserverpb::UnlockRequest& asked,
                   const EtcdReply<etcdserverpb::UnlockResponse>& reply);

// Creates a handler for Campaign, which responds when the client has been elected.
std::shared_ptr<EtcdHandler> make_campaign_handler();
void answer_proclaim(EtcdStore& store,
                     const etcdserverpb::ProclaimRequest& asked,
                     const EtcdReply<etcdserverpb::ProclaimResponse>& reply);
void answer_leader(EtcdStore& store,
                   const etcdserverpb::LeaderRequest& asked,
                   const EtcdReply<etcdserverpb::LeaderResponse>& reply);
void answer_resign(EtcdStore& store,
                   const etcdserverpb::ResignRequest& asked,
                   const EtcdReply<etcdserverpb::ResignResponse>& reply);
// Creates a handler for Observe, which streams each leader and each value that it proclaims.
std::shared_ptr<EtcdHandler> make_observe_handler();

}  // namespace graftd
