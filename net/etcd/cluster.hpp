#pragma once

#include "net/etcd/handler.hpp"

// Members, and how a node is, in etcd's words.

namespace graftd::etcd {

void handle_member_list(ServiceContext& context,
                        const etcdserverpb::MemberListRequest& request,
                        const Responder<etcdserverpb::MemberListResponse>& respond);
// Refused: etcd's clients do not tell the name of who comes.
void handle_member_add(ServiceContext& context,
                       const etcdserverpb::MemberAddRequest& request,
                       const Responder<etcdserverpb::MemberAddResponse>& respond);
void handle_member_remove(ServiceContext& context,
                          const etcdserverpb::MemberRemoveRequest& request,
                          const Responder<etcdserverpb::MemberRemoveResponse>& respond);
void handle_member_promote(ServiceContext& context,
                           const etcdserverpb::MemberPromoteRequest& request,
                           const Responder<etcdserverpb::MemberPromoteResponse>& respond);
void handle_status(ServiceContext& context,
                   const etcdserverpb::StatusRequest& request,
                   const Responder<etcdserverpb::StatusResponse>& respond);
// There are none; a full disk is refused when something is written.
void handle_alarm(ServiceContext& context,
                  const etcdserverpb::AlarmRequest& request,
                  const Responder<etcdserverpb::AlarmResponse>& respond);
// Nothing to do: the store needs it not.
void handle_defragment(ServiceContext& context,
                       const etcdserverpb::DefragmentRequest& request,
                       const Responder<etcdserverpb::DefragmentResponse>& respond);
void handle_hash(ServiceContext& context,
                 const etcdserverpb::HashRequest& request,
                 const Responder<etcdserverpb::HashResponse>& respond);
void handle_hash_kv(ServiceContext& context,
                    const etcdserverpb::HashKVRequest& request,
                    const Responder<etcdserverpb::HashKVResponse>& respond);
void handle_move_leader(ServiceContext& context,
                        const etcdserverpb::MoveLeaderRequest& request,
                        const Responder<etcdserverpb::MoveLeaderResponse>& respond);

}  // namespace graftd::etcd
