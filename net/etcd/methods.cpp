#include "net/etcd/methods.hpp"

#include "net/etcd/auth.hpp"
#include "net/etcd/cluster.hpp"
#include "net/etcd/health.hpp"
#include "net/etcd/leases.hpp"
#include "net/etcd/lock_election.hpp"
#include "net/etcd/maintenance.hpp"
#include "net/etcd/ranges.hpp"
#include "net/etcd/snapshots.hpp"
#include "net/etcd/transactions.hpp"
#include "net/etcd/watches.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

// Deduces the message types of a function that implements a unary method.
template <class Request, class Response>
std::pair<Request, Response> messages_of(void (*)(ServiceContext&,
                                                  const Request&,
                                                  const Responder<Response>&));

// The handler of a unary method that has no state of its own. `function` implements the method.
template <class Request, class Response, auto function>
class FunctionHandler final : public UnaryHandler<Request, Response> {
  void on_request(const Request& request) override {
    function(this->context(),
             request,
             this->if_alive([this](std::expected<Response, grpc::Status>&& result) {
               this->respond(std::move(result));
             }));
  }
};

// Describes a unary method that `function` implements.
template <auto function>
constexpr Method unary(auth::RequiredPermission required,
                       std::string_view name,
                       std::string_view path = {},
                       std::string_view alias_path = {}) {
  using Request = typename decltype(messages_of(function))::first_type;
  using Response = typename decltype(messages_of(function))::second_type;
  return {.required = required,
          .name = name,
          .path = path,
          .request_prototype = []() -> const ProtoMessage& { return Request::default_instance(); },
          .make_handler = []() -> std::shared_ptr<Handler> {
            return std::make_shared<FunctionHandler<Request, Response, function>>();
          },
          .alias_path = alias_path};
}

// Describes a unary method that has a handler class of its own.
template <class Request>
constexpr Method with_handler(auth::RequiredPermission required,
                              std::string_view name,
                              std::string_view path,
                              std::shared_ptr<Handler> (*make_handler)()) {
  return {.required = required,
          .name = name,
          .path = path,
          .request_prototype = []() -> const ProtoMessage& { return Request::default_instance(); },
          .make_handler = make_handler};
}

// Describes a method with a stream of responses.
template <class Request>
constexpr Method stream(auth::RequiredPermission required,
                        std::string_view name,
                        std::string_view path,
                        std::shared_ptr<Handler> (*make_handler)()) {
  Method method = with_handler<Request>(required, name, path, make_handler);
  method.is_streaming = true;
  return method;
}

// Describes a method, unary or streaming, that can wait indefinitely for a response.
template <class Request>
constexpr Method blocking(auth::RequiredPermission required,
                          std::string_view name,
                          std::string_view path,
                          std::shared_ptr<Handler> (*make_handler)(),
                          bool is_streaming = false) {
  Method method = stream<Request>(required, name, path, make_handler);
  method.is_streaming = is_streaming;
  method.is_blocking = true;
  return method;
}

// Describes a method that a member answers before it has recovered.
constexpr Method early(AdmittedCalls calls,
                       Method method,
                       std::optional<Duration> start_timeout = std::nullopt) {
  method.admitted_with = calls;
  method.start_timeout = start_timeout;
  return method;
}

