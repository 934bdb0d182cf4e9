#include "net/etcd/watches.hpp"

#include "net/etcd/ranges.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <set>

// One Watch stream of the etcd API. Each watch is a cursor into the store's history that polls the
// replica for its next events. A watch has at most one response queued for the client, so a slow
// client costs no memory.

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

constexpr Duration poll_timeout = std::chrono::seconds(10);  // Also the progress_notify interval.
constexpr std::size_t watches_max = 10'000;                  // Per stream.
constexpr std::size_t queued_requests_max = 10'000;          // Per stream; see requests_.
// The watch ID of a response that does not belong to a single watch.
constexpr std::int64_t no_watch = -1;

// The state of one watch.
struct Cursor {
  pb::WatchCreateRequest options;
  kv::KeyRange range;
  Revision next_revision;          // All events before this revision have been queued.
  std::uint64_t poll_id = 0;       // The ID of the pending poll, or 0 if there is none.
  bool is_immediate_poll = false;  // The latest poll returns at once, even without events.
  bool is_created = false;         // The first poll has returned.
  bool has_queued_response = false;
  bool has_events_at_next = false;  // An event at next_revision could not be queued yet.
};

class WatchHandler final : public StreamHandler<pb::WatchRequest, pb::WatchResponse> {
  // Requests are handled one at a time, so that their responses come in the same order, as in etcd.
  void on_request(const pb::WatchRequest& request) override {
    if (requests_.size() >= queued_requests_max) {
      return end_stream(
          {grpc::StatusCode::resource_exhausted,
           "graftd: more than 10000 requests are waiting on this watch stream; read its "
           "responses"});
    }
    requests_.push_back(request);
    start_requests();
  }

  void on_writable() override { deliver(); }

  struct QueuedResponse {
    std::unique_ptr<pb::WatchResponse> response;
    std::int64_t watch_id = no_watch;  // The watch whose events or progress the response carries.
  };

  // A progress request. Its response promises one revision for all watches of the stream, so each
  // of them must reach that revision, and none may pass it, before the response is queued.
  struct Barrier {
    replica::ClientResponse status;  // The status response that fixed the revision.
    std::set<std::int64_t> lagging;  // The watches that have yet to reach the revision.

    Revision revision() const { return status.revisions.current; }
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
        with_status([this](const replica::ClientResponse& status) { start_progress(status); });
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

  // Reads this member's status, which response headers need, and passes it to `callback`.
  template <class Callback>
  void with_status(Callback callback) {
    context().submit(kv::StatusRequest{},
                     if_alive([this, callback](const replica::ClientResponse& result) {
                       callback(result);
                       deliver();
                     }));
  }

  // Queues the response that cancels watch `id`, and finishes the current request. With no_watch,
  // the response rejects a create request.
  void confirm_cancel(std::int64_t id, std::string reason) {
    with_status([this, id, reason = std::move(reason)](const replica::ClientResponse& status) {
      queue_cancel(id, status, reason);
      finish_request();
    });
  }

