#include "viz/server/store_proxy.hpp"

#include "net/encoding/json_text.hpp"
#include "net/http/served_by_header.hpp"
#include "net/http/server.hpp"
#include "viz/json_value.hpp"
#include "viz/server/console.hpp"

#include <boost/json/object.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <expected>
#include <future>
#include <map>
#include <optional>
#include <utility>

namespace graftd::viz::server {
namespace {

using MemberResult = sources::ClusterAccess::Result;

constexpr Duration member_probe_timeout = std::chrono::milliseconds(1500);
constexpr Duration store_response_timeout = std::chrono::seconds(32);

// The result of probing a member, from worst to best.
enum class Reach : std::uint8_t {
  silent,
  misconfigured,  // Connecting fails for a lasting reason, which the viewer should see.
  responds,
  has_quorum,
};

struct ChosenMember {
  std::size_t index = 0;
  Reach reach = Reach::silent;
};

http::Response link_required_error() {
  return http::json_error(
      403,
      "link_required",
      "an archive holds every key and secret; open the link that vizor printed at startup");
}

// The member's content type is replaced, so that a browser never renders the body as a page.
http::Response to_viewer(MemberResult result) {
  if (!result) {
    const http::ClientError& error = result.error();
    return sources::lacks_certificate(error)
               ? http::json_error(403, "certificate_required", error.message)
               : http::json_error(502, "cluster_unavailable", error.message);
  }
  http::Response response = http::json_response(result->status, std::move(result->body));
  response.headers.emplace_back(http::served_by_header, *result->header(http::served_by_header));
  return response;
}

// The probes need no credentials, and show within seconds whether a member can serve a request
// that may itself take much longer.
Reach probe_member(sources::ClusterAccess& cluster,
                   const HostPort& address,
                   const sources::Caller& caller) {
  const MemberResult live = cluster.probe(address, "/livez", caller, member_probe_timeout);
  if (!live) {
    return live.error().is_permanent ? Reach::misconfigured : Reach::silent;
  }
  // A member that has just lost its quorum lets this probe time out, so a failure does not show
  // that the member is down.
  const MemberResult ready =
      cluster.probe(address, "/readyz/linearizable_read", caller, member_probe_timeout);
  return ready && ready->status < 500 ? Reach::has_quorum : Reach::responds;
}

// Probes the members in turn, from the index `first` on, until one has a quorum. Returns the best
// of them, or `first` if all are silent.
ChosenMember choose_member(sources::ClusterAccess& cluster,
                           const std::vector<HostPort>& addresses,
                           std::size_t first,
                           const sources::Caller& caller) {
  ChosenMember best{.index = first};
  for (std::size_t i = 0; i < addresses.size() && best.reach != Reach::has_quorum; ++i) {
    const std::size_t index = (first + i) % addresses.size();
    const Reach reach = probe_member(cluster, addresses[index], caller);
    if (reach != Reach::silent && reach >= best.reach) {
      best = {index, reach};
    }
  }
  return best;
}

// Sends `request` to all `addresses`, of which there must be at least one. Returns
// {"NAME":RESPONSE} for the members that succeed. If none does, fails with the error that has the
// lowest status, because a member's refusal says more than another member's absence.
std::expected<boost::json::object, http::Response> ask_all_members(
    sources::ClusterAccess& cluster,
    const std::vector<HostPort>& addresses,
    const http::Request& request,
    const sources::Caller& caller) {
  std::vector<std::future<http::Response>> calls;
  calls.reserve(addresses.size());
  for (const HostPort& address : addresses) {
    calls.push_back(std::async(std::launch::async, [&] {
      return to_viewer(cluster.call(address, request, caller, member_probe_timeout));
    }));
  }
  std::map<std::string, boost::json::value> bodies;
  std::vector<http::Response> failures;
  for (std::future<http::Response>& call : calls) {
    http::Response response = call.get();
    if (response.status == 200) {
      bodies[*response.header(http::served_by_header)] =
          parse_json(response.body, {}).value_or(nullptr);
    } else {
      failures.push_back(std::move(response));
    }
  }
  if (bodies.empty()) {
    return std::unexpected(std::ranges::min(failures, {}, &http::Response::status));
  }
  return boost::json::object(bodies.begin(), bodies.end());
}

void use_local_form(http::Request& request) {
  request.query += request.query.empty() ? "level=local" : "&level=local";
  request.target = request.path + "?" + request.query;
}

// A key can be far longer than a URL, so members also accept it as the body of a read.
void move_long_key_to_body(const StoreRoute& route, http::Request& request) {
  if (request.method != "GET" || request.target.size() <= http::ServerOptions{}.target_bytes_max) {
    return;
  }
  std::optional<http::Headers> parameters = http::split_query(request.query);
  if (!parameters) {
    return;
  }
  std::vector<std::string> kept;
  for (auto& [name, value] : *parameters) {
    if (name == "after") {
      request.body = std::move(value);
    } else if (!route.lists_keys && (name == "key" || name == "prefix")) {
      request.body = std::move(value);
      kept.push_back(name + "=");  // The empty parameter says what the body is.
    } else {
      kept.push_back(http::percent_encode(name) + "=" + http::percent_encode(value));
    }
  }
  request.target =
      kept.empty() ? request.path : fmt::format("{}?{}", request.path, fmt::join(kept, "&"));
}

}  // namespace

http::Response StoreProxy::forward(StoreRequest request, bool uses_own_credentials) {
  // A request to describe a value contains that value, so it needs neither archive nor cluster.
  const bool needs_store = request.route.handler != StoreHandler::describe_value;
  if (needs_store && archive_) {
    return uses_own_credentials ? archive_->answer(request.request) : link_required_error();
  }
  std::vector<HostPort> addresses;
  if (needs_store) {
    addresses =
        cluster_.addresses(!request.token.empty() || http::carries_credentials(request.request));
    if (addresses.empty()) {
      return http::json_error(
          404, "no_store", "vizor knows no running graftd member; start it with -nodes HOST:PORT");
    }
  }
  const sources::Caller caller{uses_own_credentials, std::move(request.token)};
  return run_handler(addresses, std::move(request), caller);
}

http::Response StoreProxy::run_handler(const std::vector<HostPort>& addresses,
                                       StoreRequest request,
                                       const sources::Caller& caller) {
  switch (request.route.handler) {
    case StoreHandler::one_member:
      break;
    case StoreHandler::all_members: {
      const auto members = ask_all_members(cluster_, addresses, request.request, caller);
      return members ? http::json_response(
                           200, net::to_json_text(boost::json::object{{"members", *members}}))
                     : members.error();
    }
    case StoreHandler::list_named_findings: {
      const auto statuses =
          ask_all_members(cluster_, addresses, {.method = "GET", .target = "/v1/status"}, caller);
      return statuses ? list_named_findings(*statuses) : statuses.error();
    }
    case StoreHandler::revert_keys:
      return revert_keys(request.request, cluster_.etcd_options(caller));
    case StoreHandler::describe_value:
      return describe_value(request.request);
  }
  if (request.node.empty()) {
    return forward_to_best(addresses, std::move(request), caller);
  }
  return forward_to_named(addresses, std::move(request), caller);
}

http::Response StoreProxy::forward_to_best(const std::vector<HostPort>& addresses,
                                           StoreRequest request,
                                           const sources::Caller& caller) {
  const ChosenMember member =
      choose_member(cluster_, addresses, preferred_ % addresses.size(), caller);
  // A paused member would execute the write when it resumes, long after the viewer has given up.
  if (request.route.is_write && member.reach == Reach::silent) {
    return http::json_error(
        503, "unavailable", "no member responds; check that the members are running");
  }
  preferred_ = member.index;
  const bool is_stale = member.reach != Reach::has_quorum && request.route.has_local_form;
  if (is_stale) {
    use_local_form(request.request);
  }
  move_long_key_to_body(request.route, request.request);
  http::Response response = to_viewer(cluster_.call(
      addresses[member.index], std::move(request.request), caller, store_response_timeout));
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

}  // namespace graftd::viz::server
