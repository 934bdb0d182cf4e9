#pragma once

#include "viz/eventlog/cluster_view.hpp"
#include "viz/ingest/event.hpp"
#include "viz/timeline/observation.hpp"

#include <vector>

namespace graftd::viz::eventlog {

// Converts a log line of another Raft implementation, parsed as `event`, into observations for the
// incident timeline, such as a start, a role change or a vote. Such logs repeat themselves, so only
// the differences from `view`, which must not have applied `event` yet, are returned. The result is
// empty if nothing changed or the line is not from a cluster member.
std::vector<timeline::Observation> infer_observations(const ingest::StoredEvent& event,
                                                      const ClusterView& view);

}  // namespace graftd::viz::eventlog
