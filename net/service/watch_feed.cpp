#include "net/service/watch_feed.hpp"

#include "core/base/ensure.hpp"
#include "net/service/watch_set.hpp"

#include <algorithm>
#include <atomic>
#include <limits>

namespace graftd::service {

namespace {

constexpr Duration feed_poll_timeout = std::chrono::seconds(10);
// Without a leader, the feed polls more often, in order to notice the next loss of a leader.
constexpr Duration leaderless_poll_timeout = std::chrono::milliseconds(500);

// The cost of each kind of work, in the units of SliceScheduler.
constexpr std::int64_t wake_work = 8;
constexpr std::int64_t scanned_events_per_unit = 8;

constexpr std::size_t woken_per_lookup_max = 256;
// A read can occupy the Raft thread for a millisecond or two.
constexpr std::size_t reads_in_flight_max = 4;

// A watch that is fewer revisions than this before the recent events does not wait for the sweep.
constexpr std::uint64_t swept_revisions_min = 64;

std::uint64_t next_feed_id() {
  static std::atomic<std::uint64_t> last_id = 0;
  return ++last_id;
}

}  // namespace

WatchFeed::WatchFeed(auth::Authorizer& authorizer, WatchFeedOptions options)
    : authorizer_(authorizer),
      options_(std::move(options)),
      feed_id_(next_feed_id()),
      scheduler_(scheduler_callbacks()) {
  auth_subscription_ = authorizer_.streams().subscribe([this] { schedule_all(); });
}

void WatchFeed::read_revisions(Revision keep_from, auth::ResponseCallback done) {
  authorizer_.read_changes({.range = {}, .is_continuation = true, .keep_from = keep_from},
                           feed_poll_timeout,
                           std::move(done));
}

void WatchFeed::report_watches(net::Activity& activity) {
  constexpr std::size_t watches_per_second = 10'000;
  ++skipped_reports_;
  if (skipped_reports_ <= watch_count_ / watches_per_second) {
    return;
  }
  skipped_reports_ = 0;
  net::LoadTables tables;
  const Instant now = authorizer_.now();
  for (WatchSet* set : sets_) {
    set->add_load(tables, now);
  }
  activity.set_watches(feed_id_, std::move(tables));
}

// ---- Watches ----

void WatchFeed::update_header(const replica::ClientResponse& response) {
  if (response.revisions.current >= header_.revisions.current) {
    header_.term = response.term;
    header_.revisions = response.revisions;
    header_.cluster_hash = response.cluster_hash;
  }
}

void WatchFeed::start() {
  if (!is_running_) {
    is_running_ = true;
    recent_.start_at(header_.revisions.current.next());
    scheduler_.request_slice();
  }
}

void WatchFeed::park(WatchCursor& watch) {
  ensure(is_running_, "a watch waits only while the feed follows the changes");
  ensure(watch.next_revision >= recent_.end_revision(), "a watch waits only when it has caught up");
  waiting_.add(watch, recent_.dispatched_revision());
}

void WatchFeed::unpark(WatchCursor& watch) {
  if (watch.is_waiting()) {
    waiting_.remove(watch);
  } else if (watch.state == WatchCursor::State::stalled) {
    sweep_.remove(watch);
  }
  watch.state = WatchCursor::State::behind;
}

void WatchFeed::wake(WatchCursor& watch, WatchCursor::State state) {
  watch.set->enqueue(watch, state);
  scheduler_.schedule(*watch.set);
  scheduler_.charge(wake_work);
}

std::optional<SharedBatch> WatchFeed::read(const WatchCursor& watch, std::size_t bytes_max) {
  std::int64_t examined = 0;
  std::optional<SharedBatch> batch;
  if (is_in_window(watch)) {
    batch = sweep_.window()->read(watch, bytes_max, examined);
    scheduler_.charge(wake_work);
  } else if (is_running_) {
    batch = recent_.read(watch, bytes_max, examined);
  }
  scheduler_.charge(examined / scanned_events_per_unit);
  return batch;
}

// ---- The sweep ----

// The replica finds the changes of a single key without scanning the history.
bool WatchFeed::try_stall(WatchCursor& watch) {
  const kv::KeyRange& range = watch.options.range;
  if (!is_running_ ||
      watch.next_revision.value + swept_revisions_min > recent_.start_revision().value ||
      watch.next_revision == watch.reads_alone_at || kv::is_one_key(range)) {
    return false;
  }
  sweep_.add(watch);
  watch.set->enqueue(watch, WatchCursor::State::stalled);
  scheduler_.request_slice();
  return true;
}

// The sweep keeps a window for as long as the sets that it has woken are running.
void WatchFeed::sweep() {
  if (sweep_.window() && scheduler_.has_runnable_tasks()) {
    return;
  }
  const std::optional<kv::WatchRequest> request = sweep_.start_read(recent_.start_revision());
  if (!request) {
    return;
  }
  authorizer_.read_changes(
      *request,
      feed_poll_timeout,
      [weak = weak_from_this(), request](const replica::ClientResponse& result) {
        if (const auto self = weak.lock()) {
          self->update_header(result);
          self->sweep_.on_result(*request, result.body, self->authorizer_.now());
          self->scheduler_.request_slice();
        }
      });
}

void WatchFeed::wake_stalled() {
  while (sweep_.is_waking() && scheduler_.work_left() > SliceScheduler::slice_work / 4) {
    if (WatchCursor* watch = sweep_.wake_next()) {
      wake(*watch, WatchCursor::State::behind);
    }
  }
}

// ---- The long poll ----

void WatchFeed::poll() {
  const bool has_lost_leader = options_.leader_contact() == LeaderContact::lost;
  is_polling_ = true;
  authorizer_.read_changes(kv::WatchRequest{.range = {},
                                            .start_revision = recent_.dispatched_revision(),
                                            .prev_kv = true,
                                            .is_continuation = true,
                                            .require_leader = !has_lost_leader,
                                            .bytes_max = std::numeric_limits<std::uint64_t>::max(),
                                            .feed_id = feed_id_,
                                            .accepts_parts = true,
                                            .resume_at = recent_.resume_at()},
                           has_lost_leader ? leaderless_poll_timeout : feed_poll_timeout,
                           [weak = weak_from_this()](const replica::ClientResponse& result) {
                             if (const auto self = weak.lock()) {
                               self->on_poll_result(result);
                             }
                           });
}

void WatchFeed::on_poll_result(const replica::ClientResponse& result) {
  ensure(is_polling_, "each poll has one result");
  is_polling_ = false;
  update_header(result);
  scheduler_.request_slice();
  const auto* error = std::get_if<kv::Error>(&result.body);
  if (error != nullptr && error->code == kv::ErrorCode::no_quorum) {
    return schedule_all();  // The streams that require a leader end themselves.
  }
  const auto* response = std::get_if<kv::WatchResponse>(&result.body);
  if (response == nullptr || watch_count_ == 0) {
    return stop();
  }
  if (recent_.resume_at() != 0 && response->batch.resume_at == recent_.resume_at()) {
    return;  // The poll has timed out while the member loads a snapshot.
  }
  if (response->batch.events.empty()) {
    encoded_events_.release_unused();
  }
  recent_.append(response->batch);
}

void WatchFeed::stop() {
  is_running_ = false;
  recent_.clear();
  encoded_events_.release_unused();
  for (WatchCursor* watch : waiting_.take_all()) {
    watch->next_revision = std::max(watch->next_revision, recent_.end_revision());
    watch->set->enqueue(*watch, WatchCursor::State::behind);
  }
  schedule_all();
  // A request without a start revision releases the history that the replica keeps for this feed.
  authorizer_.read_changes(
      kv::WatchRequest{.range = {}, .is_continuation = true, .feed_id = feed_id_},
      feed_poll_timeout,
      [](const replica::ClientResponse& /*result*/) {});
}

void WatchFeed::dispatch() {
  if (!is_running_ || is_polling_) {
    return;
  }
  while (const kv::WatchEvent* event = recent_.next_to_dispatch()) {
    if (scheduler_.work_left() < SliceScheduler::slice_work / 2) {
      return;
    }
    if (dispatch_event(*event)) {
      recent_.mark_dispatched();
    }
  }
  for (WatchSet* set : std::exchange(awaiting_dispatch_, {})) {
    scheduler_.schedule(*set);
  }
  poll();
}

bool WatchFeed::dispatch_event(const kv::WatchEvent& event) {
  if (waiting_.index_next(event.revision)) {
    scheduler_.charge(wake_work);
    return false;
  }
  const std::vector<WatchCursor*> matches = waiting_.take_matches(event.key, woken_per_lookup_max);
  scheduler_.charge(1);
  for (WatchCursor* watch : matches) {
    ensure(watch->next_revision <= event.revision, "a watch is not woken for a delivered event");
    watch->next_revision = event.revision;
    // A watch that skips this kind of event searches for its next one, even if it cannot send.
    wake(*watch,
         watch->options.accepts(event) ? WatchCursor::State::ready : WatchCursor::State::behind);
  }
  return matches.size() < woken_per_lookup_max;
}

// ---- Scheduling ----

void WatchFeed::schedule_all() {
  for (WatchSet* set : sets_) {
    scheduler_.schedule(*set);
  }
}

SliceScheduler::Callbacks WatchFeed::scheduler_callbacks() {
  const auto post_slice = [this] {
    authorizer_.post([weak = weak_from_this()] {
      if (const auto self = weak.lock()) {
        self->run_slice();
      }
    });
  };
  const auto set_alarm = [this](Instant time) {
    options_.call_at(time, [weak = weak_from_this(), time] {
      if (const auto self = weak.lock()) {
        self->scheduler_.on_alarm(time);
      }
    });
  };
  return {post_slice, set_alarm};
}

void WatchFeed::run_slice() {
  scheduler_.begin_slice();
  const bool is_freed = recent_.free_dropped();
  dispatch();
  wake_stalled();
  const Instant now = authorizer_.now();
  sweep_.expire_window(now);
  scheduler_.run_tasks(now);
  start_reads();
  sweep();
  if (sweep_.window()) {
    scheduler_.request_slice_at(sweep_.window_expiry());
  }
  scheduler_.end_slice(!is_freed || sweep_.is_waking() || (is_running_ && !is_polling_));
}

void WatchFeed::request_read(const std::shared_ptr<WatchSet>& set) {
  readers_[set->client()].push(set);
  scheduler_.request_slice();
}

void WatchFeed::start_reads() {
  while (reads_in_flight_ < reads_in_flight_max && !readers_.empty()) {
    const std::shared_ptr<WatchSet> set = readers_.pop().lock();
    std::optional<kv::WatchRequest> request = set != nullptr ? set->start_read() : std::nullopt;
    if (!request) {
      continue;
    }
    ++reads_in_flight_;
    authorizer_.read_changes(*std::move(request),
                             feed_poll_timeout,
                             [weak = weak_from_this(), weak_set = std::weak_ptr(set)](
                                 const replica::ClientResponse& result) {
                               if (const auto self = weak.lock()) {
                                 --self->reads_in_flight_;
                                 self->update_header(result);
                                 self->scheduler_.request_slice();
                               }
                               if (const auto reader = weak_set.lock()) {
                                 reader->finish_read(result);
                               }
                             });
  }
}

}  // namespace graftd::service
