#pragma once

#include "cmd/chaos/units.hpp"

#include <boost/json/object.hpp>

#include <optional>
#include <string>
#include <vector>

// What the two families of in-process fault, node_links.hpp and node_clients.hpp, have in common.

namespace graftd::chaos {

// One PUT request to the /chaos routes of a node. A DELETE request to the same path undoes it.
struct Rule {
  std::string path;
  std::string body;
};

// A fault that a node currently applies.
struct ActiveNodeFault {
  std::string id;
  std::string kind;         // The node's word for it, such as "delay" or "clients".
  std::string description;  // For example "delay 200ms between node1 and every peer".
  std::optional<Nanoseconds> time_left;
  std::vector<std::string> rule_paths;
  std::string effect;           // Its counters as text.
  boost::json::object details;  // The same for -json.
};

}  // namespace graftd::chaos
