#pragma once

#include "net/etcd/handler.hpp"

// etcd's Cluster service, and MoveLeader. The leader decides on each change by the rules in
// core/replica/membership/member_change.hpp, and the response lists the members after the change.

namespace graftd::etcd {

// Handles Cluster.MemberList. A linearizable request needs a quorum; any other gets this member's
// own view, which may be stale.
void handle_member_list(ServiceContext& context,
                        const etcdserverpb::MemberListRequest& request,
                        const Responder<etcdserverpb::MemberListResponse>& respond);
// Handles Cluster.MemberAdd: reserves a new, random ID for the server with the given peer URLs.
void handle_member_add(ServiceContext& context,
                       const etcdserverpb::MemberAddRequest& request,
                       const Responder<etcdserverpb::MemberAddResponse>& respond);
// Handles Cluster.MemberUpdate: replaces the peer URLs of a member.
void handle_member_update(ServiceContext& context,
                          const etcdserverpb::MemberUpdateRequest& request,
                          const Responder<etcdserverpb::MemberUpdateResponse>& respond);
// Handles Cluster.MemberRemove: removes a started or unstarted member.
void handle_member_remove(ServiceContext& context,
                          const etcdserverpb::MemberRemoveRequest& request,
                          const Responder<etcdserverpb::MemberRemoveResponse>& respond);
// Handles Cluster.MemberPromote: makes a learner a voter. Fails unless it has caught up.
void handle_member_promote(ServiceContext& context,
                           const etcdserverpb::MemberPromoteRequest& request,
                           const Responder<etcdserverpb::MemberPromoteResponse>& respond);
// Handles Maintenance.MoveLeader: transfers leadership to the given member. Fails with
// FAILED_PRECONDITION unless that member is a voter and this one is the leader.
void handle_move_leader(ServiceContext& context,
                        const etcdserverpb::MoveLeaderRequest& request,
                        const Responder<etcdserverpb::MoveLeaderResponse>& respond);

}  // namespace graftd::etcd
