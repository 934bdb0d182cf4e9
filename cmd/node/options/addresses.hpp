#pragma once

#include "cmd/node/options/options.hpp"
#include "core/cluster/configuration.hpp"
#include "core/text/host_port.hpp"

#include <expected>
#include <string>
#include <vector>

// Chooses and validates the addresses that a node listens on and advertises.

namespace graftd::node {

// The default port of the client address (-haddr), which serves HTTP and gRPC.
constexpr std::uint16_t http_port_default = 11000;
// The default port of the peer address (-raddr), which carries Raft traffic.
constexpr std::uint16_t raft_port_default = 12000;

// The values of the flags that set addresses. An empty string means that the flag was not given.
struct AddressFlags {
  std::string haddr;
  std::string raddr;
  std::string listen_client;
  std::string listen_peer;
  std::string listen_metrics;
};

// Sets the listen and advertised addresses in `options`. Reads `id`, `loopback_only`, `insecure`,
// `join` and `peers`, which must already be set, and may append to `warnings`. Throws
// cli::UsageError if an address is invalid, if the client and peer addresses use the same port, or
// if an address would accept remote connections without TLS although `insecure` is not set.
void set_addresses(const AddressFlags& flags, Options& options);

// Replaces the node's name from -peers with the machine's IP address; see Options::listed_name.
void advertise_ip_address(Options& options);

// Returns true if `host`, from -peers, names the node `id` with the client address `client`. That
// includes the node's ID and the machine's host name, with any domain. Does not resolve names.
bool is_own_host(const std::string& host, const HostPort& client, const NodeId& id);

// Returns the addresses separated by commas.
std::string format_listen_addresses(const std::vector<net::ListenAddress>& addresses);

// Returns true if `listen` is a Unix socket or a loopback address.
bool is_local_listener(const net::ListenAddress& listen);

// Fails if this node would listen on loopback only although `members` lists it with a non-loopback
// peer address, so that the other members could not reach it. The only member never fails.
std::expected<void, std::string> validate_loopback_only(const Configuration& members,
                                                        const Options& options);

// Returns one warning for each member other than `self` whose peer address resolves to this
// machine, where this node cannot reach it. An example is 10.0.2.15, which every Vagrant machine
// has. `via` is the client address through which `self` joined; if that is local too, the cluster
// runs on one machine and the result is empty. Blocks on DNS lookups.
std::vector<std::string> find_address_conflicts(const Configuration& members,
                                                const NodeId& self,
                                                const HostPort& via);

// Logs each result of find_address_conflicts() as a warning. Blocks on DNS lookups.
void warn_about_address_conflicts(const Configuration& members,
                                  const NodeId& self,
                                  const HostPort& via);

}  // namespace graftd::node
