#include "net/etcd/watches.hpp"

#include "net/etcd/ranges.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <set>

// One Watch stream of the etcd API. Each watch is a cursor into the store's history that polls the
// replica for its next events. A watch has at most one response queued for the client, so a slow
// client costs no memory.

namespace graftd {

namespace pb = etcdserverpb;

namespace {

constexpr Duration poll_timeout = std::chrono::seconds(10);  // also the interval of progress_notify
constexpr std::size_t watches_max = 10'000;                  // per stream
constexpr std::size_t requests_max = 10'000;                 // that wait for earlier ones
constexpr std::int64_t no_watch = -1;

struct Cursor {
  pb::WatchCreateRequest options;
  KeyRange keys;
  Revision next;           // all events before it have been queued
  std::uint64_t poll = 0;  // the number of the poll whose answer is awaited; 0 if there is none
  bool polls_at_once = false;
  bool is_created = false;
  bool has_queued_response = false;
  bool has_events_at_next = false;  // which could not be queued yet
};

class WatchHandler final : public StreamHandler<pb::WatchRequest, pb::WatchResponse> {
  // Requests are handled one at a time, so that their responses come in the same order, as in etcd.
  void on_request(const pb::WatchRequest& request) override {
    if (requests_.size() >= requests_max) {
      return end({GrpcCode::resource_exhausted,
                  "graftd: more than 10000 requests are waiting on this watch stream; read its "
                  "responses"});
    }
    requests_.push_back(request);
    start_requests();
  }

  void on_writable() override { deliver(); }

  struct Queued {
    std::unique_ptr<pb::WatchResponse> response;
    std::int64_t watch = no_watch;  // whose events or progress it carries
  };

  // A progress request. Its response promises one revision for all watches of the stream, so each
  // of them must reach that revision, and none may pass it, before the response is queued.
  struct Barrier {
    Answer status;                   // has the revision
    std::set<std::int64_t> lagging;  // watches that have yet to reach it

    Revision revision() const { return status.revisions.revision; }
  };

  // ---- requests ----

  void start_requests() {
    while (!is_busy_ && !requests_.empty()) {
      is_busy_ = true;
      const pb::WatchRequest request = std::move(requests_.front());
      requests_.pop_front();
      if (request.has_create_request()) {
        create(request.create_request());
      } else if (request.has_progress_request()) {
        with_status([this](const Answer& status) { start_progress(status); });
      } else if (request.has_cancel_request() &&
                 cursors_.erase(request.cancel_request().watch_id()) > 0) {
        confirm_cancel(request.cancel_request().watch_id(), "");
      } else {
        is_busy_ = false;
      }
    }
  }

  void finish_request() {
    is_busy_ = false;
    start_requests();
  }

  template <class Use>
  void with_status(Use use) {
    store().ask(StatusRequest{}, if_alive([this, use](const Answer& answer) {
                  use(answer);
                  deliver();
                }));
  }

  // With no_watch, rejects a create request.
  void confirm_cancel(std::int64_t id, std::string reason) {
    with_status([this, id, reason = std::move(reason)](const Answer& status) {
      queue_cancel(id, status, reason);
      finish_request();
    });
  }

  // Returns etcd's reason for rejecting the request, or an empty string.
  std::string rejection_of(const pb::WatchCreateRequest& request, const KeyRange& keys) const {
    if (request.start_revision() < 0) {
      return status_of(Refused{ErrorCode::compacted, ""}).message;
    }
    if (keys.to && *keys.to <= keys.from) {
      return "mvcc: watcher range is empty";
    }
    if (request.watch_id() != 0 && cursors_.contains(request.watch_id())) {
      return "mvcc: duplicate watch ID provided on the WatchStream";
    }
    if (request.watch_id() == no_watch) {
      return "graftd: the watch ID -1 is reserved; choose another one";
    }
    return cursors_.size() >= watches_max
               ? "graftd: a stream has at most 10000 watches; open another stream"
               : "";
  }

