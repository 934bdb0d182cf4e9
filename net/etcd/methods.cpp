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

// Deduces the message types of a function that implements a unary method.
template <class Request, class Response>
std::pair<Request, Response> messages_of(void (*)(EtcdStore&,
                                                  const Request&,
                                                  const EtcdReply<Response>&));

// The handler of a unary method that has no state of its own. `function` implements the method.
template <class Request, class Response, auto function>
class FunctionHandler final : public UnaryHandler<Request, Response> {
  void on_request(const Request& request) override {
    function(
        this->store(), request, this->if_alive([this](std::variant<Response, GrpcStatus>&& result) {
          this->respond(std::move(result));
        }));
  }
};

// Describes a unary method that `function` implements.
template <auto function>
constexpr EtcdMethod unary(Need need,
                           std::string_view name,
                           std::string_view path = {},
                           std::string_view also = {}) {
  using Request = typename decltype(messages_of(function))::first_type;
  using Response = typename decltype(messages_of(function))::second_type;
  return {.need = need,
          .name = name,
          .path = path,
          .request = []() -> const ProtoMessage& { return Request::default_instance(); },
          .make_handler = []() -> std::shared_ptr<EtcdHandler> {
            return std::make_shared<FunctionHandler<Request, Response, function>>();
          },
          .also = also};
}

// Describes a method with a stream of responses.
template <class Request>
constexpr EtcdMethod stream(Need need,
                            std::string_view name,
                            std::string_view path,
                            std::shared_ptr<EtcdHandler> (*make_handler)()) {
  return {.need = need,
          .name = name,
          .path = path,
          .request = []() -> const ProtoMessage& { return Request::default_instance(); },
          .make_handler = make_handler,
          .streams = true};
}

// Describes a method, unary or streaming, that can wait indefinitely for a response.
template <class Request>
constexpr EtcdMethod wait(Need need,
                          std::string_view name,
                          std::string_view path,
                          std::shared_ptr<EtcdHandler> (*make_handler)(),
                          bool streams = false) {
  EtcdMethod method = stream<Request>(need, name, path, make_handler);
  method.streams = streams;
  method.waits = true;
  return method;
}

