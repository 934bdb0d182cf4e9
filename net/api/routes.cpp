#include "net/api/routes.hpp"

#include "core/json_writer.hpp"
#include "net/api/backup.hpp"
#include "net/api/body_parser.hpp"
#include "net/api/keys.hpp"
#include "net/api/leases.hpp"
#include "net/api/not_found_hints.hpp"
#include "net/api/responses.hpp"
#include "net/api/transaction.hpp"
#include "net/api/users.hpp"
#include "net/api/watch.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <string_view>

namespace graftd {

namespace {

// Of a body that goes first.
constexpr std::size_t order_bytes_max = 64 << 10;

Reading read_nothing(const Asked& /*asked*/) { return std::monostate{}; }

Reading read_status(const Asked& asked) {
  const std::string* entry = find_parameter(asked, "entry");
  StatusRequest status;
  if (entry != nullptr && !read_number(*entry, status.entry.value)) {
    return bad_request("entry must be a log index, 1 or more");
  }
  return status;
}

Reading read_members(const Asked& asked) { return at_level(asked, MembersRequest{}); }

Reading read_join_body(const Asked& asked) {
  auto join = read_join(asked.request.body, asked.limits);
  if (HttpResponse* refusal = std::get_if<HttpResponse>(&join)) {
    return std::move(*refusal);
  }
  return std::move(std::get<JoinRequest>(join));
}

Reading read_add(const Asked& asked) {
  auto member = read_member(asked.request.body, asked.limits);
  if (HttpResponse* refusal = std::get_if<HttpResponse>(&member)) {
    return std::move(*refusal);
  }
  return std::move(std::get<JoinRequest>(member));
}

// The rest of the path is "<id>/promote".
Reading read_promote(const Asked& asked) {
  constexpr std::string_view verb = "/promote";
  const std::string_view rest = asked.rest;
  const std::string_view id = rest.substr(0, rest.size() - std::min(verb.size(), rest.size()));
  if (!rest.ends_with(verb) || !is_node_id(id, asked.limits)) {
    return bad_request("use POST /v1/members/<id>/promote, as in /v1/members/node2/promote");
  }
  return PromoteRequest{{std::string(id)}};
}

Reading read_remove(const Asked& asked) {
  if (!is_node_id(asked.rest, asked.limits)) {
    return bad_request(
        "the member ID is missing; put it after the last '/', as in /v1/members/node2");
  }
  return RemoveRequest{{asked.rest}};
}

Reading read_transfer(const Asked& asked) {
  const std::string* to = find_parameter(asked, "to");
  if (to == nullptr) {
    return TransferRequest{};
  }
  if (!is_node_id(*to, asked.limits)) {
    return bad_request("\"to\" must be a member ID or be omitted");
  }
  return TransferRequest{NodeId{*to}};
}

// All routes. A pattern that ends in '*' matches any rest, with or without slashes. `parameters`
// are allowed in the query besides `timeout`.
struct Route {
  std::string_view method;
  std::string_view pattern;
  Need need;
  ApiRoute route;
  Reading (*read)(const Asked&);
  std::string_view parameters = {};  // with spaces between them
  bool takes_body = true;            // of interest for POST and PUT only
  void (*serve)(const RosterCall&) = nullptr;
};

constexpr Route of_roster(std::string_view method,
                          std::string_view pattern,
                          Need need,
                          void (*serve)(const RosterCall&)) {
  return {method, pattern, need, ApiRoute::roster, read_nothing, {}, true, serve};
}

constexpr std::array routes = {
    Route{"POST", "/key", Need::keys, ApiRoute::put, read_put},
    Route{"GET", "/key/*", Need::keys, ApiRoute::get, read_get, "level"},
    Route{"DELETE", "/key/*", Need::keys, ApiRoute::remove_key, read_delete},
    Route{"GET", "/v1/kv/*", Need::keys, ApiRoute::get_raw, read_get, "level revision json"},
    Route{"PUT", "/v1/kv/*", Need::keys, ApiRoute::put_raw, read_put_raw, "ttl lease prev"},
    Route{"DELETE", "/v1/kv/*", Need::keys, ApiRoute::remove_key, read_delete},
    Route{"GET",
          "/v1/kv",
          Need::keys,
          ApiRoute::list,
          read_list,
          "prefix limit after keys count revision level"},
    Route{"DELETE", "/v1/kv", Need::keys, ApiRoute::remove_all, read_delete_all, "prefix limit"},
    Route{"GET",
          "/v1/watch",
          Need::keys,
          ApiRoute::watch,
          read_watch,
          "key prefix start_revision prev_kv progress_interval"},
    Route{"POST", "/v1/txn", Need::keys, ApiRoute::transact, read_transaction},
    Route{
        "POST", "/v1/compact", Need::admin, ApiRoute::compact, read_compaction, "revision", false},
    Route{"GET", "/v1/snapshot", Need::admin, ApiRoute::backup, read_backup},
    Route{"POST", "/v1/leases", Need::keys, ApiRoute::grant_lease, read_grant, "ttl id", false},
    Route{"GET", "/v1/leases", Need::observe, ApiRoute::leases, read_leases},
    Route{"GET", "/v1/leases/*", Need::keys, ApiRoute::lease, read_lease},
    Route{"DELETE", "/v1/leases/*", Need::keys, ApiRoute::end_lease, read_end_lease},
    Route{"POST", "/v1/leases/*", Need::keys, ApiRoute::renew_lease, read_renewal, {}, false},
    Route{"POST", "/join", Need::join, ApiRoute::join, read_join_body},
    Route{"GET", "/v1/status", Need::observe, ApiRoute::status, read_status, "entry"},
    Route{"GET", "/v1/members", Need::observe, ApiRoute::members, read_members, "level"},
    Route{"POST", "/v1/members", Need::admin, ApiRoute::add_member, read_add},
    Route{"DELETE", "/v1/members/*", Need::admin, ApiRoute::remove_member, read_remove},
    Route{"POST", "/v1/members/*", Need::admin, ApiRoute::promote_member, read_promote, {}, false},
    Route{"GET", "/v1/leader", Need::observe, ApiRoute::leader, read_status},
    Route{
        "POST", "/v1/leader/transfer", Need::admin, ApiRoute::transfer, read_transfer, "to", false},
    Route{"GET", "/livez", Need::nothing, ApiRoute::livez, read_nothing, "verbose"},
    Route{"GET", "/readyz", Need::nothing, ApiRoute::readyz, read_status, "verbose"},
    Route{"GET", "/version", Need::nothing, ApiRoute::version, read_nothing},
    Route{"GET", "/metrics", Need::observe, ApiRoute::metrics, read_nothing},
    Route{"GET", "/openapi.json", Need::nothing, ApiRoute::openapi, read_nothing},
    of_roster("POST", "/v1/login", Need::nothing, serve_login),
    of_roster("GET", "/v1/login", Need::user, serve_whoami),
    of_roster("DELETE", "/v1/login", Need::user, serve_logout),
    of_roster("GET", "/v1/users", Need::admin, serve_users),
    of_roster("PUT", "/v1/users/*", Need::admin, serve_set_user),
    of_roster("DELETE", "/v1/users/*", Need::admin, serve_remove_user),
    of_roster("GET", "/v1/roles", Need::admin, serve_roles),
    of_roster("PUT", "/v1/roles/*", Need::admin, serve_set_role),
    of_roster("DELETE", "/v1/roles/*", Need::admin, serve_remove_role),
    of_roster("GET", "/v1/tokens", Need::admin, serve_tokens),
    of_roster("POST", "/v1/tokens", Need::admin, serve_new_token),
    of_roster("DELETE", "/v1/tokens/*", Need::admin, serve_revoke_token),
};

// The rest behind the pattern's '*', raw; empty when there is no '*'.
std::optional<std::string_view> match(std::string_view pattern, std::string_view path) {
  if (!pattern.ends_with('*')) {
    return pattern == path ? std::optional(std::string_view{}) : std::nullopt;
  }
  pattern.remove_suffix(1);
  return path.starts_with(pattern) ? std::optional(path.substr(pattern.size())) : std::nullopt;
}

HttpResponse refuse_route(const HttpRequest& request) {
  std::string allowed;
  for (const Route& route : routes) {
    if (match(route.pattern, request.path)) {
      allowed += allowed.empty() ? "" : ", ";
      allowed += route.method == "GET" ? "GET, HEAD" : route.method;
    }
  }
  const bool is_server_wide = request.path == "/" || request.path == "*";
  if (request.method == "OPTIONS" && (is_server_wide || !allowed.empty())) {
    return options_answer(is_server_wide ? "GET, HEAD, POST, PUT, DELETE" : allowed);
  }
  if (allowed.empty()) {
    return json_error(404, "not_found", nothing_at(request.path));
  }
  HttpResponse response = json_error(
      405, "method_not_allowed", request.path + " accepts " + allowed + ", not " + request.method);
  response.headers.emplace_back("Allow", allowed);
  return response;
}

const Route* find_route(const HttpRequest& request) {
  const std::string_view method =
      request.method == "HEAD" ? "GET" : std::string_view(request.method);
  const auto* at = std::find_if(routes.begin(), routes.end(), [&](const Route& route) {
    return route.method == method && match(route.pattern, request.path);
  });
  return at == routes.end() ? nullptr : at;
}

std::string seconds_text(Duration duration) {
  return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(duration).count()) + "s";
}

// "a b c" as "a, b, c".
std::string listed(std::string_view words) {
  std::string text;
  for (const char c : words) {
    text += c == ' ' ? ", " : std::string(1, c);
  }
  return text;
}

bool is_among(std::string_view name, std::string_view words) {
  return !name.empty() &&
         (" " + std::string(words) + " ").find(" " + std::string(name) + " ") != std::string::npos;
}

// Sets timeout and trace; returns a refusal when one of them, or a parameter, is wrong.
std::optional<HttpResponse> read_common(ApiCall& call,
                                        const Asked& asked,
                                        std::string_view parameters) {
  for (const auto& [name, value] : asked.query) {
    if (name != "timeout" && !is_among(name, parameters)) {
      return bad_request("unknown parameter \"" + name + "\"; valid parameters: " +
                         (parameters.empty() ? "timeout" : "timeout, " + listed(parameters)));
    }
  }
  call.timeout = asked.limits.timeout_default;
  if (const std::string* text = find_parameter(asked, "timeout")) {
    const std::optional<Duration> timeout = parse_duration(*text);
    if (!timeout || *timeout <= Duration::zero() || *timeout > asked.limits.timeout_max) {
      return bad_request("timeout must be a duration like 500ms, 1.5s or 1m, and at most " +
                         seconds_text(asked.limits.timeout_max));
    }
    call.timeout = *timeout;
  }
  if (const std::string* trace = asked.request.header("x-graftd-trace")) {
    if (trace->size() > asked.limits.trace_bytes_max ||
        !std::all_of(trace->begin(), trace->end(), [](char c) { return c > ' ' && c <= '~'; })) {
      return bad_request("X-Graftd-Trace must be at most " +
                         std::to_string(asked.limits.trace_bytes_max) +
                         " visible ASCII characters without spaces");
    }
    call.trace = *trace;
  }
  return std::nullopt;
}

// For HttpResponse::route.
std::size_t number_of(const Route& route) {
  return static_cast<std::size_t>(&route - routes.data()) + 1;
}

std::variant<ApiCall, HttpResponse> read_call(const Route& route, const Asked& asked) {
  if (std::optional<HttpResponse> refusal = refuse_packed(asked.request)) {
    return *std::move(refusal);
  }
  ApiCall call;
  call.topic.route = route.route;
  call.topic.number = number_of(route);
  if (std::optional<HttpResponse> refusal = read_common(call, asked, route.parameters)) {
    return *std::move(refusal);
  }
  Reading reading = route.read(asked);
  if (HttpResponse* refusal = std::get_if<HttpResponse>(&reading)) {
    return std::move(*refusal);
  }
  if (Request* request = std::get_if<Request>(&reading)) {
    call.request = std::move(*request);
  }
  call.topic.form = asked.form;
  if (route.route == ApiRoute::get) {
    call.topic.key = asked.rest;
  } else if (route.route == ApiRoute::roster) {
    call.topic.key = asked.rest;
    call.serve = route.serve;
    call.body = std::move(asked.request.body);
  }
  return call;
}

}  // namespace

