#pragma once

#include "cmd/modelcheck/history.hpp"
#include "cmd/modelcheck/model.hpp"
#include "cmd/modelcheck/report.hpp"
#include "cmd/modelcheck/watch_log.hpp"

#include <map>
#include <string>
#include <vector>

namespace graftd::modelcheck {

// The effect of one revision on the keys under the prefix.
struct Change {
  std::vector<pb::Event> events;  // with prev_kv
  // The request that caused the change. If it is null, as for a lease that ended, the order of the
  // events is unspecified.
  const KvCall* call = nullptr;
};

// The contents of the prefix at every revision up to the horizon. A revision without a Change
// belongs to another client of the store.
class Timeline {
 public:
  explicit Timeline(Rev horizon) : horizon_(horizon) {}

  Timeline(Timeline&&) = default;

  // `revision` must be greater than that of every earlier change.
  void append(Rev revision, Change change);

  State state_at(Rev revision) const;

  const std::map<Rev, Change>& changes() const { return changes_; }

  // Returns the last revision up to which watches on the whole prefix left no gap. Later revisions
  // may contain writes that no client observed, so nothing is compared with the model there.
  Rev horizon() const { return horizon_; }

 private:
  Rev horizon_;
  std::map<Rev, Change> changes_;
  std::map<std::string, std::vector<const pb::Event*>> events_by_key_;  // points into changes_
};

// Replays all writes on the model in revision order. Reports wrong responses to writes, and
// revisions that no request and no lease explains. The result points into `history`.
Timeline build_timeline(const History& history,
                        const std::vector<WatchLog>& watches,
                        Report& report);

}  // namespace graftd::modelcheck
