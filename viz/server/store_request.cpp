#include "viz/server/store_request.hpp"

#include "viz/json_value.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

namespace graftd::viz::server {
namespace {

constexpr auto store_routes = std::to_array<StoreRoute>({
    {.method = "GET", .path = "/v1/kv", .has_local_form = true, .lists_keys = true},
    {.method = "GET", .path = "/v1/history", .has_local_form = true},
    {.method = "GET", .path = "/v1/usage", .has_local_form = true},
    {.method = "GET", .path = "/v1/leases"},
    {.method = "GET", .path = "/v1/leases/*"},
    {.method = "GET", .path = "/v1/top", .handler = StoreHandler::all_members},
    {.method = "GET", .path = "/v1/login"},
    {.method = "POST", .path = "/v1/login"},
    {.method = "DELETE", .path = "/v1/login", .revokes_token = true},
    {.method = "POST", .path = "/key", .is_write = true},
    {.method = "POST", .path = "/v1/txn", .is_write = true},
    {.method = "DELETE", .path = "/v1/leases/*", .is_write = true},
    {.method = "POST", .path = "/v1/leader/transfer", .is_write = true},
    {.method = "GET", .path = "/vizor/findings", .handler = StoreHandler::list_named_findings},
    {.method = "POST", .path = "/vizor/describe", .handler = StoreHandler::describe_value},
    {.method = "POST",
     .path = "/vizor/revert",
     .handler = StoreHandler::revert_keys,
     .is_write = true},
    // An archive answers these in place of a member, which does not know them.
    {.method = "GET", .path = "/vizor/archive"},
    {.method = "GET", .path = "/vizor/archive/health"},
});

bool is_visible_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

// Returns null if no route matches.
const StoreRoute* find_store_route(std::string_view method, const std::string& path) {
  const std::size_t number_start = path.find_last_not_of("0123456789") + 1;
  const std::string pattern =
      number_start < path.size() ? path.substr(0, number_start) + "*" : path;
  const auto route = std::ranges::find_if(store_routes, [&](const StoreRoute& candidate) {
    return candidate.method == method && candidate.path == pattern;
  });
  return route == store_routes.end() ? nullptr : &*route;
}

http::Request to_member_request(const boost::json::object& fields) {
  http::Request request{.method = std::string(get_string(fields, "method")),
                        .target = std::string(get_string(fields, "target")),
                        .body = std::string(get_string(fields, "body"))};
  const std::size_t question_mark = request.target.find('?');
  request.path = request.target.substr(0, question_mark);
  if (question_mark != std::string::npos) {
    request.query = request.target.substr(question_mark + 1);
  }
  return request;
}

}  // namespace

std::expected<StoreRequest, http::Response> parse_store_request(std::string_view body) {
  const std::optional<boost::json::value> value = parse_json(body, {});
  const boost::json::object fields =
      value && value->is_object() ? value->get_object() : boost::json::object();
  http::Request request = to_member_request(fields);
  const std::string_view token = get_string(fields, "token");
  if (!is_visible_ascii(request.target) || !is_visible_ascii(token)) {
    return std::unexpected(
        http::bad_request("the target and the token must be printable ASCII without spaces"));
  }
  const StoreRoute* route = find_store_route(request.method, request.path);
  if (route == nullptr) {
    return std::unexpected(http::bad_request(
        R"(expected a request of the web UI, such as {"method":"GET","target":"/v1/usage"}; send )"
        "others to a member"));
  }
  // Without a token of the viewer, the request could revoke the one that vizor has.
  if (route->revokes_token && token.empty()) {
    return std::unexpected(
        http::bad_request("signing out requires the token that is to be revoked"));
  }
  return StoreRequest{.route = *route,
                      .request = std::move(request),
                      .token = std::string(token),
                      .node = std::string(get_string(fields, "node"))};
}

}  // namespace graftd::viz::server
