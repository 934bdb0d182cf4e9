#pragma once

#include "viz/eventlog/cluster_view.hpp"
#include "viz/timeline/timeline.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <string>

namespace graftd::viz::eventlog {

// Returns the cluster state at `now_us` as the JSON object that the web UI displays, with the
// fields "verdict" (health level and one-line summary), "leader", "term", "commit", "nodes",
// "faults", "counters" and "violations". `timeline` supplies the verdict and refines each node's
// liveness. If it is null, as for journal keyframes, the verdict has the level "warn" and an empty
// text.
std::string health_json(const ClusterView& view,
                        std::int64_t now_us,
                        const timeline::Timeline* timeline = nullptr);

// Returns the cluster state at `now_us` (health verdict, leader, nodes, faults, counters and
// violations) as the object that health_json() serializes, for embedding in a larger document.
// `timeline` supplies the verdict; if it is null, the verdict has the level "warn" and no text.
boost::json::object health_object(const ClusterView& view,
                                  std::int64_t now_us,
                                  const timeline::Timeline* timeline);

}  // namespace graftd::viz::eventlog
