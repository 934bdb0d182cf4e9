#include "cmd/node/options/addresses.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/system/loopback.hpp"
#include "cmd/cli/system/system_info.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <ranges>
#include <set>
#include <string_view>

namespace graftd::node {
namespace {

bool is_unspecified(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

// Returns the DNS name by which -peers lists the node with the client address `client`, if any.
std::optional<std::string> find_own_name(const HostPort& client, const Options& options) {
  std::set<std::string> names;
  for (const HostPort& peer : options.peers) {
    if (peer.port == client.port && !cli::is_ip_address(peer.host) &&
        is_own_host(peer.host, client, options.id)) {
      names.insert(peer.host);
    }
  }
  return names.size() == 1 ? std::optional(*names.begin()) : std::nullopt;
}

// On a machine with several addresses, prefers the source address of the route to the first -join
// address, because the first local address may be the same on every machine (Vagrant's 10.0.2.15).
std::string choose_ip_address(Options& options) {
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

// Returns the host to advertise to peers if -raddr names none. A name is best, because it outlasts
// the machine's IP address.
std::string choose_advertised_host(const HostPort& client, Options& options) {
  if (options.loopback_only) {
    return cli::loopback_address;
  }
  const std::optional<std::string> name = find_own_name(client, options);
  if (!name) {
    return choose_ip_address(options);
  }
  options.listed_name = is_unspecified(client.host) ? Options::ListedName::for_peers_and_clients
                                                    : Options::ListedName::for_peers;
  return *name;
}

// Throws unless the peer addresses are loopback. That includes -join and -peers, because a member
// on another machine could not connect back to this node.
void require_loopback_addresses(const Options& options) {
  cli::require_loopback("-raddr", options.raft_advertised);
  for (const HostPort& member : options.join) {
    cli::require_loopback("-join", member);
  }
  for (const HostPort& member : options.peers) {
    cli::require_loopback("-peers", member);
  }
}

// Completes ":PORT" or "SCHEME://:PORT" with the default host.
std::string with_listen_host(std::string address, const Options& options) {
  const std::size_t scheme_end = address.find("://");
  const std::size_t host_start = scheme_end == std::string::npos ? 0 : scheme_end + 3;
  if (address.rfind(':') == host_start) {
    address.insert(host_start, options.loopback_only ? cli::loopback_address : "[::]");
  }
  return address;
}

std::vector<net::ListenAddress> parse_listen_flag(std::string_view flag,
                                                  const std::string& text,
                                                  const Options& options) {
  std::vector<net::ListenAddress> addresses;
  for (const std::string& item : cli::split_list(text)) {
    const net::ListenAddress& listen = addresses.emplace_back(
        cli::parse_listen_address_flag(flag, with_listen_host(item, options)));
    if (options.loopback_only && listen.path.empty()) {
      cli::require_loopback(flag, listen.address);
    }
  }
  return addresses;
}

void set_listeners(const AddressFlags& flags, Options& options) {
  options.http_listen = parse_listen_flag("-listen-client", flags.listen_client, options);
  for (const net::ListenAddress& listen : options.http_listen) {
    if (listen.plaintext && !is_local_listener(listen) && !options.insecure) {
      throw cli::UsageError(
          fmt::format("-listen-client: http://{} would accept remote connections without TLS; use "
                      "https://, or add -insecure on a trusted network",
                      to_string(listen.address)));
    }
  }
  if (flags.listen_peer.contains("://")) {
    throw cli::UsageError(
        "-listen-peer takes no URLs, because all peer addresses use the same TLS settings; write "
        "HOST:PORT");
  }
  options.raft_listen = parse_listen_flag("-listen-peer", flags.listen_peer, options);
  for (const std::string& item : cli::split_list(flags.listen_metrics)) {
    const std::string url = item.contains("://") ? item : "http://" + item;
    options.metrics_listen.push_back(parse_listen_flag("-listen-metrics", url, options).front());
  }
}

// Returns the address from which the default of `flag` is derived: the first of `addresses` that
// has a fixed port, or `fallback` if the list is empty.
HostPort first_fixed_address(std::string_view flag,
                             const std::vector<net::ListenAddress>& addresses,
                             const HostPort& fallback) {
  if (addresses.empty()) {
    return fallback;
  }
  const auto found =
      std::ranges::find_if(addresses, [](const auto& listen) { return listen.address.port != 0; });
  if (found == addresses.end()) {
    throw cli::UsageError(
        fmt::format("{} cannot be advertised because it has no fixed TCP port; set {}",
                    format_listen_addresses(addresses),
                    flag));
  }
  return found->address;
}

void set_advertised_peer_address(const std::string& raddr,
                                 const HostPort& client,
                                 Options& options) {
  HostPort& advertised = options.raft_advertised;
  advertised = raddr.empty()
                   ? first_fixed_address("-raddr", options.raft_listen, {"", raft_port_default})
                   : cli::parse_address_flag("-raddr", raddr, raft_port_default, "");
  if (!raddr.empty() && is_unspecified(advertised.host)) {
    throw cli::UsageError(
        fmt::format("-raddr: {} cannot be advertised; use an address or name at which peers can "
                    "reach this node",
                    raddr));
  }
  if (advertised.host.empty() || is_unspecified(advertised.host)) {
    advertised.host = choose_advertised_host(client, options);
  }
}

}  // namespace

void set_addresses(const AddressFlags& flags, Options& options) {
  const std::string default_listen_host =
      options.loopback_only ? cli::loopback_address : net::all_interfaces;
  set_listeners(flags, options);
  const HostPort client =
      flags.haddr.empty()
          ? first_fixed_address(
                "-haddr", options.http_listen, {default_listen_host, http_port_default})
          : cli::parse_address_flag("-haddr", flags.haddr, http_port_default, default_listen_host);
  set_advertised_peer_address(flags.raddr, client, options);
  const HostPort& peer = options.raft_advertised;
  if (options.loopback_only) {
    cli::require_loopback("-haddr", client);
    require_loopback_addresses(options);
  }
  if (options.http_listen.empty()) {
    options.http_listen.push_back({.address = client, .flag = "-haddr"});
  }
  if (options.raft_listen.empty()) {
    const bool is_local = cli::is_local_address(peer.host);
    options.raft_listen.push_back(
        {.address = {is_local ? peer.host : default_listen_host, peer.port}, .flag = "-raddr"});
  }
  options.http_advertised = {is_unspecified(client.host) ? peer.host : client.host, client.port};
  if (client.port == peer.port) {
    throw cli::UsageError(fmt::format(
        "-haddr and -raddr both use port {}; the client and peer addresses need different ports",
        peer.port));
  }
}

void advertise_ip_address(Options& options) {
  const std::string host = choose_ip_address(options);
  options.raft_advertised.host = host;
  if (options.raft_listen.front().flag == "-raddr") {
    options.raft_listen.front().address.host = host;
  }
  if (options.listed_name == Options::ListedName::for_peers_and_clients) {
    options.http_advertised.host = host;
  }
  options.listed_name = Options::ListedName::unused;
}

bool is_own_host(const std::string& host, const HostPort& client, const NodeId& id) {
  const std::string hostname = cli::host_name();
  return host == client.host || host == hostname || host.starts_with(hostname + ".") ||
         host == id.text || host.starts_with(id.text + ".");
}

std::string format_listen_addresses(const std::vector<net::ListenAddress>& addresses) {
  return fmt::to_string(
      fmt::join(addresses | std::views::transform(net::format_listen_address), ","));
}

bool is_local_listener(const net::ListenAddress& listen) {
  return !listen.path.empty() || cli::is_loopback_host(listen.address.host);
}

std::expected<void, std::string> validate_loopback_only(const Configuration& members,
                                                        const Options& options) {
  const Member* self = members.find(options.id);
  if (!options.loopback_only || self == nullptr || members.members.size() == 1) {
    return {};
  }
  const auto address = parse_host_port(self->raft_address);
  if (!address || cli::is_loopback_host(address->host)) {
    return {};
  }
  return std::unexpected(fmt::format("the other members reach {} at {}, but {}",
                                     options.id.text,
                                     self->raft_address,
                                     cli::loopback_only_hint()));
}

std::vector<std::string> find_address_conflicts(const Configuration& members,
                                                const NodeId& self,
                                                const HostPort& via) {
  std::vector<std::string> warnings;
  if (cli::resolves_to_local_address(via)) {
    return warnings;  // The whole cluster runs on one machine.
  }
  for (const auto& [id, member] : members.members) {
    const auto address = parse_host_port(member.raft_address);
    if (id != self && address && cli::resolves_to_local_address(*address)) {
      warnings.push_back(
          fmt::format("{} advertises the peer address {}, which is an address of this machine; "
                      "give {} its own unique peer address",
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
    logging::log_persistent_warning("member advertises an address of this machine",
                                    {{"detail", warning}});
  }
}

}  // namespace graftd::node
