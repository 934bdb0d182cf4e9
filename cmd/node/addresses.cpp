#include "cmd/node/addresses.hpp"

#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/loopback.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/cli/usage_error.hpp"
#include "cmd/logging/log.hpp"

#include <fmt/core.h>

#include <variant>

namespace graftd::node {
namespace {

bool is_unspecified(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

// Returns the host to advertise to peers if -raddr names none. On a machine with several addresses,
// prefers the source address of the route to the first -join address, because the first local
// address may be the same on every machine (Vagrant's 10.0.2.15).
std::string choose_advertised_host(Options& options) {
  if (options.loopback_only) {
    return cli::loopback_address;
  }
  const std::vector<std::string> local_addresses = cli::reachable_addresses();
  if (local_addresses.empty()) {
    options.warnings.emplace_back(
        "this machine has only a loopback address, so only local nodes can reach this node; set "
        "-raddr to advertise another address");
    return "127.0.0.1";
  }
  std::string chosen = local_addresses.front();
  if (local_addresses.size() > 1) {
    if (!options.join.empty()) {
      chosen = cli::source_ipv4_address_for(options.join.front()).value_or(chosen);
    }
    options.warnings.push_back(fmt::format(
        "this machine has {} addresses; advertising {} to peers (set -raddr to choose another)",
        local_addresses.size(),
        chosen));
  }
  return chosen;
}

// Throws unless all addresses are loopback. That includes -join and -peers, because a member on
// another machine could not connect back to this node.
void require_loopback_addresses(const Options& options) {
  cli::require_loopback("-haddr", options.http_listen);
  cli::require_loopback("-raddr", options.raft_advertised);
  for (const HostPort& member : options.join) {
    cli::require_loopback("-join", member);
  }
  for (const HostPort& member : options.peers) {
    cli::require_loopback("-peers", member);
  }
}

}  // namespace

void set_addresses(const std::string* http, const std::string* raft, Options& options) {
  const std::string default_listen_host =
      options.loopback_only ? cli::loopback_address : cli::wildcard_address();
  if (http != nullptr) {
    options.http_listen =
        cli::parse_address_flag("-haddr", *http, http_port_default, default_listen_host);
  } else {
    options.http_listen.host = default_listen_host;
  }
  if (raft != nullptr) {
    options.raft_advertised = cli::parse_address_flag("-raddr", *raft, raft_port_default, "");
    if (options.raft_advertised.host.empty()) {
      options.raft_advertised.host = choose_advertised_host(options);
    }
    if (is_unspecified(options.raft_advertised.host)) {
      throw cli::UsageError(
          fmt::format("-raddr: {} cannot be advertised; use an address or name at which peers can "
                      "reach this node",
                      *raft));
    }
  } else {
    options.raft_advertised = {choose_advertised_host(options), raft_port_default};
  }
  if (options.loopback_only) {
    require_loopback_addresses(options);
  }
  const bool is_local = cli::is_local_address(options.raft_advertised.host);
  options.raft_listen = {is_local ? options.raft_advertised.host : default_listen_host,
                         options.raft_advertised.port};
  options.http_advertised = options.http_listen;
  if (is_unspecified(options.http_listen.host)) {
    options.http_advertised.host = options.raft_advertised.host;
  }
  if (options.http_listen.port == options.raft_listen.port) {
    throw cli::UsageError(fmt::format(
        "-haddr and -raddr both use port {}; the client and peer addresses need different ports",
        options.raft_listen.port));
  }
}

std::string loopback_conflict_message(const Configuration& members, const Options& options) {
  const Member* self = members.find(options.id);
  if (!options.loopback_only || self == nullptr || members.members.size() == 1) {
    return "";
  }
  const auto parsed = parse_host_port(self->raft_address);
  const auto* address = std::get_if<HostPort>(&parsed);
  if (address == nullptr || cli::is_loopback_host(address->host)) {
    return "";
  }
  return fmt::format("the other members reach {} at {}, but {}",
                     options.id.text,
                     self->raft_address,
                     cli::loopback_only_hint());
}

std::vector<std::string> find_address_conflicts(const Configuration& members,
                                                const NodeId& self,
                                                const HostPort& via) {
  std::vector<std::string> warnings;
  if (cli::resolves_to_local_address(via)) {
    return warnings;  // The whole cluster runs on one machine.
  }
  for (const auto& [id, member] : members.members) {
    const auto parsed = parse_host_port(member.raft_address);
    const auto* address = std::get_if<HostPort>(&parsed);
    if (id != self && address != nullptr && cli::resolves_to_local_address(*address)) {
      warnings.push_back(
          fmt::format("{} advertises the peer address {}, which is an address of this machine; "
                      "start {} with -raddr set to its own unique address",
                      id.text,
                      member.raft_address,
                      id.text));
    }
  }
  return warnings;
}

void warn_about_address_conflicts(const Configuration& members,
                                  const NodeId& self,
                                  const HostPort& via) {
  for (const std::string& warning : find_address_conflicts(members, self, via)) {
    logging::log_warning("member advertises an address of this machine", {{"detail", warning}});
  }
}

}  // namespace graftd::node
