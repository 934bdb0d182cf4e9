#include "net/etcd/methods.hpp"

#include "net/etcd/auth.hpp"
#include "net/etcd/cluster.hpp"
#include "net/etcd/leases.hpp"
#include "net/etcd/lock_election.hpp"
#include "net/etcd/ranges.hpp"
#include "net/etcd/snapshots.hpp"
#include "net/etcd/transactions.hpp"
#include "net/etcd/watches.hpp"

#include <algorithm>
#include <array>
#include <health.pb.h>
#include <utility>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

void answer_health(EtcdStore& /*store*/,
                   const grpc::health::v1::HealthCheckRequest& /*asked*/,
                   const EtcdReply<grpc::health::v1::HealthCheckResponse>& reply) {
  grpc::health::v1::HealthCheckResponse told;
  told.set_status(grpc::health::v1::HealthCheckResponse::SERVING);
  reply(std::move(told));
}

// Of a function that answers: what it is asked, and what it tells.
template <class Asked, class Told>
std::pair<Asked, Told> messages_of(void (*)(EtcdStore&, const Asked&, const EtcdReply<Told>&));

// One request, one answer.
template <auto answer>
constexpr EtcdMethod question(Need need,
                              std::string_view name,
                              std::string_view path = {},
                              std::string_view also = {}) {
  using Asked = typename decltype(messages_of(answer))::first_type;
  using Told = typename decltype(messages_of(answer))::second_type;
  return {.need = need,
          .name = name,
          .path = path,
          .request = []() -> const ProtoMessage& { return Asked::default_instance(); },
          .open = [](std::shared_ptr<EtcdStore> store) -> std::shared_ptr<EtcdCall> {
            return std::make_shared<EtcdQuestion<Asked, Told, answer>>(std::move(store));
          },
          .also = also};
}

template <class Asked>
constexpr EtcdMethod stream(Need need,
                            std::string_view name,
                            std::string_view path,
                            std::shared_ptr<EtcdCall> (*open)(std::shared_ptr<EtcdStore>)) {
  return {.need = need,
          .name = name,
          .path = path,
          .request = []() -> const ProtoMessage& { return Asked::default_instance(); },
          .open = open,
          .streams = true};
}

// One request, and an answer that may take long.
template <class Asked>
constexpr EtcdMethod wait(Need need,
                          std::string_view name,
                          std::string_view path,
                          std::shared_ptr<EtcdCall> (*open)(std::shared_ptr<EtcdStore>),
                          bool streams = false) {
  EtcdMethod method = stream<Asked>(need, name, path, open);
  method.streams = streams;
  method.waits = true;
  return method;
}

