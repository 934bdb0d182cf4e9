#include "net/etcd/watches.hpp"

#include "net/etcd/ranges.hpp"
#include "net/etcd/shared_response.hpp"
#include "net/service/watch_set.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <expected>
#include <list>

// One Watch stream of the etcd API. Its watches are cursors in a WatchSet, whose events are read
// only when the stream can send them (net/service/watch_feed.hpp).
//
// Requests are executed in batches and in order, so that their responses come in the same order, as
// in etcd. One read of the member's revision serves a whole batch.

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

// The stream's requests are paused while this many wait, and are not executed while this many
// responses wait.
constexpr std::size_t queued_max = 256;
// The memory of a waiting request without its range, or of the response to it.
constexpr std::size_t queued_overhead = 640;
// The size of a fragment, unless one event is larger or the request limit is lower.
constexpr std::size_t fragment_bytes_max = 3 << 19;
// The watch ID of a response that does not belong to a single watch.
constexpr std::int64_t no_watch = -1;

constexpr SharedField events_field{pb::WatchResponse::kEventsFieldNumber, "events", true};

template <WireFormat Format, bool WithStamp = false>
std::string encode_event(const kv::WatchEvent& source) {
  pb::Event event;
  if (source.current) {
    write_key_value(*event.mutable_kv(), {source.key.str(), *source.current});
  } else {
    event.set_type(pb::Event::DELETE);
    event.mutable_kv()->set_key(source.key.str());
    event.mutable_kv()->set_mod_revision(static_cast<std::int64_t>(source.revision.value));
  }
  if (source.previous) {
    write_key_value(*event.mutable_prev_kv(), {source.key.str(), *source.previous});
  }
  if (WithStamp && source.stamp.is_known()) {
    pb::Stamp& stamp = *event.mutable_stamp();
    stamp.set_time_us(source.stamp.time.time_since_epoch().count());
    if (const SharedAuthor& author = source.stamp.author) {
      stamp.set_has_author(true);
      stamp.set_user(author->user);
      stamp.set_address(author->address);
      stamp.set_is_lease_expiry(author->is_lease_expiry);
    }
  }
  return encode_field(events_field, Format, event);
}

service::WatchOptions to_watch_options(const pb::WatchCreateRequest& request,
                                       Duration progress_interval) {
  const auto has_filter = [&](pb::WatchCreateRequest::FilterType filter) {
    return std::ranges::contains(request.filters(), filter);
  };
  const std::string key = request.key().empty() ? std::string(1, '\0') : request.key();
  return {.range = to_key_range(key, request.range_end()),
          .start_revision = {static_cast<std::uint64_t>(request.start_revision())},
          .prev_kv = request.prev_kv(),
          .skips_puts = has_filter(pb::WatchCreateRequest::NOPUT),
          .skips_deletes = has_filter(pb::WatchCreateRequest::NODELETE),
          .allows_fragments = request.fragment(),
          .progress_interval = request.progress_notify() ? progress_interval : Duration{}};
}

class WatchHandler final : public StreamHandler<pb::WatchRequest, pb::WatchResponse> {
 public:
  ~WatchHandler() override {
    if (watches_ != nullptr && end_status()) {
      watches_->trace_failure(end_status()->message);
    }
  }

 private:
  // A request, reduced to what its execution needs.
  struct QueuedRequest {
    pb::WatchRequest::RequestUnionCase kind = pb::WatchRequest::REQUEST_UNION_NOT_SET;
    std::int64_t watch_id = 0;
    service::WatchOptions options{};
    std::expected<void, std::string> validity{};  // The error is why the watch cannot be created.
    net::Charge charge{};
  };

  // A response without events.
  struct QueuedResponse {
    pb::WatchResponse message;
    net::Charge charge;
  };

  // The events of one watch, of which the first `encoded` are in `response` or in earlier
  // fragments.
  struct Sending {
    service::WatchOutput output;
    SharedResponse response;  // What has been encoded but not sent.
    std::size_t encoded = 0;
    net::Charge charge{};
    std::size_t response_bytes = 0;
  };

