#pragma once

#include "cmd/chaos/fault.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/node_links.hpp"
#include "cmd/chaos/options.hpp"

#include <optional>
#include <string>

// Validates the command line of `graftd chaos` and converts it into fault requests.
namespace graftd::chaos {

// The default Raft port of a node. The -raft flag and `chaos isolate` restrict a fault to it.
inline constexpr std::uint16_t raft_port = 12000;

// Parses the value of -on. Returns the node for "node:[NAME@]HOST:PORT" (the port defaults to
// 11000), or nullopt for "local". Throws cli::UsageError for any other value.
std::optional<NodeTarget> parse_node_target(const std::string& text);

// Builds the request for a kernel fault from the command line. Resolves peer names and, for a tc
// fault without -dev, chooses the device of the route to the first peer, or eth0. Throws
// cli::UsageError for invalid flags, and Error if a name cannot be resolved.
ApplyRequest make_apply_request(const Options& options, Host& host);

// Builds the request for a fault that the node `target` applies to its own Raft messages, from the
// command line. Throws cli::UsageError for invalid flags and for faults that only the kernel can
// inject.
NodeFaultRequest make_node_request(const Options& options, const NodeTarget& target, Host& host);

}  // namespace graftd::chaos
