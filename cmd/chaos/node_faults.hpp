#pragma once

#include "cmd/chaos/cluster.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/node_rules.hpp"

#include <optional>
#include <string>
#include <vector>

// In-process faults: faults that a node applies to its own Raft messages (node_links.hpp) or to its
// clients (node_clients.hpp). They need no privilege and are controlled through the /chaos HTTP
// routes of a node that was started with -chaos. The node itself reports them to vizor, and they
// end with its process.
//
// All functions throw Error if a node cannot be reached or refuses.

namespace graftd::chaos {

// A request to inject one in-process fault into one or more nodes.
struct NodeFaultRequest {
  struct Part {
    Node node;
    std::vector<Rule> rules;
  };

  std::string id;
  std::string kind;                     // The subcommand, for example "delay" or "split".
  std::string description;              // For the output.
  std::optional<Nanoseconds> duration;  // The rules have it too.
  std::vector<Part> parts{};            // Not empty.
  bool detach = false;                  // With a duration: return at once instead of waiting.
  bool dry_run = false;                 // Only print the equivalent curl commands.
};

// Injects the fault, which replaces one with the same ID in the same nodes. If a node refuses, the
// fault is removed from the others. If the fault has a duration and the request is not detached,
// blocks for that time and then removes the fault. Returns ok, or interrupted if a signal ended
// the fault early.
ExitCode apply_on_nodes(Host& host, const NodeFaultRequest& request, const Output& output);

// Returns the faults in `node`. A node without -chaos has none.
std::vector<ActiveNodeFault> list_on_node(Host& host, const Node& node);

// Removes `fault` from `node` and says so. With `dry_run`, only prints the curl commands.
void clear_on_node(
    Host& host, const Node& node, const ActiveNodeFault& fault, bool dry_run, const Output& output);

// Makes a node flip a bit in its copy of the value of `key`.
void damage_on_node(Host& host, const Node& node, const std::string& key, const Output& output);

}  // namespace graftd::chaos
