#pragma once

#include "net/service/watch_cursor.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace graftd::service {

// The events of consecutive revisions in one key range, indexed by key, so that each of many
// watches finds its own events without examining the others. watch_feed.hpp has the overview.
class HistoryWindow {
 public:
  // `batch` must have all events in `range` from the revision `start` on, in complete revisions.
  HistoryWindow(kv::KeyRange range, Revision start, const kv::WatchBatch& batch);

  // Returns the first revision after the window.
  Revision end() const { return end_; }

  // Returns true if the window has all events of `watch` from its cursor up to end().
  bool covers(const WatchCursor& watch) const;

  // Returns about `bytes_max` of the events of `watch`, never ending within a revision, and adds
  // the number of events that it examined to `examined`. Requires: covers(watch).
  SharedBatch read(const WatchCursor& watch, std::size_t bytes_max, std::int64_t& examined) const;

 private:
  kv::KeyRange range_;
  Revision start_;
  Revision end_;
  std::vector<SharedEvent> events_;    // In the order of delivery.
  std::vector<std::uint32_t> by_key_;  // Indexes into events_.
};

}  // namespace graftd::service
