#pragma once

#include "viz/eventlog/cluster_view.hpp"
#include "viz/timeline/timeline.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <string>

namespace graftd::viz::eventlog {

// The whole state as the page gets it. Whether all is well, and who is there, it says in the words
// of `story`; without one, as in the keyframes of a record, it has the figures alone.
std::string health_json(const ClusterView& view,
                        std::int64_t now_us,
                        const timeline::Timeline* timeline = nullptr);

// Returns the object that state_json() serializes, for embedding in a larger document.
boost::json::object health_object(const ClusterView& view,
                                  std::int64_t now_us,
                                  const timeline::Timeline* timeline);

}  // namespace graftd::viz::eventlog
