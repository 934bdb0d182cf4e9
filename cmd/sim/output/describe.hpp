#pragma once

#include "core/event/event.hpp"
#include "core/kv/request.hpp"
#include "core/raft/message.hpp"

#include <string>

namespace graftd::sim {

// Things in one line, for people and for scenario files.
std::string describe(const Position& position);  // "4@2": entry 4, of term 2
std::string describe(const Entry& entry);        // "4@2 put a=1"
std::string describe(const Configuration& configuration);
std::string describe(const raft::Message& message);
std::string describe(const kv::Response& response);
// Nothing for events that only repeat a message.
std::string describe(const event::Body& body);
// With node, number and time.
std::string describe(const event::Event& event);

}  // namespace graftd::sim
