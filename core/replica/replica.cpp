#include "core/replica/replica.hpp"

#include "core/overloaded.hpp"
#include "core/raft/raft.hpp"
#include "core/replica/admission_control.hpp"
#include "core/replica/applied_state.hpp"
#include "core/replica/auto_compactor.hpp"
#include "core/replica/entry_summary.hpp"
#include "core/replica/errors.hpp"
#include "core/replica/forwarder.hpp"
#include "core/replica/leader_tracker.hpp"
#include "core/replica/lessor.hpp"
#include "core/replica/membership_controller.hpp"
#include "core/replica/payloads.hpp"
#include "core/replica/pending_requests.hpp"
#include "core/replica/proposer.hpp"
#include "core/replica/read_service.hpp"
#include "core/replica/request_tracer.hpp"
#include "core/replica/request_traits.hpp"
#include "core/replica/responder.hpp"
#include "core/replica/snapshot_manager.hpp"
#include "core/replica/snapshot_sender.hpp"
#include "core/replica/watch_hub.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace graftd {

namespace {

// Keeps the line of an Apply event below its limit of 16 KB.
constexpr std::size_t entries_per_apply_event_max = 256;
// The number of peers whose wrong clocks are logged.
constexpr std::size_t clock_warnings_max = 64;

// Returns true if the request makes the leader write to its disk.
bool needs_disk_space(const Request& request) {
  return !changes_nothing(request) && !std::holds_alternative<TransferRequest>(request);
}

}  // namespace

// The coordinator. It owns the components, routes each input and request to one of them, and fixes
// the order in which they run.
class Replica::State {
 public:
  State(Identity identity, ReplicaOptions options, Recovered recovered, Moment now);

  void step(Turn& turn, Input& input);
  Instant deadline() const;
  StatusReport status(Instant now) const;

  const Raft& raft() const { return raft_; }

  const StateMachine& store() const { return state_.store(); }

  LeaderContact leader_contact() const { return leader_.contact(); }

  MembersReport members(Instant now) const { return membership_.report(now); }

 private:
  // Inputs.
  void on_message(Turn& turn, Received& received);
  void on_peer_link(Turn& turn, const PeerLink& link);
  void on_state_written(Turn& turn, const StateWritten& written);
  void on_space_left(Turn& turn, const SpaceLeft& left);
  void on_report(Turn& turn, EventBody body);
  void warn_clock_skew(Turn& turn, const Message& message);

  // The route of a request.
  void on_client_request(Turn& turn, ClientRequest client);
  void on_forward_request(Turn& turn,
                          const Message& message,
                          Duration timeout,
                          GuardedRequest&& forward);
  std::optional<Refused> admit(const Request& request) const;
  void dispatch(Turn& turn, Ticket ticket);
  void dispatch_queued(Turn& turn);
  void execute_as_leader(Turn& turn, Ticket ticket);
  void start_watch(Turn& turn, Ticket ticket);
  void respond_to_watches(Turn& turn, std::vector<WatchHub::Response> responses);

  // The work that follows every input.
  void advance(Turn& turn);
  void apply_committed(Turn& turn);
  void apply_entry(Turn& turn, const Entry& entry);
  Revision oldest_pinned_revision(Instant now);
  void on_leader_view_changed(Turn& turn, const LeaderView& before);
  void expire_requests(Turn& turn);

  // A component refers only to members that are declared before it.
  const Identity identity_;
  const ReplicaOptions options_;
  EventRecorder recorder_;
  AppliedState state_;
  Raft raft_;
  PendingRequests pending_;
  AdmissionControl admission_{options_};
  RequestTracer tracer_{recorder_};
  Responder responder_{identity_.cluster, raft_, state_, pending_, tracer_};
  Forwarder forwarder_{identity_.node, raft_, state_, pending_, responder_};
  Proposer proposer_{options_, raft_, state_, pending_, responder_};
  Lessor lessor_{options_, raft_, state_};
  ReadService reads_{raft_, state_, pending_, responder_, lessor_, proposer_};
  WatchHub watches_{state_.store()};
  MembershipController membership_{identity_, options_, raft_, pending_, responder_};
  AutoCompactor compactor_{options_, raft_, state_};
  SnapshotSender snapshot_sender_{options_, raft_, state_};
  SnapshotManager snapshots_;
  LeaderTracker leader_;
  std::map<NodeId, Incarnation> clock_warnings_;  // The last incarnation logged for each peer.
};

