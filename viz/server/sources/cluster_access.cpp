#include "viz/server/sources/cluster_access.hpp"

#include "core/cluster/service_state.hpp"
#include "net/clients/client_name.hpp"
#include "net/http/served_by_header.hpp"
#include "viz/json_value.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace graftd::viz::sources {
namespace {

namespace json = boost::json;

constexpr Duration member_connect_timeout = std::chrono::seconds(1);
constexpr Duration member_list_timeout = std::chrono::seconds(1);
// A member that refused viewers more often would report a failing client; see net::ErrorTable.
constexpr Duration refusal_lifetime = std::chrono::minutes(3);
constexpr std::size_t discovered_max = 32;
constexpr std::size_t idle_connections_max = 64;

json::object body_object(const ClusterAccess::Result& result) {
  std::optional<json::value> body = result ? parse_json(result->body, {}) : std::nullopt;
  return body && body->is_object() ? std::move(body->get_object()) : json::object();
}

json::object get_object(ClusterAccess& cluster, const HostPort& address, std::string target) {
  return body_object(cluster.call(address,
                                  {.method = "GET", .target = std::move(target)},
                                  {.is_vizor = true},
                                  member_list_timeout));
}

bool pushes_events(const json::object& status) {
  return !scalar_to_string(find_path(status, "settings.vizor")).empty();
}

}  // namespace

std::vector<HostPort> ClusterAccess::configured() const {
  const std::scoped_lock lock(mutex_);
  return configured_;
}

void ClusterAccess::attach(const HostPort& address) {
  const std::scoped_lock lock(mutex_);
  configured_.push_back(address);
}

// A node that denies the request counts too, so that the web UI asks for credentials.
bool ClusterAccess::has_node_without_vizor(const HostPort& address) {
  const Result status =
      call(address, {.method = "GET", .target = "/v1/status"}, {}, member_list_timeout);
  return status && status->status < 500 && !pushes_events(body_object(status));
}

std::vector<HostPort> ClusterAccess::addresses(bool has_credentials) const {
  std::vector<HostPort> all = configured();
  if (all.empty() && options_.find_local_nodes) {
    return options_.find_local_nodes();
  }
  const std::scoped_lock lock(mutex_);
  for (const HostPort& address : discovered_) {
    if (!std::ranges::contains(all, address) && (!has_credentials || options_.trusted_cas)) {
      all.push_back(address);
    }
  }
  return all;
}

etcdclient::Options ClusterAccess::etcd_options(const Caller& caller) const {
  etcdclient::Options options{
      .endpoints = addresses(/*has_credentials=*/true),
      .certificates = caller.is_vizor ? options_.own.certificates : options_.trusted_cas,
      .token = caller.token,
      .password = options_.password};
  if (caller.is_vizor && caller.token.empty()) {
    options.token = options_.own.token;
    options.user = options_.user;
  }
  return options;
}

ClusterAccess::Discovery ClusterAccess::discover() {
  const std::vector<HostPort> known = addresses();
  for (const HostPort& address : known) {
    const json::object status = get_object(*this, address, "/v1/status");
    const std::string cluster_id(get_string(status, "cluster"));
    std::unique_lock lock(mutex_);
    const bool is_same_cluster = cluster_id == cluster_id_;
    lock.unlock();
    // Only a configured address says which cluster is meant.
    if (cluster_id.empty() || (!is_same_cluster && !std::ranges::contains(configured(), address))) {
      continue;
    }
    const json::object body = get_object(*this, address, "/v1/members?level=local");
    const json::array* members = find_array(body, "members");
    if (members == nullptr) {
      continue;
    }
    Discovery discovery{.pushes = pushes_events(status)};
    std::vector<HostPort> found;
    for (std::size_t i = 0; i < std::min(members->size(), discovered_max); ++i) {
      const json::object member =
          (*members)[i].is_object() ? (*members)[i].get_object() : json::object();
      const auto advertised = parse_endpoint(get_string(member, "http_address"));
      if (advertised &&
          ((is_same_cluster && std::ranges::contains(known, *advertised)) ||
           is_member_at(*advertised, get_string(member, "id"), cluster_id, discovery))) {
        found.push_back(*advertised);
      }
    }
    lock.lock();
    cluster_id_ = cluster_id;
    discovered_ = std::move(found);
    return discovery;
  }
  return {};
}

