#include "core/replica/replica.hpp"

#include "core/base/ensure.hpp"
#include "core/base/overloaded.hpp"
#include "core/kv/response_size.hpp"
#include "core/raft/raft.hpp"
#include "core/replica/applier.hpp"
#include "core/replica/auto_trace.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/errors.hpp"
#include "core/replica/base/payloads.hpp"
#include "core/replica/leader_tracker.hpp"
#include "core/replica/leases/lessor.hpp"
#include "core/replica/membership/membership_controller.hpp"
#include "core/replica/quota/auto_compactor.hpp"
#include "core/replica/quota/quota_monitor.hpp"
#include "core/replica/reads/read_service.hpp"
#include "core/replica/reads/read_views.hpp"
#include "core/replica/reads/txn_result_reader.hpp"
#include "core/replica/recovery_tracker.hpp"
#include "core/replica/repair/damage_handler.hpp"
#include "core/replica/repair/state_rewriter.hpp"
#include "core/replica/request_router.hpp"
#include "core/replica/requests/admission_control.hpp"
#include "core/replica/requests/pending_requests.hpp"
#include "core/replica/requests/request_tracer.hpp"
#include "core/replica/requests/request_traits.hpp"
#include "core/replica/requests/responder.hpp"
#include "core/replica/service_monitor.hpp"
#include "core/replica/snapshots/snapshot_manager.hpp"
#include "core/replica/snapshots/snapshot_receiver.hpp"
#include "core/replica/snapshots/snapshot_sender.hpp"
#include "core/replica/watches/watch_hub.hpp"
#include "core/replica/writes/forwarder.hpp"
#include "core/replica/writes/proposer.hpp"
#include "core/time/duration.hpp"

#include <algorithm>
#include <expected>
#include <map>
#include <span>
#include <string>
#include <utility>

namespace graftd::replica {

namespace {

// The number of peers whose wrong clocks are logged.
constexpr std::size_t clock_warnings_max = 64;

// Returns true if `input` only carries a request of a client, or the response to one.
bool is_client_traffic(const Input& input) {
  if (const auto* received = std::get_if<raft::ReceivedMessage>(&input)) {
    return std::holds_alternative<raft::ForwardRequest>(received->message.body) ||
           std::holds_alternative<raft::ForwardReply>(received->message.body) ||
           std::holds_alternative<raft::ReadIndexRequest>(received->message.body);
  }
  return std::holds_alternative<ClientRequest>(input);
}

}  // namespace

// The coordinator. It owns the components, passes each input to one of them, and fixes
// the order in which they run.
class Replica::Impl {
 public:
  Impl(raft::Identity identity, Options options, RecoveredState recovered, Timestamps now);

  void step(StepContext& ctx, Input& input);
  Instant deadline() const;

  bool needs_batch_end() const { return has_postponed_work_ || raft_.needs_batch_end(); }

  kv::StatusResponse status(Instant now) const;

  const raft::State& raft() const { return raft_.state(); }

  const kv::StateMachine& store() const { return state_.store(); }

  std::uint64_t estimate_response_bytes(const kv::Request& request) const;

  bool relocate(std::uint64_t part) { return state_.store().relocate(part); }

  kv::StateMachine release_store() { return std::move(state_.store()); }

  DamageHandler& damage() { return damage_; }

  bool is_on_probation() const { return integrity_.is_on_probation(); }

  Condition condition() const { return integrity_.condition(); }

  bool has_recovered() const { return recovery_.has_recovered(); }

  const ServiceMonitor& service() const { return service_; }

  kv::MembersResponse members(Instant now) const { return membership_.member_list(now); }

 private:
  const HashKey& hash_key() const { return raft_.state().configuration().hash_key; }

  // Clients may have seen later revisions than those that a recovering member has.
  Revisions visible_revisions() const {
    return recovery_.has_recovered() ? state_.store().revisions()
                                     : Revisions{.current = Revision{}};
  }

  // Inputs.
  void on_message(StepContext& ctx, raft::ReceivedMessage& received);
  void on_peer_link_change(StepContext& ctx, const raft::PeerLinkChange& link);
  void on_state_replaced(StepContext& ctx);
  void on_values_loaded(StepContext& ctx, const ValuesLoaded& loaded);
  void on_disk_space_change(StepContext& ctx, const DiskSpaceChange& change);
  void on_external_event(StepContext& ctx, event::Body body);
  void warn_clock_skew(StepContext& ctx, const raft::Message& message);
  void on_client_request(StepContext& ctx, ClientRequest client_request);
  // Returns the response to a request with Route::immediate, and nullopt for all others.
  std::optional<kv::Response> serve_immediately(const kv::Request& request, Instant now) const;
  void on_forward_request(StepContext& ctx,
                          const raft::Message& message,
                          Duration timeout,
                          GuardedRequest&& guarded);
  std::expected<void, kv::Error> admit(const kv::Request& request) const;

