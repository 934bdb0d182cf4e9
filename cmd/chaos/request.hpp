#pragma once

#include "cmd/chaos/fault.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/node_faults.hpp"
#include "cmd/chaos/options.hpp"

#include <optional>
#include <string>

// Validates the command line of `graftd chaos` and converts it into fault requests.
namespace graftd::chaos {

// The default Raft port of a node. The -raft flag and `chaos isolate` restrict a fault to it.
inline constexpr std::uint16_t raft_port = 12000;

// Returns the value of -for, or nullopt if it is absent. Throws cli::UsageError if it is invalid.
std::optional<Nanoseconds> duration_from_flags(const Options& options);

// Builds the request for a kernel fault from the command line. Resolves peer names and, for a tc
// fault without -dev, chooses the device of the route to the first peer, or eth0. Throws
// cli::UsageError for invalid flags, and Error if a name cannot be resolved.
ApplyRequest make_apply_request(const Options& options, Host& host);

// Builds the request for a fault that the node `options.target` applies to its own Raft messages.
// Throws cli::UsageError for invalid flags and for faults that only the kernel can inject, and
// Error if `cluster` lacks the node or one of the peers.
NodeFaultRequest make_node_request(const Options& options, Cluster& cluster, Host& host);

// Builds the request for `chaos split`. Both groups drop the messages of the other, so that the
// split survives the restart of a node. One of the groups may have nodes that are down or paused.
// Throws like make_node_request().
NodeFaultRequest make_split_request(const Options& options, Cluster& cluster, Host& host);

// Builds the request for `chaos clients`, for the node `options.target` or else for all nodes that
// are running. Throws like make_node_request().
NodeFaultRequest make_clients_request(const Options& options, Cluster& cluster, Host& host);

}  // namespace graftd::chaos
