#pragma once

#include "core/replica/base/effects.hpp"
#include "core/replica/watches/watch_index.hpp"
#include "net/auth/authorizer.hpp"
#include "net/clients/round_robin.hpp"
#include "net/service/encoded_events.hpp"
#include "net/service/history_window.hpp"
#include "net/service/watch_cursor.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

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
// sweep reaches them, which reads the history once for all of them, one HistoryWindow at a time.
// The sweep moves toward the present and then starts again at the oldest stalled cursor, so a watch
// waits for at most one pass. A watch reads alone only where that is cheap (see try_stall()).
//
// The feed works in slices of a few milliseconds, between which the event loop runs, and has at
// most a few reads in flight at the replica. Users take turns for both.
//
// Invariant: a waiting watch has no undelivered event before dispatched_revision().
//
// Not thread-safe: use these classes only on the Authorizer's thread.

namespace graftd::service {

// Calls a function on the current thread at the given time.
using CallAtFunction = std::function<void(Instant, std::function<void()>)>;

// The settings of a WatchFeed.
struct WatchFeedOptions {
  std::function<LeaderContact()> leader_contact;
  CallAtFunction call_at;
};

// Follows the store's changes for the WatchSets of one thread, and schedules their work. Must be
// owned by a shared_ptr.
class WatchFeed : public std::enable_shared_from_this<WatchFeed> {
 public:
  // `authorizer` must outlive the use of this object, but not its destruction.
  WatchFeed(auth::Authorizer& authorizer, WatchFeedOptions options);

  // Reads this member's current and compacted revisions for WatchSet::add(), and keeps the history
  // from `keep_from` on (0 for none) long enough for the new watches to start. Never fails because
  // of overload. `done` receives a kv::WatchResponse without events, or an error.
  void read_revisions(Revision keep_from, auth::ResponseCallback done);

  // Returns the newest response of the replica, without its body, for use in response headers.
  const replica::ClientResponse& header() const { return header_; }

  // Reports the open watches to `activity`. Call it once a second. With very many watches, most
  // calls do nothing, so that the reports take a small share of the thread's time.
  void report_watches(net::Activity& activity);

  const WatchFeedOptions& options() const { return options_; }

  EncodedEvents& encoded_events() { return encoded_events_; }

 private:
  friend class WatchSet;

  using SetQueue = net::RoundRobin<std::string, net::Fifo<std::weak_ptr<WatchSet>>>;

  // ---- Watches ----

  void update_header(const replica::ClientResponse& response);
  void start();
  // Returns the first revision whose events have not all been matched with the waiting watches.
  Revision dispatched_revision() const;
  void park(WatchCursor& watch);
  void add_to_index(WatchCursor& watch);
  void unpark(WatchCursor& watch);
  // Returns about `bytes_max` of the events of `watch`, or nullopt if they must be read from the
  // replica. Never ends within a revision.
  std::optional<SharedBatch> read(const WatchCursor& watch, std::size_t bytes_max);
  std::optional<SharedBatch> read_recent(const WatchCursor& watch, std::size_t bytes_max);

  // ---- The sweep ----

  bool is_in_window(const WatchCursor& watch) const { return window_ && window_->covers(watch); }

  // Makes `watch` wait for the sweep. Returns false if it should read from the replica itself.
  bool try_stall(WatchCursor& watch);
  void sweep();
  void on_window_result(const kv::WatchRequest& request, const replica::ClientResponse& result);
  // Wakes the stalled watches that the latest read has reached, while the slice lasts.
  void wake_stalled();

  // ---- The long poll ----

  void poll();
  void on_poll_result(const replica::ClientResponse& result);
  void drop_later_parts();
  void trim_recent();
  // Frees a bounded number of events that are before start_revision_. Returns true if none remain.
  bool free_dropped();
  // Stops polling, and makes the waiting watches search the history themselves.
  void stop();
  void dispatch();
  // Does a bounded part of the work for `event`. Returns true if none remains.
  bool dispatch_event(const kv::WatchEvent& event);

  // ---- Scheduling ----

  void schedule(WatchSet& set);
  void schedule_all();
  void schedule_at(WatchSet& set, Instant time);
  void cancel_timer(WatchSet& set);
  void request_slice();
  void run_slice();
  void start_reads();
  void arm_timer();
  void request_slice_at(Instant due);

  auth::Authorizer& authorizer_;
  std::shared_ptr<void> auth_subscription_;  // Makes idle watches check their permissions.
  const WatchFeedOptions options_;
  const std::uint64_t feed_id_;  // See kv::WatchRequest::feed_id.
  replica::ClientResponse header_{};
  EncodedEvents encoded_events_;
  // The events with which the loads in progress begin, and the sets that wait for each.
  std::map<EncodedEventId, std::vector<std::weak_ptr<WatchSet>>> loading_;

  std::set<WatchSet*> sets_;
  std::size_t watch_count_ = 0;
  std::size_t skipped_reports_ = 0;
  std::uint64_t last_serial_ = 0;
  replica::WatchIndex index_;
  std::map<std::uint64_t, WatchCursor*> indexed_;                        // By serial.
  std::map<std::pair<Revision, std::uint64_t>, WatchCursor*> upcoming_;  // By cursor and serial.

  bool is_running_ = false;
  bool is_polling_ = false;
  // All events of the revisions from start_revision_ up to, but not including, end_revision_. Older
  // events may precede them until they are freed.
  std::deque<SharedEvent> recent_;
  std::size_t recent_bytes_ = 0;
  // Where the next part of the revision before end_revision_ starts, or 0 if that is complete.
  std::uint64_t resume_at_ = 0;
  Revision start_revision_;
  Revision end_revision_;
  std::size_t undispatched_ = 0;           // The number of such events at the end of recent_.
  std::set<WatchSet*> awaiting_dispatch_;  // Scheduled when dispatched_revision() has advanced.

  std::map<std::pair<Revision, std::uint64_t>, WatchCursor*> stalled_;  // By cursor and serial.
  kv::KeyRange stalled_range_;  // Contains the ranges of all stalled watches.
  bool is_sweeping_ = false;    // The next window is being read.
  Revision pass_end_;           // Where the current pass ends, however fast the store moves on.
  Revision swept_to_;           // The first revision after the latest read of the sweep.
  // While is_waking_, the stalled watches from wake_cursor_ up to swept_to_ have yet to be woken.
  std::pair<Revision, std::uint64_t> wake_cursor_;
  bool is_waking_ = false;
  std::optional<HistoryWindow> window_;  // Unset if that read has failed, or after window_expiry_.
  Instant window_expiry_;

  Instant response_started_at_;  // Of the latest response that could have waited for memory.
  Instant assembly_retried_at_;  // When a set that waited with a large revision last got memory.
  Instant next_cancel_log_at_;

  std::int64_t work_left_ = 0;  // In the current slice, in units of about 0.2 µs.
  bool is_slice_requested_ = false;
  SetQueue runnable_;
  SetQueue readers_;  // The sets that wait to read from the replica.
  std::size_t reads_in_flight_ = 0;
  std::set<std::pair<Instant, WatchSet*>> timers_;
  std::set<Instant> alarms_;  // The pending calls of WatchFeedOptions::call_at.
};

}  // namespace graftd::service