Replica::State::State(Identity identity, ReplicaOptions options, Recovered recovered, Moment now)
    : identity_(std::move(identity)),
      options_(options),
      recorder_(identity_.node, identity_.incarnation, options_.trace),
      state_(recovered.snapshot, now.mono),
      raft_(identity_,
            options_,
            {.is_readable = is_readable, .summarize = summary_of},
            std::move(static_cast<RecoveredLog&>(recovered)),
            metadata_of(recovered.snapshot.head),
            now,
            recorder_),
      snapshots_(identity_.node, options_, raft_, state_, recorder_, now),
      leader_(options_, raft_, now.mono) {}

void Replica::State::step(Turn& turn, Input& input) {
  recorder_.begin_turn();
  lessor_.advance_clock(turn.now.mono);
  std::visit(overloaded{
                 [&](Tick) { raft_.tick(turn); },
                 [&](Received& it) { on_message(turn, it); },
                 [&](ClientRequest& it) { on_client_request(turn, std::move(it)); },
                 [&](const Persisted& it) { raft_.persisted(turn, it); },
                 [&](const StateWritten& it) { on_state_written(turn, it); },
                 [&](const SpaceLeft& it) { on_space_left(turn, it); },
                 [&](const PeerLink& it) { on_peer_link(turn, it); },
                 [&](const Introduction& it) { raft_.meet(turn, it); },
                 [&](BatchEnd) { raft_.end_batch(turn); },
                 [&](Report& it) { on_report(turn, std::move(it.body)); },
             },
             input);
  advance(turn);
}

Instant Replica::State::deadline() const {
  const Instant due = std::min(raft_.deadline(), snapshots_.next_deadline());
  return std::min({due,
                   pending_.next_deadline().value_or(due),
                   lessor_.next_deadline().value_or(due),
                   leader_.next_deadline().value_or(due)});
}

StatusReport Replica::State::status(Instant now) const {
  // A member with this name but another data directory is a different server.
  const Member* self = raft_.configuration().find(identity_.node);
  const bool is_member =
      self != nullptr && (self->directory.value == 0 || self->directory == identity_.directory);
  StatusReport report{.cluster = identity_.cluster,
                      .id = identity_.node,
                      .directory = identity_.directory,
                      .incarnation = identity_.incarnation,
                      .role = raft_.role_name(),
                      .member = is_member,
                      .voter = raft_.configuration().is_voter(identity_.node),
                      .term = raft_.term(),
                      .leader = raft_.leader_in_sight(now),
                      .raft_address = identity_.raft_address,
                      .http_address = identity_.http_address};
  if (report.leader) {
    if (const Member* leader = raft_.configuration().find(*report.leader)) {
      report.leader_http_address = leader->http_address;
    }
  }
  const Position last = raft_.log().last_position();
  report.commit = raft_.commit();
  report.applied = state_.index();
  report.last = last.index;
  report.persisted = raft_.persisted_index();
  report.last_term = last.term;
  report.chain = last.chain;
  report.state = state_.digest();
  report.log_bytes = raft_.log().bytes();
  report.log_first = raft_.log().base().index.next();
  report.snapshot = raft_.snapshot().index;
  report.keys = state_.store().size();
  report.waiting = pending_.size() - watches_.size();
  report.watches = watches_.size();
  report.leases = state_.store().leases().all().size();
  report.revisions = state_.store().revisions();
  report.waiting_bytes = pending_.bytes();
  report.uncommitted_bytes = raft_.uncommitted_bytes();
  report.leader_changes = leader_.leader_changes();
  report.refused_messages = raft_.refused_messages();
  report.overruled = raft_.is_overruled();
  if (raft_.leads()) {
    report.leader_contact_ms = 0;
  } else if (const std::optional<Instant> heard = leader_.last_heard()) {
    report.leader_contact_ms = (now - *heard).count() / 1000;
  }
  report.history_percent = compactor_.usage_percent();
  report.disk_space = raft_.disk_space();
  const std::optional<Index> lately =
      raft_.leads() ? raft_.commit() : raft_.leader_committed_lately();
  report.committed_lately = lately.value_or(Index{});
  report.caught_up = state_.index() == raft_.commit() && state_.index().value > 0 && lately &&
                     state_.index() >= *lately &&
                     (raft_.leads() ? raft_.leads_for_sure() : raft_.leader_heard().has_value());
  return report;
}

// ---- Inputs ----

