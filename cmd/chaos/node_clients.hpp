#pragma once

#include "cmd/chaos/node_rules.hpp"
#include "net/faults/client_faults.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// The in-process faults (node_faults.hpp) that a node applies to the clients of etcd's API.
// net/faults/client_faults.hpp describes them.

namespace graftd::chaos {

// Returns a seed that is short enough to type.
std::uint64_t random_seed();

// Describes a fault, such as "clients lose (seed 7) on node0: some writes are applied, but time
// out".
std::string describe(faults::ClientFaultKind kind, std::uint64_t seed, const std::string& nodes);

// Returns the rule that injects a fault.
Rule client_rule(const std::string& id,
                 faults::ClientFaultKind kind,
                 std::uint64_t seed,
                 std::optional<Nanoseconds> duration);

// Returns the faults toward clients in `body`, the response of the node `name` to GET /chaos.
std::vector<ActiveNodeFault> parse_client_faults(const boost::json::object& body,
                                                 const std::string& name);

}  // namespace graftd::chaos