  void create(const pb::WatchCreateRequest& request) {
    KeyRange keys = etcd_range(request.key().empty() ? std::string(1, '\0') : request.key(),
                               request.range_end());
    if (std::string reason = rejection_of(request, keys); !reason.empty()) {
      return confirm_cancel(no_watch, std::move(reason));
    }
    std::int64_t id = request.watch_id();
    while (id == 0 && cursors_.contains(next_id_)) {
      ++next_id_;
    }
    id = id == 0 ? next_id_++ : id;
    const Revision start{static_cast<std::uint64_t>(request.start_revision())};
    poll(id, cursors_[id] = {.options = request, .keys = std::move(keys), .next = start});
  }

  // ---- progress requests ----

  // As in etcd, there is no response if a watch starts in the future: its client would resume too
  // early.
  void start_progress(const Answer& status) {
    const auto starts_later = [next = status.revisions.revision.next()](const auto& entry) {
      return entry.second.next > next;
    };
    if (!std::holds_alternative<StatusReport>(status.outcome) || cursors_.empty() ||
        std::ranges::any_of(cursors_, starts_later)) {
      return finish_request();
    }
    barrier_ = Barrier{.status = status, .lagging = {}};
    for (auto& [id, cursor] : cursors_) {
      if (cursor.next <= barrier_->revision()) {
        barrier_->lagging.insert(id);
        poll(id, cursor);
      }
    }
    finish_progress_if_reached();
  }

  void finish_progress_if_reached() {
    if (!barrier_ || !barrier_->lagging.empty()) {
      return;
    }
    const Answer status = std::exchange(barrier_, std::nullopt)->status;
    if (store().options().has_leader()) {
      queued_.push_back({response_for(no_watch, status)});
    }
    for (auto& [id, cursor] : cursors_) {
      poll(id, cursor);
    }
    finish_request();
  }

  // ---- polling ----

  // The last revision whose events may be queued for this watch now.
  Revision limit_of(const Cursor& cursor) const {
    if (cursor.has_queued_response) {
      return {};
    }
    return barrier_ ? barrier_->revision() : Revision{~std::uint64_t{0}};
  }

  // A watch also polls while it cannot queue events, until it finds one. That moves its cursor past
  // other keys' revisions, so that a compaction cancels it only if it would miss an event.
  void poll(std::int64_t id, Cursor& cursor) {
    if (cursor.has_events_at_next && cursor.next > limit_of(cursor)) {
      return;
    }
    const bool at_once = !cursor.is_created || (barrier_ && barrier_->lagging.contains(id));
    if (cursor.poll != 0 && (cursor.polls_at_once || !at_once)) {
      return;
    }
    cursor.poll = ++polls_;
    cursor.polls_at_once = at_once;
    WatchRequest request{.keys = cursor.keys,
                         .from = cursor.next,
                         .with_before = cursor.options.prev_kv(),
                         .at_once = at_once,
                         .continues = cursor.is_created};
    store().ask(std::move(request),
                poll_timeout,
                if_alive([this, id, number = cursor.poll](const Answer& answer) {
                  take_poll(id, number, answer);
                }));
  }

  void take_poll(std::int64_t id, std::uint64_t number, const Answer& answer) {
    const auto found = cursors_.find(id);
    if (found == cursors_.end() || found->second.poll != number) {
      return;  // canceled, or replaced by a later poll
    }
    Cursor& cursor = found->second;
    cursor.poll = 0;
    const auto* watched = std::get_if<Watched>(&answer.outcome);
    const auto* refused = std::get_if<Refused>(&answer.outcome);
    const bool is_compacted = refused != nullptr && refused->code == ErrorCode::compacted;
    const bool fails_alone = refused != nullptr && (refused->code == ErrorCode::forbidden ||
                                                    refused->code == ErrorCode::busy);
    if (watched == nullptr && !is_compacted && !fails_alone) {
      return end(status_of(answer.outcome));
    }
    const bool is_new = !std::exchange(cursor.is_created, true);
    if (is_new && !fails_alone) {
      queued_.push_back({response_for(id, answer)});
      queued_.back().response->set_created(true);
    }
    if (watched != nullptr) {
      queue_events(id, cursor, answer, watched->told);
    } else if (is_compacted) {
      queue_compacted(id, answer);
    } else {
      queue_cancel(is_new ? no_watch : id, answer, status_of(*refused).message);
    }
    if (barrier_ && (watched == nullptr || cursor.next > barrier_->revision())) {
      barrier_->lagging.erase(id);
    }
    if (watched != nullptr) {
      poll(id, cursor);
    } else {
      cursors_.erase(found);
    }
    is_new ? finish_request() : finish_progress_if_reached();
    deliver();
  }

