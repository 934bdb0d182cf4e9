#pragma once

#include "core/kv/request.hpp"
#include "net/clients/client_budget.hpp"

#include <boost/intrusive/list_hook.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

// The state of one watch, which WatchSet and WatchFeed share. watch_feed.hpp has the overview.

namespace graftd::service {

class WatchSet;

// An event that any number of watches reference. It may have a `previous` value that a watch did
// not ask for.
using SharedEvent = std::shared_ptr<const kv::WatchEvent>;

// Returns the approximate size of `event` in a response, with or without its previous value.
inline std::size_t event_size(const kv::WatchEvent& event, bool prev_kv) {
  constexpr std::size_t overhead = 64;
  const std::size_t current_bytes = event.current ? event.current->value.size() : 0;
  const std::size_t previous_bytes =
      prev_kv && event.previous ? event.key.size() + event.previous->value.size() : 0;
  return overhead + event.key.size() + current_bytes + previous_bytes;
}

// The settings of one watch.
struct WatchOptions {
  kv::KeyRange range{};
  Revision start_revision{};  // 0 means the next revision.
  bool prev_kv = false;
  bool skips_puts = false;
  bool skips_deletes = false;
  bool allows_fragments = false;  // The client accepts a revision in several responses.
  // The time without events after which the watch reports its progress, or 0 if it never does.
  Duration progress_interval{};
  bool reports_start = false;  // The first progress report is due as soon as the watch is current.
  Revision without_prev_kv{};  // The events of this revision have no previous values.

  // Returns true if the watch reports this kind of event. Does not examine the key.
  bool accepts(const kv::WatchEvent& event) const {
    return !(event.current ? skips_puts : skips_deletes);
  }
};

// The events of a watch from its cursor on, and the first revision that they do not cover.
struct SharedBatch {
  std::vector<SharedEvent> events;
  Revision next_revision;
};

// Lets a WatchCursor be an element of one of its WatchSet's queues.
using WatchQueueHook =
    boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;

// One watch. It holds a position in the MVCC history, but no events.
struct WatchCursor : WatchQueueHook {
  enum class State : std::uint8_t {
    behind,    // The revisions from `next_revision` on have yet to be searched for an event.
    ready,     // There is an event at `next_revision`.
    stalled,   // The feed wakes the watch when its sweep has read `next_revision`.
    indexed,   // The feed wakes the watch at its next event.
    upcoming,  // The feed indexes the watch when it reaches `next_revision`.
    failed,    // The watch has ended with `error`.
  };

  // Returns true if the watch has no events in the revisions that the feed has dispatched.
  bool is_waiting() const { return state == State::indexed || state == State::upcoming; }

  WatchSet* set = nullptr;
  std::int64_t id = 0;       // Unique in the set.
  std::uint64_t serial = 0;  // Unique in the feed, and never reused.
  WatchOptions options;
  State state = State::behind;
  bool starts_in_future = false;  // As of its creation.
  Revision next_revision;         // All earlier events have been delivered.
  Revision reads_alone_at;        // At this cursor, the watch does not wait for the sweep.
  // When the next progress report is due. Unset while it is overdue and waits for the watch to
  // become current.
  std::optional<Instant> progress_at;
  std::unique_ptr<kv::Error> error;
  net::Charge count_charge;
  net::Charge memory_charge;
};

}  // namespace graftd::service