constexpr std::array methods = {
    question<answer_range>(Need::keys, "/etcdserverpb.KV/Range", "/kv/range"),
    question<answer_put>(Need::keys, "/etcdserverpb.KV/Put", "/kv/put"),
    question<answer_delete>(Need::keys, "/etcdserverpb.KV/DeleteRange", "/kv/deleterange"),
    question<answer_transaction>(Need::keys, "/etcdserverpb.KV/Txn", "/kv/txn"),
    question<answer_compaction>(Need::admin, "/etcdserverpb.KV/Compact", "/kv/compaction"),
    wait<pb::WatchRequest>(Need::keys, "/etcdserverpb.Watch/Watch", "/watch", watch_keys, true),
    question<answer_grant>(Need::keys, "/etcdserverpb.Lease/LeaseGrant", "/lease/grant"),
    question<answer_revoke>(
        Need::keys, "/etcdserverpb.Lease/LeaseRevoke", "/lease/revoke", "/kv/lease/revoke"),
    stream<pb::LeaseKeepAliveRequest>(
        Need::keys, "/etcdserverpb.Lease/LeaseKeepAlive", "/lease/keepalive", keep_leases_alive),
    question<answer_time_to_live>(Need::keys,
                                  "/etcdserverpb.Lease/LeaseTimeToLive",
                                  "/lease/timetolive",
                                  "/kv/lease/timetolive"),
    question<answer_leases>(
        Need::observe, "/etcdserverpb.Lease/LeaseLeases", "/lease/leases", "/kv/lease/leases"),
    question<answer_members>(
        Need::user, "/etcdserverpb.Cluster/MemberList", "/cluster/member/list"),
    question<answer_add>(Need::admin, "/etcdserverpb.Cluster/MemberAdd", "/cluster/member/add"),
    question<answer_remove>(
        Need::admin, "/etcdserverpb.Cluster/MemberRemove", "/cluster/member/remove"),
    question<answer_promote>(
        Need::admin, "/etcdserverpb.Cluster/MemberPromote", "/cluster/member/promote"),
    question<answer_status>(Need::user, "/etcdserverpb.Maintenance/Status", "/maintenance/status"),
    question<answer_alarm>(Need::observe, "/etcdserverpb.Maintenance/Alarm", "/maintenance/alarm"),
    question<answer_defragment>(
        Need::admin, "/etcdserverpb.Maintenance/Defragment", "/maintenance/defragment"),
    question<answer_hash>(Need::observe, "/etcdserverpb.Maintenance/Hash"),
    question<answer_hash_kv>(
        Need::observe, "/etcdserverpb.Maintenance/HashKV", "/maintenance/hash"),
    stream<pb::SnapshotRequest>(
        Need::admin, "/etcdserverpb.Maintenance/Snapshot", "/maintenance/snapshot", save_snapshot),
    question<answer_move_leader>(
        Need::admin, "/etcdserverpb.Maintenance/MoveLeader", "/maintenance/transfer-leadership"),
    wait<pb::LockRequest>(Need::keys, "/v3lockpb.Lock/Lock", "/lock/lock", await_lock),
    question<answer_unlock>(Need::keys, "/v3lockpb.Lock/Unlock", "/lock/unlock"),
    wait<pb::CampaignRequest>(
        Need::keys, "/v3electionpb.Election/Campaign", "/election/campaign", await_leadership),
    question<answer_proclaim>(Need::keys, "/v3electionpb.Election/Proclaim", "/election/proclaim"),
    question<answer_leader>(Need::keys, "/v3electionpb.Election/Leader", "/election/leader"),
    wait<pb::LeaderRequest>(
        Need::keys, "/v3electionpb.Election/Observe", "/election/observe", observe_leaders, true),
    question<answer_resign>(Need::keys, "/v3electionpb.Election/Resign", "/election/resign"),
    question<answer_auth_enable>(Need::admin, "/etcdserverpb.Auth/AuthEnable", "/auth/enable"),
    question<answer_auth_disable>(Need::admin, "/etcdserverpb.Auth/AuthDisable", "/auth/disable"),
    question<answer_auth_status>(Need::user, "/etcdserverpb.Auth/AuthStatus", "/auth/status"),
    question<answer_authenticate>(
        Need::nothing, "/etcdserverpb.Auth/Authenticate", "/auth/authenticate"),
    question<answer_user_add>(Need::admin, "/etcdserverpb.Auth/UserAdd", "/auth/user/add"),
    question<answer_user_get>(Need::admin, "/etcdserverpb.Auth/UserGet", "/auth/user/get"),
    question<answer_user_list>(Need::admin, "/etcdserverpb.Auth/UserList", "/auth/user/list"),
    question<answer_user_delete>(Need::admin, "/etcdserverpb.Auth/UserDelete", "/auth/user/delete"),
    question<answer_user_password>(
        Need::admin, "/etcdserverpb.Auth/UserChangePassword", "/auth/user/changepw"),
    question<answer_user_grant>(
        Need::admin, "/etcdserverpb.Auth/UserGrantRole", "/auth/user/grant"),
    question<answer_user_revoke>(
        Need::admin, "/etcdserverpb.Auth/UserRevokeRole", "/auth/user/revoke"),
    question<answer_role_add>(Need::admin, "/etcdserverpb.Auth/RoleAdd", "/auth/role/add"),
    question<answer_role_get>(Need::admin, "/etcdserverpb.Auth/RoleGet", "/auth/role/get"),
    question<answer_role_list>(Need::admin, "/etcdserverpb.Auth/RoleList", "/auth/role/list"),
    question<answer_role_delete>(Need::admin, "/etcdserverpb.Auth/RoleDelete", "/auth/role/delete"),
    question<answer_role_grant>(
        Need::admin, "/etcdserverpb.Auth/RoleGrantPermission", "/auth/role/grant"),
    question<answer_role_revoke>(
        Need::admin, "/etcdserverpb.Auth/RoleRevokePermission", "/auth/role/revoke"),
    question<answer_health>(Need::nothing, "/grpc.health.v1.Health/Check"),
};

}  // namespace

std::span<const EtcdMethod> etcd_methods() { return methods; }

const EtcdMethod* find_etcd_method(std::string_view name) {
  const auto* found = std::ranges::find(methods, name, &EtcdMethod::name);
  return found == methods.end() ? nullptr : found;
}

const EtcdMethod* find_etcd_path(std::string_view path) {
  const auto* found = std::ranges::find_if(methods, [path](const EtcdMethod& method) {
    return !path.empty() && (method.path == path || method.also == path);
  });
  return found == methods.end() ? nullptr : found;
}

}  // namespace graftd
