#pragma once

#include "cmd/chaos/cluster.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/units.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// In-process faults: faults that a node applies to its own Raft messages. They need no privilege
// and are controlled through the /chaos HTTP routes of a node that was started with -chaos. The
// node itself reports them to vizor, and they end with its process.
//
// A node keeps one rule per peer. The rules of the fault ID are named ID, ID.2, ID.3 and so on.
// All functions that send requests throw Error if the node cannot be reached or refuses.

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

// A request to inject one in-process fault into one or more nodes.
struct NodeFaultRequest {
  struct Part {
    Node node;
    LinkFault link;
  };

  std::string kind;         // The subcommand, for example "delay" or "split".
  std::string description;  // For the output.
  std::vector<Part> parts;  // Not empty. All parts have the same ID and duration.
  bool detach = false;      // With a duration: return at once instead of waiting.
  bool dry_run = false;     // Only print the equivalent curl commands.
};

// Injects the fault, which replaces one with the same ID in the same nodes. If a node refuses, the
// fault is removed from the others. If the fault has a duration and the request is not detached,
// blocks for that time and then removes the fault. Returns ok, or interrupted if a signal ended
// the fault early.
ExitCode apply_on_nodes(Host& host, const NodeFaultRequest& request, const Output& output);

// A fault that a node currently applies.
struct ActiveLinkFault {
  LinkFault link;                  // Its `duration` is the remaining time.
  std::string kind;                // The node's word for it, such as "delay" or "partition".
  std::vector<std::string> rules;  // The names of its rules.
  std::uint64_t matched = 0;       // The number of messages.
  std::uint64_t dropped = 0;
};

// Returns the faults in `node`. A node without -chaos has none.
std::vector<ActiveLinkFault> list_on_node(Host& host, const Node& node);

// Removes `fault` from `node` and says so. With `dry_run`, only prints the curl commands.
void clear_on_node(
    Host& host, const Node& node, const ActiveLinkFault& fault, bool dry_run, const Output& output);

// Makes a node flip a bit in its copy of the value of `key`.
void damage_on_node(Host& host, const Node& node, const std::string& key, const Output& output);

}  // namespace graftd::chaos
