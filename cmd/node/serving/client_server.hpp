#pragma once

#include "cmd/node/monitoring/request_stats.hpp"
#include "cmd/node/options/options.hpp"
#include "core/replica/base/client_response.hpp"
#include "net/auth/auth_context.hpp"
#include "net/etcd/service_context.hpp"
#include "net/grpc/call_stats.hpp"
#include "net/http/server.hpp"
#include "net/http/threads.hpp"
#include "net/loop/mailbox.hpp"
#include "net/rest/probes.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/routes.hpp"
#include "net/service/request_scheduler.hpp"
#include "net/sinks/recent_events.hpp"
#include "net/sockets/listener.hpp"

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

// The client port of a node: passes HTTP and gRPC requests to the replica and returns its
// responses.

namespace boost::asio {
class io_context;
}

namespace graftd::node {

// The requests that were submitted to the replica and await a response, each with its response
// callback. Request IDs are consecutive from 1. Use it only on the event loop's thread.
class InFlightRequests {
 public:
  // Returns the ID that the next add() will assign. The caller needs it in advance, because it
  // submits a request to the replica before it calls add().
  kv::RequestId next_id() const { return {last_id_ + 1}; }

  // Registers a request under the ID next_id(). `received_at` is the start of its measured latency,
  // and complete() calls `done`.
  void add(RequestKind kind, Instant received_at, service::ResponseSink done);
  // Removes the request `response.id`, records its latency or failure, and then calls its callback.
  // Requires: that request is in flight.
  void complete(replica::ClientResponse&& response);

  // Returns the latencies and failures of all completed requests.
  const RequestStats& stats() const { return stats_; }

  // Returns the number of writes that await a response.
  std::uint64_t pending_writes() const { return pending_writes_; }

 private:
  struct InFlight {
    service::ResponseSink done;
    RequestKind kind;
    Instant received_at;
  };

  std::unordered_map<std::uint64_t, InFlight> requests_;  // By kv::RequestId.
  std::uint64_t last_id_ = 0;
  std::uint64_t pending_writes_ = 0;
  RequestStats stats_;
};

// Submits a request that the node makes on its own behalf, such as a leadership transfer.
using SubmitFunction = std::function<void(kv::Request, Instant deadline, auth::ResponseCallback)>;

// The functions through which the client port uses the rest of the node. ClientServer calls them on
// the event loop's thread unless noted otherwise.
struct HttpCallbacks {
  // Reads the monotonic clock. Must be thread-safe.
  std::function<Instant()> now;
  // Returns the time of the event loop's latest periodic tick, which reveals a stalled loop. Must
  // be thread-safe.
  std::function<Instant()> last_tick;
  service::StartFunction start_request;
  // Handles a fault injection request to /chaos. Empty if the node was started without -chaos.
  std::function<void(http::Request, http::Responder)> chaos;
  // Responds with the node's Prometheus metrics.
  std::function<void(http::Responder)> metrics;
  // Writes a record to the audit log. Must be thread-safe.
  std::function<void(const auth::AuditRecord&)> audit{};
  // The node's numeric ID and its Service.
  std::shared_ptr<etcd::LocalMemberState> member = std::make_shared<etcd::LocalMemberState>();
  // Returns the approximate size of the response to a request, without executing it.
  std::function<std::uint64_t(const kv::Request&)> estimate_response_bytes{};
  std::function<std::size_t()> longest_key_bytes = [] { return 0; };
  // Passes a request from the router's thread to the RequestScheduler. ClientServer provides it.
  auth::SendFunction send_to_replica{};
  // A timer on the router's thread. ClientServer provides it.
  service::CallAtFunction call_at{};
  // Returns the latest health report as a JSON object, with or without the names of clients and
  // keys, or an empty string. Must be thread-safe.
  std::function<std::string(bool with_names)> health = [](bool) { return std::string(); };
  const sinks::RecentEvents* recent_events = nullptr;  // Must outlive the server.
  etcd::FaultGate* fault_gate = nullptr;               // Likewise. Null without -chaos.
  service::TraceFunction trace{};  // Empty unless the node records the full trace.
};

// Returns the limits on key size, value size and operations per request that the HTTP API enforces
// under `options`.
rest::Limits make_api_limits(const Options& options);
// Returns the limits on what the clients of a node with `options` may hold together, with the
// connection limits reduced to fit the open file limit.
net::ClientBudgetOptions make_budget_options(const Options& options);
// Returns the HTTP server's settings for a node with `options`.
http::ServerOptions make_http_options(const Options& options);

// Authenticates HTTP requests and dispatches them: the native API and etcd's JSON gateway to the
// replica, and /chaos to fault injection. Each thread that serves connections has its own router.
// Use it only on that thread, where its callbacks must also deliver their responses. It must
// outlive the requests that it handles.
class HttpRouter {
 public:
  // Creates the router for one thread. `mailbox` is a queue through which other threads post tasks,
  // and must run them on this router's thread. `auth_service` and `mailbox` must outlive this
  // object.
  HttpRouter(const Options& options,
             HttpCallbacks callbacks,
             auth::AuthService& auth_service,
             net::Mailbox& mailbox);
  HttpRouter(const HttpRouter&) = delete;
  HttpRouter& operator=(const HttpRouter&) = delete;

  // Authenticates the client of `request`, whose body has not been read, and checks the permission
  // that the route requires. Implements http::Authenticator.
  void authenticate(const http::Request& request, const http::Admission& admission);
  // Parses and executes `request`, which authenticate() has accepted. Calls `respond` with the
  // result or an error response, possibly before returning.
  void handle(http::Request&& request, http::Responder&& respond);

