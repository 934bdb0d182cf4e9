#pragma once

#include "core/base/types.hpp"
#include "core/kv/request.hpp"
#include "core/replica/base/client_response.hpp"
#include "core/replica/base/options.hpp"
#include "net/auth/required_permission.hpp"
#include "net/http/message.hpp"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// graftd's native HTTP API: it translates HTTP requests into replica requests, and the replica's
// responses back into HTTP. docs/reference/http-api.md describes the API for users. The
// etcd-compatible API is in net/etcd.
//
// One table in routes.cpp defines each route's method, path pattern, required permission, parser
// and query parameters. Routing, 404 and 405 responses, body limits and the OpenAPI document are
// all derived from it. The node's HttpRouter (cmd/node/serving/http_router.cpp) serves a request
// in these steps:
//
//   1. required_permission_for() finds the permission, and net/auth authenticates the client.
//      The server reads the body only after that.
//   2. parse_request() validates the request and returns a Call or an error response.
//   3. The router submits Call::request to the replica.
//   4. render_response() converts the replica's response into an HTTP response.
//
// Routes that need no replica use render_local(). Backups and user management need several replica
// requests, so handle_backup() and handle_auth_call() drive them through callbacks.
//
// The module does no I/O and has no clock or thread of its own, so it can be tested without a
// server. A request that fails to parse never reaches the replica, and unknown query parameters are
// errors. HTTP framing is in net/http.
//
// Files:
//   route_request.hpp, body_parser.hpp, idempotency_key.hpp   helpers for the parsers
//   keys.hpp, transaction.hpp, leases.hpp, watch.hpp          the key-value routes
//   inspection.hpp                                            history, usage and client activity
//   responses.hpp, key_value_json.hpp                         response rendering
//   users.hpp                                                 login, users, roles and tokens
//   backup.hpp                                                streaming backups
//   probes.hpp                                                health probes
//   chaos.hpp                                                 fault injection (not in the table)
//   openapi.hpp, not_found_hints.hpp                          the API description and 404 hints
//
// To add a route, add a RouteKind, a parser, a row in the table and a summary in openapi.cpp.

namespace graftd::rest {

// The size and timeout limits that the HTTP API enforces while it parses a request.
struct Limits {
  // A request that exceeds one of these two limits gets 413 `too_large` and writes nothing.
  std::size_t request_bytes_max = 3 << 19;  // The size of a key together with its value.
  std::size_t pairs_max = 1000;             // Key-value pairs in one POST /key.
  replica::LimitSettings settings{};
  // A request that exceeds one of the following maximums gets 400.
  std::size_t node_id_bytes_max = 64;
  std::size_t op_id_bytes_max = 128;                   // The X-Graftd-Trace header.
  std::size_t session_id_bytes_max = 64;               // The session ID in an Idempotency-Key.
  Duration timeout_default = std::chrono::seconds(5);  // Applies if ?timeout is absent.
  Duration timeout_max = std::chrono::minutes(1);      // Also limits a watch's ?progress_interval.