  void on_request(const pb::WatchRequest& request) override {
    if (watches_ == nullptr) {
      watches_ = context().make_watch_set(account(), while_alive([this] { return step(); }));
    }
    QueuedRequest queued{.kind = request.request_union_case(),
                         .watch_id = request.cancel_request().watch_id()};
    if (request.has_create_request()) {
      queued.watch_id = request.create_request().watch_id();
      wants_stamps_ = wants_stamps_ || request.create_request().stamps();
      service::WatchOptions options =
          to_watch_options(request.create_request(), context().options().watch_progress_interval);
      queued.validity = validate_create(request.create_request(), options.range);
      if (queued.validity) {
        queued.options = std::move(options);
      }
    }
    const kv::KeyRange& range = queued.options.range;
    queued.charge = account().charge(
        net::Resource::memory,
        queued_overhead + range.from.capacity() + (range.to ? range.to->capacity() : 0));
    requests_.push_back(std::move(queued));
    if (requests_.size() >= queued_max) {
      pause_requests();
    }
    if (!is_reading_revisions_) {
      watches_->run();
    }
  }

  void on_writable() override {
    if (watches_ != nullptr) {
      watches_->run();
    }
  }

  void on_requests_done() override { on_writable(); }

  // Starts waiting requests, and sends at most one response. Returns true if more may follow.
  bool step() {
    start_requests();
    if (!is_writable() || awaits_verdict_) {
      return false;
    }
    if (const std::optional<kv::Error>& error = watches_->load_error()) {
      finish(to_grpc_status(*error));
      return false;
    }
    if (sending_) {
      return send_events();
    }
    if (!responses_.empty()) {
      const QueuedResponse first = std::move(responses_.front());
      responses_.pop_front();
      send(first.message);
      return true;
    }
    if (final_status_) {
      finish(*final_status_);
      return false;
    }
    if (std::optional<service::WatchOutput> output = watches_->next(choose_encoder())) {
      on_watch_output(*std::move(output));
      return true;
    }
    if (is_half_closed() && watches_->empty() && requests_.empty()) {
      // A client without access must not keep a stream on which nothing more can happen.
      if (const auth::AuthOutcome allowed = client().require_route_access(); !allowed) {
        finish(denial_status(client(), allowed.error()));
        return false;
      }
    }
    return finish_progress();
  }

  // ---- requests ----

  // Fails with the reason for rejecting the request.
  static std::expected<void, std::string> validate_create(const pb::WatchCreateRequest& request,
                                                          const kv::KeyRange& range) {
    if (request.start_revision() < 0) {
      return std::unexpected(to_grpc_status(kv::Error{kv::ErrorCode::compacted, ""}).message);
    }
    if (range.to && *range.to <= range.from) {
      return std::unexpected("mvcc: watcher range is empty");
    }
    if (request.watch_id() == no_watch) {
      return std::unexpected("graftd: the watch ID -1 is reserved; choose another one");
    }
    return {};
  }

  // Only the requests that have already arrived may use the revision that is read now.
  void start_requests() {
    if (is_reading_revisions_ || progress_revision_ || final_status_ || requests_.empty() ||
        responses_.size() >= queued_max) {
      return;
    }
    is_reading_revisions_ = true;
    const std::size_t count = requests_.size();
    if (context().disturbs_watches()) {
      hold_new_watches(count);
    } else {
      read_revisions(count);
    }
  }

  // Lets an injected fault hold the watches among the first `count` requests, all at the same time.
  void hold_new_watches(std::size_t count) {
    const auto held = std::make_shared<std::size_t>(0);
    for (const QueuedRequest& request : requests_) {
      // Otherwise a client could cause a compaction with a watch that is then denied.
      if (request.kind == pb::WatchRequest::kCreateRequest && request.validity &&
          client().require_watch_access(request.options.range)) {
        ++*held;
        context().ask_fault(NewWatch{request.options.range, request.options.start_revision},
                            if_alive([this, held, count](Verdict /*verdict*/) {
                              if (--*held == 0) {
                                read_revisions(count);
                              }
                            }));
      }
    }
    if (*held == 0) {
      read_revisions(count);
    }
  }

  void read_revisions(std::size_t count) {
    Revision oldest_start;
    for (const QueuedRequest& request : requests_) {
      const Revision start = request.options.start_revision;
      if (start != Revision{} && (oldest_start == Revision{} || start < oldest_start)) {
        oldest_start = start;
      }
    }
    auto execute = if_alive(
        [this, count](const replica::ClientResponse& state) { execute_requests(count, state); });
    // A client without access neither learns the revision nor causes work in the replica.
    if (const auth::AuthOutcome allowed = client().require_route_access(); !allowed) {
      context().authorizer().post_error(allowed.error(), std::move(execute));
    } else {
      context().watch_feed()->read_revisions(oldest_start, std::move(execute));
    }
  }

