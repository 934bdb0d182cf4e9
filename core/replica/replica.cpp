#include "core/replica/replica.hpp"

#include "core/ensure.hpp"
#include "core/kv/snapshot.hpp"
#include "core/overloaded.hpp"
#include "core/replica/entry_summary.hpp"
#include "core/replica/state.hpp"

#include <algorithm>
#include <utility>

namespace graftd {

namespace {

Sessions recovered_sessions(const StateMachine& values, Snapshot& snapshot) {
  ensure(state_digest(values, snapshot.sessions) == snapshot.head.digest,
         "a state that the store has checked adds up");
  return std::move(snapshot.sessions);
}

}  // namespace

Replica::Replica(Identity identity, ReplicaOptions options, Recovered recovered, Moment now)
    : state_(std::make_unique<State>(std::move(identity), options, std::move(recovered), now)) {}

Replica::~Replica() = default;

void Replica::step(Moment now, Input&& input, Effects& out) {
  Turn turn{now, out};
  state_->step(turn, input);
}

bool Replica::awaits_batch_end() const { return state_->raft.awaits_batch_end(); }

Instant Replica::deadline() const {
  const Instant raft = state_->raft.deadline();
  const std::optional<Instant> request = state_->waiting.deadline();
  const Instant due = request ? std::min(raft, *request) : raft;
  const bool may_lose_leader = state_->leader_status == LeaderContact::absent;
  return std::min({due,
                   state_->snapshot_check_due,
                   state_->lessor.next_deadline().value_or(due),
                   may_lose_leader ? state_->leader_lost_due : due});
}

LeaderContact Replica::leader_contact() const { return state_->leader_status; }

const Configuration& Replica::configuration() const { return state_->raft.configuration(); }

bool Replica::configuration_is_committed() const {
  return configuration_index() <= state_->raft.commit();
}

Configuration Replica::contacts() const { return state_->raft.contacts(); }

StatusReport Replica::status(Instant now) const { return state_->status_report(now); }

const Versioned* Replica::find(std::string_view key) const { return state_->values.find(key); }

std::optional<Position> Replica::entry_at(Index index) const {
  return state_->raft.log().position_at(index);
}

MembersReport Replica::members(Instant now) const { return state_->members_report(now); }

std::optional<Incarnation> Replica::last_start_of(const NodeId& peer, DirectoryId directory) const {
  const KnownStart* known = state_->raft.known_start(peer, directory);
  return known != nullptr ? std::optional(known->last) : std::nullopt;
}

Index Replica::configuration_index() const { return state_->raft.configuration_index(); }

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

Replica::State::State(Identity who, ReplicaOptions wanted, Recovered recovered, Moment now)
    : identity(std::move(who)),
      options(wanted),
      recovered_term(recovered.hard_state.term),
      recorder(identity.node, identity.incarnation, options.trace),
      values(std::move(recovered.snapshot.values)),
      sessions(recovered_sessions(values, recovered.snapshot)),
      raft(identity,
           options,
           {.is_readable = is_readable, .summarize = summary_of},
           std::move(static_cast<RecoveredLog&>(recovered)),
           metadata_of(recovered.snapshot.head),
           now,
           recorder),
      applied(raft.commit()),
      snapshot_check_due(next_snapshot_check(now)),
      leader_lost_due(now.mono + 3 * options.election_timeout) {
  session_clock.see(sessions.time_us(), now.mono);
}

void Replica::State::step(Turn& turn, Input& input) {
  recorder.begin_turn();
  advance_lease_clock(turn.now.mono);
  std::visit(overloaded{
                 [&](Tick) { raft.tick(turn); },
                 [&](Received& it) { on_message(turn, it); },
                 [&](ClientRequest& it) { on_client_request(turn, std::move(it)); },
                 [&](const Persisted& it) { raft.persisted(turn, it); },
                 [&](const StateWritten& it) { on_state_written(turn, it); },
                 [&](const SpaceLeft& it) { on_space_left(turn, it); },
                 [&](const PeerLink& it) { on_peer_link(turn, it); },
                 [&](const Introduction& it) { raft.meet(turn, it); },
                 [&](BatchEnd) { raft.end_batch(turn); },
                 [&](Report& it) { on_report(turn, std::move(it.body)); },
             },
             input);
  settle(turn);
}

void Replica::State::on_message(Turn& turn, Received& received) {
  const Message& message = received.message;
  // A malformed message must have no effect, not even on the term, so it is decoded first.
  std::optional<MessagePayload> payload = decode_payload(message.body);
  if (!payload) {
    return raft.refuse(turn, message, "malformed payload");
  }
  if (!recorder.merge(message.hlc, turn.now.wall)) {
    tell_wrong_clock(turn, message);
  }
  if (!raft.receive(turn, received)) {
    return;
  }
  if (raft.has_forgotten()) {
    recovered_term = raft.term();  // it may have led until now, and taken any request
  }
  if (const auto* forward = std::get_if<ForwardRequest>(&message.body)) {
    on_forward(turn,
               message,
               received.directory,
               forward->timeout,
               std::get<GuardedRequest>(std::move(*payload)));
  } else if (const auto* reply = std::get_if<ForwardReply>(&message.body)) {
    on_forward_reply(turn, message, *reply, std::get<Outcome>(std::move(*payload)));
  } else if (const auto* install = std::get_if<InstallRequest>(&message.body)) {
    on_install_request(turn, message, *install, std::get<SnapshotChunk>(std::move(*payload)));
  } else if (const auto* installed = std::get_if<InstallReply>(&message.body)) {
    on_install_reply(turn, message, *installed);
  } else if (std::holds_alternative<AppendRequest>(message.body) && stand.leader == message.from) {
    // It still leads, whatever it said when it refused a request that waits here since.
    for (const Ticket ticket : waiting.in_phase<phase::Queued>()) {
      dispatch(turn, ticket);
    }
  }
}

// Once for each start of the sender, or of ours.
void Replica::State::tell_wrong_clock(Turn& turn, const Message& message) {
  if (clocks_told.size() >= clocks_told_max) {
    return;
  }
  if (std::exchange(clocks_told[message.from], message.id.incarnation) == message.id.incarnation) {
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

void Replica::State::on_peer_link(Turn& turn, const PeerLink& link) {
  recorder.record_cause(
      turn,
      event::PeerConnection{.peer = link.peer, .state = link.up ? "up" : "down", .error = ""});
  raft.peer_link(turn, link);
  if (link.up) {
    if (stand.leader == link.peer) {
      for (const Ticket ticket : waiting.in_phase<phase::Queued>()) {
        dispatch(turn, ticket);
      }
    }
    if (const auto sending = outgoing.find(link.peer); sending != outgoing.end()) {
      send_part(turn, link.peer, sending->second);
    }
    return;
  }
  for (const Ticket ticket : waiting.in_phase<phase::Forwarded>()) {
    if (std::get<phase::Forwarded>(waiting.at(ticket).phase).leader != link.peer) {
      continue;
    }
    if (may_be_repeated(waiting.at(ticket).request)) {
      waiting.try_again(ticket);
    } else {
      answer(turn,
             ticket,
             Unknown{"the connection to the leader was lost during the request; it may or may not "
                     "have been applied"});
    }
  }
}

void Replica::State::on_space_left(Turn& turn, const SpaceLeft& left) {
  const std::string id = "disk-space of " + identity.node.text;
  const std::string kind = "disk-full";
  if (raft.disk_space() == left.space) {
    return;
  }
  if (raft.disk_space() != DiskSpace::enough) {
    recorder.record_cause(turn, event::FaultEnd{.id = id, .kind = kind});
  }
  if (left.space != DiskSpace::enough) {
    recorder.record_cause(turn,
                          event::FaultBegin{.id = id,
                                            .kind = kind,
                                            .params = {{"space", std::string(name_of(left.space))},
                                                       {"free", std::to_string(left.free_bytes)}}});
  }
  raft.take_disk_space(turn, left.space);
}

// Some events need what only the replica knows.
void Replica::State::on_report(Turn& turn, EventBody body) {
  if (auto* start = std::get_if<event::NodeStart>(&body)) {
    start->trace = options.trace;
    start->directory = identity.directory;
    start->configuration = raft.configuration();
    start->configuration_index = raft.configuration_index();
    start->restored_term = raft.term();
    start->restored_vote = raft.vote();
    start->restored_tip = raft.log().last_position();
    start->restored_snapshot = raft.snapshot();
    // Who has heard a later one knows that the directory is an older copy.
    if (identity.starts.size() > 1) {
      start->params.push_back(
          {"previous_start", static_cast<std::int64_t>(identity.starts[1].value)});
    }
  } else if (auto* stat = std::get_if<event::NodeStat>(&body)) {
    stat->commit = raft.commit();
    stat->last = raft.log().last_index();
    stat->applied = applied;
    stat->tip = raft.log().last_position().chain;
    stat->state = state_digest();
    stat->log_bytes = raft.log().bytes();
    stat->keys = values.size();
    stat->leader = raft.leader_in_sight(turn.now.mono);
    stat->leader_us = (turn.now.mono - led_since).count();
    stat->voters = raft.configuration().voters();
  }
  recorder.record_cause(turn, std::move(body));
}

// What follows from any input: newly committed entries, confirmed reads, another leader, time.
void Replica::State::settle(Turn& turn) {
  leader_contact = raft.leader_heard() ? raft.leader_heard() : leader_contact;
  apply_committed(turn);
  pursue_watches(turn);
  pursue_leases(turn);
  pursue_compaction(turn);
  pursue_snapshots(turn);
  pursue_installs(turn);
  answer_confirmed_reads(turn);
  take_stand(turn);
  update_leader_status(turn);
  answer_applied(turn);
  if (waiting.any_in_phase<phase::Changing>()) {
    pursue_changes(turn);
  }
  if (waiting.any_in_phase<phase::HandingOver>()) {
    pursue_handover(turn);
  }
  expire(turn);
}

SnapshotHead Replica::State::snapshot_head() const {
  SnapshotMetadata metadata = raft.snapshot_metadata_at(applied);
  return {.position = metadata.position,
          .configuration_index = metadata.configuration_index,
          .configuration = std::move(metadata.configuration),
          .digest = state_digest(),
          .revisions = values.revisions()};
}

// Both are sums over what they hold, so a state without sessions has the digest of its values.
Digest Replica::State::state_digest() const { return graftd::state_digest(values, sessions); }

void Replica::State::answer_confirmed_reads(Turn& turn) {
  for (const Raft::ConfirmedRead& read : raft.take_confirmed_reads()) {
    ensure(applied >= read.index, "a leader has applied what it has committed");
    if (const std::optional<Ticket> ticket = waiting.reading(read.id)) {
      answer_from_state(turn, *ticket);
    }
  }
}

// Requests that wait for a leader get another chance when there is another one. What only a leader
// can wait for is asked again where the new one is; that is safe for reads, for membership changes,
// which are idempotent, and for writes in a session. Other writes stay: the log decides them.
void Replica::State::take_stand(Turn& turn) {
  Standing now = standing();
  if (now == stand) {
    return;
  }
  const Standing before = std::exchange(stand, std::move(now));
  if ((stand.leads || stand.leader) && std::exchange(led, stand.term) != stand.term) {
    ++leader_changes;  // a term has one leader
    led_since = turn.now.mono;
  }
  if (before.leads && (!stand.leads || before.term != stand.term)) {
    for (const Ticket ticket : waiting.reading()) {
      waiting.move_to(ticket, phase::Queued{});
    }
    for (const Ticket ticket : waiting.in_phase<phase::Changing>()) {
      waiting.try_again(ticket);
    }
    for (const Ticket ticket : waiting.proposed_up_to(raft.log().last_index())) {
      if (std::holds_alternative<RenewRequest>(waiting.at(ticket).request)) {
        waiting.try_again(ticket);
      }
    }
  }
  if (before.leader != stand.leader) {
    for (const Ticket ticket : waiting.in_phase<phase::Forwarded>()) {
      if (may_be_repeated(waiting.at(ticket).request)) {
        waiting.try_again(ticket);
      }
    }
  }
  for (const Ticket ticket : waiting.in_phase<phase::Queued>()) {
    dispatch(turn, ticket);
  }
}

void Replica::State::expire(Turn& turn) {
  for (const Ticket ticket : waiting.overdue(turn.now.mono)) {
    const WaitingRequest& request = waiting.at(ticket);
    if (std::holds_alternative<phase::Watching>(request.phase)) {
      answer_watch(turn, ticket, {.events = {}, .next = next_revision_of(ticket)});
    } else {
      answer(turn, ticket, outcome_at_deadline(request));
    }
  }
}

Standing Replica::State::standing() const {
  Standing now{.leads = raft.leads(),
               .transferring = raft.transferring(),
               .term = raft.term(),
               .leader = std::nullopt};
  if (!now.leads && raft.leader_heard()) {
    now.leader = raft.leader();
  }
  return now;
}

}  // namespace graftd
