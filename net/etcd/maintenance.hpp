#pragma once

#include "net/etcd/handler.hpp"

// The Maintenance service, except for Snapshot (snapshots.hpp) and MoveLeader (cluster.hpp).

namespace graftd::etcd {

// Handles Maintenance.Status: responds with this member's Raft term, indexes and leader, and with
// the etcd version that graftd emulates. dbSize is the usage of the quota.
void handle_status(ServiceContext& context,
                   const etcdserverpb::StatusRequest& request,
                   const Responder<etcdserverpb::StatusResponse>& respond);
// Handles Maintenance.Alarm: lists, raises or disarms alarms (core/kv/quota/alarms.hpp).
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
// Handles Maintenance.HashKV: responds with a keyed hash of the keys that this member has at the
// requested revision, and with the compacted revision (-1 if none). Needs no quorum. Fails if the
// revision is compacted or in the future.
void handle_hash_kv(ServiceContext& context,
                    const etcdserverpb::HashKVRequest& request,
                    const Responder<etcdserverpb::HashKVResponse>& respond);

}  // namespace graftd::etcd
