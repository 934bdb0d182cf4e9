#pragma once

#include "cmd/chaos/node_rules.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// The in-process faults (node_faults.hpp) that a node applies to its own Raft messages. A node
// keeps one rule per peer. The rules of the fault ID are named ID, ID.2, ID.3 and so on.

namespace graftd::chaos {

// An in-process fault in one node. The effects have the same meaning as in netem.
struct LinkFault {
  std::string id;
  std::vector<std::string> peers = {"*"};  // Node IDs, or "*" for all peers.
  std::string direction = "both";          // "in", "out" or "both", as seen from the node.
  std::string rpc = "any";                 // The messages to affect: "any", "append" or "vote".
  Nanoseconds delay{};
  Nanoseconds jitter{};                 // The delay varies by up to this much in either direction.
  double drop = 0;                      // Probability that a message is dropped; 1 is a partition.
  double duplicate = 0;                 // Probability that a message is duplicated.
  double reorder = 0;                   // Probability that a message skips the delay.
  std::optional<Nanoseconds> duration;  // If set, the node removes the fault after this time.
  std::optional<std::uint64_t> seed;    // Random seed; if unset, the node chooses one.
};

// Describes `fault` in the node `name`, such as "delay 200ms between node1 and every peer".
std::string describe(const LinkFault& fault, const std::string& name);

// Returns the rules that inject `fault`.
std::vector<Rule> rules_of(const LinkFault& fault);

// Returns the link faults in `body`, the response of the node `name` to GET /chaos.
std::vector<ActiveNodeFault> parse_link_faults(const boost::json::object& body,
                                               const std::string& name);

}  // namespace graftd::chaos