// The name needs no token, so a node with another name never receives one.
bool ClusterAccess::is_member_at(const HostPort& address,
                                 std::string_view name,
                                 std::string_view cluster_id,
                                 Discovery& discovery) {
  const Result version = probe(address, "/version", {.is_vizor = true}, member_list_timeout);
  if (!version || *version->header(http::served_by_header) != name) {
    return false;
  }
  const Result status = call(
      address, {.method = "GET", .target = "/v1/status"}, {.is_vizor = true}, member_list_timeout);
  if (!status && status.error().is_withheld) {
    discovery.left_out.emplace(name, status.error().message);
  }
  return get_string(body_object(status), "cluster") == cluster_id;
}

// A request that gets 401 has had no effect, so it is safe to repeat after a login.
ClusterAccess::Result ClusterAccess::call(const HostPort& address,
                                          http::Request request,
                                          const Caller& caller,
                                          Duration timeout) {
  request.headers.emplace_back("user-agent", net::console_user_agent);
  const auto send_with = [&](const std::string& token) {
    std::erase_if(request.headers,
                  [](const auto& field) { return field.first == "authorization"; });
    if (!token.empty()) {
      request.headers.emplace_back("authorization", "Bearer " + token);
    }
    return send(address, request, caller.is_vizor, timeout);
  };
  if (!caller.is_vizor || !caller.token.empty()) {
    return send_with(caller.token);
  }
  std::unique_lock lock(mutex_);
  std::optional<std::string> token = own_token_;
  lock.unlock();
  if (token) {
    if (Result result = send_with(*token);
        options_.user.empty() || !result || result->status != 401) {
      return result;
    }
  }
  const json::object credentials{{"user", options_.user}, {"password", options_.password}};
  // The member must give up first, so that it can say why.
  const auto login_timeout = std::chrono::ceil<std::chrono::milliseconds>(
      std::min(timeout * 9 / 10, default_request_timeout));
  const std::string target = fmt::format("/v1/login?timeout={}ms", login_timeout.count());
  Result login = send(address,
                      {.method = "POST", .target = target, .body = serialize(credentials)},
                      /*is_vizor=*/true,
                      timeout);
  // Status 409 means that authentication is disabled.
  if (!login || (login->status != 200 && login->status != 201 && login->status != 409)) {
    return login;
  }
  token = std::string(get_string(body_object(login), "token"));
  lock.lock();
  own_token_ = token;
  lock.unlock();
  return send_with(*token);
}

ClusterAccess::Result ClusterAccess::probe(const HostPort& address,
                                           std::string target,
                                           const Caller& caller,
                                           Duration timeout) {
  http::Request request{.method = "GET", .target = std::move(target)};
  request.headers.emplace_back("user-agent", net::console_user_agent);
  return send(address, request, caller.is_vizor, timeout);
}

ClusterAccess::Result ClusterAccess::send(const HostPort& address,
                                          const http::Request& request,
                                          bool is_vizor,
                                          Duration timeout) {
  const std::pair key(to_string(address), is_vizor);
  std::unique_lock lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  if (const auto refusal = refusals_.find(key.first);
      !is_vizor && refusal != refusals_.end() && now < refusal->second.first) {
    return std::unexpected(refusal->second.second);
  }
  auto idle = idle_.extract(key);
  lock.unlock();
  const std::vector<HostPort> named = configured();
  const http::Credentials credentials{
      .certificates = is_vizor ? options_.own.certificates : options_.trusted_cas,
      .allows_plaintext = is_vizor && options_.own.allows_plaintext,
      // Without configured addresses, vizor knows only the local nodes that its own user started.
      .is_endpoint_named = named.empty() || std::ranges::contains(named, address)};
  http::Client client = idle ? std::move(idle.mapped())
                             : http::Client(address, member_connect_timeout, {}, credentials);
  Result result = client.call(request, timeout);
  if (result && !http::is_from_node(*result)) {
    return std::unexpected(
        http::ClientError{true, to_string(address) + " is not a graftd node", true});
  }
  lock.lock();
  if (!result && lacks_certificate(result.error())) {
    refusals_[key.first] = {now + refusal_lifetime, result.error()};
  }
  if (result && idle_.size() < idle_connections_max) {
    idle_.emplace(key, std::move(client));
  }
  return result;
}

bool lacks_certificate(const http::ClientError& error) {
  return error.certificate_problem == tls::CertificateProblem::local_missing;
}

std::string error_text(const ClusterAccess::Result& result) {
  if (!result) {
    return result.error().message;
  }
  const std::string message = scalar_to_string(find_path(body_object(result), "error.message"));
  return message.empty() ? "HTTP status " + std::to_string(result->status) : message;
}

}  // namespace graftd::viz::sources