constexpr std::array methods = {
    with_handler<pb::RangeRequest>(
        auth::RequiredPermission::keys, "/etcdserverpb.KV/Range", "/kv/range", make_range_handler),
    stream<pb::RangeRequest>(auth::RequiredPermission::keys,
                             "/etcdserverpb.KV/RangeStream",
                             "",
                             make_range_stream_handler),
    unary<handle_put>(auth::RequiredPermission::keys, "/etcdserverpb.KV/Put", "/kv/put"),
    with_handler<pb::DeleteRangeRequest>(auth::RequiredPermission::keys,
                                         "/etcdserverpb.KV/DeleteRange",
                                         "/kv/deleterange",
                                         make_delete_range_handler),
    with_handler<pb::TxnRequest>(
        auth::RequiredPermission::keys, "/etcdserverpb.KV/Txn", "/kv/txn", make_txn_handler),
    unary<handle_compact>(
        auth::RequiredPermission::admin, "/etcdserverpb.KV/Compact", "/kv/compaction"),
    blocking<pb::WatchRequest>(auth::RequiredPermission::keys,
                               "/etcdserverpb.Watch/Watch",
                               "/watch",
                               make_watch_handler,
                               /*is_streaming=*/true),
    unary<handle_lease_grant>(
        auth::RequiredPermission::keys, "/etcdserverpb.Lease/LeaseGrant", "/lease/grant"),
    unary<handle_lease_revoke>(auth::RequiredPermission::keys,
                               "/etcdserverpb.Lease/LeaseRevoke",
                               "/lease/revoke",
                               "/kv/lease/revoke"),
    stream<pb::LeaseKeepAliveRequest>(auth::RequiredPermission::keys,
                                      "/etcdserverpb.Lease/LeaseKeepAlive",
                                      "/lease/keepalive",
                                      make_keep_alive_handler),
    unary<handle_lease_time_to_live>(auth::RequiredPermission::keys,
                                     "/etcdserverpb.Lease/LeaseTimeToLive",
                                     "/lease/timetolive",
                                     "/kv/lease/timetolive"),
    unary<handle_lease_leases>(auth::RequiredPermission::observe,
                               "/etcdserverpb.Lease/LeaseLeases",
                               "/lease/leases",
                               "/kv/lease/leases"),
    early(AdmittedCalls::diagnostics,
          unary<handle_member_list>(auth::RequiredPermission::none,
                                    "/etcdserverpb.Cluster/MemberList",
                                    "/cluster/member/list")),
    unary<handle_member_add>(
        auth::RequiredPermission::admin, "/etcdserverpb.Cluster/MemberAdd", "/cluster/member/add"),
    unary<handle_member_update>(auth::RequiredPermission::admin,
                                "/etcdserverpb.Cluster/MemberUpdate",
                                "/cluster/member/update"),
    unary<handle_member_remove>(auth::RequiredPermission::admin,
                                "/etcdserverpb.Cluster/MemberRemove",
                                "/cluster/member/remove"),
    unary<handle_member_promote>(auth::RequiredPermission::admin,
                                 "/etcdserverpb.Cluster/MemberPromote",
                                 "/cluster/member/promote"),
    early(AdmittedCalls::diagnostics,
          unary<handle_status>(auth::RequiredPermission::probe,
                               "/etcdserverpb.Maintenance/Status",
                               "/maintenance/status"),
          default_request_timeout),
    unary<handle_alarm>(
        auth::RequiredPermission::probe, "/etcdserverpb.Maintenance/Alarm", "/maintenance/alarm"),
    unary<handle_defragment>(auth::RequiredPermission::admin,
                             "/etcdserverpb.Maintenance/Defragment",
                             "/maintenance/defragment"),
    unary<handle_hash>(
        auth::RequiredPermission::observe, "/etcdserverpb.Maintenance/Hash", "/maintenance/hash"),
    unary<handle_hash_kv>(auth::RequiredPermission::observe,
                          "/etcdserverpb.Maintenance/HashKV",
                          "/maintenance/hashkv"),
    stream<pb::SnapshotRequest>(auth::RequiredPermission::admin,
                                "/etcdserverpb.Maintenance/Snapshot",
                                "/maintenance/snapshot",
                                make_snapshot_handler),
    unary<handle_move_leader>(auth::RequiredPermission::admin,
                              "/etcdserverpb.Maintenance/MoveLeader",
                              "/maintenance/transfer-leadership"),
    blocking<pb::LockRequest>(
        auth::RequiredPermission::keys, "/v3lockpb.Lock/Lock", "/lock/lock", make_lock_handler),
    unary<handle_unlock>(auth::RequiredPermission::keys, "/v3lockpb.Lock/Unlock", "/lock/unlock"),
    blocking<pb::CampaignRequest>(auth::RequiredPermission::keys,
                                  "/v3electionpb.Election/Campaign",
                                  "/election/campaign",
                                  make_campaign_handler),
    unary<handle_proclaim>(
        auth::RequiredPermission::keys, "/v3electionpb.Election/Proclaim", "/election/proclaim"),
    unary<handle_leader>(
        auth::RequiredPermission::keys, "/v3electionpb.Election/Leader", "/election/leader"),
    blocking<pb::LeaderRequest>(auth::RequiredPermission::keys,
                                "/v3electionpb.Election/Observe",
                                "/election/observe",
                                make_observe_handler,
                                /*is_streaming=*/true),
    unary<handle_resign>(
        auth::RequiredPermission::keys, "/v3electionpb.Election/Resign", "/election/resign"),
    unary<handle_auth_enable>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/AuthEnable", "/auth/enable"),
    unary<handle_auth_disable>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/AuthDisable", "/auth/disable"),
    unary<handle_auth_status>(
        auth::RequiredPermission::none, "/etcdserverpb.Auth/AuthStatus", "/auth/status"),
    unary<handle_authenticate>(
        auth::RequiredPermission::none, "/etcdserverpb.Auth/Authenticate", "/auth/authenticate"),
    unary<handle_user_add>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/UserAdd", "/auth/user/add"),
    unary<handle_user_get>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/UserGet", "/auth/user/get"),
    unary<handle_user_list>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/UserList", "/auth/user/list"),
    unary<handle_user_delete>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/UserDelete", "/auth/user/delete"),
    unary<handle_user_change_password>(auth::RequiredPermission::admin,
                                       "/etcdserverpb.Auth/UserChangePassword",
                                       "/auth/user/changepw"),
    unary<handle_user_grant_role>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/UserGrantRole", "/auth/user/grant"),
    unary<handle_user_revoke_role>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/UserRevokeRole", "/auth/user/revoke"),
    unary<handle_role_add>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/RoleAdd", "/auth/role/add"),
    unary<handle_role_get>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/RoleGet", "/auth/role/get"),
    unary<handle_role_list>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/RoleList", "/auth/role/list"),
    unary<handle_role_delete>(
        auth::RequiredPermission::admin, "/etcdserverpb.Auth/RoleDelete", "/auth/role/delete"),
    unary<handle_role_grant_permission>(auth::RequiredPermission::admin,
                                        "/etcdserverpb.Auth/RoleGrantPermission",
                                        "/auth/role/grant"),
    unary<handle_role_revoke_permission>(auth::RequiredPermission::admin,
                                         "/etcdserverpb.Auth/RoleRevokePermission",
                                         "/auth/role/revoke"),
    early(
        AdmittedCalls::health,
        unary<handle_health_check>(auth::RequiredPermission::none, "/grpc.health.v1.Health/Check")),
    early(AdmittedCalls::health,
          stream<HealthCheckRequest>(auth::RequiredPermission::none,
                                     "/grpc.health.v1.Health/Watch",
                                     "",
                                     make_health_watch_handler)),
};

}  // namespace

// The handlers of Alarm, UserGet and RoleGet restrict further what an ordinary user may request.
auth::RequiredPermission required_permission(const Method& method, const auth::AccessRules& rules) {
  const bool is_lookup = method.name.ends_with("/UserGet") || method.name.ends_with("/RoleGet");
  return is_lookup && rules.any_user_may_read_own_roles ? auth::RequiredPermission::authenticated
                                                        : method.required;
}

std::span<const Method> all_methods() { return methods; }

const Method* find_method(std::string_view name) {
  const auto* found = std::ranges::find(methods, name, &Method::name);
  return found == methods.end() ? nullptr : found;
}

const Method* find_method_by_path(std::string_view path) {
  const auto* found = std::ranges::find_if(methods, [path](const Method& method) {
    return !path.empty() && (method.path == path || method.alias_path == path);
  });
  return found == methods.end() ? nullptr : found;
}

}  // namespace graftd::etcd
