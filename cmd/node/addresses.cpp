#include "cmd/node/addresses.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/loopback.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/logging/log.hpp"

#include <variant>

namespace graftd {
namespace {

bool is_unspecified(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

// Of several addresses, the first one may be the same on every machine (Vagrant's 10.0.2.15); the
// one that leads to the cluster is not.
std::string choose_address(NodeOptions& options) {
  if (options.loopback_only) {
    return loopback_address;
  }
  const std::vector<std::string> own = reachable_addresses();
  if (own.empty()) {
    options.warnings.emplace_back(
        "this machine has only a loopback address, so only local nodes can reach this node; set "
        "-raddr to advertise another address");
    return "127.0.0.1";
  }
  std::string chosen = own.front();
  if (own.size() > 1) {
    if (!options.join.empty()) {
      chosen = ipv4_address_towards(options.join.front()).value_or(chosen);
    }
    options.warnings.push_back("this machine has " + std::to_string(own.size()) +
                               " addresses; advertising " + chosen +
                               " to peers (set -raddr to choose another)");
  }
  return chosen;
}

// A member on another machine could not call back.
void refuse_other_machines(const NodeOptions& options) {
  require_loopback("-haddr", options.http_listen);
  require_loopback("-raddr", options.raft_advertised);
  for (const HostPort& member : options.join) {
    require_loopback("-join", member);
  }
  for (const HostPort& member : options.peers) {
    require_loopback("-peers", member);
  }
}

}  // namespace

void set_addresses(const std::string* http, const std::string* raft, NodeOptions& options) {
  const std::string widest = options.loopback_only ? loopback_address : every_address();
  if (http != nullptr) {
    options.http_listen = parse_host_port("-haddr", *http, http_port_default, widest);
  } else {
    options.http_listen.host = widest;
  }
  if (raft != nullptr) {
    options.raft_advertised = parse_host_port("-raddr", *raft, raft_port_default, "");
    if (options.raft_advertised.host.empty()) {
      options.raft_advertised.host = choose_address(options);
    }
    if (is_unspecified(options.raft_advertised.host)) {
      throw BadUsage(
          "-raddr: " + *raft +
          " cannot be advertised; use an address or name at which peers can reach this node");
    }
  } else {
    options.raft_advertised = {choose_address(options), raft_port_default};
  }
  if (options.loopback_only) {
    refuse_other_machines(options);
  }
  const bool here = is_local_address(options.raft_advertised.host);
  options.raft_listen = {here ? options.raft_advertised.host : widest,
                         options.raft_advertised.port};
  options.http_advertised = options.http_listen;
  if (is_unspecified(options.http_listen.host)) {
    options.http_advertised.host = options.raft_advertised.host;
  }
  if (options.http_listen.port == options.raft_listen.port) {
    throw BadUsage("-haddr and -raddr both use port " + std::to_string(options.raft_listen.port) +
                   "; the client and peer addresses need different ports");
  }
}

std::string out_of_reach_sentence(const Configuration& members, const NodeOptions& options) {
  const Member* self = members.find(options.id);
  if (!options.loopback_only || self == nullptr || members.members.size() == 1) {
    return "";
  }
  const auto read = read_host_port(self->raft_address);
  const auto* known = std::get_if<HostPort>(&read);
  if (known == nullptr || is_this_machine(known->host)) {
    return "";
  }
  return "the other members reach " + options.id.text + " at " + self->raft_address + ", but " +
         loopback_rule();
}

std::vector<std::string> addresses_that_lead_here(const Configuration& members,
                                                  const NodeId& self,
                                                  const HostPort& through) {
  std::vector<std::string> sentences;
  if (leads_here(through)) {
    return sentences;  // a cluster on one machine
  }
  for (const auto& [id, member] : members.members) {
    const auto read = read_host_port(member.raft_address);
    const auto* address = std::get_if<HostPort>(&read);
    if (id != self && address != nullptr && leads_here(*address)) {
      sentences.push_back(id.text + " advertises the peer address " + member.raft_address +
                          ", which is an address of this machine; start " + id.text +
                          " with -raddr set to its own unique address");
    }
  }
  return sentences;
}

void warn_of_addresses_that_lead_here(const Configuration& members,
                                      const NodeId& self,
                                      const HostPort& through) {
  for (const std::string& sentence : addresses_that_lead_here(members, self, through)) {
    log_warning("member advertises an address of this machine", {{"detail", sentence}});
  }
}

}  // namespace graftd
