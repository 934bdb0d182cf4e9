#pragma once

#include "cmd/logging/log_line.hpp"
#include "core/configuration.hpp"
#include "core/replica/effects.hpp"
#include "core/types.hpp"

#include <map>
#include <string>
#include <vector>

// Parts of what a node tells people (cmd/nodelog/operator_log.hpp).
namespace graftd {

// Returns one log message for each member that differs between the two configurations.
std::map<NodeId, LogMessage> changes_between(const Configuration& before, const Configuration& now);

LogMessage space_message(const SpaceLeft& left);

// "812 ms", "1.5 s", "3 min".
std::string short_text(Duration duration);

// Formats a duration as a log field: "812ms", "1.5s", "3m".
std::string duration_field(Duration duration);

// Formats nodes as a log field: "node0,node1,node2".
std::string nodes_field(const std::vector<NodeId>& nodes);

}  // namespace graftd