std::variant<ApiCall, HttpResponse> read_api(HttpRequest request, const ApiLimits& limits) {
  const Route* const route = find_route(request);
  if (route == nullptr) {
    return refuse_route(request);
  }
  std::optional<std::string> rest = percent_decode(*match(route->pattern, request.path));
  const std::optional<HttpHeaders> query = split_query(request.query);
  if (!rest || !query) {
    return bad_request("a '%' in the URL must be followed by two hex digits");
  }
  ApiForm form;
  auto read = read_call(*route, {request, *query, *std::move(rest), limits, form});
  if (HttpResponse* refusal = std::get_if<HttpResponse>(&read)) {
    refusal->route = number_of(*route);
  }
  return read;
}

Need api_need_of(const HttpRequest& request) {
  const Route* const route = find_route(request);
  return route == nullptr ? Need::nothing : route->need;
}

std::vector<ApiRouteName> api_route_names() {
  std::vector<ApiRouteName> names;
  for (const Route& route : routes) {
    names.push_back({route.method, route.pattern, route.parameters, route.need});
  }
  return names;
}

std::optional<std::size_t> api_body_bytes_max(const std::string& path) {
  const auto is_bare = [&](const Route& one) {
    return !one.takes_body && match(one.pattern, path);
  };
  if (std::any_of(routes.begin(), routes.end(), is_bare)) {
    return 0;
  }
  return api_goes_first(path) ? std::optional(order_bytes_max) : std::nullopt;
}

bool api_goes_first(const std::string& path) {
  const auto* found = std::find_if(routes.begin(), routes.end(), [&](const Route& route) {
    return match(route.pattern, path).has_value();
  });
  return found != routes.end() && found->route > ApiRoute::get_raw;
}

}  // namespace graftd
