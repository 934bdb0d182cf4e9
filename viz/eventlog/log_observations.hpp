#pragma once

#include "viz/eventlog/cluster_view.hpp"
#include "viz/ingest/event.hpp"
#include "viz/timeline/observation.hpp"

#include <vector>

namespace graftd::viz::eventlog {

// What a log line of another program says for the story, as far as it says more than `before`, the
// view without it: such lines repeat themselves.
std::vector<timeline::Observation> infer_observations(const ingest::StoredEvent& event,
                                                      const ClusterView& view);

}  // namespace graftd::viz::eventlog
