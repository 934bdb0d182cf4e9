#pragma once

#include "net/etcd/handler.hpp"

// etcd's Cluster and Maintenance services, except Snapshot (snapshots.hpp). A numeric member ID is
// to_etcd_id() of the member's name.

namespace graftd::etcd {

// Handles Cluster.MemberList. Responds with this member's local view of the configuration, so it
// works without a quorum but may be stale.
void handle_member_list(ServiceContext& context,
                        const etcdserverpb::MemberListRequest& request,
                        const Responder<etcdserverpb::MemberListResponse>& respond);
// Handles Cluster.MemberAdd by always failing with UNIMPLEMENTED: graftd identifies members by
// name, and etcd's request does not contain one.
void handle_member_add(ServiceContext& context,
                       const etcdserverpb::MemberAddRequest& request,
                       const Responder<etcdserverpb::MemberAddResponse>& respond);
// Handles Cluster.MemberRemove: removes a member and responds with the remaining ones. Fails with
// NOT_FOUND if the member ID is unknown.
void handle_member_remove(ServiceContext& context,
                          const etcdserverpb::MemberRemoveRequest& request,
                          const Responder<etcdserverpb::MemberRemoveResponse>& respond);
// Handles Cluster.MemberPromote: promotes a learner to voter and responds with the member list.
// Fails with NOT_FOUND if the member ID is unknown.
void handle_member_promote(ServiceContext& context,
                           const etcdserverpb::MemberPromoteRequest& request,
                           const Responder<etcdserverpb::MemberPromoteResponse>& respond);
// Handles Maintenance.Status: responds with this member's Raft term, indexes and leader, and with
// the etcd version that graftd emulates. dbSize is the usage of the quota.
void handle_status(ServiceContext& context,
                   const etcdserverpb::StatusRequest& request,
                   const Responder<etcdserverpb::StatusResponse>& respond);
// Handles Maintenance.Alarm: lists, raises or disarms the NOSPACE alarm (core/kv/quota.hpp).
// Raising and disarming require the admin permission.
void handle_alarm(ServiceContext& context,
                  const etcdserverpb::AlarmRequest& request,
                  const Responder<etcdserverpb::AlarmResponse>& respond);
// Handles Maintenance.Defragment by succeeding immediately. graftd's storage needs no
// defragmentation.
void handle_defragment(ServiceContext& context,
                       const etcdserverpb::DefragmentRequest& request,
                       const Responder<etcdserverpb::DefragmentResponse>& respond);
// Handles Maintenance.Hash: responds with the low 32 bits of this member's exported state hash.
void handle_hash(ServiceContext& context,
                 const etcdserverpb::HashRequest& request,
                 const Responder<etcdserverpb::HashResponse>& respond);
// Handles Maintenance.HashKV: responds with the low 32 bits of this member's exported state hash,
// and with the compacted revision (-1 if none). Fails unless the requested revision is omitted or
// is the current one.
void handle_hash_kv(ServiceContext& context,
                    const etcdserverpb::HashKVRequest& request,
                    const Responder<etcdserverpb::HashKVResponse>& respond);
// Handles Maintenance.MoveLeader: transfers leadership to the given member. Fails with
// FAILED_PRECONDITION if the member ID is unknown.
void handle_move_leader(ServiceContext& context,
                        const etcdserverpb::MoveLeaderRequest& request,
                        const Responder<etcdserverpb::MoveLeaderResponse>& respond);

}  // namespace graftd::etcd
