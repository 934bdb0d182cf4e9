#include "viz/server/store_proxy.hpp"

#include "core/text/json_writer.hpp"
#include "net/http/served_by_header.hpp"
#include "net/http/server.hpp"
#include "viz/json_value.hpp"
#include "viz/server/console.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <future>
#include <map>
#include <utility>

namespace graftd::viz::server {
namespace {

using MemberResult = sources::ClusterAccess::Result;

constexpr Duration member_probe_timeout = std::chrono::milliseconds(1500);
constexpr Duration store_response_timeout = std::chrono::seconds(32);

struct StoreRoute {
  std::string_view method;
  std::string_view path;  // A trailing '*' matches a number.
  bool is_write = false;
  bool has_local_form = false;
};

constexpr std::array store_routes = {
    StoreRoute{"GET", "/v1/kv", false, true},
    StoreRoute{"GET", "/v1/history", false, true},
    StoreRoute{"GET", "/v1/usage", false, true},
    StoreRoute{"GET", "/v1/leases"},
    StoreRoute{"GET", "/v1/leases/*"},
    StoreRoute{"GET", "/v1/top"},
    StoreRoute{"GET", "/v1/login"},
    StoreRoute{"POST", "/v1/login"},
    StoreRoute{"DELETE", "/v1/login"},
    StoreRoute{"POST", "/key", true},
    StoreRoute{"POST", "/v1/txn", true},
    StoreRoute{"DELETE", "/v1/leases/*", true},
    StoreRoute{"POST", "/v1/leader/transfer", true},
    StoreRoute{"GET", "/vizor/findings"},
    StoreRoute{"POST", "/vizor/describe"},
    StoreRoute{"POST", "/vizor/revert", true},
    StoreRoute{"GET", "/vizor/archive"},
    StoreRoute{"GET", "/vizor/archive/health"},
};

bool is_visible_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

// The body is never a page, whatever the member has sent.
http::Response to_viewer(MemberResult result) {
  if (!result) {
    const http::ClientError& error = result.error();
    return sources::lacks_certificate(error)
               ? http::json_error(403, "certificate_required", error.message)
               : http::json_error(502, "cluster_unavailable", error.message);
  }
  http::Response response = http::json_response(result->status, std::move(result->body));
  response.headers.emplace_back("X-Graftd-Served-By", *result->header(http::served_by_header));
  return response;
}

// A member that has just lost its quorum lets this probe time out, so a failure does not show that
// the member is down.
bool reaches_quorum(sources::ClusterAccess& cluster,
                    const HostPort& address,
                    const sources::Caller& caller) {
  const MemberResult probe =
      cluster.probe(address, "/readyz/linearizable_read", caller, member_probe_timeout);
  return probe && probe->status < 500;
}

// A key can be far longer than a URL, so members also accept it as the body of a read.
void move_long_key_to_body(http::Request& request) {
  if (request.method != "GET" || request.target.size() <= http::ServerOptions{}.target_bytes_max) {
    return;
  }
  std::optional<http::Headers> parameters = http::split_query(request.query);
  if (!parameters) {
    return;
  }
  request.target = request.path;
  char separator = '?';
  for (auto& [name, value] : *parameters) {
    if (name == "after") {
      request.body = std::move(value);
      continue;
    }
    if (request.path != "/v1/kv" && (name == "key" || name == "prefix")) {
      request.body = std::exchange(value, "");
    }
    request.target += separator + http::percent_encode(name) + "=" + http::percent_encode(value);
    separator = '&';
  }
}

}  // namespace

std::variant<StoreRequest, http::Response> parse_store_request(std::string_view body) {
  const std::optional<boost::json::value> value = parse_json(body, {});
  const boost::json::object fields =
      value && value->is_object() ? value->get_object() : boost::json::object();
  StoreRequest parsed{.request = {.method = std::string(get_string(fields, "method")),
                                  .target = std::string(get_string(fields, "target")),
                                  .body = std::string(get_string(fields, "body"))},
                      .token = std::string(get_string(fields, "token")),
                      .node = std::string(get_string(fields, "node"))};
  http::Request& request = parsed.request;
  if (!is_visible_ascii(request.target) || !is_visible_ascii(parsed.token)) {
    return http::bad_request("the target and the token must be printable ASCII without spaces");
  }
  request.path = request.target.substr(0, request.target.find('?'));
  request.query = request.target.substr(std::min(request.path.size() + 1, request.target.size()));
  const std::size_t number = request.path.find_last_not_of("0123456789") + 1;
  const std::string pattern =
      number < request.path.size() ? request.path.substr(0, number) + "*" : request.path;
  const auto* route = std::ranges::find_if(store_routes, [&](const StoreRoute& candidate) {
    return candidate.method == request.method && candidate.path == pattern;
  });
  if (route == store_routes.end()) {
    return http::bad_request(
        R"(expected a request of the web UI, such as {"method":"GET","target":"/v1/usage"}; send )"
        "others to a member");
  }
  // Without a token of the viewer, the request could revoke the one that vizor has.
  if (request.method == "DELETE" && request.path == "/v1/login" && parsed.token.empty()) {
    return http::bad_request("signing out requires the token that is to be revoked");
  }
  parsed.is_write = route->is_write;
  parsed.has_local_form = route->has_local_form;
  return parsed;
}

// The probes need no credentials, and show within a second whether a member can serve a request
// that may itself take much longer.
http::Response StoreProxy::forward(StoreRequest request, bool uses_own_credentials) {
  if (request.request.path == "/vizor/describe") {
    return describe_value(request.request);
  }
  if (archive_) {
    return uses_own_credentials ? archive_->answer(request.request)
                                : http::json_error(403,
                                                   "link_required",
                                                   "an archive holds every key and secret; open "
                                                   "the link that vizor printed at startup");
  }
  const std::vector<HostPort> addresses =
      cluster_.addresses(!request.token.empty() || http::carries_credentials(request.request));
  if (addresses.empty()) {
    return http::json_error(
        404, "no_store", "vizor knows no running graftd member; start it with -nodes HOST:PORT");
  }
  const sources::Caller caller{uses_own_credentials, std::move(request.token)};
  if (request.request.path == "/vizor/revert") {
    return revert_keys(request.request, cluster_.etcd_options(caller));
  }
  if (request.request.path == "/v1/top") {
    return forward_to_all(addresses, request.request, caller);
  }
  if (request.request.path == "/vizor/findings") {
    const http::Response statuses =
        forward_to_all(addresses, {.method = "GET", .target = "/v1/status"}, caller);
    return statuses.status == 200 ? list_named_findings(statuses.body) : statuses;
  }
  if (!request.node.empty()) {
    return forward_to_named(addresses, std::move(request), caller);
  }
  std::size_t chosen = preferred_ % addresses.size();
  bool has_quorum = false;
  bool has_response = false;
  bool is_misconfigured = false;
  for (std::size_t i = 0, first = chosen; i < addresses.size() && !has_quorum; ++i) {
    const std::size_t index = (first + i) % addresses.size();
    const MemberResult probe =
        cluster_.probe(addresses[index], "/livez", caller, member_probe_timeout);
    has_quorum = probe && reaches_quorum(cluster_, addresses[index], caller);
    if (probe || (probe.error().is_permanent && !has_response)) {
      chosen = index;
    }
    has_response = has_response || probe.has_value();
    is_misconfigured = is_misconfigured || (!probe && probe.error().is_permanent);
  }
  // A paused member would execute the write when it resumes, long after the viewer has given up.
  if (request.is_write && !has_response && !is_misconfigured) {
    return http::json_error(
        503, "unavailable", "no member responds; check that the members are running");
  }
  preferred_ = chosen;
  const bool is_stale = !has_quorum && request.has_local_form;
  if (is_stale) {
    request.request.query += request.request.query.empty() ? "level=local" : "&level=local";
    request.request.target = request.request.path + "?" + request.request.query;
  }
  move_long_key_to_body(request.request);
  http::Response response = to_viewer(
      cluster_.call(addresses[chosen], std::move(request.request), caller, store_response_timeout));
  if (is_stale) {
    response.headers.emplace_back("X-Graftd-Stale", "true");
  }
  return response;
}

// The viewer sees what a client of that member would see, so its quorum is not examined.
http::Response StoreProxy::forward_to_named(const std::vector<HostPort>& addresses,
                                            StoreRequest request,
                                            const sources::Caller& caller) {
  for (const HostPort& address : addresses) {
    const MemberResult probe = cluster_.probe(address, "/livez", caller, member_probe_timeout);
    if (probe && *probe->header(http::served_by_header) == request.node) {
      return to_viewer(
          cluster_.call(address, std::move(request.request), caller, store_response_timeout));
    }
  }
  return http::json_error(
      503,
      "unavailable",
      "the node does not respond, so the request was not sent; choose another node, or if the "
      "nodes use TLS, check whether they require a certificate from you");
}

http::Response StoreProxy::forward_to_all(const std::vector<HostPort>& addresses,
                                          const http::Request& request,
                                          const sources::Caller& caller) {
  std::vector<std::future<http::Response>> calls;
  calls.reserve(addresses.size());
  for (const HostPort& address : addresses) {
    calls.push_back(std::async(std::launch::async, [&] {
      return to_viewer(cluster_.call(address, request, caller, member_probe_timeout));
    }));
  }
  std::map<std::string, std::string> bodies;
  http::Response failure{.status = 599};
  for (std::future<http::Response>& call : calls) {
    http::Response response = call.get();
    if (response.status == 200) {
      bodies[*response.header("X-Graftd-Served-By")] = std::move(response.body);
    } else if (response.status < failure.status) {
      failure = std::move(response);
    }
  }
  // The bodies are already serialized, so they are embedded without a JSON tree.
  std::string out = "{\"members\":{";
  append_list(out, bodies, [&](const auto& member) {
    append_json_string(out, member.first);
    out += ":" + member.second;
  });
  return bodies.empty() ? failure : http::json_response(200, out + "}}");
}

}  // namespace graftd::viz::server
