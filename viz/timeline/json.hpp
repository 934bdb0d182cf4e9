#pragma once

#include "viz/timeline/timeline.hpp"

#include <boost/json/object.hpp>

namespace graftd::viz::timeline {

// Returns the object that to_json() serializes, for embedding in a larger document. The format is
// described in viz/timeline/timeline.hpp.
boost::json::object to_json_object(const Timeline& timeline);

}  // namespace graftd::viz::timeline
