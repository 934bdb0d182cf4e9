#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

namespace graftd {

// Etcd's services for locks and elections: whoever has the oldest key below a name holds the lock,
// or leads. Each key hangs on a lease, so that nobody holds it for longer than he lives.

std::shared_ptr<EtcdCall> await_lock(std::shared_ptr<EtcdStore> store);
void answer_unlock(EtcdStore& store,
                   const etcdserverpb::UnlockRequest& asked,
                   const EtcdReply<etcdserverpb::UnlockResponse>& reply);

std::shared_ptr<EtcdCall> await_leadership(std::shared_ptr<EtcdStore> store);
void answer_proclaim(EtcdStore& store,
                     const etcdserverpb::ProclaimRequest& asked,
                     const EtcdReply<etcdserverpb::ProclaimResponse>& reply);
void answer_leader(EtcdStore& store,
                   const etcdserverpb::LeaderRequest& asked,
                   const EtcdReply<etcdserverpb::LeaderResponse>& reply);
void answer_resign(EtcdStore& store,
                   const etcdserverpb::ResignRequest& asked,
                   const EtcdReply<etcdserverpb::ResignResponse>& reply);
// Each leader, as long as the client listens.
std::shared_ptr<EtcdCall> observe_leaders(std::shared_ptr<EtcdStore> store);

}  // namespace graftd
