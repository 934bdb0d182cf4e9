#pragma once

#include "viz/raft/scenarios/scenario_cluster.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include <cstdint>
#include <set>

// The present state of a scenario as JSON. viz/ui/lessons/types.js describes the shapes.

namespace graftd::lessons {

// Returns one Server for each server. `removed` are those whose removal is committed.
boost::json::array servers_to_json(const scenarios::ScenarioCluster& cluster,
                                   const std::set<NodeId>& removed);
// Returns the "change" of a running server's Entry, such as "add S4", or an empty string.
std::string change_at(const scenarios::ScenarioCluster& cluster, const NodeId& id, Index index);
// Returns a Message. `now` is ScenarioCluster::now().
boost::json::object message_to_json(const scenarios::Packet& packet, Duration now);
// Returns a pair of names for each link that is cut.
boost::json::array cuts_to_json(const scenarios::Network& network);

// Returns a digest of a message's sender, receiver and content. It omits the message's number and
// age, which depend on the order of earlier deliveries.
std::uint32_t digest_of_content(const raft::Message& message);
// Returns a digest of the servers' Raft state without their timers, and of the contents of the
// messages in flight in any order.
std::uint32_t digest_of_state(const scenarios::ScenarioCluster& cluster);

}  // namespace graftd::lessons
