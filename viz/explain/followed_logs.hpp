#pragma once

#include "viz/diagnosis/finding.hpp"
#include "viz/explain/bursts.hpp"
#include "viz/ingest/event.hpp"
#include "viz/logformat/envelope.hpp"

#include <cstdint>
#include <vector>

namespace graftd::viz::explain {

// Finds problems in the log lines that a running vizor receives from files, containers and log
// collectors. Unlike LogAnalyzer, it names peers as the lines do, by ID or address. Times are in
// microseconds since the Unix epoch. Not thread-safe.
class FollowedLogs {
 public:
  // Records `event`, which has the position `number` in the event log, if it is a log line of
  // another program. graftd nodes report their own metrics instead.
  void add(const ingest::StoredEvent& event, std::uint64_t number);

  // Appends the findings to `findings`. A finding is ongoing if its last line was written less than
  // a minute before `now_us`. New lines can take up to a second to have an effect.
  void append_findings(std::int64_t now_us, std::vector<diagnosis::Finding>& findings) const;

 private:
  BurstCollector collector_;
  logformat::Line line_;  // A member so that its buffers are reused.
  mutable std::vector<diagnosis::Finding> cached_;
  mutable std::int64_t cached_at_us_ = 0;
  mutable bool is_stale_ = false;
};

}  // namespace graftd::viz::explain