  void execute_requests(std::size_t count, const replica::ClientResponse& state) {
    const auto* error = std::get_if<kv::Error>(&state.body);
    const bool is_denied = error != nullptr && is_denial(*error);
    if (!is_denied && !std::holds_alternative<kv::WatchResponse>(state.body)) {
      final_status_ = to_grpc_status(state.body);
    }
    for (; count > 0 && !progress_revision_ && !final_status_; --count) {
      QueuedRequest request = std::move(requests_.front());
      requests_.pop_front();
      if (request.kind == pb::WatchRequest::kCreateRequest) {
        if (is_denied) {
          end_watch(no_watch, *error, state);
        } else {
          create(std::move(request), state);
        }
      } else if (request.kind == pb::WatchRequest::kProgressRequest && !is_denied) {
        start_progress(state.revisions.current);
      } else if (request.kind == pb::WatchRequest::kCancelRequest &&
                 watches_->remove(request.watch_id)) {
        queue_cancel(request.watch_id, state, "");
      }
    }
    if (requests_.size() < queued_max) {
      resume_requests();
    }
    is_reading_revisions_ = false;
    watches_->run();
  }

  void create(QueuedRequest request, const replica::ClientResponse& state) {
    std::int64_t id = request.watch_id;
    if (request.validity && id != 0 && watches_->contains(id)) {
      request.validity = std::unexpected("mvcc: duplicate watch ID provided on the WatchStream");
    }
    if (!request.validity) {
      return queue_cancel(no_watch, state, request.validity.error());
    }
    while (id == 0 && watches_->contains(next_id_)) {
      ++next_id_;
    }
    if (id == 0) {
      id = next_id_;
      ++next_id_;
    }
    // The values that the compacted revision replaced may still be in memory, but etcd has none.
    request.options.without_prev_kv = state.revisions.compacted;
    const auto added = watches_->try_add(id, std::move(request.options), state);
    const bool is_created = added || added.error().code == kv::ErrorCode::compacted;
    if (is_created) {
      queue_response(id, state).set_created(true);
    }
    if (!added) {
      end_watch(is_created ? id : no_watch, added.error(), state);
    }
  }

  // ---- progress requests ----

  // The response promises one revision for all watches of the stream, so each of them must reach
  // that revision, and none may pass it, before the response is queued. As in etcd, there is no
  // response if a watch starts in the future: its client would resume too early.
  void start_progress(Revision current) {
    if (!watches_->empty() && !watches_->has_watch_starting_after(current)) {
      progress_revision_ = current;
      watches_->set_barrier(current);
    }
  }

  bool has_leader() const {
    return context().member_service().leader_contact() == LeaderContact::present;
  }

  // Returns true if a progress request has been completed.
  bool finish_progress() {
    if (!progress_revision_ || !watches_->try_pass_barrier()) {
      return false;
    }
    const std::optional<Revision> revision = std::exchange(progress_revision_, std::nullopt);
    if (has_leader()) {
      queue_response(no_watch, latest_state(), revision);
    }
    return true;
  }

  // ---- responses ----

  void on_watch_output(service::WatchOutput output) {
    if (output.error) {
      watches_->remove(output.id);
      return end_watch(output.id, *output.error, latest_state());
    }
    if (output.events.empty()) {
      if (!output.is_before_start && has_leader()) {
        send(make_response(output.id, latest_state(), output.revision));
      }
      return;
    }
    sending_ = Sending{std::move(output), {events_field, wire_format()}};
    if (context().disturbs_watches()) {
      await_verdict(*sending_->output.events.front());
    } else {
      send_events();
    }
  }

  // Lets an injected fault break the stream in place of the events that begin with `first`.
  void await_verdict(const kv::WatchEvent& first) {
    awaits_verdict_ = true;
    context().ask_fault(StreamEvent{first.key.str(), first.revision},
                        if_alive([this](Verdict verdict) {
                          if (verdict == Verdict::break_stream) {
                            return finish(broken_stream_error());
                          }
                          awaits_verdict_ = false;
                          watches_->run();
                        }));
  }

