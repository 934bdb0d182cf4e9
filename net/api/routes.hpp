#pragma once

#include "core/kv/request.hpp"
#include "core/replica/effects.hpp"
#include "core/types.hpp"
#include "net/auth/required_permission.hpp"
#include "net/http/message.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::api {

// The HTTP API of a node as pure functions: what a request asks of the replica. What the answer to
// it looks like is in net/api/responses.hpp. No I/O, no clock.

struct Limits {
  // 413 `too_large` beyond each of them; nothing is written then.
  std::size_t key_bytes_max = 1024;
  std::size_t value_bytes_max = 1 << 20;
  std::size_t pairs_max = 1000;
  // 400 beyond.
  std::size_t node_id_bytes_max = 64;
  std::size_t op_id_bytes_max = 128;
  std::size_t client_id_bytes_max = 64;  // of the client's name in an Idempotency-Key
  Duration timeout_default = std::chrono::seconds(5);
  Duration timeout_max = std::chrono::minutes(1);
};

enum class RouteKind : std::uint8_t {
  // Of keys. What follows is of the cluster, and goes first.
  put,
  get,
  delete_key,
  put_raw,
  range,
  delete_prefix,
  txn,
  compact,
  watch,
  backup,
  grant_lease,
  leases,
  lease,
  revoke_lease,
  keep_alive,
  get_raw,
  join,
  status,
  members,
  add_member,
  remove_member,
  promote_member,
  leader,
  transfer,
  livez,
  readyz,
  version,
  metrics,
  openapi,
  auth,  // ApiCall::serve says which
};

// How keys are told.
struct ResponseFormat {
  bool json = false;         // one key with all that is known of it,
  bool ndjson = false;       // or many, a line each
  bool keys_only = false;    // without their values
  bool conditional = false;  // the write had a condition
  bool count_only = false;   // only how many keys there are
  bool prev_kv = false;      // also what the key was
  Duration progress_interval =
      std::chrono::seconds(10);  // between two signs of life of a watch, at most
};

// What the answer is rendered for.
struct RouteContext {
  RouteKind kind = RouteKind::livez;
  ResponseFormat format{};
  std::size_t id = 0;  // for HttpResponse::route
  std::string key;     // of a read: the answer repeats it; or the name of a user, role or token
};

struct AuthCall;

// What a request asks for.
struct Call {
  RouteContext route;
  std::optional<kv::Request> request;  // nothing: render_local answers, without the replica
  Duration timeout{};
  std::string op_id;
  void (*auth_handler)(const AuthCall&) =
      nullptr;         // of users, roles and tokens (net/api/users.hpp),
  std::string body{};  // and what it is given
};

// Of its route. Where there is none, nothing: read_api() will say so.
auth::RequiredPermission required_permission_for(const http::Request& request);

// A call, or the answer to a request that cannot be one.
std::variant<Call, http::Response> parse_request(http::Request request, const Limits& limits);

// "GET" and "/key/*": of what HttpResponse::route of an answer numbers, from 1.
struct RouteInfo {
  std::string_view method;
  std::string_view pattern;
  std::string_view parameters{};  // of the query besides `timeout`, with spaces between them
  auth::RequiredPermission required{};
};

std::vector<RouteInfo> list_routes();

// For HttpServerOptions::body_bytes_max_of: 0 for paths that are posted to without a body, and
// little for others that go first.
std::optional<std::size_t> body_limit_for(const std::string& path);
// For HttpServerOptions::goes_first: health and administration.
bool is_priority_path(const std::string& path);

// The request by which a server asks another one to make it a member: the other end of POST /join.
http::Request make_join_request(const kv::JoinRequest& join, Duration timeout);

}  // namespace graftd::api