  // Returns etcd's reason for rejecting the request, or an empty string.
  std::string rejection_reason(const pb::WatchCreateRequest& request,
                               const kv::KeyRange& range) const {
    if (request.start_revision() < 0) {
      return to_grpc_status(kv::Error{kv::ErrorCode::compacted, ""}).message;
    }
    if (range.to && *range.to <= range.from) {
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
    kv::KeyRange range = to_key_range(request.key().empty() ? std::string(1, '\0') : request.key(),
                                      request.range_end());
    if (std::string reason = rejection_reason(request, range); !reason.empty()) {
      return confirm_cancel(no_watch, std::move(reason));
    }
    std::int64_t id = request.watch_id();
    while (id == 0 && cursors_.contains(next_id_)) {
      ++next_id_;
    }
    id = id == 0 ? next_id_++ : id;
    const Revision start{static_cast<std::uint64_t>(request.start_revision())};
    poll(id,
         cursors_[id] = {.options = request, .range = std::move(range), .next_revision = start});
  }

  // ---- progress requests ----

  // As in etcd, there is no response if a watch starts in the future: its client would resume too
  // early.
  void start_progress(const replica::ClientResponse& status) {
    const auto starts_later = [next = status.revisions.current.next()](const auto& entry) {
      return entry.second.next_revision > next;
    };
    if (!std::holds_alternative<kv::StatusResponse>(status.body) || cursors_.empty() ||
        std::ranges::any_of(cursors_, starts_later)) {
      return finish_request();
    }
    barrier_ = Barrier{.status = status, .lagging = {}};
    for (auto& [id, cursor] : cursors_) {
      if (cursor.next_revision <= barrier_->revision()) {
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
    const replica::ClientResponse status = std::exchange(barrier_, std::nullopt)->status;
    if (context().options().has_leader()) {
      queued_.push_back({make_response(no_watch, status)});
    }
    for (auto& [id, cursor] : cursors_) {
      poll(id, cursor);
    }
    finish_request();
  }

  // ---- polling ----

  // Returns the last revision whose events may be queued for this watch now, or 0 if none may.
  Revision revision_limit(const Cursor& cursor) const {
    if (cursor.has_queued_response) {
      return {};
    }
    return barrier_ ? barrier_->revision() : Revision{~std::uint64_t{0}};
  }

  // A watch also polls while it cannot queue events, until it finds one. That moves its cursor past
  // other keys' revisions, so that a compaction cancels it only if it would miss an event.
  void poll(std::int64_t id, Cursor& cursor) {
    if (cursor.has_events_at_next && cursor.next_revision > revision_limit(cursor)) {
      return;
    }
    const bool immediate = !cursor.is_created || (barrier_ && barrier_->lagging.contains(id));
    if (cursor.poll_id != 0 && (cursor.is_immediate_poll || !immediate)) {
      return;
    }
    cursor.poll_id = ++last_poll_id_;
    cursor.is_immediate_poll = immediate;
    kv::WatchRequest request{.range = cursor.range,
                             .start_revision = cursor.next_revision,
                             .prev_kv = cursor.options.prev_kv(),
                             .respond_immediately = immediate,
                             .is_continuation = cursor.is_created};
    context().submit(
        std::move(request),
        poll_timeout,
        if_alive([this, id, poll_id = cursor.poll_id](const replica::ClientResponse& result) {
          on_poll_result(id, poll_id, result);
        }));
  }

  void on_poll_result(std::int64_t id,
                      std::uint64_t poll_id,
                      const replica::ClientResponse& result) {
    const auto found = cursors_.find(id);
    if (found == cursors_.end() || found->second.poll_id != poll_id) {
      return;  // The watch was canceled, or a later poll replaced this one.
    }
    Cursor& cursor = found->second;
    cursor.poll_id = 0;
    const auto* watch = std::get_if<kv::WatchResponse>(&result.body);
    const auto* error = std::get_if<kv::Error>(&result.body);
    const bool is_compacted = error != nullptr && error->code == kv::ErrorCode::compacted;
    const bool cancels_watch_only = error != nullptr && (error->code == kv::ErrorCode::forbidden ||
                                                         error->code == kv::ErrorCode::busy);
    if (watch == nullptr && !is_compacted && !cancels_watch_only) {
      return end_stream(to_grpc_status(result.body));
    }
    const bool is_new = !std::exchange(cursor.is_created, true);
    if (is_new && !cancels_watch_only) {
      queued_.push_back({make_response(id, result)});
      queued_.back().response->set_created(true);
    }
    if (watch != nullptr) {
      queue_events(id, cursor, result, watch->batch);
    } else if (is_compacted) {
      queue_compacted(id, result);
    } else {
      queue_cancel(is_new ? no_watch : id, result, to_grpc_status(*error).message);
    }
    if (barrier_ && (watch == nullptr || cursor.next_revision > barrier_->revision())) {
      barrier_->lagging.erase(id);
    }
    if (watch != nullptr) {
      poll(id, cursor);
    } else {
      cursors_.erase(found);
    }
    is_new ? finish_request() : finish_progress_if_reached();
    deliver();
  }

  // ---- responses ----

  // Queues the events of `batch` up to revision_limit(), or a progress notification if one is due,
  // and advances the cursor. Later events are read again by another poll.
  void queue_events(std::int64_t id,
                    Cursor& cursor,
                    const replica::ClientResponse& result,
                    const kv::WatchBatch& batch) {
    const Revision limit = revision_limit(cursor);
    const auto first_deferred = std::ranges::find_if(
        batch.events, [&](const kv::WatchEvent& event) { return event.revision > limit; });
    cursor.has_events_at_next = first_deferred != batch.events.end();
    cursor.next_revision =
        cursor.has_events_at_next ? first_deferred->revision : batch.next_revision;
    const Revision reached = cursor.next_revision.prev();
    auto response = make_response(id, result, std::min(reached, limit));
    for (auto event = batch.events.begin(); event != first_deferred; ++event) {
      add_event(*response, cursor.options, *event);
    }
    const bool reports_progress =
        cursor.options.progress_notify() && batch.events.empty() && !cursor.is_immediate_poll &&
        reached == result.revisions.current && reached <= limit && context().options().has_leader();
    if (response->events_size() > 0 || reports_progress) {
      cursor.has_queued_response = true;
      queued_.push_back({std::move(response), id});
    }
  }

  void queue_compacted(std::int64_t id, const replica::ClientResponse& result) {
    auto response = make_response(id, result, Revision{});
    response->set_canceled(true);
    response->set_compact_revision(static_cast<std::int64_t>(result.revisions.compacted.value));
    queued_.push_back({std::move(response)});
  }

  void queue_cancel(std::int64_t id,
                    const replica::ClientResponse& result,
                    const std::string& reason) {
    auto response = make_response(id, result);
    response->set_created(id == no_watch);
    response->set_canceled(true);
    response->set_cancel_reason(reason);
    queued_.push_back({std::move(response)});
  }

  static void add_event(pb::WatchResponse& response,
                        const pb::WatchCreateRequest& options,
                        const kv::WatchEvent& source) {
    const auto filter =
        source.current ? pb::WatchCreateRequest::NOPUT : pb::WatchCreateRequest::NODELETE;
    if (std::ranges::find(options.filters(), filter) != options.filters().end()) {
      return;
    }
    pb::Event& event = *response.add_events();
    if (source.current) {
      write_key_value(*event.mutable_kv(), {source.key, *source.current});
    } else {
      event.set_type(pb::Event::DELETE);
      event.mutable_kv()->set_key(source.key);
      event.mutable_kv()->set_mod_revision(static_cast<std::int64_t>(source.revision.value));
    }
    if (source.previous) {
      write_key_value(*event.mutable_prev_kv(), {source.key, *source.previous});
    }
  }

  std::unique_ptr<pb::WatchResponse> make_response(std::int64_t id,
                                                   const replica::ClientResponse& result,
                                                   std::optional<Revision> revision = {}) const {
    auto response = std::make_unique<pb::WatchResponse>();
    context().write_header(*response->mutable_header(), result, revision);
    response->set_watch_id(id);
    return response;
  }

  void end_stream(grpc::Status status) {
    final_status_ = std::move(status);
    deliver();
  }

  // Hands the oldest queued response to the connection, if it is waiting for one.
  void deliver() {
    if (!is_writable() || (queued_.empty() && !final_status_)) {
      return;
    }
    if (queued_.empty()) {
      return finish(*final_status_);
    }
    QueuedResponse first = std::move(queued_.front());
    queued_.pop_front();
    if (const auto found = cursors_.find(first.watch_id); found != cursors_.end()) {
      found->second.has_queued_response = false;
      poll(first.watch_id, found->second);
    }
    send(*first.response);
  }

  std::map<std::int64_t, Cursor> cursors_;  // By watch ID.
  std::int64_t next_id_ = 0;
  std::uint64_t last_poll_id_ = 0;
  std::optional<Barrier> barrier_;
  std::deque<pb::WatchRequest> requests_;  // Requests that wait for the current one to finish.
  bool is_busy_ = false;                   // True while a request is being handled.
  std::deque<QueuedResponse> queued_;
  std::optional<grpc::Status> final_status_;  // Sent after the queued responses.
};

}  // namespace

std::shared_ptr<Handler> make_watch_handler() { return std::make_shared<WatchHandler>(); }

}  // namespace graftd::etcd
