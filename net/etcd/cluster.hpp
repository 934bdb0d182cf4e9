#pragma once

#include "net/etcd/handler.hpp"

// Members, and how a node is, in etcd's words.

namespace graftd {

void answer_members(EtcdStore& store,
                    const etcdserverpb::MemberListRequest& asked,
                    const EtcdReply<etcdserverpb::MemberListResponse>& reply);
// Refused: etcd's clients do not tell the name of who comes.
void answer_add(EtcdStore& store,
                const etcdserverpb::MemberAddRequest& asked,
                const EtcdReply<etcdserverpb::MemberAddResponse>& reply);
void answer_remove(EtcdStore& store,
                   const etcdserverpb::MemberRemoveRequest& asked,
                   const EtcdReply<etcdserverpb::MemberRemoveResponse>& reply);
void answer_promote(EtcdStore& store,
                    const etcdserverpb::MemberPromoteRequest& asked,
                    const EtcdReply<etcdserverpb::MemberPromoteResponse>& reply);
void answer_status(EtcdStore& store,
                   const etcdserverpb::StatusRequest& asked,
                   const EtcdReply<etcdserverpb::StatusResponse>& reply);
// There are none; a full disk is refused when something is written.
void answer_alarm(EtcdStore& store,
                  const etcdserverpb::AlarmRequest& asked,
                  const EtcdReply<etcdserverpb::AlarmResponse>& reply);
// Nothing to do: the store needs it not.
void answer_defragment(EtcdStore& store,
                       const etcdserverpb::DefragmentRequest& asked,
                       const EtcdReply<etcdserverpb::DefragmentResponse>& reply);
void answer_hash(EtcdStore& store,
                 const etcdserverpb::HashRequest& asked,
                 const EtcdReply<etcdserverpb::HashResponse>& reply);
void answer_hash_kv(EtcdStore& store,
                    const etcdserverpb::HashKVRequest& asked,
                    const EtcdReply<etcdserverpb::HashKVResponse>& reply);
void answer_move_leader(EtcdStore& store,
                        const etcdserverpb::MoveLeaderRequest& asked,
                        const EtcdReply<etcdserverpb::MoveLeaderResponse>& reply);

}  // namespace graftd