  // Returns the most JSON values that a body may have. An operation has at most three fields. The
  // margin lets the store report a count that is only slightly too high.
  std::size_t json_values_max() const { return 16 * (pairs_max + 1); }
};

// Identifies the operation of an HTTP route, which determines how it is served and rendered.
enum class RouteKind : std::uint8_t {
  // Data routes.
  put,  // POST /key
  get,  // GET /key/KEY
  delete_key,
  put_raw,  // PUT /v1/kv/KEY
  range,    // GET /v1/kv
  delete_prefix,
  txn,
  compact,
  watch,
  backup,
  grant_lease,
  leases,  // GET /v1/leases
  lease,   // GET /v1/leases/ID
  revoke_lease,
  keep_alive,
  open_session,
  history,
  usage,
  get_raw,  // GET /v1/kv/KEY
  // Cluster, health and auth routes.
  join,
  status,
  top,
  events,
  members,
  add_member,
  remove_member,
  promote_member,
  leader,
  transfer,  // Leadership transfer.
  probe,     // /livez, /readyz and /health
  version,
  metrics,
  openapi,
  auth,  // Login, users, roles and tokens; Call::auth_handler selects the operation.
};

// The client's choices for how keys are rendered in a response. A route's parser sets them from the
// query parameters and headers.
struct ResponseFormat {
  bool json = false;         // Render one key with its metadata as JSON, not as raw bytes.
  bool ndjson = false;       // Render a range or watch as one JSON object per line.
  bool keys_only = false;    // Omit the values of a range.
  bool conditional = false;  // Render a transaction as a single-key write, with 412 if it fails.
  bool count_only = false;   // Return only the number of keys in a range.
  bool prev_kv = false;      // Return the key's previous state from a put.
  std::uint64_t after_event = 0;  // The position after which GET /v1/events starts.
  // The longest time that an idle watch goes without a progress notification.
  Duration progress_interval = std::chrono::seconds(10);
};

// The information about a parsed HTTP request that is needed later to render its response.
struct RouteContext {
  RouteKind kind = RouteKind::version;
  ResponseFormat format{};
  std::size_t id = 0;  // The route's 1-based position in list_routes(), for http::Response::route.
  // The key of GET /key/KEY, which the response repeats, or the user name, role name or token ID of
  // an auth route, or the path of a probe, or the nonce of a new session. Otherwise empty.
  std::string key;
  // True if the node requires credentials and the client has shown none that are valid.
  bool is_anonymous = false;
  // True if the response may name other clients, and keys that the request does not name.
  bool sees_everything = false;
};

struct AuthCall;

// A parsed and validated HTTP API request, ready to be executed.
struct Call {
  RouteContext route;
  // The request for the replica. nullopt for auth routes, probes, /metrics and the routes that
  // render_local() serves.
  std::optional<kv::Request> request;
  Duration timeout{};  // From ?timeout, or the default.
  std::string op_id;   // The X-Graftd-Trace header; empty if absent.
  // For RouteKind::auth, the handler to run (see users.hpp); otherwise null.
  void (*auth_handler)(const AuthCall&) = nullptr;
  std::string body{};     // The request body for auth_handler.
  http::Headers query{};  // The query parameters of a probe.
};

// Returns the permission that the route of `request` requires. Returns `none` if no route matches,
// because parse_request() then only produces a 404, 405 or OPTIONS response.
auth::RequiredPermission required_permission_for(const http::Request& request);

// Returns the parameter `timeout` of `request`, or the default if it is absent or invalid.
Duration timeout_of(const http::Request& request, const Limits& limits);

// Matches `request` to a route and validates it. Returns the Call to execute, or fails with a
// finished response: a 4xx error, or the response to OPTIONS. HEAD is treated as GET.
std::expected<Call, http::Response> parse_request(http::Request request, const Limits& limits);

// The description of one HTTP route, for metrics labels, 404 hints and the OpenAPI document.
struct RouteInfo {
  std::string_view method;        // For example "GET".
  std::string_view pattern;       // For example "/key/*"; a trailing '*' matches any suffix.
  std::string_view parameters{};  // Space-separated query parameters, other than `timeout`.
  auth::RequiredPermission required{};
};

// Returns all routes of the HTTP API in table order. Element i describes the responses whose
// http::Response::route is i + 1.
std::vector<RouteInfo> list_routes();

// Returns the names of all query parameters of a route: `timeout`, followed by those in
// `parameters`, which has the form of RouteInfo::parameters.
std::vector<std::string_view> parameter_names(std::string_view parameters);

// The body size limit on priority paths (see is_priority_path()).
inline constexpr std::size_t priority_body_bytes_max = 64 << 10;

// Returns the maximum request body size for `path` in bytes: 0 if its POST route takes no body, 64
// KiB for the other cluster, health and auth routes (see is_priority_path()), or nullopt for the
// server's default. Intended for http::ServerOptions::body_limit_for_path.
std::optional<std::size_t> body_limit_for(const std::string& path);
// Returns true if `path` is a cluster, health or auth route, which the server still serves while
// overload makes it reject data requests. Intended for http::ServerOptions::is_priority.
bool is_priority_path(const std::string& path);

// Returns true if a metrics listener serves `path`: it is /metrics, /version or a probe.
bool is_monitoring_path(std::string_view path);

}  // namespace graftd::rest
