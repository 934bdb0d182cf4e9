#pragma once

#include "viz/ingest/event.hpp"

#include <boost/json/object.hpp>

#include <string>

namespace graftd::viz::ingest {

// What a native event says, as one English sentence without a full stop: "node0 commits 5 to 7".
// `details` is its "d". What users and nodes wrote is cut short; a type that is not known is named.
std::string describe_event(const boost::json::object& details, const StoredEvent& event);

}  // namespace graftd::viz::ingest