  // The work that follows the inputs.
  bool may_postpone_work(const Input& input) const;
  void advance(StepContext& ctx, bool is_tick);
  void advance_snapshots(StepContext& ctx);
  // Returns the oldest revision that reads, watches and snapshot transfers still need in memory.
  Revision oldest_pinned_revision(Instant now);
  void respond_to_watches(StepContext& ctx, std::vector<WatchHub::Result> results);
  void update_service(StepContext& ctx);
  void check_invariants(Instant now) const;

  // A component refers only to members that are declared before it.
  const raft::Identity identity_;
  const Options options_;
  event::Recorder recorder_;
  AppliedState state_;
  raft::Raft raft_;
  integrity::Monitor integrity_;
  PendingRequests pending_;
  AdmissionControl admission_{options_};
  RequestTracer tracer_{recorder_};
  Responder responder_{identity_.cluster, raft_, state_, pending_, tracer_, options_};
  Forwarder forwarder_{identity_.node, options_, raft_, state_, pending_, responder_};
  Proposer proposer_{options_, raft_, state_, pending_, responder_};
  TxnResultReader txn_results_{state_.store(), pending_, responder_};
  Lessor lessor_{options_, raft_, state_};
  ReadViews read_views_{options_, state_, pending_, responder_};
  ReadService reads_{raft_, state_, pending_, responder_, lessor_, read_views_};
  WatchHub watches_{state_.store()};
  MembershipController membership_{identity_, options_, raft_, pending_, responder_};
  AutoCompactor compactor_{options_, raft_, state_};
  QuotaMonitor quota_{raft_, state_, compactor_, recorder_};
  SnapshotSender snapshot_sender_{options_, raft_, state_, integrity_, recorder_};
  SnapshotDisk snapshot_disk_;
  SnapshotManager snapshots_;
  SnapshotReceiver snapshot_receiver_{
      options_, raft_, state_, integrity_, recorder_, snapshot_disk_, [this](StepContext& ctx) {
        on_state_replaced(ctx);
      }};
  StateRewriter rewriter_{
      identity_.node, options_, raft_, state_, integrity_, recorder_, snapshot_disk_, snapshots_};
  ValueFetcher fetcher_{
      identity_.node, options_, raft_, state_, integrity_, recorder_, snapshot_disk_};
  ValueSupplier supplier_{raft_, state_};
  DamageHandler damage_;
  LeaderTracker leader_;
  RecoveryTracker recovery_{identity_, raft_, state_};
  ServiceMonitor service_;
  Applier applier_{options_,
                   raft_.state(),
                   state_,
                   integrity_,
                   recorder_,
                   pending_,
                   tracer_,
                   proposer_,
                   lessor_,
                   snapshots_,
                   snapshot_receiver_,
                   damage_};
  RequestRouter router_{{identity_.node,
                         raft_.state(),
                         state_,
                         leader_,
                         recovery_,
                         service_,
                         [this](Instant now) { return status(now); }},
                        {forwarder_,
                         proposer_,
                         reads_,
                         read_views_,
                         watches_,
                         membership_,
                         compactor_,
                         quota_,
                         damage_},
                        pending_,
                        responder_};
  AutoTrace auto_trace_{options_, raft_.state(), state_, recorder_};

