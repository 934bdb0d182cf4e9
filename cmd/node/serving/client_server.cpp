#include "cmd/node/serving/client_server.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/node/monitoring/metrics.hpp"
#include "cmd/node/monitoring/request_log.hpp"
#include "core/base/ensure.hpp"
#include "core/time/duration.hpp"
#include "net/encoding/json_size.hpp"
#include "net/encoding/url_userinfo.hpp"
#include "net/etcd/gateway.hpp"
#include "net/etcd/grpc_calls.hpp"
#include "net/etcd/methods.hpp"
#include "net/grpc/connection.hpp"
#include "net/http/conditions.hpp"
#include "net/http/served_by_header.hpp"
#include "net/rest/backup.hpp"
#include "net/rest/chaos.hpp"
#include "net/rest/inspection.hpp"
#include "net/rest/users.hpp"
#include "net/rest/watch.hpp"
#include "net/service/credentials.hpp"
#include "net/service/errors.hpp"
#include "net/service/lease_pages.hpp"
#include "store/state/value_files.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace graftd::node {

namespace asio = boost::asio;

namespace {

void log_selected_port(const char* listener, const net::ListeningSocket& socket) {
  const net::ListenAddress& listen = socket.address();
  const std::uint16_t port = net::bound_port(socket.descriptor());
  if (port != listen.address.port) {
    logging::log_info(
        "selected a free port",
        {{"listener", listener}, {"address", to_string(HostPort{listen.address.host, port})}});
  }
}

std::string_view name_of(event::TraceLevel trace) {
  switch (trace) {
    case event::TraceLevel::off:
    case event::TraceLevel::summary:
      return "off";
    case event::TraceLevel::core:
      return "core";
    case event::TraceLevel::full:
      return "full";
  }
  return "";
}

rest::NodeInfo make_node_info(const Options& options) {
  const replica::Options& replica = options.replica;
  const http::ServerOptions http = make_http_options(options);
  return {.version = GRAFTD_VERSION,
          .uptime = {},
          .limits = {{"request_bytes_max", replica.request_bytes_max},
                     {"txn_ops_max", replica.txn_ops_max},
                     {"body_bytes_max", http.body_bytes_max},
                     {"header_bytes_max", http.header_bytes_max},
                     {"target_bytes_max", http.target_bytes_max},
                     {"connections_max", make_budget_options(options).limits.connections},
                     {"requests_max", replica.pending_requests_max},
                     {"pending_bytes_max", replica.pending_bytes_max},
                     {"uncommitted_bytes_max", replica.uncommitted_bytes_max},
                     {"sessions_max", replica.sessions_max}},
          .settings = {{"election-timeout", format_duration(replica.election_timeout)},
                       {"heartbeat", format_duration(replica.heartbeat_interval)},
                       {"trace", std::string(name_of(replica.trace))},
                       {"chaos", options.chaos ? "on" : "off"},
                       {"vizor", net::strip_userinfo(options.vizor_url)}},
          .raft_address = to_string(options.raft_advertised)};
}

void report_lowered_trace(rest::NodeInfo& node) {
  for (auto& [name, value] : node.settings) {
    if (name == "trace") {
      value = name_of(event::TraceLevel::core);
    }
  }
}

WallInstant wall_now() {
  return WallInstant(
      std::chrono::duration_cast<Duration>(std::chrono::system_clock::now().time_since_epoch()));
}

Instant to_instant(std::chrono::steady_clock::time_point time) {
  return Instant(std::chrono::duration_cast<Duration>(time.time_since_epoch()));
}

auth::AccessPolicy access_policy_of(const Options& options) {
  const bool allows_plaintext =
      options.has_plain_client_listener || (options.insecure && !options.certs_directory.empty());
  auth::TlsMode tls_mode = auth::TlsMode::required;
  if (!options.client_uses_tls()) {
    tls_mode = auth::TlsMode::disabled;
  } else if (allows_plaintext) {
    tls_mode = auth::TlsMode::optional;
  }
  return {.tls_mode = tls_mode,
          .rules = options.policy.access,
          .certificates_name_users =
              options.policy.access.certificates_always_name_users || options.client_cert_auth,
          .login_ttl = options.login_ttl,
          .bcrypt_cost = options.bcrypt_cost,
          .hash_threads = options.hash_threads};
}

std::shared_ptr<net::ClientBudget> make_client_budget(const Options& options,
                                                      const auth::AuthService& auth_service) {
  net::ClientBudgetOptions budget = make_budget_options(options);
  budget.requires_credentials = [&auth_service,
                                 needs_certificate = options.requires_client_certificate()] {
    return needs_certificate || auth_service.requires_credentials();
  };
  budget.logger = logging::detail_logger(logging::Level::warn, "client limit reached");
  budget.activity = options.activity;
  budget.activity.log_slow = log_slow_request;
  if (options.access_log) {
    budget.activity.log_access = log_access;
  }
  return std::make_shared<net::ClientBudget>(std::move(budget));
}

// Adds `budget` to the server's settings. With TLS enabled, also makes the server identify clients
// by their certificates and write an audit record for each client that it rejects.
http::ServerOptions with_access_control(http::ServerOptions http,
                                        std::shared_ptr<net::ClientBudget> budget,
                                        auth::AuthService& auth_service) {
  http.budget = std::move(budget);
  if (auth_service.tls_mode() != auth::TlsMode::disabled) {
    http.on_client_certificate = [&auth_service](const net::PeerIdentity& certificate,
                                                 net::ClientAccount& account) {
      auth_service.identify(account, certificate);
    };
    http.on_rejected = [&auth_service](const http::RejectedClient& client) {
      auth_service.audit({.kind = auth::AuditKind::rejected_client,
                          .remote_address = client.remote,
                          .action = client.subject,
                          .denial_reason = client.reason},
                         to_instant(std::chrono::steady_clock::now()));
    };
  }
  return http;
}

auth::RequiredPermission permission_for(const http::Request& request,
                                        const auth::AuthService& auth_service) {
  if (auth_service.rules().anyone_may_read_metrics && request.path == "/metrics") {
    return auth::RequiredPermission::none;
  }
  if (request.path == "/chaos/damage") {
    return auth::RequiredPermission::admin;  // It destroys data, and tells which keys exist.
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

void InFlightRequests::add(RequestKind kind, Instant received_at, service::ResponseSink done) {
  ++last_id_;
  requests_.emplace(last_id_, InFlight{std::move(done), kind, received_at});
  pending_writes_ += kind == RequestKind::write ? 1U : 0U;
}

void InFlightRequests::complete(replica::ClientResponse&& response) {
  const auto found = requests_.find(response.id.value);
  ensure(found != requests_.end(), "each request receives exactly one response");
  const InFlight request = std::move(found->second);
  requests_.erase(found);
  pending_writes_ -= request.kind == RequestKind::write ? 1U : 0U;
  stats_.record(request.kind,
                response.body,
                to_instant(std::chrono::steady_clock::now()) - request.received_at);
  request.done(std::move(response));
}

rest::Limits make_api_limits(const Options& options) {
  rest::Limits limits;
  limits.request_bytes_max = options.replica.request_bytes_max;
  limits.pairs_max = options.replica.txn_ops_max;
  limits.settings = options.replica.limit_settings;
  return limits;
}

net::ClientBudgetOptions make_budget_options(const Options& options) {
  // The value files stay open, and with their garbage take up to three times the quota.
  const auto value_files = std::min<std::size_t>(
      {3 * options.configured_quota_bytes() / store::state::ValueFiles::file_bytes_min,
       2048,
       options.open_files_max / 3});
  net::ClientBudgetOptions budget = service::client_port_budget(
      options.replica, options.client_memory_bytes, options.open_files_max - value_files);
  budget.flag = options.name_of(Setting::client_memory);
  return budget;
}

http::ServerOptions make_http_options(const Options& options) {
  http::ServerOptions http;
  http.origin_check.hosts = options.allowed_hosts;
  http.origin_check.hosts_flag = options.name_of(Setting::host);
  http.response_headers = {{std::string(http::served_by_header), options.id.text}};
  const std::size_t request_bytes_max = options.replica.request_bytes_max;
  http.body_bytes_max = std::max(http.body_bytes_max, 2 * request_bytes_max);
  http.body_limit_for_path =
      [request_bytes_max](const std::string& path) -> std::optional<std::size_t> {
    if (rest::is_chaos_path(path)) {
      return rest::priority_body_bytes_max;
    }
    return etcd::is_gateway_path(path) ? etcd::gateway_body_bytes_max(request_bytes_max)
                                       : rest::body_limit_for(path);
  };
  http.body_size_advice =
      options.replica.limit_settings.request_bytes_max.advice(request_bytes_max);
  http.is_priority = [](const std::string& path) {
    return rest::is_chaos_path(path) || rest::is_priority_path(path);
  };
  http.logger = logging::detail_logger(logging::Level::warn, "HTTP server problem");
  http.certificates = options.certificates;
  http.requires_client_certificate = options.requires_client_certificate();
  http.routes = rest::list_routes().size();
  return http;
}

HttpRouter::HttpRouter(const Options& options,
                       HttpCallbacks callbacks,
                       auth::AuthService& auth_service,
                       net::Mailbox& mailbox)
    : callbacks_(std::move(callbacks)),
      limits_(make_api_limits(options)),
      serves_json_apis_(options.serves_json_apis),
      size_advice_(limits_.settings.request_bytes_max.advice(limits_.request_bytes_max)),
      chaos_setting_(options.name_of(Setting::chaos)),
      is_trace_automatic_(options.replica.is_trace_automatic),
      node_info_(make_node_info(options)),
      started_at_(callbacks_.now()),
      prober_([this](kv::Request request, Duration timeout, auth::ResponseCallback done) {
        callbacks_.send_to_replica(
            std::move(request), callbacks_.now() + timeout, {}, std::move(done));
      }),
      authorizer_(auth_service,
                  {.now = callbacks_.now,
                   .wall_now = wall_now,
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
      [auth_context, admission](const auth::AuthResult& error) {
        if (error) {
          admission.reject(rest::render_failure(*error));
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
    if (const auth::AuthResult error = auth_context->authorize_route()) {
      return respond(rest::render_failure(auth_context->audit_denial(*error)));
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

// These documents take a millisecond each and may need no credentials. One at a time, with a turn
// of the event loop in between, they cannot delay heartbeats however many are requested.
void HttpRouter::queue_rendering(const auth::Requester& requester, Rendering rendering) {
  if (const std::optional<Rendering> dropped = renderings_.push(requester, std::move(rendering))) {
    dropped->respond(http::busy_error("too many requests for this document; try again later"));
  }
  if (!is_rendering_) {
    render_next();
  }
}

void HttpRouter::render_next() {
  is_rendering_ = !renderings_.empty();
  if (!is_rendering_) {
    return;
  }
  const Rendering next = renderings_.pop();
  const auto finish = [this, next](http::Response response) {
    response.route = next.route.id;
    next.respond(std::move(response));
    authorizer_.post([this] { render_next(); });
  };
  if (next.route.kind == rest::RouteKind::metrics) {
    callbacks_.metrics(finish);
  } else {
    finish(rest::render_local(next.route, node_info_));
  }
}

void HttpRouter::handle_chaos_request(http::Request&& request, http::Responder&& respond) {
  if (!callbacks_.chaos) {
    return respond(chaos_disabled_response(chaos_setting_));
  }
  if (const auto error = http::find_unsupported_condition(request, http::Conditions::none)) {
    return respond(http::bad_request(*error));
  }
  callbacks_.chaos(std::move(request), std::move(respond));
}

void HttpRouter::handle_api_request(const AuthContextPtr& auth_context,
                                    http::Request&& request,
                                    http::Responder&& respond,
                                    bool is_monitoring) {
  const Instant received_at = to_instant(request.started_at);
  std::shared_ptr<net::ClientAccount> account = request.account;
  const std::shared_ptr<net::RequestMeter> meter = request.meter;
  auto parsed = rest::parse_request(std::move(request), limits_);
  if (auto* error = std::get_if<http::Response>(&parsed)) {
    respond(std::move(*error));
    return;
  }
  auto& call = std::get<rest::Call>(parsed);
  call.route.is_anonymous = !is_monitoring && !auth_context->identity().is_trusted();
  meter->record().is_stream = call.route.kind == rest::RouteKind::watch ||
                              call.route.kind == rest::RouteKind::backup ||
                              call.route.kind == rest::RouteKind::events;
  const Instant now = callbacks_.now();
  node_info_.uptime = now - started_at_;
  node_info_.time = wall_now();
  if (call.route.kind == rest::RouteKind::probe) {
    return prober_.handle(call, now - callbacks_.last_tick(), callbacks_.member->service, respond);
  }
  if (call.route.kind == rest::RouteKind::metrics || call.route.kind == rest::RouteKind::openapi) {
    return queue_rendering(auth_context->identity().requester(),
                           {std::move(call.route), std::move(respond)});
  }
  if (call.route.kind == rest::RouteKind::auth) {
    return rest::handle_auth_call(std::move(call), auth_context, respond);
  }
  if (call.route.kind == rest::RouteKind::events) {
    return send_events(call.route, respond);
  }
  if (call.route.kind == rest::RouteKind::top) {
    http::Response response =
        http::json_response(200, rest::top_json(account->budget().activity().summarize()));
    response.route = call.route.id;
    return respond(std::move(response));
  }
  if (!call.request) {
    respond(rest::render_local(call.route, node_info_));
    return;
  }
  if (call.route.kind == rest::RouteKind::backup) {
    return start_backup(auth_context, account, call.route, respond);
  }
  if (call.route.kind == rest::RouteKind::watch) {
    return start_watch(auth_context, account, std::move(call), received_at, std::move(respond));
  }
  call.route.sees_everything =
      (call.route.kind == rest::RouteKind::status || call.route.kind == rest::RouteKind::history) &&
      auth_context->sees_everything();
  const bool is_raw = call.route.kind == rest::RouteKind::get_raw && !call.route.format.json;
  // This is the common path. The callback captures little, so that its allocation is cheap.
  auth::ResponseCallback done =
      [this, account, meter, route = std::move(call.route), respond = std::move(respond)](
          const replica::ClientResponse& result) {
        if (std::holds_alternative<kv::StatusResponse>(result.body)) {
          update_status(account->budget());
        }
        respond(render_for_connection(*account, *meter, route, result, node_info_));
      };
  auth::RequestOrigin origin{std::move(call.op_id), received_at, std::move(account)};
  origin.encoding = is_raw ? auth::ResponseEncoding::binary : auth::ResponseEncoding::json;
  if (const auto* leases = std::get_if<kv::LeasesRequest>(&*call.request)) {
    return service::read_lease_pages(
        auth_context, *leases, call.timeout, std::move(origin), std::move(done));
  }
  auth_context->authorize_and_send(
      *std::move(call.request), now + call.timeout, std::move(origin), std::move(done));
}

// Updates the parts of `node_info_` that only a status response shows.
void HttpRouter::update_status(const net::ClientBudget& budget) {
  node_info_.watches = budget.stats().used.watches;
  node_info_.health = callbacks_.health(false);
  node_info_.full_health = callbacks_.health(true);
  if (is_trace_automatic_ && authorizer_.current_state().revision != Revision{}) {
    report_lowered_trace(node_info_);
  }
}

// Waits for an event, so that vizor needs only one request for each report of a quiet member.
void HttpRouter::send_events(const rest::RouteContext& route,
                             const http::Responder& respond,
                             int retries) {
  sinks::RecentEvents::Page page = callbacks_.recent_events->read(
      route.format.after_event, !authorizer_.service().requires_credentials());
  if (page.lines.empty() && retries > 0) {
    return callbacks_.call_at(callbacks_.now() + std::chrono::milliseconds(250),
                              [=, this] { send_events(route, respond, retries - 1); });
  }
  respond({.status = 200,
           .headers = {{"Content-Type", "application/x-ndjson"},
                       {"X-Graftd-Position", std::to_string(page.position)}},
           .body = std::move(page.lines),
           .route = route.id});
}

void HttpRouter::start_backup(const AuthContextPtr& auth_context,
                              const std::shared_ptr<net::ClientAccount>& account,
                              const rest::RouteContext& route,
                              const http::Responder& respond) {
  const auto submit = [this, auth_context, account](kv::Request backup_request,
                                                    Duration timeout,
                                                    auth::ResponseCallback done) {
    if (account->is_abandoned()) {
      return authorizer_.post([done = std::move(done)] {
        done({.body = kv::Error{kv::ErrorCode::unavailable, "the client has disconnected"}});
      });
    }
    auth_context->authorize_and_send(std::move(backup_request),
                                     callbacks_.now() + timeout,
                                     {.op_id = {}, .account = account},
                                     std::move(done));
  };
  rest::handle_backup(route, node_info_, submit, respond);
}

// The request to the replica only authorizes the watch and reads the current revision. The events
// come from this thread's watch feed.
void HttpRouter::start_watch(const AuthContextPtr& auth_context,
                             const std::shared_ptr<net::ClientAccount>& account,
                             rest::Call&& call,
                             Instant received_at,
                             http::Responder&& respond) {
  const auto& watch = std::get<kv::WatchRequest>(*call.request);
  const auto stream =
      std::make_shared<rest::WatchStream>(etcd_->watch_feed(), account, call.route.format);
  auth_context->authorize_and_send(
      kv::WatchRequest{
          .range = watch.range, .is_continuation = true, .keep_from = watch.start_revision},
      callbacks_.now() + call.timeout,
      {"", received_at},
      [this,
       auth_context,
       stream,
       watch,
       route = call.route,
       op_id = call.op_id,
       respond = std::move(respond)](replica::ClientResponse result) {
        if (std::holds_alternative<kv::WatchResponse>(result.body)) {
          if (std::optional<kv::Error> error = stream->start(watch, auth_context, result, op_id)) {
            result.body = *std::move(error);
          }
        }
        http::Response response = rest::render_response(route, result, node_info_);
        if (std::holds_alternative<kv::WatchResponse>(result.body)) {
          response.next_chunk = std::bind_front(&rest::WatchStream::next_chunk, stream);
          response.on_shutdown = [stream] { stream->fail(service::shutdown_error()); };
        }
        respond(std::move(response));
      });
}

// The state of one thread that serves connections. `mailbox` runs tasks on that thread.
struct ClientServer::WorkerContext {
  WorkerContext(asio::io_context& worker_loop,
                asio::io_context& replica_loop,
                net::Mailbox& replica_mailbox)
      : io_context(worker_loop),
        mailbox(worker_loop),
        requests(worker_loop, replica_mailbox),
        responses(replica_loop, mailbox) {}

  asio::io_context& io_context;
  net::Mailbox mailbox;
  net::Outbox requests;
  net::Outbox responses;  // Belongs to the replica's thread.
  std::optional<HttpRouter> router;
};

ClientPorts::ClientPorts(const Options& options) {
  for (const net::ListenAddress& address : options.http_listen) {
    log_selected_port("client", client.emplace_back(address));
  }
  for (const net::ListenAddress& address : options.metrics_listen) {
    log_selected_port("metrics", metrics.emplace_back(address));
  }
}

ClientServer::ClientServer(asio::io_context& loop,
                           const Options& options,
                           ClientPorts& ports,
                           HttpCallbacks callbacks)
    : ports_(ports),
      callbacks_(std::move(callbacks)),
      auth_service_(access_policy_of(options), callbacks_.audit),
      budget_(make_client_budget(options, auth_service_)),
      requests_(loop),
      scheduler_(loop,
                 requests_,
                 service::lane_limits(options.replica),
                 {callbacks_.now,
                  callbacks_.estimate_response_bytes,
                  callbacks_.start_request,
                  callbacks_.longest_key_bytes}),
      server_pool_(
          loop,
          with_access_control(make_http_options(options), budget_, auth_service_),
          options.http_threads,
          [&](asio::io_context& worker_loop) { return add_worker(loop, worker_loop, options); }) {
  auth_service_.set_change_callback([this] {
    for (const auto& worker : workers_) {
      worker->mailbox.post(
          [&authorizer = worker->router->authorizer()] { authorizer.streams().reauthorize(); });
    }
  });
  server_pool_.set_authenticator([this](asio::io_context& worker_loop) {
    return [&router = router_of(worker_loop)](const http::Request& request,
                                              const http::Admission& admission) {
      router.authenticate(request, admission);
    };
  });
  auth_service_.set_tick_callback([this] {
    for (const auto& worker : workers_) {
      worker->mailbox.post([&authorizer = worker->router->authorizer()] { authorizer.on_tick(); });
    }
  });
  server_pool_.on_http2(
      [this](asio::io_context& worker_loop) { return make_grpc_handler(worker_loop); });
  for (const net::ListeningSocket& socket : ports_.client) {
    server_pool_.share_listener(socket);
  }
  if (!options.metrics_listen.empty()) {
    listen_for_monitoring(loop, options);
  }
}

void ClientServer::listen_for_monitoring(asio::io_context& loop, const Options& options) {
  http::ServerOptions settings = make_http_options(options);
  settings.budget = std::make_shared<net::ClientBudget>(service::metrics_port_budget());
  if (options.http_threads > 0) {
    add_worker(loop, loop, options);
  }
  monitoring_server_.emplace(
      loop,
      std::move(settings),
      [&router = router_of(loop)](http::Request&& request, http::Responder&& respond) {
        router.handle_monitoring(std::move(request), std::move(respond));
      });
  for (const net::ListeningSocket& socket : ports_.metrics) {
    monitoring_server_->share_listener(socket);
  }
}

HttpRouter& ClientServer::router_of(const asio::io_context& worker_loop) {
  const auto worker = std::ranges::find_if(
      workers_, [&](const auto& candidate) { return &candidate->io_context == &worker_loop; });
  ensure(worker != workers_.end(), "every server loop has a worker context");
  return *(*worker)->router;
}

// Returns the handler for the HTTP/2 connections of `worker_loop`. Their gRPC calls run on that
// thread and share its router's etcd context.
http::UpgradeHandler ClientServer::make_grpc_handler(asio::io_context& worker_loop) {
  return [&router = router_of(worker_loop)](http::ConnectionHandoff connection) {
    grpc::Limits limits;
    limits.message_bytes_max = etcd::message_bytes_max(router.etcd()->options().request_bytes_max);
    limits.message_size_advice = router.size_advice();
    limits.connection.logger = logging::detail_logger(logging::Level::warn, "gRPC server problem");
    return grpc::serve(std::move(connection), limits, etcd::make_call_factory(router.etcd()));
  };
}

std::vector<grpc::MethodStats> ClientServer::call_stats() const {
  std::vector<grpc::MethodStats> sums;
  for (const etcd::Method& method : etcd::all_methods()) {
    grpc::MethodStats& sum = sums.emplace_back();
    for (const auto& worker : workers_) {
      sum.add(*worker->router->etcd()->counters_of(method));
    }
  }
  return sums;
}

void ClientServer::publish(Service service) {
  const Service previous = callbacks_.member->service.exchange(service);
  for (const auto& worker : workers_) {
    worker->mailbox.post(
        [etcd = worker->router->etcd(), service] { etcd->on_service_change(service); });
  }
  if (service.connections() != previous.connections()) {
    server_pool_.set_grpc_policy(service.connections());
  }
}

void ClientServer::on_tick(Instant now, bool is_disturbed) {
  budget_->activity().on_tick(now, is_disturbed);
  for (const auto& worker : workers_) {
    worker->mailbox.post([etcd = worker->router->etcd(), budget = budget_] {
      etcd->watch_feed()->report_watches(budget->activity());
    });
  }
}

void ClientServer::release_ports() {
  ports_.client.clear();
  ports_.metrics.clear();
}

// The metrics listener stops last, so that its probes are answered while the calls finish.
void ClientServer::stop(Duration grace, std::function<void()> done) {
  constexpr Duration probe_grace = std::chrono::milliseconds(500);
  server_pool_.stop(grace, [this, probe_grace, done = std::move(done)] {
    if (monitoring_server_) {
      monitoring_server_->stop(probe_grace, done);
    } else {
      done();
    }
  });
}

ClientServer::~ClientServer() { auth_service_.hash_queue().stop(); }

http::Handler ClientServer::add_worker(asio::io_context& loop,
                                       asio::io_context& worker_loop,
                                       const Options& options) {
  WorkerContext& worker =
      *workers_.emplace_back(std::make_unique<WorkerContext>(worker_loop, loop, requests_));
  HttpCallbacks callbacks = make_worker_callbacks(&worker_loop == &loop ? nullptr : &worker);
  callbacks.call_at = [&worker_loop](Instant time, std::function<void()> task) {
    const auto timer = std::make_shared<asio::steady_timer>(
        worker_loop, std::chrono::steady_clock::time_point(time.time_since_epoch()));
    timer->async_wait(
        [timer, task = std::move(task)](boost::system::error_code /*error*/) { task(); });
  };
  worker.router.emplace(options, std::move(callbacks), auth_service_, worker.mailbox);
  return [&worker](http::Request&& request, http::Responder&& respond) {
    worker.router->handle(std::move(request), std::move(respond));
  };
}

// `worker` is null for the replica's own thread, whose requests and responses need no Outbox.
HttpCallbacks ClientServer::make_worker_callbacks(WorkerContext* worker) {
  net::Outbox* const responses = worker != nullptr ? &worker->responses : nullptr;
  HttpCallbacks callbacks = callbacks_;
  callbacks.send_to_replica = [this, worker, responses](kv::Request&& request,
                                                        Instant deadline,
                                                        auth::RequestOrigin&& origin,
                                                        auth::ResponseCallback&& done) {
    service::RequestScheduler::Call call{
        std::move(request), deadline, std::move(origin), std::move(done), responses};
    if (worker == nullptr) {
      return scheduler_.schedule(std::move(call));
    }
    worker->requests.post(
        [this, call = std::move(call)]() mutable { scheduler_.schedule(std::move(call)); });
  };
  if (worker == nullptr) {
    return callbacks;
  }
  const auto make_cross_thread_responder = [responses](http::Responder respond) -> http::Responder {
    return [responses, respond = std::move(respond)](http::Response response) {
      responses->post([respond, response = std::move(response)] { respond(response); });
    };
  };
  if (callbacks_.chaos) {
    callbacks.chaos = [this, make_cross_thread_responder](http::Request request,
                                                          http::Responder respond) {
      requests_.post([this,
                      request = std::move(request),
                      post_response = make_cross_thread_responder(std::move(respond))] {
        callbacks_.chaos(request, post_response);
      });
    };
  }
  callbacks.metrics = [this, make_cross_thread_responder](http::Responder respond) {
    requests_.post([this, post_response = make_cross_thread_responder(std::move(respond))] {
      callbacks_.metrics(post_response);
    });
  };
  return callbacks;
}

}  // namespace graftd::node