  // Handles a request to a metrics listener: serves the metrics and probes without credentials, and
  // responds to other paths with 404.
  void handle_monitoring(http::Request&& request, http::Responder&& respond);

  // Returns the context shared by the etcd-compatible services (gRPC and JSON gateway) on this
  // thread.
  const std::shared_ptr<etcd::ServiceContext>& etcd() const { return etcd_; }

  // Returns the authorizer for the requests on this router's thread.
  auth::Authorizer& authorizer() { return authorizer_; }

  // Returns the advice for a request that is too large.
  const std::string& size_advice() const { return size_advice_; }

 private:
  using AuthContextPtr = std::shared_ptr<auth::AuthContext>;

  // A request for the metrics or the OpenAPI document.
  struct Rendering {
    rest::RouteContext route;
    http::Responder respond;
  };

  AuthContextPtr make_auth_context(const http::Request& request, auth::RequiredPermission required);
  void queue_rendering(const auth::Requester& requester, Rendering rendering);
  void render_next();
  void handle_chaos_request(http::Request&& request, http::Responder&& respond);
  void handle_api_request(const AuthContextPtr& auth_context,
                          http::Request&& request,
                          http::Responder&& respond,
                          bool is_monitoring = false);
  void update_status(const net::ClientBudget& budget);
  void send_events(const rest::RouteContext& route,
                   const http::Responder& respond,
                   int retries = 3);
  void start_backup(const AuthContextPtr& auth_context,
                    const std::shared_ptr<net::ClientAccount>& account,
                    const rest::RouteContext& route,
                    const http::Responder& respond);
  void start_watch(const AuthContextPtr& auth_context,
                   const std::shared_ptr<net::ClientAccount>& account,
                   rest::Call&& call,
                   Instant received_at,
                   http::Responder&& respond);

  HttpCallbacks callbacks_;
  rest::Limits limits_;
  bool serves_json_apis_;
  std::string size_advice_;
  std::string_view chaos_setting_;  // The name of Setting::chaos.
  bool is_trace_automatic_;
  rest::NodeInfo node_info_;
  Instant started_at_;
  rest::Prober prober_;
  auth::Authorizer authorizer_;
  std::shared_ptr<etcd::ServiceContext> etcd_;
  auth::FairQueue<Rendering> renderings_{256};
  bool is_rendering_ = false;
};

// The sockets on which a node listens for clients. They stay open while the node restarts within
// its process, so that a probe waits for a moment instead of being refused.
struct ClientPorts {
  // Throws std::runtime_error if a port cannot be opened.
  explicit ClientPorts(const Options& options);

  std::list<net::ListeningSocket> client;
  std::list<net::ListeningSocket> metrics;
};

// The node's client port, which serves HTTP and gRPC. Requests are parsed and responses are written
// on the -http-threads worker threads, or on the event loop if there are none. The replica is
// always called on the event loop. Call the methods of this class on the loop's thread.
class ClientServer {
 public:
  // Serves no requests until start(). `callbacks` must deliver their responses on `loop`, and
  // `ports` must outlive this object.
  ClientServer(boost::asio::io_context& loop,
               const Options& options,
               ClientPorts& ports,
               HttpCallbacks callbacks);
  // Stops the auth service's hashing thread before the server is destroyed.
  ~ClientServer();
  ClientServer(const ClientServer&) = delete;
  ClientServer& operator=(const ClientServer&) = delete;

  // Starts serving requests.
  void start() { server_pool_.start(); }

  // Returns the authentication state that all threads of this server share.
  auth::AuthService& auth_service() { return auth_service_; }

  // Returns the budget that all client connections of this node share.
  net::ClientBudget& budget() const { return *budget_; }

  // Returns what the clients have done recently.
  net::Activity& activity() const { return budget_->activity(); }

  // Updates activity(). Call it once a second; see net::Activity::on_tick().
  void on_tick(Instant now, bool is_disturbed);

  // Makes `service` known to all threads, and applies it to their connections and waiting calls.
  void publish(Service service);

  // Makes stop() close the ports, because the node will not run again.
  void release_ports();

  // Returns the connection and request statistics of all threads combined.
  http::ServerStats stats() const { return server_pool_.stats(); }

  // Returns the calls of the etcd API on all threads, in the order of etcd::all_methods().
  std::vector<grpc::MethodStats> call_stats() const;

  // Stops accepting connections and lets the requests in progress finish for at most `grace`. Then
  // closes the remaining connections and calls `done` on the loop.
  void stop(Duration grace, std::function<void()> done);

 private:
  struct WorkerContext;

  http::Handler add_worker(boost::asio::io_context& loop,
                           boost::asio::io_context& worker_loop,
                           const Options& options);
  std::function<std::shared_ptr<http::UpgradedConnection>(http::ConnectionHandoff)>
  make_grpc_handler(boost::asio::io_context& worker_loop);
  void listen_for_monitoring(boost::asio::io_context& loop, const Options& options);
  HttpRouter& router_of(const boost::asio::io_context& worker_loop);
  HttpCallbacks make_worker_callbacks(WorkerContext* worker);

  ClientPorts& ports_;
  HttpCallbacks callbacks_;
  auth::AuthService auth_service_;
  const std::shared_ptr<net::ClientBudget> budget_;
  net::Mailbox requests_;
  service::RequestScheduler scheduler_;
  // One for each thread that serves connections.
  std::vector<std::unique_ptr<WorkerContext>> workers_;
  http::ServerPool server_pool_;
  std::optional<http::Server> monitoring_server_;  // For Options::metrics_listen; runs on the loop.
};

}  // namespace graftd::node