  std::optional<Instant> next_slice_;    // When unfinished work continues.
  std::optional<Instant> next_discard_;  // When an idle member frees more compacted history.
  bool has_postponed_work_ = false;      // A request has arrived since the last advance().
  std::map<NodeId, Incarnation> clock_warnings_;  // The last incarnation logged for each peer.
};

Replica::Impl::Impl(raft::Identity identity,
                    Options options,
                    RecoveredState recovered,
                    Timestamps now)
    : identity_(std::move(identity)),
      options_(options),
      recorder_(identity_.node, identity_.incarnation, options_.trace),
      state_(recovered.snapshot, now.mono),
      raft_(identity_,
            options_,
            {.is_decodable = kv::is_decodable, .summarize = summarize_entry},
            {.hard_state = recovered.hard_state,
             .base = recovered.base,
             .entries = std::move(recovered.entries),
             .peer_incarnations = recovered.peer_incarnations,
             .lost_incarnation = recovered.lost_incarnation,
             .commit = recovered.commit},
            to_raft_metadata(recovered.snapshot.metadata),
            now,
            recorder_),
      integrity_(identity_.node,
                 options_.state_check_interval,
                 recovered.integrity_record,
                 raft_,
                 recorder_),
      snapshots_(
          identity_.node, options_, raft_, state_, integrity_, recorder_, snapshot_disk_, now),
      damage_(options_,
              raft_,
              state_,
              integrity_,
              recorder_,
              fetcher_,
              supplier_,
              std::move(recovered.damage)),
      leader_(options_, raft_.state(), now.mono),
      service_(
          identity_, raft_.state(), state_, integrity_, damage_, leader_, recovery_, now.mono) {}

void Replica::Impl::step(StepContext& ctx, Input& input) {
  // NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): the base of StepContext sets `events`.
  const std::size_t earlier_events = ctx.events.size();
  recorder_.begin_step();
  responder_.begin_step(ctx.out);
  pending_.begin_step(ctx.now.mono);
  lessor_.advance_clock(ctx.now.mono);
  std::visit(
      Overloaded{
          [&](Tick) {
            raft_.tick(ctx);
            read_views_.run_next_slice(ctx);
          },
          [&](raft::ReceivedMessage& message) { on_message(ctx, message); },
          [&](ClientRequest& request) { on_client_request(ctx, std::move(request)); },
          [&](const raft::Persisted& persisted) { raft_.on_persisted(ctx, persisted); },
          [&](const SnapshotWritten& written) { snapshot_disk_.on_written(ctx, written); },
          [&](const ValuesLoaded& loaded) { on_values_loaded(ctx, loaded); },
          [&](const DamageFound& damage) { damage_.on_damage(ctx, damage); },
          [&](const LoadFailed& failed) { damage_.on_load_failed(ctx, failed.load); },
          [&](const ScrubFinished& scrub) { integrity_.on_scrubbed(ctx, scrub.started_at); },
          [&](const DiskSpaceChange& change) { on_disk_space_change(ctx, change); },
          [&](const raft::PeerLinkChange& change) { on_peer_link_change(ctx, change); },
          [&](const raft::MessageArriving& arriving) { raft_.on_message_arriving(ctx, arriving); },
          [&](const raft::PeerHandshake& handshake) { raft_.on_peer_handshake(ctx, handshake); },
          [&](Stopping) { service_.on_stopping(); },
          [&](DuplicatePeer duplicate) { service_.set_sees_duplicate(duplicate.is_seen); },
          [&](BatchEnd) { raft_.end_batch(ctx); },
          [&](ExternalEvent& external) { on_external_event(ctx, std::move(external.body)); },
      },
      input);
  has_postponed_work_ = may_postpone_work(input);
  if (!has_postponed_work_) {
    advance(ctx, std::holds_alternative<Tick>(input));
    update_service(ctx);
    check_invariants(ctx.now.mono);
  }
  auto_trace_.end_step(ctx, earlier_events, recovery_.has_recovered());
  // The key is set last, because a joining server receives it together with its first entries.
  for (std::size_t i = earlier_events; i < ctx.events.size(); ++i) {
    ctx.events[i].hash_key = hash_key();
  }
}

Instant Replica::Impl::deadline() const {
  // The snapshot check waits for a partly applied entry or a received snapshot, so its time may
  // have passed.
  const bool must_wait =
      state_.index() < raft_.state().commit_index || snapshot_receiver_.replacement_index();
  const Instant snapshot_check = must_wait ? Instant::max() : snapshots_.next_deadline();
  const Instant due = std::min(raft_.state().deadline(), next_slice_.value_or(snapshot_check));
  return std::min({due,
                   damage_.deadline(),
                   next_discard_.value_or(due),
                   pending_.next_deadline().value_or(due),
                   read_views_.next_deadline().value_or(due),
                   proposer_.next_deadline(),
                   lessor_.next_deadline().value_or(due),
                   leader_.next_deadline().value_or(due)});
}

kv::StatusResponse Replica::Impl::status(Instant now) const {
  kv::StatusResponse response{.cluster = identity_.cluster,
                              .id = identity_.node,
                              .storage_id = identity_.storage_id,
                              .incarnation = identity_.incarnation,
                              .role = raft_.state().role(),
                              .is_member = service_.membership() != ServiceFacts::Membership::none,
                              .is_voter = raft_.state().configuration().is_voter(identity_.node),
                              .term = raft_.state().term(),
                              .leader = raft_.state().live_leader(now),
                              .raft_address = identity_.raft_address,
                              .http_address = identity_.http_address};
  response.member_id = raft_.state().configuration().member_id(identity_.node);
  if (response.leader) {
    response.leader_member_id = raft_.state().configuration().member_id(*response.leader);
    if (const Member* leader = raft_.state().configuration().find(*response.leader)) {
      response.leader_http_address = leader->http_address;
    }
  }
  const Position last = raft_.state().log.last_position();
  response.commit_index = raft_.state().commit_index;
  response.applied_index = state_.index();
  response.last_index = last.index;
  response.persisted_index = raft_.state().persisted_index;
  response.last_term = last.term;
  response.log_hash = export_log_hash(hash_key(), last.index, last.log_hash);
  response.state_hash =
      export_state_hash(hash_key(), state_.store().revisions().current, state_.state_hash());
  response.log_bytes = raft_.state().log.bytes();
  response.first_index = raft_.state().log.base().index.next();
  response.snapshot_index = raft_.state().snapshot_position.index;
  response.keys = state_.store().size();
  response.pending_requests = pending_.size() - watches_.size();
  response.leases = state_.store().leases().all().size();
  response.empty_leases = state_.store().leases().count_empty();
  response.revisions = state_.store().revisions();
  response.pending_bytes = pending_.bytes();
  response.uncommitted_bytes = raft_.state().uncommitted_bytes;
  response.unsaved_bytes = snapshots_.backlog_bytes();
  response.delayed_writes = pending_.count_in_phase<phase::Delayed>();
  response.write_delay = proposer_.total_delay();
  response.leader_changes = leader_.leader_changes();
  response.rejected_messages = raft_.state().rejected_messages;
  response.is_rolled_back = raft_.state().is_rolled_back();
  // A learner may have missed readmissions, and a rolled-back member may not know all voters.
  response.is_majority_rolled_back =
      response.is_voter && !response.is_rolled_back && raft_.state().is_majority_rolled_back();
  response.disputed_index = raft_.state().disputed_index();
  if (raft_.state().is_leader()) {
    response.leader_contact_ms = 0;
  } else if (const std::optional<Instant> last_contact = leader_.last_contact()) {
    response.leader_contact_ms = (now - *last_contact).count() / 1000;
  }
  quota_.fill_status(response);
  response.disk_space = raft_.state().disk.space();
  const std::optional<Index> leader_commit = raft_.state().is_leader()
                                                 ? raft_.state().commit_index
                                                 : raft_.state().leader_commit.recent_commit();
  response.recent_leader_commit = leader_commit.value_or(Index{});
  response.service = service_.assess(now);
  response.apply_wait = service_.apply_wait(now);
  response.integrity = integrity_.status();
  return response;
}

// The reads that wait for a snapshot all run at once, and their size is unknown until then.
std::uint64_t Replica::Impl::estimate_response_bytes(const kv::Request& request) const {
  const bool reads_keys = std::holds_alternative<kv::GetRequest>(request) ||
                          std::holds_alternative<kv::RangeRequest>(request) ||
                          std::holds_alternative<kv::TxnRequest>(request);
  if (!state_.is_loaded() && reads_keys && is_read_only(request)) {
    return kv::StateMachine::range_bytes_max;
  }
  return kv::estimate_response_bytes(state_.store(), request);
}

// ---- Inputs ----

void Replica::Impl::on_message(StepContext& ctx, raft::ReceivedMessage& received) {
  const raft::Message& message = received.message;
  // A malformed message must have no effect, not even on the term, so it is decoded first.
  std::optional<MessagePayload> payload = decode_payload(message.body);
  if (!payload) {
    return raft_.reject_message(ctx, message, "malformed payload");
  }
  if (!recorder_.merge_clock(message.hlc, ctx.now.wall)) {
    warn_clock_skew(ctx, message);
  }
  if (!raft_.receive(ctx, received)) {
    return;
  }
  if (raft_.state().is_rolled_back()) {
    forwarder_.on_state_lost();
  }
  if (const auto* forward = std::get_if<raft::ForwardRequest>(&message.body)) {
    if (forwarder_.accept(message, received.storage_id)) {
      on_forward_request(
          ctx, message, forward->timeout, std::get<GuardedRequest>(std::move(*payload)));
    }
  } else if (const auto* reply = std::get_if<raft::ForwardReply>(&message.body)) {
    auto& response = std::get<ForwardedResponse>(*payload);
    if (const auto rejected = forwarder_.on_reply(ctx, message, *reply, std::move(response))) {
      router_.dispatch(ctx, *rejected);
    }
  } else if (const auto* install = std::get_if<raft::InstallSnapshotRequest>(&message.body)) {
    snapshot_receiver_.on_snapshot_request(
        ctx, message, *install, std::get<ChunkPayload>(std::move(*payload)));
  } else if (const auto* install_reply = std::get_if<raft::InstallSnapshotReply>(&message.body)) {
    snapshot_sender_.on_snapshot_reply(ctx, message, *install_reply);
  } else if (const auto* check = std::get_if<integrity::Check>(&*payload)) {
    integrity_.on_check(ctx, message, *check);
  } else if (const auto* wanted = std::get_if<WantedValues>(&*payload)) {
    supplier_.on_request(ctx, message.from, *wanted);
  } else if (const auto* supplied = std::get_if<SuppliedValues>(&*payload)) {
    fetcher_.on_reply(ctx, message.from, *supplied);
  } else if (const auto* notice = std::get_if<raft::WriteInProgress>(&message.body)) {
    // Reads cause notices all the time, which must not keep a lost chunk from being sent again.
    const bool only_confirms_reads = notice->round != 0 && notice->waited == Duration{};
    if (!only_confirms_reads) {
      snapshot_sender_.on_write_in_progress(message.from, ctx.now.mono);
    }
  } else if (std::holds_alternative<raft::AppendRequest>(message.body) &&
             leader_.view().leader == message.from) {
    // The sender still leads, so requests that it rejected with `not_leader` get another attempt.
    router_.dispatch_queued(ctx);
    if (snapshot_receiver_.is_writing_chunks()) {
      raft_.report_pending_request(ctx, message.from);
    }
  }
}

void Replica::Impl::on_peer_link_change(StepContext& ctx, const raft::PeerLinkChange& link) {
  recorder_.record_as_cause(
      ctx, event::PeerConnection{.peer = link.peer, .state = link.up ? "up" : "down", .error = ""});
  raft_.on_peer_link_change(ctx, link);
  if (!link.up) {
    forwarder_.on_disconnected(ctx, link.peer);
    return;
  }
  if (leader_.view().leader == link.peer) {
    router_.dispatch_queued(ctx);
  }
  snapshot_sender_.on_connected(link.peer);
}

void Replica::Impl::on_state_replaced(StepContext& ctx) {
  snapshots_.on_stored(state_.store().revisions(), snapshots_.backlog_bytes());
  damage_.on_state_replaced(ctx);
  for (const PendingId pending_id : pending_.proposed_up_to(state_.index())) {
    if (proposer_.abandon(ctx, pending_id)) {
      router_.dispatch(ctx, pending_id);
    }
  }
}

void Replica::Impl::on_values_loaded(StepContext& ctx, const ValuesLoaded& loaded) {
  damage_.on_loaded(ctx, loaded);
  router_.on_values_loaded(ctx, loaded);
  kv::Error failure;
  if (loaded.has_failed) {
    // A client may ask for the hash of keys that it may not read.
    failure = loaded.load->only_verifies ? service_.damaged_value_error({})
                                         : service_.damaged_value_error(loaded.load->values);
  }
  read_views_.on_loaded(ctx, loaded, failure);
  snapshot_sender_.on_loaded(ctx, loaded);
}

void Replica::Impl::on_disk_space_change(StepContext& ctx, const DiskSpaceChange& change) {
  const std::string id = "disk-space of " + identity_.node.text;
  const std::string kind = "disk-full";
  if (raft_.state().disk.space() == change.space) {
    return;
  }
  if (raft_.state().disk.space() != DiskSpace::enough) {
    recorder_.record_as_cause(ctx, event::FaultEnd{.id = id, .kind = kind});
  }
  if (change.space != DiskSpace::enough) {
    recorder_.record_as_cause(
        ctx,
        event::FaultBegin{.id = id,
                          .kind = kind,
                          .params = {{"space", std::string(name_of(change.space))},
                                     {"free", std::to_string(change.free_bytes)}}});
  }
  service_.on_disk_space_change();
  raft_.set_disk_space(ctx, change.space);
}

// Records an external event. The replica's own state is first filled into a NodeStart or NodeStat.
void Replica::Impl::on_external_event(StepContext& ctx, event::Body body) {
  if (auto* start = std::get_if<event::NodeStart>(&body)) {
    start->trace = recorder_.trace();
    start->storage_id = identity_.storage_id;
    start->configuration = raft_.state().configuration();
    start->configuration_index = raft_.state().configuration_index();
    start->restored_term = raft_.state().term();
    start->restored_vote = raft_.state().hard_state.vote;
    start->restored_last = raft_.state().log.last_position();
    start->restored_snapshot = raft_.state().snapshot_position;
    // A consumer that has seen a later incarnation can detect that the directory is an older copy.
    if (identity_.incarnations.size() > 1) {
      start->params.push_back(
          {"previous_start", static_cast<std::int64_t>(identity_.incarnations[1].value)});
    }
  } else if (auto* stat = std::get_if<event::NodeStat>(&body)) {
    stat->commit = raft_.state().commit_index;
    stat->last = raft_.state().log.last_index();
    stat->applied = state_.index();
    stat->log_hash = raft_.state().log.last_position().log_hash;
    stat->state_hash = integrity_.may_apply() ? std::optional(state_.state_hash()) : std::nullopt;
    stat->log_bytes = raft_.state().log.bytes();
    stat->keys = state_.store().size();
    stat->leader = raft_.state().live_leader(ctx.now.mono);
    stat->leader_us = (ctx.now.mono - leader_.leader_since()).count();
    stat->voters = raft_.state().configuration().voters();
  }
  recorder_.record_as_cause(ctx, std::move(body));
}

// Logs once per incarnation of the sender.
void Replica::Impl::warn_clock_skew(StepContext& ctx, const raft::Message& message) {
  if (clock_warnings_.size() >= clock_warnings_max) {
    return;
  }
  Incarnation& warned = clock_warnings_[message.from];
  if (warned == message.id.incarnation) {
    return;
  }
  warned = message.id.incarnation;
  const std::int64_t ahead_us = message.hlc.us - ctx.now.wall.time_since_epoch().count();
  on_external_event(
      ctx,
      event::LogLine{.level = "error",
                     .module = "raft",
                     .message = "peer clock is ahead; events may be misordered",
                     .fields = {{"peer", message.from.text},
                                {"ahead", format_duration(round_duration(Duration(ahead_us)))},
                                {"hint", "synchronize both clocks with NTP"}},
                     .code = event::log_codes::clock_ahead});
}

std::optional<kv::Response> Replica::Impl::serve_immediately(const kv::Request& request,
                                                             Instant now) const {
  if (const auto* load = std::get_if<kv::ValuesRequest>(&request)) {
    if (service_.current().is_withdrawn()) {
      return unavailable_error(service_.current().state());
    }
    return kv::ValuesResponse{load->values};
  }
  if (const auto* query = std::get_if<kv::StatusRequest>(&request)) {
    kv::StatusResponse response = status(now);
    response.revisions = visible_revisions();
    if (const std::optional<Position> entry = raft_.state().log.position_at(query->entry_index)) {
      response.entry = {
          entry->index, entry->term, export_log_hash(hash_key(), entry->index, entry->log_hash)};
    }
    return response;
  }
  if (const auto* query = std::get_if<kv::MembersRequest>(&request);
      query != nullptr && query->consistency == kv::ReadConsistency::local) {
    return membership_.member_list(now, query->committed_only);
  }
  return std::nullopt;
}

void Replica::Impl::on_client_request(StepContext& ctx, ClientRequest client_request) {
  // The users may have changed since the request was authorized. A recovering member cannot tell,
  // so the requests that it holds are checked when they are served.
  if (recovery_.has_recovered() && client_request.guard &&
      state_.store().is_stale(*client_request.guard)) {
    return responder_.respond_to_client(ctx, client_request.id, stale_auth_error());
  }
  if (std::optional<kv::Response> response =
          serve_immediately(client_request.request, ctx.now.mono)) {
    responder_.respond_to_client(ctx, client_request.id, *std::move(response));
    ctx.out.responses.back().revisions = visible_revisions();
    return;
  }
  if (auto admitted = admit(client_request.request); !admitted) {
    return responder_.respond_to_client(ctx, client_request.id, std::move(admitted).error());
  }
  PendingRequest request{.id = client_request.id,
                         .request = std::move(client_request.request),
                         .received_at = ctx.now.mono,
                         .deadline = client_request.deadline,
                         .op_id = std::move(client_request.op_id),
                         .guard = std::move(client_request.guard),
                         .author = std::move(client_request.author),
                         .is_awaited = std::move(client_request.is_awaited)};
  if (recorder_.is_full_trace() && request.op_id.empty()) {
    request.op_id =
        recorder_
            .format_message_id(identity_.node, {identity_.incarnation, client_request.id.value})
            .insert(0, "op.");
  }
  tracer_.trace_request(ctx, request, std::move(client_request.client));
  router_.dispatch(ctx, pending_.add(std::move(request)));
}

void Replica::Impl::on_forward_request(StepContext& ctx,
                                       const raft::Message& message,
                                       Duration timeout,
                                       GuardedRequest&& guarded) {
  PendingRequest request{.origin = Origin{message.from, message.id},
                         .request = std::move(guarded.request),
                         .received_at = ctx.now.mono,
                         .deadline = ctx.now.mono + timeout,
                         .op_id = recorder_.is_full_trace()
                                      ? recorder_.format_message_id(message.from, message.id)
                                      : "",
                         .guard = std::move(guarded.guard),
                         .author = std::move(guarded.author)};
  std::expected<void, kv::Error> admitted = admit(request.request);
  const PendingId pending_id = pending_.add(std::move(request));
  if (admitted) {
    router_.dispatch(ctx, pending_id);
  } else {
    responder_.respond(ctx, pending_id, std::move(admitted).error());
  }
}

std::expected<void, kv::Error> Replica::Impl::admit(const kv::Request& request) const {
  return admission_.admit(
      request, {.requests = pending_.size() - watches_.size(), .bytes = pending_.bytes()});
}

// ---- The work that follows the inputs ----

// The requests of a batch share one advance(), unless the next request must see what this one has
// revealed: another leader, newly committed entries or damage.
bool Replica::Impl::may_postpone_work(const Input& input) const {
  return is_client_traffic(input) && leader_.current_view() == leader_.view() &&
         !applier_.has_new_commits() && state_.store().memory_damage().empty();
}

// The order matters. Everything runs after committed entries are applied, watches read the history
// before the compactor frees it, and requests time out only after their last chance to complete.
void Replica::Impl::advance(StepContext& ctx, bool is_tick) {
  const Instant now = ctx.now.mono;
  leader_.update_last_contact();
  // A backlog continues only on ticks and commits. If every input ran a slice, a burst of requests
  // would delay a heartbeat by as many slices.
  if (is_tick || applier_.has_new_commits()) {
    applier_.run_slice(ctx);
  }
  damage_.advance(ctx);
  const bool may_serve = integrity_.may_serve();
  if (!may_serve) {
    update_service(ctx);  // Before any further response.
  }
  pending_.on_log_progress(raft_.state().persisted_index, raft_.state().commit_index);
  recovery_.advance(ctx, may_serve);
  respond_to_watches(ctx, watches_.notify(now, leader_.is_lost()));
  const bool trusts_state = may_serve && state_.is_loaded();
  lessor_.advance(ctx, trusts_state);
  const kv::History& history = state_.store().history();
  const std::uint64_t history_bytes = history.bytes();
  if (trusts_state) {
    compactor_.advance(ctx, oldest_pinned_revision(now));
    quota_.advance(ctx);
  } else if (state_.is_loaded()) {
    compactor_.free_compacted(oldest_pinned_revision(now));
  }
  // has_discard_backlog() does not cover the old values of the compacted revision.
  next_discard_ = history.has_discard_backlog() || history.bytes() < history_bytes
                      ? std::optional(now + std::chrono::milliseconds(1))
                      : std::nullopt;
  advance_snapshots(ctx);
  if (const std::optional<LeaderView> previous = leader_.update_view(now)) {
    router_.on_leader_view_changed(ctx, *previous);
  }
  reads_.serve_confirmed(ctx);  // After the view, so that a deposed leader renews no lease.
  if (leader_.update_contact(now)) {
    respond_to_watches(ctx, watches_.on_leader_lost());
  }
  forwarder_.release_responses(
      ctx, leader_.contact() == LeaderContact::present && !snapshot_receiver_.is_receiving());
  if (state_.is_loaded()) {
    txn_results_.advance(ctx, options_.apply_slice_work, is_tick);
  } else {
    respond_to_watches(ctx, watches_.on_store_released());
  }
  membership_.advance(ctx);
  router_.dispatch_held(ctx);
  if (proposer_.shares().release(state_.index(), now)) {
    router_.dispatch_queued(ctx);
  }
  router_.expire_requests(ctx);
  router_.recheck_delayed_writes(ctx);
  proposer_.advance(ctx);
  const bool reads_results = state_.is_loaded() && txn_results_.has_work();
  if (!applier_.has_work() && !reads_results && !snapshot_sender_.has_work()) {
    next_slice_.reset();
  } else if (is_tick || !next_slice_) {
    next_slice_ = now + options_.apply_slice_pause;
  }
}

// The order gives each component its priority for the disk.
void Replica::Impl::advance_snapshots(StepContext& ctx) {
  if (snapshot_receiver_.is_receiving()) {
    rewriter_.cancel();
  }
  snapshot_receiver_.advance(ctx);
  // Its log may have caught up during the load, but a leader without a store answers nothing.
  if (!state_.is_loaded()) {
    raft_.set_takeover(raft::Raft::Takeover::never);
    if (raft_.state().is_leader() && !raft_.state().is_transferring()) {
      raft_.transfer_leadership(ctx, std::nullopt);
    }
  }
  const bool is_replacing = snapshot_receiver_.replacement_index().has_value();
  if (!is_replacing && !snapshot_receiver_.is_receiving()) {
    if (!rewriter_.is_active()) {
      snapshot_disk_.discard_chunks(ctx);
    }
    rewriter_.advance(ctx);
  }
  if (!is_replacing) {
    fetcher_.save_restored(ctx);  // First, because under load a snapshot is always due.
    snapshots_.save_if_due(ctx);
  }
  snapshots_.compact_log(ctx, snapshot_sender_.log_needed_after(ctx.now.mono));
  snapshot_sender_.advance(ctx, !is_replacing);
}

// Watches and backups pin compacted history only while it fits in the margin that the quota leaves.
Revision Replica::Impl::oldest_pinned_revision(Instant now) {
  const bool has_room = compactor_.has_room_for_pins();
  const Revision required =
      std::min({snapshot_sender_.oldest_pinned(now),
                rewriter_.oldest_pinned(),
                watches_.oldest_needed_by_feeds(has_room),
                txn_results_.oldest_pinned(),
                responder_.pins().oldest_pinned(state_.store().history(), has_room, now)});
  const Revision backups = responder_.pins().oldest_backup_revision(state_.store().history());
  return has_room ? std::min({required, backups, watches_.oldest_pinned(now)}) : required;
}

void Replica::Impl::respond_to_watches(StepContext& ctx, std::vector<WatchHub::Result> results) {
  for (WatchHub::Result& result : results) {
    responder_.respond(ctx, result.pending_id, std::move(result.response));
  }
}

void Replica::Impl::update_service(StepContext& ctx) {
  if (service_.update(ctx.now.mono)) {
    router_.refuse_pending_requests(ctx);
  }
}

// These hold after each advance(), and each involves several components.
void Replica::Impl::check_invariants(Instant now) const {
  const Index applied = state_.index();
  ensure(applied <= raft_.state().commit_index, "only committed entries are applied");
  ensure(raft_.state().log.base().index <= applied,
         "the log has every entry that is not applied yet");
  ensure(raft_.state().snapshot_position.index <= applied,
         "Raft relies on no snapshot ahead of the state");
  ensure(state_.store().history().retained() <= state_.store().history().compacted(),
         "only compacted history is freed");
  ensure(pending_.proposed_up_to(applied).empty(), "no request waits for an applied entry");
  ensure(pending_.next_deadline().value_or(Instant::max()) > now,
         "no request outlives its deadline");
  ensure(watches_.size() == pending_.count_in_phase<phase::Watching>(),
         "exactly the waiting watches are parked");
  ensure(!recovery_.has_recovered() || !service_.current().is_withdrawn(),
         "a withdrawn member must recover again");
  ensure(recovery_.has_recovered() || watches_.size() == 0, "a recovering member serves no watch");
  ensure(leader_.view().is_leader || !pending_.any_in_phase<phase::Delayed>(),
         "only the leader delays writes");
  ensure(leader_.view().is_leader || !pending_.any_in_phase<phase::Reconfiguring>(),
         "only the leader holds membership changes");
}

// ---- Replica ----

Replica::Replica(raft::Identity identity, Options options, RecoveredState recovered, Timestamps now)
    : impl_(std::make_unique<Impl>(std::move(identity), options, std::move(recovered), now)) {}

Replica::~Replica() = default;

void Replica::step(Timestamps now, Input&& input, Effects& out) {
  StepContext ctx{now, out};
  impl_->step(ctx, input);
}

bool Replica::needs_batch_end() const { return impl_->needs_batch_end(); }

Instant Replica::deadline() const { return impl_->deadline(); }

Service Replica::service() const { return impl_->service().current(); }

const Configuration& Replica::configuration() const { return impl_->raft().configuration(); }

bool Replica::configuration_is_committed() const {
  return configuration_index() <= impl_->raft().commit_index;
}

Configuration Replica::peers_to_connect() const { return impl_->raft().peers_to_connect(); }

kv::StatusResponse Replica::status(Instant now) const { return impl_->status(now); }

std::uint64_t Replica::estimate_response_bytes(const kv::Request& request) const {
  return impl_->estimate_response_bytes(request);
}

const kv::StateMachine& Replica::store() const { return impl_->store(); }

const raft::State& Replica::raft() const { return impl_->raft(); }

const kv::AuthRecord& Replica::auth() const { return impl_->store().auth(); }

bool Replica::has_recovered() const { return impl_->has_recovered(); }

bool Replica::scrub(std::uint64_t bytes) { return impl_->damage().scrub(bytes); }

kv::Error Replica::damaged_value_error(std::span<const kv::Value> values) const {
  return impl_->service().damaged_value_error(values);
}

bool Replica::is_on_probation() const { return impl_->is_on_probation(); }

Condition Replica::condition() const { return impl_->condition(); }

bool Replica::relocate(std::uint64_t part) { return impl_->relocate(part); }

kv::StateMachine Replica::release_store() { return impl_->release_store(); }

std::optional<Position> Replica::position_at(Index index) const {
  return impl_->raft().log.position_at(index);
}

kv::MembersResponse Replica::members(Instant now) const { return impl_->members(now); }

std::optional<Incarnation> Replica::last_incarnation_of(const NodeId& peer,
                                                        StorageId storage_id) const {
  const raft::PeerIncarnation* peer_incarnation =
      impl_->raft().rollbacks.find_record(peer, storage_id);
  return peer_incarnation != nullptr ? std::optional(peer_incarnation->incarnation) : std::nullopt;
}

Index Replica::configuration_index() const { return impl_->raft().configuration_index(); }

RecoveredState bootstrap(const NodeId& node, const Member& member, const HashKey& hash_key) {
  Configuration configuration{.members = {}, .hash_key = hash_key, .version = cluster_version_max};
  configuration.members[node] = member;
  const Term first_term{1};
  Entry entry{.index = {1},
              .term = first_term,
              .log_hash = {},
              .payload = kv::encode_command(kv::ChangeConfiguration{std::move(configuration)})};
  entry.log_hash = next_log_hash({}, first_term, entry.payload);
  return {raft::RecoveredLog{
      .hard_state = {first_term, std::nullopt}, .base = {}, .entries = {std::move(entry)}}};
}

}  // namespace graftd::replica
