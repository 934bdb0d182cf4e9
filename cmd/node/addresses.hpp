#pragma once

#include "cmd/node/options.hpp"
#include "core/configuration.hpp"
#include "core/host_port.hpp"

#include <string>
#include <vector>

namespace graftd::node {

constexpr std::uint16_t http_port_default = 11000;
constexpr std::uint16_t raft_port_default = 12000;

// Where a node listens and what it tells others, from -haddr and -raddr (null: not given) and from
// whom it joins. Throws BadUsage.
void set_addresses(const std::string* http, const std::string* raft, Options& options);

// Why a member that was reached over a network does not go on at loopback, where its cluster would
// lose it; empty when it may.
std::string loopback_conflict_message(const Configuration& members, const Options& options);

// Sentences about members that were reached elsewhere and yet tell an address of this machine, such
// as Vagrant's 10.0.2.15, which every machine has: this server cannot answer them. `through` is the
// member by which `self` has joined. Looks names up, and takes its time.
std::vector<std::string> find_address_conflicts(const Configuration& members,
                                                const NodeId& self,
                                                const HostPort& via);

// Logs them.
void warn_about_address_conflicts(const Configuration& members,
                                  const NodeId& self,
                                  const HostPort& via);

}  // namespace graftd::node
