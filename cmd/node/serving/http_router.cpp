#include "cmd/node/serving/http_router.hpp"

#include "cmd/node/monitoring/metrics.hpp"
#include "cmd/node/serving/client_settings.hpp"
#include "net/encoding/json_size.hpp"
#include "net/etcd/gateway.hpp"
#include "net/http/conditions.hpp"
#include "net/loop/clock.hpp"
#include "net/rest/chaos.hpp"
#include "net/rest/inspection.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/users.hpp"
#include "net/service/credentials.hpp"
#include "net/service/lease_pages.hpp"

#include <fmt/format.h>

#include <chrono>
#include <utility>
#include <variant>

namespace graftd::node {

namespace {

auth::RequiredPermission permission_for(const http::Request& request,
                                        const auth::AuthService& auth_service) {
  if (auth_service.rules().anyone_may_read_metrics && request.path == "/metrics") {
    return auth::RequiredPermission::none;
  }
  if (request.path == "/chaos/damage") {
    return auth::RequiredPermission::admin;  // The route destroys data and reveals keys.
  }
  return rest::is_chaos_path(request.path) ? auth::RequiredPermission::chaos
                                           : rest::required_permission_for(request);
}

http::Response chaos_disabled_response(std::string_view setting) {
  return http::json_error(
      403,
      "chaos_disabled",
      fmt::format("fault injection is disabled on this node; start it with {}=true to enable it",
                  setting));
}

// Renders `result`, unless the connection is being closed. A value that is streamed counts toward
// `account` until it has been sent, because the store may release it in the meantime.
http::Response render_for_connection(net::ClientAccount& account,
                                     net::RequestMeter& meter,
                                     const rest::RouteContext& route,
                                     const replica::ClientResponse& result,
                                     const rest::NodeInfo& node) {
  if (account.is_gone()) {
    return rest::render_failure(kv::UnknownOutcome{"the connection is being closed"});
  }
  if (rest::is_normal_outcome(route, result.body)) {
    meter.ignore_errors();
  }
  http::Response response = rest::render_response(route, result, node);
  if (const auto* get = std::get_if<kv::GetResponse>(&result.body);
      get != nullptr && response.next_chunk) {
    response.next_chunk =
        [next_chunk = std::move(response.next_chunk),
         charge = std::make_shared<net::Charge>(account.charge(
             net::MemoryUse::response, get->value.size()))](http::ChunkWriter write_chunk) {
          next_chunk(std::move(write_chunk));
        };
  }
  return response;
}

}  // namespace

HttpRouter::HttpRouter(const Options& options,
                       HttpCallbacks callbacks,
                       auth::AuthService& auth_service,
                       net::Mailbox& mailbox)
    : callbacks_(std::move(callbacks)),
      limits_(make_api_limits(options)),
      serves_json_apis_(options.serves_json_apis),
      chaos_setting_(options.name_of(Setting::chaos)),
      node_(options, callbacks_),
      prober_([this](kv::Request request, Duration timeout, auth::ResponseCallback done) {
        callbacks_.send_to_replica(
            std::move(request), callbacks_.now() + timeout, {}, std::move(done));
      }),
      authorizer_(auth_service,
                  {.now = callbacks_.now,
                   .wall_now = net::wall_now,
                   .send_to_replica = callbacks_.send_to_replica,
                   .post = [&mailbox](net::Mailbox::Task task) { mailbox.post(std::move(task)); }}),
      etcd_(std::make_shared<etcd::ServiceContext>(
          authorizer_,
          etcd::Options{.member = callbacks_.member,
                        .election_timeout = options.replica.election_timeout,
                        .request_bytes_max = options.replica.request_bytes_max,
                        .nested_ops_max = options.replica.nested_ops_max,
                        .txn_ops_max = options.etcd_txn_ops_max,
                        .watch_progress_interval = options.watch_progress_interval,
                        .scheme = options.client_uses_tls() ? "https://" : "http://",
                        .peer_scheme = options.peers_use_tls() ? "https://" : "http://",
                        .call_at = callbacks_.call_at,
                        .fault_gate = callbacks_.fault_gate},
          callbacks_.trace)) {}

HttpRouter::AuthContextPtr HttpRouter::make_auth_context(const http::Request& request,
                                                         auth::RequiredPermission required) {
  return std::make_shared<auth::AuthContext>(
      authorizer_, service::credentials_of(request), required, rest::describe_for_audit(request));
}

void HttpRouter::authenticate(const http::Request& request, const http::Admission& admission) {
  if (!serves_json_apis_ && !rest::is_monitoring_path(request.path)) {
    return admission.reject(http::json_error(
        404, "not_found", "--enable-grpc-gateway=false disables the JSON APIs; use gRPC"));
  }
  if (etcd::is_gateway_path(request.path)) {
    return etcd::authenticate_gateway_request(etcd_, request, admission);
  }
  // A member that reloads its store cannot check credentials, and has only this public metric.
  if (const Service service = callbacks_.member->service;
      service.is_withdrawn() && service.has(ServiceState::starting) && request.path == "/metrics") {
    return admission.reject(render_service_metric(service));
  }
  const auth::RequiredPermission required = permission_for(request, authorizer_.service());
  const AuthContextPtr auth_context = make_auth_context(request, required);
  auth_context->authenticate(
      [auth_context, admission](const auth::AuthOutcome& allowed) {
        if (!allowed) {
          admission.reject(rest::render_failure(allowed.error()));
        } else {
          admission.accept(auth_context);
        }
      },
      rest::timeout_of(request, limits_));
}

// The client may have lost its access while it was sending the body. For key requests,
// AuthContext::authorize_and_send() checks that.
void HttpRouter::handle(http::Request&& request, http::Responder&& respond) {
  if (etcd::is_gateway_path(request.path)) {
    return etcd::handle_gateway_request(etcd_, request, respond);
  }
  const auto auth_context =
      std::static_pointer_cast<auth::AuthContext>(std::exchange(request.auth_context, nullptr));
  if (auth_context->required_permission() != auth::RequiredPermission::keys) {
    if (const auth::AuthOutcome allowed = auth_context->require_route_access(); !allowed) {
      return respond(rest::render_failure(auth_context->audit_denial(allowed.error())));
    }
    if (rest::is_chaos_path(request.path)) {
      return handle_chaos_request(std::move(request), std::move(respond));
    }
  }
  if (request.method == "POST") {
    const auto memory = std::make_shared<net::Charge>(request.account->try_charge_fields(
        net::count_json_values(request.body, limits_.json_values_max())));
    if (!*memory) {
      return respond(http::busy_error(request.account->describe_refusal(net::Resource::memory)));
    }
    respond = [memory, respond = std::move(respond)](http::Response response) {
      memory->reset();
      respond(std::move(response));
    };
  }
  handle_api_request(auth_context, std::move(request), std::move(respond));
}

void HttpRouter::handle_monitoring(http::Request&& request, http::Responder&& respond) {
  if (!rest::is_monitoring_path(request.path)) {
    return respond(http::json_error(404,
                                    "not_found",
                                    "this port serves only /metrics, /health, /livez, /readyz and "
                                    "/version; send other requests to the client port"));
  }
  const AuthContextPtr anonymous = make_auth_context(request, auth::RequiredPermission::none);
  handle_api_request(anonymous, std::move(request), std::move(respond), /*is_monitoring=*/true);
}

void HttpRouter::handle_chaos_request(http::Request&& request, http::Responder&& respond) {
  if (!callbacks_.chaos) {
    return respond(chaos_disabled_response(chaos_setting_));
  }
  if (const auto valid = http::validate_conditions(request, http::Conditions::none); !valid) {
    return respond(http::bad_request(valid.error()));
  }
  callbacks_.chaos(std::move(request), std::move(respond));
}

void HttpRouter::handle_api_request(const AuthContextPtr& auth_context,
                                    http::Request&& request,
                                    http::Responder&& respond,
                                    bool is_monitoring) {
  const Instant received_at = net::to_instant(request.started_at);
  std::shared_ptr<net::ClientAccount> account = request.account;
  const std::shared_ptr<net::RequestMeter> meter = request.meter;
  auto parsed = rest::parse_request(std::move(request), limits_);
  if (!parsed) {
    respond(std::move(parsed.error()));
    return;
  }
  rest::Call& call = *parsed;
  call.route.is_anonymous = !is_monitoring && !auth_context->identity().is_trusted();
  meter->record().is_stream = StreamRoutes::includes(call.route.kind);
  const Instant now = callbacks_.now();
  node_.update_clocks(now);
  if (call.route.kind == rest::RouteKind::probe) {
    return prober_.handle(call, now - callbacks_.last_tick(), callbacks_.member->service, respond);
  }
  if (call.route.kind == rest::RouteKind::metrics || call.route.kind == rest::RouteKind::openapi) {
    return documents_.add(
        auth_context->identity().requester(), std::move(call.route), std::move(respond));
  }
  if (call.route.kind == rest::RouteKind::auth) {
    return rest::handle_auth_call(std::move(call), auth_context, respond);
  }
  if (call.route.kind == rest::RouteKind::events) {
    return streams_.send_events(call.route, respond);
  }
  if (call.route.kind == rest::RouteKind::top) {
    http::Response response =
        http::json_response(200, rest::top_json(account->budget().activity().summarize()));
    response.route = call.route.id;
    return respond(std::move(response));
  }
  if (!call.request) {
    respond(rest::render_local(call.route, node_.info()));
    return;
  }
  if (call.route.kind == rest::RouteKind::backup) {
    return streams_.start_backup(auth_context, account, call.route, respond);
  }
  if (call.route.kind == rest::RouteKind::watch) {
    return streams_.start_watch(
        auth_context, account, std::move(call), received_at, std::move(respond));
  }
  auth::RequestOrigin origin{std::move(call.op_id), received_at, std::move(account)};
  send_to_replica(auth_context, std::move(call), meter, std::move(origin), now, std::move(respond));
}

// This is the common path. The callback captures little, so that its allocation is cheap.
void HttpRouter::send_to_replica(const AuthContextPtr& auth_context,
                                 rest::Call&& call,
                                 const std::shared_ptr<net::RequestMeter>& meter,
                                 auth::RequestOrigin&& origin,
                                 Instant now,
                                 http::Responder&& respond) {
  call.route.sees_everything =
      (call.route.kind == rest::RouteKind::status || call.route.kind == rest::RouteKind::history) &&
      auth_context->sees_everything();
  const bool is_raw = call.route.kind == rest::RouteKind::get_raw && !call.route.format.json;
  origin.encoding = is_raw ? auth::ResponseEncoding::binary : auth::ResponseEncoding::json;
  auth::ResponseCallback done = [this,
                                 account = origin.account,
                                 meter,
                                 route = std::move(call.route),
                                 respond =
                                     std::move(respond)](const replica::ClientResponse& result) {
    if (std::holds_alternative<kv::StatusResponse>(result.body)) {
      node_.update_status(account->budget(), authorizer_);
    }
    respond(render_for_connection(*account, *meter, route, result, node_.info()));
  };
  if (const auto* leases = std::get_if<kv::LeasesRequest>(&*call.request)) {
    return service::read_lease_pages(
        auth_context, *leases, call.timeout, std::move(origin), std::move(done));
  }
  auth_context->authorize_and_send(
      *std::move(call.request), now + call.timeout, std::move(origin), std::move(done));
}

}  // namespace graftd::node