void Replica::State::on_message(Turn& turn, Received& received) {
  const Message& message = received.message;
  // A malformed message must have no effect, not even on the term, so it is decoded first.
  std::optional<MessagePayload> payload = decode_payload(message.body);
  if (!payload) {
    return raft_.refuse(turn, message, "malformed payload");
  }
  if (!recorder_.merge(message.hlc, turn.now.wall)) {
    warn_clock_skew(turn, message);
  }
  if (!raft_.receive(turn, received)) {
    return;
  }
  if (raft_.has_forgotten()) {
    forwarder_.on_state_lost();
  }
  if (const auto* forward = std::get_if<ForwardRequest>(&message.body)) {
    if (forwarder_.accept(message, received.directory)) {
      on_forward_request(
          turn, message, forward->timeout, std::get<GuardedRequest>(std::move(*payload)));
    }
  } else if (const auto* reply = std::get_if<ForwardReply>(&message.body)) {
    auto& outcome = std::get<Outcome>(*payload);
    if (const auto rejected = forwarder_.on_reply(turn, message, *reply, std::move(outcome))) {
      dispatch(turn, *rejected);
    }
  } else if (const auto* install = std::get_if<InstallRequest>(&message.body)) {
    snapshots_.on_install_request(
        turn, message, *install, std::get<SnapshotChunk>(std::move(*payload)));
  } else if (const auto* installed = std::get_if<InstallReply>(&message.body)) {
    snapshot_sender_.on_install_reply(turn, message, *installed);
  } else if (std::holds_alternative<AppendRequest>(message.body) &&
             leader_.view().leader == message.from) {
    // The sender still leads, so requests that it rejected with `not_leader` get another attempt.
    dispatch_queued(turn);
  }
}

void Replica::State::on_peer_link(Turn& turn, const PeerLink& link) {
  recorder_.record_cause(
      turn,
      event::PeerConnection{.peer = link.peer, .state = link.up ? "up" : "down", .error = ""});
  raft_.peer_link(turn, link);
  if (!link.up) {
    forwarder_.on_disconnected(turn, link.peer);
    return;
  }
  if (leader_.view().leader == link.peer) {
    dispatch_queued(turn);
  }
  snapshot_sender_.on_connected(turn, link.peer);
}

void Replica::State::on_state_written(Turn& turn, const StateWritten& written) {
  snapshots_.on_state_written(turn, written, [&] {
    for (const Ticket ticket : pending_.proposed_up_to(state_.index())) {
      if (proposer_.abandon(turn, ticket)) {
        dispatch(turn, ticket);
      }
    }
  });
}

void Replica::State::on_space_left(Turn& turn, const SpaceLeft& left) {
  const std::string id = "disk-space of " + identity_.node.text;
  const std::string kind = "disk-full";
  if (raft_.disk_space() == left.space) {
    return;
  }
  if (raft_.disk_space() != DiskSpace::enough) {
    recorder_.record_cause(turn, event::FaultEnd{.id = id, .kind = kind});
  }
  if (left.space != DiskSpace::enough) {
    recorder_.record_cause(
        turn,
        event::FaultBegin{.id = id,
                          .kind = kind,
                          .params = {{"space", std::string(name_of(left.space))},
                                     {"free", std::to_string(left.free_bytes)}}});
  }
  raft_.take_disk_space(turn, left.space);
}

// Completes the events that describe the replica's state, and records the event.
void Replica::State::on_report(Turn& turn, EventBody body) {
  if (auto* start = std::get_if<event::NodeStart>(&body)) {
    start->trace = options_.trace;
    start->directory = identity_.directory;
    start->configuration = raft_.configuration();
    start->configuration_index = raft_.configuration_index();
    start->restored_term = raft_.term();
    start->restored_vote = raft_.vote();
    start->restored_tip = raft_.log().last_position();
    start->restored_snapshot = raft_.snapshot();
    // A consumer that has seen a later start can tell that the directory is an old copy.
    if (identity_.starts.size() > 1) {
      start->params.push_back(
          {"previous_start", static_cast<std::int64_t>(identity_.starts[1].value)});
    }
  } else if (auto* stat = std::get_if<event::NodeStat>(&body)) {
    stat->commit = raft_.commit();
    stat->last = raft_.log().last_index();
    stat->applied = state_.index();
    stat->tip = raft_.log().last_position().chain;
    stat->state = state_.digest();
    stat->log_bytes = raft_.log().bytes();
    stat->keys = state_.store().size();
    stat->leader = raft_.leader_in_sight(turn.now.mono);
    stat->leader_us = (turn.now.mono - leader_.leader_since()).count();
    stat->voters = raft_.configuration().voters();
  }
  recorder_.record_cause(turn, std::move(body));
}

