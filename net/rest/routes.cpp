#include "net/rest/routes.hpp"

#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "core/time/duration.hpp"
#include "net/auth/password_hash.hpp"
#include "net/http/conditions.hpp"
#include "net/rest/backup.hpp"
#include "net/rest/body_parser.hpp"
#include "net/rest/inspection.hpp"
#include "net/rest/keys.hpp"
#include "net/rest/leases.hpp"
#include "net/rest/not_found_hints.hpp"
#include "net/rest/openapi.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/transaction.hpp"
#include "net/rest/users.hpp"
#include "net/rest/watch.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <limits>
#include <ranges>
#include <string_view>

namespace graftd::rest {

namespace {

ParseResult parse_nothing(const RouteRequest& /*request*/) { return std::nullopt; }

ParseResult parse_status(const RouteRequest& input) {
  kv::StatusRequest status;
  if (const std::string* entry = find_parameter(input, "entry")) {
    status.entry_index.value = parse_number<std::uint64_t>(*entry).value_or(0);
    if (status.entry_index.value == 0) {
      return reject("entry must be a log index, 1 or more");
    }
  }
  return status;
}

ParseResult parse_events(const RouteRequest& input) {
  if (const std::string* after = find_parameter(input, "after")) {
    const auto position = parse_number<std::uint64_t>(*after);
    if (!position) {
      return reject("after must be the X-Graftd-Position of the previous response, or 0");
    }
    input.format.after_event = *position;
  }
  return std::nullopt;
}

ParseResult parse_member_list(const RouteRequest& input) {
  return with_consistency(input, kv::MembersRequest{});
}

ParseResult parse_join(const RouteRequest& input) {
  return parse_join_body(input.http_request.body, input.limits);
}

ParseResult parse_member_add(const RouteRequest& input) {
  return parse_add_member_body(input.http_request.body, input.limits);
}

// The rest of the path is "<id>/promote".
ParseResult parse_member_promote(const RouteRequest& input) {
  constexpr std::string_view suffix = "/promote";
  const std::string_view path = input.path_param;
  const std::string_view id = path.substr(0, path.size() - std::min(suffix.size(), path.size()));
  if (!path.ends_with(suffix) || !is_valid_node_id(id, input.limits)) {
    return reject("use POST /v1/members/<id>/promote, as in /v1/members/node2/promote");
  }
  return kv::promotion_of({std::string(id)});
}

ParseResult parse_member_remove(const RouteRequest& input) {
  if (input.path_param.empty()) {
    return reject("the member ID is missing; put it after the last '/', as in /v1/members/node2");
  }
  if (!is_valid_node_id(input.path_param, input.limits)) {
    return reject(fmt::format(
        "the member ID is invalid; it must be 1 to {} letters, digits, '.', '_' or '-', "
        "and must not begin with '-'",
        input.limits.node_id_bytes_max));
  }
  return kv::removal_of({input.path_param});
}

ParseResult parse_open_session(const RouteRequest& /*request*/) {
  return kv::OpenSessionRequest{net::random_secret()};
}

ParseResult parse_transfer(const RouteRequest& input) {
  const std::string* to = find_parameter(input, "to");
  if (to == nullptr) {
    return kv::TransferRequest{};
  }
  if (!is_valid_node_id(*to, input.limits)) {
    return reject("\"to\" must be a member ID or be omitted");
  }
  return kv::TransferRequest{NodeId{*to}};
}

// Whether a route is still served under overload. One with priority must be cheap.
enum class Priority : std::uint8_t { normal, high };

// A row of the route table. A pattern that ends in '*' matches any suffix, including slashes.
struct Route {
  std::string_view method;
  std::string_view pattern;
  auth::RequiredPermission required;  // An administrative one makes the route audited.
  Priority priority;
  RouteKind kind;
  ParseResult (*parse)(const RouteRequest&);
  std::string_view parameters = {};  // Space-separated query parameters, other than `timeout`.
  bool accepts_body = true;          // Relevant only for POST and PUT.
  void (*auth_handler)(const AuthCall&) = nullptr;
};

constexpr Route auth_route(std::string_view method,
                           std::string_view pattern,
                           auth::RequiredPermission required,
                           void (*auth_handler)(const AuthCall&)) {
  return {method,
          pattern,
          required,
          Priority::high,
          RouteKind::auth,
          parse_nothing,
          {},
          true,
          auth_handler};
}

constexpr Route probe_route(std::string_view path, std::string_view parameters = "verbose") {
  return {"GET",
          path,
          auth::RequiredPermission::none,
          Priority::high,
          RouteKind::probe,
          parse_nothing,
          parameters};
}

using Needs = auth::RequiredPermission;

constexpr std::array routes = {
    Route{"POST", "/key", Needs::keys, Priority::normal, RouteKind::put, parse_put},
    Route{"GET", "/key/*", Needs::keys, Priority::normal, RouteKind::get, parse_get, "level"},
    Route{"DELETE", "/key/*", Needs::keys, Priority::normal, RouteKind::delete_key, parse_delete},
    Route{"GET",
          "/v1/kv/*",
          Needs::keys,
          Priority::normal,
          RouteKind::get_raw,
          parse_get,
          "level revision at json"},
    Route{"PUT",
          "/v1/kv/*",
          Needs::keys,
          Priority::normal,
          RouteKind::put_raw,
          parse_put_raw,
          "ttl lease prev"},
    Route{"DELETE", "/v1/kv/*", Needs::keys, Priority::normal, RouteKind::delete_key, parse_delete},
    Route{"GET",
          "/v1/kv",
          Needs::keys,
          Priority::normal,
          RouteKind::range,
          parse_range,
          "prefix limit after keys count revision at level"},
    Route{"DELETE",
          "/v1/kv",
          Needs::keys,
          Priority::normal,
          RouteKind::delete_prefix,
          parse_delete_prefix,
          "prefix limit"},
    Route{"GET",
          "/v1/watch",
          Needs::keys,
          Priority::normal,
          RouteKind::watch,
          parse_watch,
          "key prefix start_revision prev_kv progress_interval"},
    Route{"GET",
          "/v1/history",
          Needs::keys,
          Priority::normal,
          RouteKind::history,
          parse_history,
          "key prefix limit keys deletes revision at skip level"},
    Route{"GET",
          "/v1/usage",
          Needs::keys,
          Priority::normal,
          RouteKind::usage,
          parse_usage,
          "prefix limit skip level"},
    Route{"GET", "/v1/top", Needs::admin, Priority::high, RouteKind::top, parse_nothing},
    Route{"GET",
          "/v1/events",
          Needs::observe,
          Priority::high,
          RouteKind::events,
          parse_events,
          "after"},
    Route{"POST", "/v1/txn", Needs::keys, Priority::normal, RouteKind::txn, parse_txn_request},
    Route{"POST",
          "/v1/compact",
          Needs::admin,
          Priority::normal,
          RouteKind::compact,
          parse_compact,
          "revision",
          false},
    Route{"GET", "/v1/snapshot", Needs::admin, Priority::normal, RouteKind::backup, parse_backup},
    Route{"POST",
          "/v1/leases",
          Needs::keys,
          Priority::normal,
          RouteKind::grant_lease,
          parse_lease_grant,
          "ttl id",
          false},
    Route{
        "GET", "/v1/leases", Needs::observe, Priority::normal, RouteKind::leases, parse_lease_list},
    Route{"GET", "/v1/leases/*", Needs::keys, Priority::normal, RouteKind::lease, parse_lease_get},
    Route{"DELETE",
          "/v1/leases/*",
          Needs::keys,
          Priority::normal,
          RouteKind::revoke_lease,
          parse_lease_revoke},
    Route{"POST",
          "/v1/leases/*",
          Needs::keys,
          Priority::normal,
          RouteKind::keep_alive,
          parse_lease_keep_alive,
          {},
          false},
    Route{"POST",
          "/v1/sessions",
          Needs::keys,
          Priority::normal,
          RouteKind::open_session,
          parse_open_session,
          {},
          false},
    Route{"POST", "/join", Needs::admin, Priority::high, RouteKind::join, parse_join},
    Route{"GET",
          "/v1/status",
          Needs::observe,
          Priority::high,
          RouteKind::status,
          parse_status,
          "entry"},
    Route{"GET",
          "/v1/members",
          Needs::observe,
          Priority::high,
          RouteKind::members,
          parse_member_list,
          "level"},
    Route{"POST",
          "/v1/members",
          Needs::admin,
          Priority::high,
          RouteKind::add_member,
          parse_member_add},
    Route{"DELETE",
          "/v1/members/*",
          Needs::admin,
          Priority::high,
          RouteKind::remove_member,
          parse_member_remove},
    Route{"POST",
          "/v1/members/*",
          Needs::admin,
          Priority::high,
          RouteKind::promote_member,
          parse_member_promote,
          {},
          false},
    Route{"GET", "/v1/leader", Needs::observe, Priority::high, RouteKind::leader, parse_status},
    Route{"POST",
          "/v1/leader/transfer",
          Needs::admin,
          Priority::high,
          RouteKind::transfer,
          parse_transfer,
          "to",
          false},
    probe_route("/livez", "verbose exclude"),
    probe_route("/readyz", "verbose exclude"),
    probe_route("/health", "serializable exclude verbose"),
    probe_route("/livez/serializable_read"),
    probe_route("/readyz/data_corruption"),
    probe_route("/readyz/serializable_read"),
    probe_route("/readyz/linearizable_read"),
    probe_route("/readyz/non_learner"),
    Route{"GET", "/version", Needs::none, Priority::high, RouteKind::version, parse_nothing},
    Route{"GET", "/metrics", Needs::observe, Priority::high, RouteKind::metrics, parse_nothing},
    Route{"GET", "/openapi.json", Needs::none, Priority::high, RouteKind::openapi, parse_nothing},
    auth_route("POST", "/v1/login", Needs::none, handle_login),
    auth_route("GET", "/v1/login", Needs::authenticated, handle_whoami),
    auth_route("DELETE", "/v1/login", Needs::authenticated, handle_logout),
    auth_route("GET", "/v1/users", Needs::admin, handle_list_users),
    auth_route("PUT", "/v1/users/*", Needs::admin, handle_set_user),
    auth_route("DELETE", "/v1/users/*", Needs::admin, handle_remove_user),
    auth_route("GET", "/v1/roles", Needs::admin, handle_list_roles),
    auth_route("PUT", "/v1/roles/*", Needs::admin, handle_set_role),
    auth_route("DELETE", "/v1/roles/*", Needs::admin, handle_remove_role),
    auth_route("GET", "/v1/tokens", Needs::admin, handle_list_tokens),
    auth_route("POST", "/v1/tokens", Needs::admin, handle_create_token),
    auth_route("DELETE", "/v1/tokens/*", Needs::admin, handle_revoke_token),
};

// Returns the undecoded part of `path` that the pattern's '*' matches, an empty string for a match
// without '*', or nullopt if `path` does not match.
std::optional<std::string_view> match_path(std::string_view pattern, std::string_view path) {
  if (!pattern.ends_with('*')) {
    return pattern == path ? std::optional(std::string_view{}) : std::nullopt;
  }
  pattern.remove_suffix(1);
  return path.starts_with(pattern) ? std::optional(path.substr(pattern.size())) : std::nullopt;
}

// Responds to a request that matches no route: with the allowed methods for OPTIONS, 405 if only
// the method is wrong, and 404 otherwise.
http::Response render_unmatched(const http::Request& request) {
  std::vector<std::string_view> methods;
  for (const Route& route : routes) {
    if (match_path(route.pattern, request.path)) {
      methods.push_back(route.method == "GET" ? "GET, HEAD" : route.method);
    }
  }
  const std::string allowed = fmt::to_string(fmt::join(methods, ", "));
  const bool is_server_wide = request.path == "/" || request.path == "*";
  if (request.method == "OPTIONS" && (is_server_wide || !allowed.empty())) {
    return http::options_response(is_server_wide ? "GET, HEAD, POST, PUT, DELETE" : allowed);
  }
  if (allowed.empty()) {
    return http::json_error(404, "not_found", not_found_message(request.path));
  }
  http::Response response =
      http::json_error(405,
                       "method_not_allowed",
                       fmt::format("{} accepts {}, not {}", request.path, allowed, request.method));
  response.headers.emplace_back("Allow", allowed);
  return response;
}

const Route* find_route(const http::Request& request) {
  const std::string_view method =
      request.method == "HEAD" ? "GET" : std::string_view(request.method);
  const auto* found = std::find_if(routes.begin(), routes.end(), [&](const Route& route) {
    return route.method == method && match_path(route.pattern, request.path);
  });
  return found == routes.end() ? nullptr : found;
}

// Returns nullopt if `text` is not a valid value of the parameter `timeout`.
std::optional<Duration> parse_timeout(const std::string& text, const Limits& limits) {
  const std::optional<Duration> timeout = parse_duration_param(text);
  return timeout && *timeout > Duration::zero() && *timeout <= limits.timeout_max ? timeout
                                                                                  : std::nullopt;
}

// Sets the timeout and trace ID of `call`. Returns a 400 response if one of them is invalid, or if
// the query has a parameter other than `timeout` and those in `parameters`.
std::expected<void, http::Response> apply_common_options(Call& call,
                                                         const RouteRequest& input,
                                                         std::string_view parameters) {
  for (const auto& [name, value] : input.query) {
    const auto is_name = [&name](auto valid) { return std::string_view(valid) == name; };
    if (name != "timeout" && std::ranges::none_of(std::views::split(parameters, ' '), is_name)) {
      return reject(fmt::format("unknown parameter \"{}\"; valid parameters: {}",
                                name,
                                fmt::join(parameter_names(parameters), ", ")));
    }
    if (is_boolean_parameter(name) && !parse_boolean_param(value)) {
      return reject(fmt::format("{} must be true or false", name));
    }
  }
  call.timeout = input.limits.timeout_default;
  if (const std::string* text = find_parameter(input, "timeout")) {
    const std::optional<Duration> timeout = parse_timeout(*text, input.limits);
    if (!timeout) {
      return reject("timeout must be a duration like 500ms, 1.5s or 1m, and at most " +
                    format_duration(input.limits.timeout_max));
    }
    call.timeout = *timeout;
  }
  if (const std::string* op_id = input.http_request.header("x-graftd-trace")) {
    if (op_id->size() > input.limits.op_id_bytes_max ||
        !std::all_of(op_id->begin(), op_id->end(), [](char c) { return c > ' ' && c <= '~'; })) {
      return reject(
          fmt::format("X-Graftd-Trace must be at most {} visible ASCII characters without spaces",
                      input.limits.op_id_bytes_max));
    }
    call.op_id = *op_id;
  }
  return {};
}

// Returns the route's 1-based position in the table, for http::Response::route.
std::size_t route_id(const Route& route) {
  return static_cast<std::size_t>(&route - routes.data()) + 1;
}

// Only a write of one key has a revision that a condition could be compared with.
http::Conditions conditions_of(const Route& route) {
  const bool writes_one_key =
      route.kind == RouteKind::put_raw || route.kind == RouteKind::delete_key;
  return writes_one_key ? http::Conditions::entity_tag : http::Conditions::none;
}

std::expected<Call, http::Response> parse_call(const Route& route, const RouteRequest& input) {
  if (const auto valid = http::validate_conditions(input.http_request, conditions_of(route));
      !valid) {
    return reject(valid.error());
  }
  if (auto supported = require_identity_encoding(input.http_request); !supported) {
    return std::unexpected(std::move(supported.error()));
  }
  Call call;
  call.route.kind = route.kind;
  call.route.id = route_id(route);
  if (route.kind == RouteKind::probe) {
    // As in etcd, an unknown parameter does not fail a probe.
    call.route.key = route.pattern;
    call.query = input.query;
    return call;
  }
  if (auto applied = apply_common_options(call, input, route.parameters); !applied) {
    return std::unexpected(std::move(applied.error()));
  }
  ParseResult parsed = route.parse(input);
  if (!parsed) {
    return std::unexpected(std::move(parsed.error()));
  }
  call.request = *std::move(parsed);
  call.route.format = input.format;
  if (route.kind == RouteKind::get) {
    call.route.key = input.path_param;
  } else if (route.kind == RouteKind::open_session) {
    call.route.key = std::get<kv::OpenSessionRequest>(*call.request).nonce;
  } else if (route.kind == RouteKind::auth) {
    call.route.key = input.path_param;
    call.auth_handler = route.auth_handler;
    call.body = std::move(input.http_request.body);
  }
  return call;
}

}  // namespace

std::expected<Call, http::Response> parse_request(http::Request request, const Limits& limits) {
  const Route* const route = find_route(request);
  if (route == nullptr) {
    return std::unexpected(render_unmatched(request));
  }
  std::optional<std::string> path_param =
      http::percent_decode(*match_path(route->pattern, request.path));
  const std::optional<http::Headers> query = http::split_query(request.query);
  if (!path_param || !query) {
    return reject("a '%' in the URL must be followed by two hex digits");
  }
  ResponseFormat format;
  auto parsed = parse_call(*route, {request, *query, *std::move(path_param), limits, format});
  if (!parsed) {
    parsed.error().route = route_id(*route);
  }
  return parsed;
}

auth::RequiredPermission required_permission_for(const http::Request& request) {
  const Route* const route = find_route(request);
  return route == nullptr ? auth::RequiredPermission::none : route->required;
}

Duration timeout_of(const http::Request& request, const Limits& limits) {
  for (const auto& [name, value] : http::split_query(request.query).value_or(http::Headers())) {
    if (name == "timeout") {
      return parse_timeout(value, limits).value_or(limits.timeout_default);
    }
  }
  return limits.timeout_default;
}

std::vector<RouteInfo> list_routes() {
  std::vector<RouteInfo> infos;
  infos.reserve(std::size(routes));
  for (const Route& route : routes) {
    infos.push_back({route.method, route.pattern, route.parameters, route.required});
  }
  return infos;
}

std::vector<std::string_view> parameter_names(std::string_view parameters) {
  std::vector<std::string_view> names = {"timeout"};
  for (const auto name : std::views::split(parameters, ' ')) {
    names.emplace_back(name);
  }
  return names;
}

std::optional<std::size_t> body_limit_for(const std::string& path) {
  const auto matches_bodyless = [&](const Route& route) {
    return !route.accepts_body && match_path(route.pattern, path);
  };
  if (std::any_of(routes.begin(), routes.end(), matches_bodyless)) {
    return 0;
  }
  return is_priority_path(path) ? std::optional(priority_body_bytes_max) : std::nullopt;
}

bool is_priority_path(const std::string& path) {
  const auto* found = std::find_if(routes.begin(), routes.end(), [&](const Route& route) {
    return match_path(route.pattern, path).has_value();
  });
  return found != routes.end() && found->priority == Priority::high;
}

bool is_monitoring_path(std::string_view path) {
  return std::ranges::any_of(routes, [path](const Route& route) {
    return route.pattern == path &&
           (route.kind == RouteKind::probe || route.kind == RouteKind::metrics ||
            route.kind == RouteKind::version);
  });
}

}  // namespace graftd::rest
