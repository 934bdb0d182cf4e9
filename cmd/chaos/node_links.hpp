#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/units.hpp"
#include "core/host_port.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::chaos {

// A node that was started with -chaos and makes faults on its own links, with no privilege.
struct NodeTarget {
  std::string name;  // may be empty
  HostPort address;  // where it takes requests
};

// A fault between a node and a peer, in netem's words.
struct LinkFault {
  std::string id;
  std::string kind;
  std::string peer = "*";  // every peer
  std::string direction = "both";
  std::string rpc = "any";
  Nanoseconds delay{};
  Nanoseconds jitter{};
  double drop = 0;  // 0 to 1, as all shares
  double duplicate = 0;
  double reorder = 0;
  std::string mode;  // of a partition: drop
  std::optional<Nanoseconds> duration;
  std::optional<std::uint64_t> seed;
};

std::string to_json(const LinkFault& fault);

struct NodeFaultRequest {
  NodeTarget target;
  LinkFault link;
  bool detach = false;
  bool dry_run = false;
  std::string vizor_url;
};

// Throw ChaosError.
ExitCode apply_on_node(Host& host, const NodeFaultRequest& request, const Output& output);
// No ids: all of them.
ExitCode clear_on_node(Host& host,
                       const NodeTarget& target,
                       const std::vector<std::string>& ids,
                       const Output& output);
ExitCode show_node_status(Host& host, const NodeTarget& target, const Output& output);

}  // namespace graftd::chaos