// Logs once per incarnation of the sender.
void Replica::State::warn_clock_skew(Turn& turn, const Message& message) {
  if (clock_warnings_.size() >= clock_warnings_max) {
    return;
  }
  if (std::exchange(clock_warnings_[message.from], message.id.incarnation) ==
      message.id.incarnation) {
    return;
  }
  const std::int64_t ahead = message.hlc.us - turn.now.wall.time_since_epoch().count();
  on_report(turn,
            event::LogLine{.level = "error",
                           .module = "raft",
                           .message = "peer clock is ahead; events may be misordered",
                           .details = {{"peer", message.from.text},
                                       {"ahead", std::to_string(ahead / 1'000'000) + "s"},
                                       {"hint", "synchronize both clocks with NTP"}}});
}

// ---- The route of a request ----

void Replica::State::on_client_request(Turn& turn, ClientRequest client) {
  if (const auto* query = std::get_if<StatusRequest>(&client.request)) {
    StatusReport report = status(turn.now.mono);
    report.entry = raft_.log().position_at(query->entry);
    return responder_.respond_to_client(turn, client.id, std::move(report));
  }
  if (const auto* query = std::get_if<MembersRequest>(&client.request);
      query != nullptr && query->level == ReadLevel::local) {
    return responder_.respond_to_client(turn, client.id, members(turn.now.mono));
  }
  if (std::optional<Refused> error = admit(client.request)) {
    return responder_.respond_to_client(turn, client.id, *std::move(error));
  }
  PendingRequest request{.id = client.id,
                         .request = std::move(client.request),
                         .received_at = turn.now.mono,
                         .deadline = client.deadline,
                         .trace_id = std::move(client.trace),
                         .guard = std::move(client.guard)};
  if (recorder_.full() && request.trace_id.empty()) {
    request.trace_id =
        recorder_.mid_of(identity_.node, {identity_.incarnation, client.id.value}).insert(0, "op.");
  }
  tracer_.trace_request(turn, request);
  const bool is_local = is_local_read(request.request);
  const bool is_watch = std::holds_alternative<WatchRequest>(request.request);
  const Ticket ticket = pending_.add(std::move(request));
  if (is_watch) {
    start_watch(turn, ticket);
  } else if (is_local) {
    reads_.serve(turn, ticket);
  } else {
    dispatch(turn, ticket);
  }
}

void Replica::State::on_forward_request(Turn& turn,
                                        const Message& message,
                                        Duration timeout,
                                        GuardedRequest&& forward) {
  PendingRequest request{
      .origin = Origin{message.from, message.id},
      .request = std::move(forward.request),
      .received_at = turn.now.mono,
      .deadline = turn.now.mono + timeout,
      .trace_id = recorder_.full() ? recorder_.mid_of(message.from, message.id) : "",
      .guard = std::move(forward.guard)};
  std::optional<Refused> error = admit(request.request);
  const Ticket ticket = pending_.add(std::move(request));
  if (error) {
    responder_.respond(turn, ticket, *std::move(error));
  } else {
    dispatch(turn, ticket);
  }
}

std::optional<Refused> Replica::State::admit(const Request& request) const {
  return admission_.check(request,
                          {.requests = pending_.size() - watches_.size(),
                           .watches = watches_.size(),
                           .bytes = pending_.bytes()});
}

// Executes or forwards a queued request. It stays queued while no leader is known, and while this
// member is transferring its leadership.
void Replica::State::dispatch(Turn& turn, Ticket ticket) {
  const LeaderView view = leader_.current_view();
  if (view.is_leader) {
    if (!view.transferring) {
      execute_as_leader(turn, ticket);
    }
  } else if (pending_.at(ticket).origin) {
    responder_.respond(
        turn, ticket, Refused{ErrorCode::not_leader, "this server is not the leader"});
  } else if (view.leader) {
    forwarder_.forward(turn, ticket, *view.leader);
  }
}

void Replica::State::dispatch_queued(Turn& turn) {
  for (const Ticket ticket : pending_.in_phase<phase::Queued>()) {
    dispatch(turn, ticket);
  }
}