  // Sends the events in sending_, or their next fragment. Clients join consecutive fragments, so no
  // other response may come between them. Returns false if the next event waits for the disk.
  bool send_events() {
    constexpr std::size_t encoded_per_step_max = 1024;
    const service::WatchOutput& output = sending_->output;
    const service::EventEncoder encoder = choose_encoder();
    const std::size_t first = sending_->encoded;
    const std::size_t fragment_bytes =
        std::min(fragment_bytes_max, context().options().request_bytes_max);
    std::size_t& bytes = sending_->response_bytes;
    for (std::size_t& index = sending_->encoded; index < output.events.size(); ++index) {
      const std::size_t size = output.size_at(index);
      if (output.allows_fragments && bytes > 0 && bytes + size > fragment_bytes) {
        break;
      }
      const bool must_yield = index - first == encoded_per_step_max;
      net::SharedOutput event = must_yield ? nullptr : watches_->encode(output, index, encoder);
      if (event == nullptr) {
        watches_->count_encoded(index - first);
        charge_for_sending();
        return must_yield;
      }
      bytes += size;
      sending_->response.add(std::move(event));
    }
    pb::WatchResponse head = make_response(output.id, latest_state(), output.revision);
    head.set_fragment(sending_->encoded < output.events.size());
    net::OutputParts response =
        std::exchange(sending_->response, {events_field, wire_format()}).finish(head);
    bytes = 0;
    if (head.fragment()) {
      charge_for_sending();
    } else {
      sending_.reset();
    }
    send_parts(std::move(response));
    return true;
  }

  service::EventEncoder choose_encoder() const {
    if (wire_format() == WireFormat::json) {
      return {service::EventEncoding::etcd_json, encode_event<WireFormat::json>};
    }
    if (wants_stamps_ && client().sees_everything()) {
      return {service::EventEncoding::etcd_protobuf_stamped,
              encode_event<WireFormat::protobuf, true>};
    }
    return {service::EventEncoding::etcd_protobuf, encode_event<WireFormat::protobuf>};
  }

  void charge_for_sending() {
    if (!sending_->charge) {
      sending_->charge = watches_->charge_for(sending_->output.events);
    }
  }

  // Reports the error that has ended the watch `id`, or with no_watch has prevented its creation.
  void end_watch(std::int64_t id, const kv::Error& error, const replica::ClientResponse& state) {
    if (error.code == kv::ErrorCode::compacted) {
      pb::WatchResponse& response = queue_response(id, state, Revision{});
      response.set_canceled(true);
      response.set_compact_revision(static_cast<std::int64_t>(state.revisions.compacted.value));
      client().meter().on_error({"compacted", to_grpc_status(error).message});
    } else if (error.code == kv::ErrorCode::busy || error.code == kv::ErrorCode::bad_request) {
      queue_cancel(id, state, "graftd: " + error.message);
    } else if (is_denial(error)) {
      // etcd sends the text of a Go error here, and its client compares that text.
      const grpc::Status status = denial_status(client(), error);
      const std::string_view code = grpc::status_code_names[static_cast<std::size_t>(status.code)];
      queue_cancel(id, state, fmt::format("rpc error: code = {} desc = {}", code, status.message));
    } else {
      final_status_ = to_grpc_status(error);
    }
  }

  // With no_watch, the response rejects a create request.
  void queue_cancel(std::int64_t id,
                    const replica::ClientResponse& state,
                    const std::string& reason) {
    pb::WatchResponse& response = queue_response(id, state);
    response.set_created(id == no_watch);
    response.set_canceled(true);
    response.set_cancel_reason(reason);
    if (!reason.empty()) {
      client().meter().on_error({"watch_canceled", reason});
    }
  }

  // Queues a response without events, and returns it for the caller to complete.
  pb::WatchResponse& queue_response(std::int64_t id,
                                    const replica::ClientResponse& state,
                                    std::optional<Revision> revision = {}) {
    responses_.push_back({make_response(id, state, revision),
                          account().charge(net::Resource::memory, queued_overhead)});
    return responses_.back().message;
  }

  pb::WatchResponse make_response(std::int64_t id,
                                  const replica::ClientResponse& state,
                                  std::optional<Revision> revision) const {
    pb::WatchResponse response;
    context().write_header(*response.mutable_header(), state, revision);
    response.set_watch_id(id);
    return response;
  }

  auth::AuthContext& client() const { return *context().auth_context(); }

  const replica::ClientResponse& latest_state() const { return context().watch_feed()->header(); }

  std::shared_ptr<service::WatchSet> watches_;  // Null until the first request.
  std::int64_t next_id_ = 0;
  bool wants_stamps_ = false;
  std::list<QueuedRequest> requests_;
  bool is_reading_revisions_ = false;
  std::optional<Revision> progress_revision_;  // Set while a progress request is being executed.
  std::list<QueuedResponse> responses_;
  std::optional<Sending> sending_;
  bool awaits_verdict_ = false;  // Nothing is sent until an injected fault has seen sending_.
  std::optional<grpc::Status> final_status_;  // Sent after the queued responses.
};

}  // namespace

std::shared_ptr<Handler> make_watch_handler() { return std::make_shared<WatchHandler>(); }

}  // namespace graftd::etcd
