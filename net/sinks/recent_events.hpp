#pragma once

#include "core/event/event.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>

namespace graftd::sinks {

// The latest events of TraceLevel::summary, which vizor pulls with GET /v1/events. They have no
// values. The buffer knows nothing about its readers, so a slow or absent one costs
// nothing. `node.stat` events have their own limit, because they would soon evict an incident. So
// do the futile elections of a long outage, after the first few.
// Thread-safe.
class RecentEvents {
 public:
  static constexpr std::size_t event_bytes_max = 512 << 10;
  static constexpr std::size_t stat_bytes_max = 1 << 20;

  struct Page {
    std::string lines;           // NDJSON, oldest first.
    std::uint64_t position = 0;  // Pass it to the next read().
  };

  // Keeps `line`, the newline-terminated JSON of `event`, if observers may see that kind of
  // event. Adds "excerpt":true to it, because the sequence numbers have gaps.
  void add(const event::Event& event, std::string_view line);

  // Returns the events after `position`, which is 0 for all. Positions start at the incarnation, so
  // one from before a restart selects all events too. Unless the node `is_open`, which means that
  // it requires no credentials, omits the `node.stat` events from the time when it was.
  Page read(std::uint64_t position, bool is_open) const;

 private:
  struct Line {
    std::uint64_t position = 0;
    std::string text;
  };

  struct Ring {
    std::size_t bytes_max = 0;
    std::size_t bytes = 0;
    std::deque<Line> lines{};
  };

  mutable std::mutex mutex_;
  Ring events_{event_bytes_max};
  Ring routine_{stat_bytes_max};
  Term term_;
  std::size_t election_events_ = 0;  // In term_.
  std::uint64_t position_ = 0;
  std::uint64_t open_until_ = 0;  // The position of the last `node.stat` that has names.
};

}  // namespace graftd::sinks