void Replica::State::execute_as_leader(Turn& turn, Ticket ticket) {
  const PendingRequest& pending = pending_.at(ticket);
  if (raft_.disk_space() != DiskSpace::enough && needs_disk_space(pending.request)) {
    return responder_.respond(
        turn,
        ticket,
        Refused{ErrorCode::read_only_disk,
                "the disk of the leader " + identity_.node.text +
                    " is full, and no other server could take over; free some space there"});
  }
  // Membership changes have no other check. Reads and writes are checked again when they take
  // effect.
  if (pending.guard && state_.store().is_stale(*pending.guard)) {
    return responder_.respond(turn, ticket, stale_auth_error());
  }
  std::visit(
      overloaded{
          [&](const GetRequest&) { reads_.start_linearizable(turn, ticket); },
          [&](const ListRequest&) { reads_.start_linearizable(turn, ticket); },
          [&](const RenewRequest&) { reads_.start_linearizable(turn, ticket); },
          [&](const LeasesRequest&) { reads_.start_linearizable(turn, ticket); },
          [&](const WatchRequest&) { start_watch(turn, ticket); },
          [&](const PutRequest&) { proposer_.propose_write(turn, ticket); },
          [&](const DeleteRequest&) { proposer_.propose_write(turn, ticket); },
          [&](const TransactionRequest&) { proposer_.propose_write(turn, ticket); },
          [&](const CompactRequest& it) { proposer_.propose(turn, ticket, CompactHistory{it.to}); },
          [&](const JoinRequest&) { membership_.start_change(ticket); },
          [&](const RemoveRequest&) { membership_.start_change(ticket); },
          [&](const PromoteRequest&) { membership_.start_change(ticket); },
          [&](const TransferRequest& it) { membership_.start_transfer(turn, ticket, it); },
          [&](const MembersRequest&) { responder_.respond(turn, ticket, members(turn.now.mono)); },
          [&](const StatusRequest&) { responder_.respond(turn, ticket, status(turn.now.mono)); },
      },
      pending.request);
}

void Replica::State::start_watch(Turn& turn, Ticket ticket) {
  const auto& request = std::get<WatchRequest>(pending_.at(ticket).request);
  if (auto outcome = watches_.watch(ticket, request, turn.now.mono, leader_.is_lost())) {
    responder_.respond(turn, ticket, *std::move(outcome));
  } else {
    pending_.set_phase(ticket, phase::Watching{});
  }
}

void Replica::State::respond_to_watches(Turn& turn, std::vector<WatchHub::Response> responses) {
  for (WatchHub::Response& response : responses) {
    responder_.respond(turn, response.ticket, std::move(response.outcome));
  }
}

// ---- The work that follows every input ----

// The order matters. Everything runs after committed entries are applied, watches read the history
// before the compactor frees it, and requests time out only after their last chance to complete.
void Replica::State::advance(Turn& turn) {
  const Instant now = turn.now.mono;
  leader_.update_last_heard();
  apply_committed(turn);
  respond_to_watches(turn, watches_.notify(now, leader_.is_lost()));
  lessor_.advance(turn);
  compactor_.advance(turn, oldest_pinned_revision(now));
  snapshots_.advance(turn, snapshot_sender_.log_needed_after(now));
  snapshot_sender_.advance(turn);
  reads_.serve_confirmed(turn);
  if (const std::optional<LeaderView> before = leader_.update_view(now)) {
    on_leader_view_changed(turn, *before);
  }
  if (leader_.update_contact(now)) {
    respond_to_watches(turn, watches_.on_leader_lost());
  }
  forwarder_.release_responses(
      turn, leader_.contact() == LeaderContact::present && !snapshots_.is_receiving());
  membership_.advance(turn);
  expire_requests(turn);
}

void Replica::State::apply_committed(Turn& turn) {
  if (state_.index() >= raft_.commit()) {
    return;
  }
  while (state_.index() < raft_.commit()) {
    event::Apply event{
        .first = state_.index().next(), .last = {}, .chains = {}, .revisions = {}, .state = {}};
    while (state_.index() < raft_.commit() && event.chains.size() < entries_per_apply_event_max) {
      const Entry& entry = raft_.log().at(state_.index().next());
      apply_entry(turn, entry);
      event.chains.push_back(entry.chain);
      if (recorder_.full()) {
        event.revisions.push_back(state_.store().revisions().revision);
      }
    }
    event.last = state_.index();
    event.state = state_.digest();
    recorder_.record(turn, std::move(event));
  }
  state_.sync_session_clock(turn.now.mono);
}

