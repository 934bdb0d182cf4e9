#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/units.hpp"
#include "core/host_port.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// In-process faults: faults that a node applies to its own Raft messages. They need no privilege
// and are controlled through the /chaos HTTP routes of a node that was started with -chaos.

namespace graftd::chaos {

// The node that `-on node:[NAME@]HOST:PORT` selects as the target of a chaos subcommand.
struct NodeTarget {
  std::string name;  // The name shown in messages and events; may be empty.
  HostPort address;  // The node's HTTP address.
};

// An in-process fault, which a node applies to the Raft messages that it exchanges with a peer. The
// effects have the same meaning as in netem.
struct LinkFault {
  std::string id;
  std::string kind;                // The subcommand, for example "delay" or "partition".
  std::string peer = "*";          // A node ID, or "*" for all peers.
  std::string direction = "both";  // "in", "out" or "both", as seen from the node.
  std::string rpc = "any";         // The messages to affect: "any", "append" or "vote".
  Nanoseconds delay{};
  Nanoseconds jitter{};                 // The delay varies by up to this much in either direction.
  double drop = 0;                      // Probability that a message is dropped, from 0 to 1.
  double duplicate = 0;                 // Probability that a message is duplicated.
  double reorder = 0;                   // Probability that a message skips the delay.
  std::string mode;                     // "drop" for a partition, otherwise empty.
  std::optional<Nanoseconds> duration;  // If set, the node removes the fault after this time.
  std::optional<std::uint64_t> seed;    // Random seed; if unset, the node chooses one.
};

// Returns the JSON body of the `PUT /chaos/links/ID` request that injects `fault` into a node.
std::string to_json(const LinkFault& fault);

// A request to inject an in-process fault into a node; the argument of apply_on_node().
struct NodeFaultRequest {
  NodeTarget target;
  LinkFault link;
  bool detach = false;    // With a duration: return at once instead of waiting.
  bool dry_run = false;   // Only print the equivalent curl commands.
  std::string vizor_url;  // Receives the begin and end events; empty for none.
};

// Asks a node over HTTP to delay, drop or otherwise disturb its own Raft messages. If the fault has
// a duration and the request is not detached, blocks for that time and then removes the fault.
// Returns ok, or interrupted if a signal ended the fault early. Throws Error if the node is
// unreachable or rejects the request.
ExitCode apply_on_node(Host& host, const NodeFaultRequest& request, const Output& output);
// Removes the Raft message faults (see LinkFault) with the given IDs from a node, or all of them if
// `ids` is empty, and returns ok. Throws Error if an ID is unknown or the request fails.
ExitCode clear_on_node(Host& host,
                       const NodeTarget& target,
                       const std::vector<std::string>& ids,
                       const Output& output);
// Implements `chaos clear -dry-run` for a node: prints the HTTP requests that would remove the Raft
// message faults `ids` from `target`, without sending them. Returns ExitCode::ok.
ExitCode dry_run_clear_on_node(const NodeTarget& target,
                               const std::vector<std::string>& ids,
                               const Output& output);
// Prints a node's Raft message faults (see LinkFault) as the JSON that the node returns for `GET
// /chaos`, and returns ok. Throws Error if the request fails.
ExitCode show_node_status(Host& host, const NodeTarget& target, const Output& output);

// Makes a node flip a bit in its copy of the value of `key`, and returns ok. Throws Error if the
// request fails.
ExitCode damage_on_node(Host& host,
                        const NodeTarget& target,
                        const std::string& key,
                        const Output& output);

}  // namespace graftd::chaos