  // ---- responses ----

  void queue_events(std::int64_t id, Cursor& cursor, const Answer& answer, const KeyEvents& batch) {
    const Revision limit = limit_of(cursor);
    const auto held =
        std::ranges::find_if(batch.events, [&](const KeyEvent& event) { return event.at > limit; });
    cursor.has_events_at_next = held != batch.events.end();
    cursor.next = cursor.has_events_at_next ? held->at : batch.next;
    const Revision reached = cursor.next.prev();
    auto response = response_for(id, answer, std::min(reached, limit));
    for (auto event = batch.events.begin(); event != held; ++event) {
      add_event(*response, cursor.options, *event);
    }
    const bool reports_progress = cursor.options.progress_notify() && batch.events.empty() &&
                                  !cursor.polls_at_once && reached == answer.revisions.revision &&
                                  reached <= limit && store().options().has_leader();
    if (response->events_size() > 0 || reports_progress) {
      cursor.has_queued_response = true;
      queued_.push_back({std::move(response), id});
    }
  }

  void queue_compacted(std::int64_t id, const Answer& answer) {
    auto response = response_for(id, answer, Revision{});
    response->set_canceled(true);
    response->set_compact_revision(static_cast<std::int64_t>(answer.revisions.compacted.value));
    queued_.push_back({std::move(response)});
  }

  void queue_cancel(std::int64_t id, const Answer& answer, const std::string& reason) {
    auto response = response_for(id, answer);
    response->set_created(id == no_watch);
    response->set_canceled(true);
    response->set_cancel_reason(reason);
    queued_.push_back({std::move(response)});
  }

  static void add_event(pb::WatchResponse& response,
                        const pb::WatchCreateRequest& options,
                        const KeyEvent& source) {
    const auto filter =
        source.now ? pb::WatchCreateRequest::NOPUT : pb::WatchCreateRequest::NODELETE;
    if (std::ranges::find(options.filters(), filter) != options.filters().end()) {
      return;
    }
    pb::Event& event = *response.add_events();
    if (source.now) {
      write_key_value(*event.mutable_kv(), {source.key, *source.now});
    } else {
      event.set_type(pb::Event::DELETE);
      event.mutable_kv()->set_key(source.key);
      event.mutable_kv()->set_mod_revision(static_cast<std::int64_t>(source.at.value));
    }
    if (source.before) {
      write_key_value(*event.mutable_prev_kv(), {source.key, *source.before});
    }
  }

  std::unique_ptr<pb::WatchResponse> response_for(std::int64_t id,
                                                  const Answer& answer,
                                                  std::optional<Revision> revision = {}) const {
    auto response = std::make_unique<pb::WatchResponse>();
    store().write_header(*response->mutable_header(), answer, revision);
    response->set_watch_id(id);
    return response;
  }

  void end(GrpcStatus status) {
    ended_ = std::move(status);
    deliver();
  }

  // Hands the oldest queued response to the connection, if it is waiting for one.
  void deliver() {
    if (!is_writable() || (queued_.empty() && !ended_)) {
      return;
    }
    if (queued_.empty()) {
      return finish(*ended_);
    }
    Queued first = std::move(queued_.front());
    queued_.pop_front();
    if (const auto found = cursors_.find(first.watch); found != cursors_.end()) {
      found->second.has_queued_response = false;
      poll(first.watch, found->second);
    }
    send(*first.response);
  }

  std::map<std::int64_t, Cursor> cursors_;
  std::int64_t next_id_ = 0;
  std::uint64_t polls_ = 0;
  std::optional<Barrier> barrier_;
  std::deque<pb::WatchRequest> requests_;
  bool is_busy_ = false;  // with the request before those
  std::deque<Queued> queued_;
  std::optional<GrpcStatus> ended_;  // Sent after the queued responses.
};

}  // namespace

std::shared_ptr<EtcdHandler> make_watch_handler() { return std::make_shared<WatchHandler>(); }

}  // namespace graftd