void Replica::State::apply_entry(Turn& turn, const Entry& entry) {
  const Revision before = state_.store().revisions().revision;
  const AppliedState::Result result = state_.apply(entry);
  lessor_.on_applied(result);
  snapshots_.on_applied(entry);
  // A duplicate in a session carries the index of its first execution, which was traced then.
  const auto* decided = std::get_if<Decided>(&result.outcome);
  if (decided != nullptr && decided->index == entry.index) {
    tracer_.trace_transaction(turn, entry, before, *decided, state_.store());
  }
  proposer_.on_applied(turn, entry, result.outcome);
}

// Watches pin compacted history only while it is within its hard limit.
Revision Replica::State::oldest_pinned_revision(Instant now) {
  const Revision for_snapshots = snapshot_sender_.oldest_pinned(now);
  return compactor_.exceeds_hard_limit() ? for_snapshots
                                         : std::min(for_snapshots, watches_.oldest_pinned(now));
}

// Requests that only a leader can finish are sent to the new one. That is safe for reads, for
// membership changes, which are idempotent, and for writes in a session. Other writes stay where
// they are, because the log decides their outcome.
void Replica::State::on_leader_view_changed(Turn& turn, const LeaderView& before) {
  const LeaderView& view = leader_.view();
  if (before.is_leader && (!view.is_leader || before.term != view.term)) {
    for (const Ticket ticket : pending_.reads()) {
      pending_.set_phase(ticket, phase::Queued{});
    }
    for (const Ticket ticket : pending_.in_phase<phase::Reconfiguring>()) {
      pending_.retry(ticket);
    }
    for (const Ticket ticket : pending_.proposed_up_to(raft_.log().last_index())) {
      if (std::holds_alternative<RenewRequest>(pending_.at(ticket).request)) {
        pending_.retry(ticket);
      }
    }
  }
  if (before.leader != view.leader) {
    forwarder_.on_leader_changed();
  }
  dispatch_queued(turn);
}

void Replica::State::expire_requests(Turn& turn) {
  for (const Ticket ticket : pending_.expired(turn.now.mono)) {
    if (std::holds_alternative<phase::Watching>(pending_.at(ticket).phase)) {
      responder_.respond(turn, ticket, watches_.expire(ticket, turn.now.mono));
    } else {
      responder_.respond_timed_out(turn, ticket, leader_.view().has_leader());
    }
  }
}

// ---- Replica ----

Replica::Replica(Identity identity, ReplicaOptions options, Recovered recovered, Moment now)
    : state_(std::make_unique<State>(std::move(identity), options, std::move(recovered), now)) {}

Replica::~Replica() = default;

void Replica::step(Moment now, Input&& input, Effects& out) {
  Turn turn{now, out};
  state_->step(turn, input);
}

bool Replica::awaits_batch_end() const { return state_->raft().awaits_batch_end(); }

Instant Replica::deadline() const { return state_->deadline(); }

LeaderContact Replica::leader_contact() const { return state_->leader_contact(); }

const Configuration& Replica::configuration() const { return state_->raft().configuration(); }

bool Replica::configuration_is_committed() const {
  return configuration_index() <= state_->raft().commit();
}

Configuration Replica::contacts() const { return state_->raft().contacts(); }

StatusReport Replica::status(Instant now) const { return state_->status(now); }

const Versioned* Replica::find(std::string_view key) const { return state_->store().find(key); }

std::optional<Position> Replica::entry_at(Index index) const {
  return state_->raft().log().position_at(index);
}

MembersReport Replica::members(Instant now) const { return state_->members(now); }

std::optional<Incarnation> Replica::last_start_of(const NodeId& peer, DirectoryId directory) const {
  const KnownStart* known = state_->raft().known_start(peer, directory);
  return known != nullptr ? std::optional(known->last) : std::nullopt;
}

Index Replica::configuration_index() const { return state_->raft().configuration_index(); }

Recovered bootstrap(const NodeId& node, const Member& member) {
  Configuration configuration;
  configuration.members[node] = member;
  const Term first{1};
  Entry entry{.index = {1},
              .term = first,
              .chain = {},
              .payload = encode_command(ChangeConfiguration{std::move(configuration)})};
  entry.chain = chain_after({}, first, entry.payload);
  return {
      RecoveredLog{.hard_state = {first, std::nullopt}, .base = {}, .entries = {std::move(entry)}}};
}

}  // namespace graftd