constexpr std::array methods = {
    unary<answer_range>(Need::keys, "/etcdserverpb.KV/Range", "/kv/range"),
    unary<answer_put>(Need::keys, "/etcdserverpb.KV/Put", "/kv/put"),
    unary<answer_delete>(Need::keys, "/etcdserverpb.KV/DeleteRange", "/kv/deleterange"),
    unary<answer_transaction>(Need::keys, "/etcdserverpb.KV/Txn", "/kv/txn"),
    unary<answer_compaction>(Need::admin, "/etcdserverpb.KV/Compact", "/kv/compaction"),
    wait<pb::WatchRequest>(
        Need::keys, "/etcdserverpb.Watch/Watch", "/watch", make_watch_handler, true),
    unary<answer_grant>(Need::keys, "/etcdserverpb.Lease/LeaseGrant", "/lease/grant"),
    unary<answer_revoke>(
        Need::keys, "/etcdserverpb.Lease/LeaseRevoke", "/lease/revoke", "/kv/lease/revoke"),
    stream<pb::LeaseKeepAliveRequest>(Need::keys,
                                      "/etcdserverpb.Lease/LeaseKeepAlive",
                                      "/lease/keepalive",
                                      make_keep_alive_handler),
    unary<answer_time_to_live>(Need::keys,
                               "/etcdserverpb.Lease/LeaseTimeToLive",
                               "/lease/timetolive",
                               "/kv/lease/timetolive"),
    unary<answer_leases>(
        Need::observe, "/etcdserverpb.Lease/LeaseLeases", "/lease/leases", "/kv/lease/leases"),
    unary<answer_members>(Need::user, "/etcdserverpb.Cluster/MemberList", "/cluster/member/list"),
    unary<answer_add>(Need::admin, "/etcdserverpb.Cluster/MemberAdd", "/cluster/member/add"),
    unary<answer_remove>(
        Need::admin, "/etcdserverpb.Cluster/MemberRemove", "/cluster/member/remove"),
    unary<answer_promote>(
        Need::admin, "/etcdserverpb.Cluster/MemberPromote", "/cluster/member/promote"),
    unary<answer_status>(Need::user, "/etcdserverpb.Maintenance/Status", "/maintenance/status"),
    unary<answer_alarm>(Need::observe, "/etcdserverpb.Maintenance/Alarm", "/maintenance/alarm"),
    unary<answer_defragment>(
        Need::admin, "/etcdserverpb.Maintenance/Defragment", "/maintenance/defragment"),
    unary<answer_hash>(Need::observe, "/etcdserverpb.Maintenance/Hash"),
    unary<answer_hash_kv>(Need::observe, "/etcdserverpb.Maintenance/HashKV", "/maintenance/hash"),
    stream<pb::SnapshotRequest>(Need::admin,
                                "/etcdserverpb.Maintenance/Snapshot",
                                "/maintenance/snapshot",
                                make_snapshot_handler),
    unary<answer_move_leader>(
        Need::admin, "/etcdserverpb.Maintenance/MoveLeader", "/maintenance/transfer-leadership"),
    wait<pb::LockRequest>(Need::keys, "/v3lockpb.Lock/Lock", "/lock/lock", make_lock_handler),
    unary<answer_unlock>(Need::keys, "/v3lockpb.Lock/Unlock", "/lock/unlock"),
    wait<pb::CampaignRequest>(
        Need::keys, "/v3electionpb.Election/Campaign", "/election/campaign", make_campaign_handler),
    unary<answer_proclaim>(Need::keys, "/v3electionpb.Election/Proclaim", "/election/proclaim"),
    unary<answer_leader>(Need::keys, "/v3electionpb.Election/Leader", "/election/leader"),
    wait<pb::LeaderRequest>(Need::keys,
                            "/v3electionpb.Election/Observe",
                            "/election/observe",
                            make_observe_handler,
                            true),
    unary<answer_resign>(Need::keys, "/v3electionpb.Election/Resign", "/election/resign"),
    unary<answer_auth_enable>(Need::admin, "/etcdserverpb.Auth/AuthEnable", "/auth/enable"),
    unary<answer_auth_disable>(Need::admin, "/etcdserverpb.Auth/AuthDisable", "/auth/disable"),
    unary<answer_auth_status>(Need::user, "/etcdserverpb.Auth/AuthStatus", "/auth/status"),
    unary<answer_authenticate>(
        Need::nothing, "/etcdserverpb.Auth/Authenticate", "/auth/authenticate"),
    unary<answer_user_add>(Need::admin, "/etcdserverpb.Auth/UserAdd", "/auth/user/add"),
    unary<answer_user_get>(Need::admin, "/etcdserverpb.Auth/UserGet", "/auth/user/get"),
    unary<answer_user_list>(Need::admin, "/etcdserverpb.Auth/UserList", "/auth/user/list"),
    unary<answer_user_delete>(Need::admin, "/etcdserverpb.Auth/UserDelete", "/auth/user/delete"),
    unary<answer_user_password>(
        Need::admin, "/etcdserverpb.Auth/UserChangePassword", "/auth/user/changepw"),
    unary<answer_user_grant>(Need::admin, "/etcdserverpb.Auth/UserGrantRole", "/auth/user/grant"),
    unary<answer_user_revoke>(
        Need::admin, "/etcdserverpb.Auth/UserRevokeRole", "/auth/user/revoke"),
    unary<answer_role_add>(Need::admin, "/etcdserverpb.Auth/RoleAdd", "/auth/role/add"),
    unary<answer_role_get>(Need::admin, "/etcdserverpb.Auth/RoleGet", "/auth/role/get"),
    unary<answer_role_list>(Need::admin, "/etcdserverpb.Auth/RoleList", "/auth/role/list"),
    unary<answer_role_delete>(Need::admin, "/etcdserverpb.Auth/RoleDelete", "/auth/role/delete"),
    unary<answer_role_grant>(
        Need::admin, "/etcdserverpb.Auth/RoleGrantPermission", "/auth/role/grant"),
    unary<answer_role_revoke>(
        Need::admin, "/etcdserverpb.Auth/RoleRevokePermission", "/auth/role/revoke"),
    unary<answer_health>(Need::nothing, "/grpc.health.v1.Health/Check"),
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
