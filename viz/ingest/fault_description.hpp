#pragma once

#include <boost/json/object.hpp>

#include <string>

namespace graftd::viz::ingest {

// What a fault does, in words that are right when it begins and when it ends: "node2 cut off",
// "messages of node0 50 ms late". `teller` is the node it is done to, where no other is named.
std::string describe_fault(const boost::json::object& details, const std::string& reporter);

}  // namespace graftd::viz::ingest
