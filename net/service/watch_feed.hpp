#pragma once

#include "core/replica/base/client_response.hpp"
#include "net/auth/authorizer.hpp"
#include "net/clients/round_robin.hpp"
#include "net/service/encoded_events.hpp"
#include "net/service/history_sweep.hpp"
#include "net/service/recent_events.hpp"
#include "net/service/slice_scheduler.hpp"
#include "net/service/waiting_watches.hpp"
#include "net/service/watch_cursor.hpp"
#include "net/service/watch_tracer.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

// Serves the watches of all APIs on one thread.
//
// The replica does not know the clients' watches. While a thread has any, its WatchFeed follows all
// changes with a single long poll, and looks up each changed key in an index of the watches that
// are waiting. An idle watch therefore costs no time, the Raft thread does the same work for one
// watch as for 100,000, and canceling a watch needs no request.
//
// A watch is a cursor (watch_cursor.hpp) in the WatchSet of its stream (watch_set.hpp). A matching
// event only marks the watch as ready. The events are read when the stream can send them: from the
// feed's recent events, or from the replica if the cursor is older. A client that does not read
// thus holds nothing but cursors. Each event is encoded once per format (encoded_events.hpp).
//
// After a restart, thousands of watches resume from old revisions. They stall until the feed's
// HistorySweep reaches them. A watch reads alone only where that is cheap (see try_stall()).
//
// The feed works in the slices of a SliceScheduler, and has at most a few reads in flight at the
// replica. Users take turns for both.
//
// Invariant: a waiting watch has no undelivered event before RecentEvents::dispatched_revision().
//
// Not thread-safe: use these classes only on the Authorizer's thread.

namespace graftd::service {

class OutputEncoder;

// Calls a function on the current thread at the given time.
using CallAtFunction = std::function<void(Instant, std::function<void()>)>;

// The settings of a WatchFeed.
struct WatchFeedOptions {
  std::function<LeaderContact()> leader_contact;
  CallAtFunction call_at;
  TraceFunction trace{};  // Empty unless the node records the full trace.
};

// Follows the store's changes for the WatchSets of one thread, and schedules their work. Must be
// owned by a shared_ptr.
class WatchFeed : public std::enable_shared_from_this<WatchFeed> {
 public:
  // `authorizer` must outlive the use of this object, but not its destruction.
  WatchFeed(auth::Authorizer& authorizer, WatchFeedOptions options);

  // Reads this member's current and compacted revisions for WatchSet::try_add(), and keeps the
  // history from `keep_from` on (0 for none) long enough for the new watches to start. Never fails
  // because of overload. `done` receives a kv::WatchResponse without events, or an error.
  void read_revisions(Revision keep_from, auth::ResponseCallback done);

  // Returns the newest response of the replica, without its body, for use in response headers.
  const replica::ClientResponse& header() const { return header_; }

  // Reports the open watches to `activity`. Call it once a second. With very many watches, most
  // calls do nothing, so that the reports take a small share of the thread's time.
  void report_watches(net::Activity& activity);

  const WatchFeedOptions& options() const { return options_; }

  EncodedEvents& encoded_events() { return encoded_events_; }

 private:
  friend class OutputEncoder;
  friend class WatchSet;

  // ---- Watches ----

  void update_header(const replica::ClientResponse& response);
  void start();
  void park(WatchCursor& watch);
  void unpark(WatchCursor& watch);
  // Hands a watch that the feed no longer holds back to its set.
  void wake(WatchCursor& watch, WatchCursor::State state);
  // Returns about `bytes_max` of the events of `watch`, or nullopt if they must be read from the
  // replica. Never ends within a revision.
  std::optional<SharedBatch> read(const WatchCursor& watch, std::size_t bytes_max);

  // ---- The sweep ----

  bool is_in_window(const WatchCursor& watch) const {
    return sweep_.window() && sweep_.window()->covers(watch);
  }

  // Makes `watch` wait for the sweep. Returns false if it should read from the replica itself.
  bool try_stall(WatchCursor& watch);
  void sweep();
  // Wakes the stalled watches that the latest read has reached, while the slice lasts.
  void wake_stalled();

  // ---- The long poll ----

  void poll();
  void on_poll_result(const replica::ClientResponse& result);
  // Stops polling, and makes the waiting watches search the history themselves.
  void stop();
  void dispatch();
  // Does a bounded part of the work for `event`. Returns true if none remains.
  bool dispatch_event(const kv::WatchEvent& event);

  // ---- Scheduling ----

  void schedule_all();
  SliceScheduler::Callbacks scheduler_callbacks();
  void run_slice();
  // Calls WatchSet::start_read() when it is the turn of `set`.
  void request_read(const std::shared_ptr<WatchSet>& set);
  void start_reads();

  auth::Authorizer& authorizer_;
  std::shared_ptr<void> auth_subscription_;  // Makes idle watches check their permissions.
  const WatchFeedOptions options_;
  const std::uint64_t feed_id_;  // See kv::WatchRequest::feed_id.
  SliceScheduler scheduler_;
  replica::ClientResponse header_{};

  bool is_running_ = false;
  bool is_polling_ = false;
  RecentEvents recent_;
  WaitingWatches waiting_;
  HistorySweep sweep_;

  std::set<WatchSet*> sets_;
  std::set<WatchSet*> awaiting_dispatch_;  // Scheduled when the recent events are dispatched.
  std::size_t watch_count_ = 0;
  std::size_t skipped_reports_ = 0;
  std::uint64_t last_serial_ = 0;
  net::RoundRobin<std::string, net::Fifo<std::weak_ptr<WatchSet>>> readers_;
  std::size_t reads_in_flight_ = 0;

  // The encoded events that all watch sets share.
  EncodedEvents encoded_events_;
  // The events with which the loads in progress begin, and the encoders that wait for each.
  std::map<EncodedEventId, std::vector<std::weak_ptr<OutputEncoder>>> loading_;
  Instant assembly_retried_at_;  // When a set that waited with a large revision last got memory.
  Instant next_cancel_log_at_;
};

}  // namespace graftd::service
