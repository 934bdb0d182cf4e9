#include "cmd/chaos/cluster.hpp"

#include "cmd/cli/parsing/flag_values.hpp"
#include "net/encoding/json_value.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

namespace graftd::chaos {
namespace {

constexpr Duration discovery_timeout = std::chrono::seconds(2);

bool has_known_name(const Node& node) { return node.name != graftd::to_string(node.address); }

}  // namespace

std::optional<HostPort> parse_node_address(const std::string& text) {
  constexpr std::string_view prefix = "node:";
  if (!text.contains(':')) {
    return std::nullopt;
  }
  const std::string address = text.starts_with(prefix) ? text.substr(prefix.size()) : text;
  return cli::parse_address_flag("the node's address", address, default_endpoint.port);
}

boost::json::object parse_body(const HttpResponse& response) {
  std::optional<boost::json::value> body = net::parse_json(response.body, {});
  return body && body->is_object() ? std::move(body->get_object()) : boost::json::object();
}

std::string error_message(const HttpResponse& response) {
  const boost::json::object body = parse_body(response);
  const std::string message = net::scalar_to_string(net::find_path(body, "error.message"));
  return message.empty() ? response.body : message;
}

Cluster::Cluster(Host& host, std::vector<HostPort> endpoints)
    : host_(host), endpoints_(std::move(endpoints)) {}

Node Cluster::node_at(const HostPort& address) {
  Node node{.name = graftd::to_string(address), .address = address};
  std::vector<Listener> listeners = host_.listeners(address.host, address.port);
  if (listeners.size() == 1 && is_node(listeners.front().info)) {
    node.local = std::move(listeners.front());
    if (std::string name = configured_name(node.local->info); !name.empty()) {
      node.name = std::move(name);
    }
  }
  return node;
}

std::expected<Cluster::Contact, Cluster::ContactError> Cluster::contact(const HostPort& address) {
  Contact found{.node = node_at(address)};
  if (found.node.is_paused()) {
    return found;
  }
  const HttpResponse response = host_.send_http(
      {.method = "GET", .address = address, .target = "/v1/status", .timeout = discovery_timeout});
  if (response.status == 0) {
    return std::unexpected(ContactError{response.body, response.is_refused});
  }
  if (response.served_by.empty()) {
    return std::unexpected(ContactError{
        fmt::format("the server at {} is not a graftd node", graftd::to_string(address))});
  }
  const boost::json::object status = parse_body(response);
  found.node.name = response.served_by;
  found.cluster_id = net::get_string(status, "cluster");
  found.term = net::get_uint(status, "term").value_or(0);
  found.leader = net::get_string(status, "leader");
  return found;
}

void Cluster::read_member_list(const HostPort& address) {
  const HttpResponse response = host_.send_http({.method = "GET",
                                                 .address = address,
                                                 .target = "/v1/members?level=local",
                                                 .timeout = discovery_timeout});
  const boost::json::object body = parse_body(response);
  const boost::json::array* members = net::find_array(body, "members");
  if (members == nullptr) {
    list_error_ = error_message(response);
    return;
  }
  for (const boost::json::value& value : *members) {
    if (const boost::json::object* member = value.if_object()) {
      advertised_.emplace(net::get_string(*member, "id"), net::get_string(*member, "http_address"));
    }
  }
  if (advertised_.empty()) {
    list_error_ = "the nodes at the endpoints have not joined a cluster yet";
  }
}

void Cluster::add_contact(const Contact& found) {
  if (cluster_id_.empty()) {
    cluster_id_ = found.cluster_id;
  }
  if (!found.cluster_id.empty() && found.cluster_id != cluster_id_) {
    throw Error(ExitCode::conflict,
                fmt::format("the node at {} belongs to another cluster than the endpoints before "
                            "it; list only one cluster in -endpoints",
                            graftd::to_string(found.node.address)));
  }
  contacts_.push_back(found);
  if (advertised_.empty() && !found.node.is_paused()) {
    read_member_list(found.node.address);
  }
}

void Cluster::discover() {
  if (!contacts_.empty()) {
    return;
  }
  std::vector<Contact> reached;
  std::vector<std::string> errors;
  for (const HostPort& endpoint : endpoints_) {
    if (const auto found = contact(endpoint)) {
      reached.push_back(*found);
    } else {
      errors.push_back(found.error().message);
    }
  }
  if (reached.empty()) {
    throw Error(ExitCode::not_found,
                fmt::format("no node responds ({}); list the nodes' client addresses in -endpoints "
                            "or GRAFTD_ENDPOINTS",
                            fmt::join(errors, "; ")));
  }
  for (const Contact& found : reached) {
    add_contact(found);
  }
}

std::vector<std::string> Cluster::names() {
  discover();
  std::set<std::string> known;
  for (const auto& [name, address] : advertised_) {
    known.insert(name);
  }
  for (const Contact& found : contacts_) {
    if (has_known_name(found.node) || advertised_.empty()) {
      known.insert(found.node.name);
    }
  }
  return {known.begin(), known.end()};
}

std::expected<std::vector<std::string>, std::string> Cluster::all_names() {
  discover();
  if (advertised_.empty()) {
    return std::unexpected("the member list cannot be read: " + list_error_);
  }
  return names();
}

std::string Cluster::resolve_name(const std::string& name) {
  const std::vector<std::string> known = names();
  if (std::ranges::contains(known, name)) {
    return name;
  }
  if (const auto members = all_names(); !members) {
    throw Error(ExitCode::not_found,
                fmt::format("no node at the endpoints is named \"{}\", and {}; add the node's "
                            "client address to -endpoints",
                            name,
                            members.error()));
  }
  if (name != "leader") {
    throw Error(
        ExitCode::not_found,
        fmt::format("there is no node \"{}\"; the members are {}", name, fmt::join(known, ", ")));
  }
  const auto best_informed = std::ranges::max_element(contacts_, {}, [](const Contact& found) {
    return std::pair(found.term, !found.leader.empty());
  });
  if (best_informed->leader.empty()) {
    throw Error(ExitCode::not_found,
                "the nodes at the endpoints know no leader; wait for an election, or name a node");
  }
  return best_informed->leader;
}

Node Cluster::find(const std::string& name_or_address) {
  if (const std::optional<HostPort> address = parse_node_address(name_or_address)) {
    return node_at(*address);
  }
  const std::string name = resolve_name(name_or_address);
  for (const Contact& found : contacts_) {
    if (found.node.name == name) {
      return found.node;
    }
  }
  const auto address = parse_endpoint(advertised_[name]);
  if (!address) {
    throw Error(ExitCode::not_found,
                name + " has not announced a client address; add the address to -endpoints");
  }
  const auto reached = contact(*address);
  if (!reached && reached.error().is_refused) {
    throw NodeDown(
        fmt::format("{} is down: {} refuses connections", name, graftd::to_string(*address)));
  }
  if (!reached) {
    throw Error(ExitCode::not_found,
                fmt::format("{} cannot be reached: {}", name, reached.error().message));
  }
  Contact found = *reached;
  const bool has_other_name = has_known_name(found.node) && found.node.name != name;
  const bool confirms_cluster = !found.cluster_id.empty() && found.cluster_id == cluster_id_;
  const bool has_other_cluster = !found.node.is_paused() && !confirms_cluster;
  if (has_other_name || has_other_cluster) {
    throw Error(
        ExitCode::conflict,
        fmt::format("{0} advertises {1}, but the node there does not confirm that it is {0} "
                    "of this cluster; add an address that leads to {0} to -endpoints",
                    name,
                    graftd::to_string(*address)));
  }
  found.node.name = name;
  return found.node;
}

}  // namespace graftd::chaos
