#include "cmd/node/cluster/peer_query.hpp"

#include "cmd/cli/cluster/cluster_client.hpp"
#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/options/addresses.hpp"
#include "net/http/client.hpp"
#include "net/peers/handshake.hpp"
#include "net/peers/query.hpp"

#include <boost/algorithm/string/predicate.hpp>
#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <optional>
#include <utility>

namespace graftd::node {

namespace {

std::optional<HostPort> parse_address(const std::string& text) {
  const auto address = parse_endpoint(text);
  return address ? std::optional(*address) : std::nullopt;
}

// Returns a field of the response to GET /version, or an empty string.
std::string version_field(const http::Response& response, std::string_view name) {
  boost::system::error_code error;
  const boost::json::value body = boost::json::parse(response.body, error);
  const boost::json::value* field = body.is_object() ? body.as_object().if_contains(name) : nullptr;
  return field != nullptr && field->is_string() ? std::string(field->as_string()) : "";
}

struct EndpointResult {
  std::string body{};      // The response to the query, if there was one.
  std::string error{};     // What to report unless `body` is a valid report.
  bool connected = false;  // Some server accepted the connection.
  bool is_node = false;    // A graftd node has responded on its client port.
};

EndpointResult query_endpoint(const Options& options,
                              const formation::Endpoint& endpoint,
                              formation::Query query,
                              Duration timeout) {
  const std::optional<HostPort> address = parse_address(endpoint.address);
  if (!address) {
    return {.error = endpoint.address + ": the address is invalid"};
  }
  std::optional<HostPort> peer_address = address;
  std::string where = endpoint.address;
  if (endpoint.is_client_address) {
    http::Client client = cli::make_node_client(*address, timeout);
    const auto version = client.call({.method = "GET", .target = "/version"}, timeout);
    peer_address = version ? parse_address(version_field(*version, "raft_address")) : std::nullopt;
    if (!peer_address) {
      return {.error = version ? cli::describe_failure(*address, version) : version.error().message,
              .connected = version.has_value()};
    }
    where += fmt::format(" has the peer address {}", to_string(*peer_address));
    warn_about_address_conflicts(
        {.members = {{{endpoint.address}, {.raft_address = to_string(*peer_address)}}}},
        options.id,
        *address);
  }
  query.address = to_string(*peer_address);
  const auto response = peers::send_query(*peer_address,
                                          options.peer_certificates,
                                          {options.id, formation::encode_query(query)},
                                          timeout);
  return {
      .body = response.value_or(""),
      .error = where + ": " + (response ? "the response is malformed" : response.error().message),
      .connected = response || response.error().connected,
      .is_node = endpoint.is_client_address};
}

bool is_valid(const formation::Report& report) {
  return peers::is_valid_id(report.node.text) &&
         (report.configuration.members.empty() || peers::is_valid_id(report.cluster.text));
}

// Returns true if two DNS names are equal, or if a search domain could make them so.
bool may_be_same_host(const std::string& a, const std::string& b) {
  return boost::istarts_with(a + '.', b + '.') || boost::istarts_with(b + '.', a + '.');
}

// Returns true if `report` is from a cluster that -peers does not describe. An IP address can pass
// to another deployment while DNS still returns it, and that deployment's members may have the same
// IDs. Only their host names differ, which proves nothing if -peers has aliases or IP addresses.
bool is_other_deployment(const Options& options,
                         const ClusterId& own_cluster,
                         const formation::Report& report) {
  const auto is_listed = [&](const std::string& host) {
    return std::ranges::any_of(
        options.peers, [&](const HostPort& peer) { return may_be_same_host(peer.host, host); });
  };
  const std::string& own_host = options.raft_advertised.host;
  if (!is_listed(own_host) || cli::is_ip_address(own_host)) {
    return false;
  }
  if (report.cluster == own_cluster ||
      std::ranges::contains(report.lineage.forced_from, own_cluster)) {
    return false;
  }
  const auto has_unlisted_name = [&](const auto& member) {
    const std::optional<HostPort> address = parse_address(member.second.raft_address);
    return address && !is_listed(address->host) && !cli::is_ip_address(address->host);
  };
  const auto& members = report.configuration.members;
  return !members.empty() && std::ranges::all_of(members, has_unlisted_name);
}

}  // namespace

SurveyResult run_survey(const Options& options, const formation::Survey& survey) {
  std::vector<std::future<EndpointResult>> results;
  results.reserve(survey.endpoints.size());
  for (const formation::Endpoint& endpoint : survey.endpoints) {
    results.push_back(std::async(std::launch::async, [&, endpoint] {
      return query_endpoint(options, endpoint, survey.query, survey.timeout);
    }));
  }
  SurveyResult outcome;
  std::vector<std::string> errors;
  for (std::size_t i = 0; i < results.size(); ++i) {
    EndpointResult result = results[i].get();
    std::optional<formation::Report> report = formation::decode_report(result.body);
    if (report && is_other_deployment(options, survey.query.cluster, *report)) {
      result.error = fmt::format(
          "{} leads to a cluster with no member in -peers (wait for DNS, or list the members by "
          "the host names in their -raddr)",
          survey.endpoints[i].address);
    } else if (report && is_valid(*report)) {
      report->endpoint = survey.endpoints[i];
      outcome.reports.push_back(*std::move(report));
      continue;
    } else if (result.is_node) {
      outcome.reports.push_back({.node = {}, .is_starting = true, .endpoint = survey.endpoints[i]});
    } else if (result.connected) {
      outcome.other_servers.push_back(survey.endpoints[i]);
    }
    errors.push_back(std::move(result.error));
  }
  outcome.errors = fmt::to_string(fmt::join(errors, "; "));
  return outcome;
}

// etcd serves /version on both of its ports. graftd's response also has a peer address.
bool is_etcd_server(const Options& options, const formation::Endpoint& endpoint) {
  constexpr Duration timeout = std::chrono::milliseconds(500);
  const HostPort address = parse_address(endpoint.address).value();
  http::Client client = endpoint.is_client_address
                            ? cli::make_node_client(address, timeout)
                            : http::Client(address, timeout, {}, {options.peer_certificates});
  const auto version = client.call({.method = "GET", .target = "/version"}, timeout);
  return version && !version_field(*version, "etcdserver").empty() &&
         version_field(*version, "raft_address").empty();
}

}  // namespace graftd::node
