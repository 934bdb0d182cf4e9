#pragma once

#include "cmd/chaos/fault.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/node_links.hpp"
#include "cmd/chaos/options.hpp"

#include <optional>
#include <string>

// From words to faults. All throw BadUsage for what cannot be meant.
namespace graftd::chaos {

inline constexpr std::uint16_t raft_port = 12000;

// Nothing for `-on local`.
std::optional<NodeTarget> parse_node_target(const std::string& text);

// Resolves names and finds the device; throws ChaosError when a name has no address.
ApplyRequest make_apply_request(const Options& options, Host& host);

NodeFaultRequest make_node_request(const Options& options, const NodeTarget& target, Host& host);

}  // namespace graftd::chaos
