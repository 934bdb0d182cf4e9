#include "viz/explain/correlator.hpp"

#include "viz/event.hpp"
#include "viz/logformat/log_time.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

namespace graftd::viz::explain {

namespace {

// Startup lines within this time of the first one belong to the same start.
constexpr std::int64_t start_window_us = 5 * logformat::us_per_s;
// A member that shuts down or loses contact with its peers logs all related lines within this time.
constexpr std::int64_t defer_window_us = 2 * logformat::us_per_s;
// A member that resumes after a pause logs its timeouts and reconnects to its peers within this
// time.
constexpr std::int64_t resume_window_us = 300'000;

// Returns true if `record` reports a timeout, or a lost stream that may belong to a timeout.
bool is_silence(const LogRecord& record) {
  return record.kind == RecordKind::stream_lost ||
         (record.kind == RecordKind::connection_lost &&
          static_cast<timeline::Connection::Loss>(record.subtype) ==
              timeline::Connection::Loss::timeout);
}

// etcd closes a stream after 5 s without data, and sends a keep-alive on an idle stream every 1.7
// s. The times at which different peers last had contact with a member can therefore differ by this
// much.
constexpr std::int64_t stream_keepalive_us = 1'700'000;
// Failed probes are ignored for this long after a member's first line, because the member may not
// have connected to its peers yet.
constexpr std::int64_t connect_grace_us = 5 * logformat::us_per_s;

}  // namespace

Correlator::Correlator(const MemberNames& names,
                       const InitialStates& initial_states,
                       LocationFormatter format_location,
                       ObservationSorter::ObservationCallback on_observation)
    : names_(&names),
      initial_states_(&initial_states),
      format_location_(std::move(format_location)),
      sorter_(std::move(on_observation)) {}

std::vector<std::string> Correlator::names_of(const std::vector<MemberKey>& keys) const {
  std::vector<std::string> names;
  names.reserve(keys.size());
  for (const MemberKey key : keys) {
    names.push_back(names_->name_of(key));
  }
  return names;
}

void Correlator::emit(const LogRecord& record, timeline::Body body, std::uint64_t term) {
  sorter_.add({.when = record.when,
               .member = names_->name_of(record.source),
               .term = term,
               .evidence = format_location_(record),
               .inferred = true,
               .body = std::move(body)},
              logged_us_);
}

void Correlator::add(const LogRecord& record) {
  if (record.kind == RecordKind::running) {
    return on_running(record);
  }
  logged_us_ = std::max(logged_us_, record.logged_us);
  Member& member = members_[names_->resolve(record.source)];
  if (!member.first_line_us) {
    member.first_line_us = record.logged_us;
    emit_initial_state(record, member);
  }
  if (member.start && record.logged_us - member.start->logged_us > start_window_us) {
    emit_start(member);
  }
  if (deferred_count_ > 0) {
    flush_expired(record);
  }
  if (!is_silence(record)) {
    member.previous_active_us = member.last_active.to_us;
    member.last_active = record.when;
    member.active_before_silence_us =
        member.silences.empty() ? record.logged_us : member.active_before_silence_us;
  }
  dispatch(record, member);
}

void Correlator::dispatch(const LogRecord& record, Member& member) {
  switch (record.kind) {
    case RecordKind::started:
    case RecordKind::state_loaded:
      return on_start(record, member);
    case RecordKind::role_changed:
      return on_role_change(record, member);
    case RecordKind::higher_term:
    case RecordKind::quorum_lost:
    case RecordKind::transfer_requested:
      return on_role_reason(record, member);
    case RecordKind::following:
      return on_following(record, member);
    case RecordKind::vote_reply_received:
    case RecordKind::vote_requested:
    case RecordKind::vote:
    case RecordKind::pre_vote:
      return on_vote(record, member);
    case RecordKind::connection_lost:
    case RecordKind::stream_lost:
    case RecordKind::connected:
    case RecordKind::probe_failed:
      return on_connection(record, member);
    case RecordKind::vote_request_failed:
      return emit(record, timeline::VoteRequestFailed{.peer = names_->name_of(record.peer)});
    case RecordKind::transfer:
      return on_transfer(record, member);
    case RecordKind::voters:
    case RecordKind::member_added:
    case RecordKind::member_promoted:
    case RecordKind::member_removed:
      return on_membership(record, member);
    case RecordKind::exited:
      return on_exit(record, member);
    case RecordKind::native:
      return on_native(record);
    case RecordKind::line:
    case RecordKind::running:
      return;
    case RecordKind::leader_changed:
    case RecordKind::serving:
    case RecordKind::log_truncated:
    case RecordKind::slow_disk:
    case RecordKind::late_heartbeat:
    case RecordKind::snapshot_installed:
    case RecordKind::request_rejected:
    case RecordKind::quota_alarm:
    case RecordKind::fault:
    case RecordKind::invariant_violated:
    case RecordKind::clock_ahead:
    case RecordKind::paused:
      return on_other(record, member);
  }
}

void Correlator::finish() {
  for (auto& [key, member] : members_) {
    emit_start(member);
    resolve_deferred(member);
    emit_shutdown(member);
  }
  sorter_.finish();
}

// Reports that a member is running while a peer cannot reach it, so that it does not count as down.
void Correlator::on_running(const LogRecord& record) {
  const MemberKey source = names_->resolve(record.source);
  const auto self = members_.find(source);
  if (self != members_.end() &&
      (self->second.exited || self->second.is_replaying || !self->second.silences.empty())) {
    return;
  }
  const bool is_missed = std::ranges::any_of(members_, [&](const auto& entry) {
    const auto connection = entry.second.connections.find(source);
    return connection != entry.second.connections.end() &&
           connection->second.state == LinkState::down &&
           record.when.from_us > connection->second.since.to_us + logformat::us_per_s;
  });
  if (is_missed) {
    emit(record, timeline::Alive{});
  }
}

// Collects the lines of one process start, each of which adds details, in member.start.
void Correlator::on_start(const LogRecord& record, Member& member) {
  emit_shutdown(member);
  resolve_deferred(member);
  const bool is_second_line =
      member.start && std::exchange(member.start->expects_second_line, false);
  const bool is_first_line =
      record.kind == RecordKind::started && record.arg1 != 0 && !is_second_line;
  if (is_first_line) {
    emit_unlogged_exit(record, member);
    emit_start(member);
  }
  if (!member.start && !(member.is_replaying && record.kind == RecordKind::state_loaded)) {
    const std::uint64_t term = member.term;
    member = Member{.first_line_us = member.first_line_us};
    member.term = term;
    member.is_replaying = true;
    member.start = PendingStart{.logged_us = record.logged_us,
                                .observation = {.when = record.when,
                                                .member = names_->name_of(record.source),
                                                .term = 0,
                                                .evidence = format_location_(record),
                                                .inferred = true,
                                                .body = timeline::Started{}}};
  }
  if (!member.start) {
    return;
  }
  member.start->expects_second_line = record.kind == RecordKind::started && record.arg1 == 2;
  if (record.kind == RecordKind::state_loaded) {
    member.start->observation.term = record.term;
    member.start->prior_data =
        record.term > 0 || record.arg1 > 0 ? PriorData::present : PriorData::none;
    member.last_index = record.arg1;
  } else if (static_cast<PriorData>(record.subtype) != PriorData::unknown && !is_second_line) {
    member.start->prior_data = static_cast<PriorData>(record.subtype);
  }
}

// Emits the member's pending start, if there is one.
void Correlator::emit_start(Member& member) {
  if (!member.start) {
    return;
  }
  PendingStart start = std::move(*member.start);
  member.start.reset();
  start.observation.body = timeline::Started{.had_data = start.prior_data == PriorData::present,
                                             .voters = names_of(member.voters)};
  for (const MemberKey voter : member.voters) {
    is_member_.try_emplace(names_->resolve(voter), true);
  }
  sorter_.add(std::move(start.observation), logged_us_);
}

// Stores the reason for the member's next role change.
void Correlator::on_role_reason(const LogRecord& record, Member& member) {
  if (record.kind == RecordKind::higher_term && record.arg2 == 1 && member.start) {
    emit_join(record, member);
  }
  member.triggered_by = record.peer;
  member.reason =
      record.kind == RecordKind::higher_term ? timeline::RoleChanged::Reason::higher_term
      : record.subtype != 0 ? static_cast<timeline::RoleChanged::Reason>(record.subtype)
      : record.kind == RecordKind::quorum_lost ? timeline::RoleChanged::Reason::quorum_lost
                                               : timeline::RoleChanged::Reason::transfer_requested;
}

void Correlator::on_role_change(const LogRecord& record, Member& member) {
  const auto role = static_cast<timeline::Role>(record.subtype);
  const std::uint64_t term = record.term == 0 ? member.term : record.term;
  member.term = term;
  if (role != timeline::Role::follower) {
    member.is_replaying = false;
    emit_start(member);
  } else if (member.is_replaying && member.reason == timeline::RoleChanged::Reason::unknown) {
    return;  // Every member becomes a follower at startup.
  }
  timeline::RoleChanged change{
      .role = role, .reason = std::exchange(member.reason, timeline::RoleChanged::Reason::unknown)};
  if (change.reason == timeline::RoleChanged::Reason::higher_term) {
    change.term_source = names_->name_of(member.triggered_by);
    change.reason =
        member.is_transferring ? timeline::RoleChanged::Reason::transferred : change.reason;
  }
  if (role == timeline::Role::candidate) {
    member.votes.clear();
    sorter_.record_campaign(term, record.when.from_us);
  } else if (role == timeline::Role::leader) {
    change.votes = names_of(member.votes);
    member.leader =
        record.term == 0 ? std::optional(names_->name_of(record.source)) : member.leader;
  } else {
    member.is_transferring = false;
  }
  emit(record, std::move(change), term);
}

void Correlator::on_following(const LogRecord& record, Member& member) {
  std::string leader = record.peer == 0 ? std::string() : names_->name_of(record.peer);
  const bool is_initial = member.is_replaying && leader.empty() && !member.leader;
  if (std::exchange(member.leader, leader) != leader && !is_initial) {
    const bool start_unknown =
        leader.empty() && record.subtype == static_cast<std::uint8_t>(LeaderStatus::start_unknown);
    emit(record,
         timeline::Following{.leader = std::move(leader), .start_unknown = start_unknown},
         record.term);
  }
}

void Correlator::on_vote(const LogRecord& record, Member& member) {
  member.last_index = std::max(member.last_index, record.arg2);
  if (record.kind == RecordKind::vote_reply_received) {
    if (record.subtype == 0 &&
        std::find(member.votes.begin(), member.votes.end(), record.peer) == member.votes.end()) {
      member.votes.push_back(record.peer);
    } else if (record.subtype == 1) {
      emit(record, timeline::VoteRejected{.from = names_->name_of(record.peer)}, record.term);
    }
    return;
  }
  const auto reject_reason = static_cast<timeline::VoteCast::RejectReason>(record.subtype);
  const bool granted = reject_reason == timeline::VoteCast::RejectReason::none;
  if (record.kind == RecordKind::vote_requested) {
    return learn_voters({record.source, record.peer}, record, member);
  }
  std::string candidate = names_->name_of(record.peer);
  // A rejection is irrelevant if the candidate has already won the election.
  const bool is_late = member.leader == candidate;
  if (is_late && !granted) {
    return;
  }
  emit(record,
       timeline::VoteCast{.candidate = std::move(candidate),
                          .granted = granted,
                          .pre_vote = record.kind == RecordKind::pre_vote,
                          .reject_reason = reject_reason,
                          .missing_entries = granted ? 0 : record.arg1},
       record.kind == RecordKind::vote ? record.term : 0);
}

void Correlator::on_transfer(const LogRecord& record, Member& member) {
  const auto phase = static_cast<timeline::LeadershipTransfer::Phase>(record.subtype);
  const bool is_begin = phase == timeline::LeadershipTransfer::Phase::started;
  if (is_begin && record.term != 0) {
    sorter_.record_transfer(record.term + 1, record.when.from_us);
  }
  if (is_begin && std::exchange(member.is_transferring, true)) {
    return;
  }
  emit(record, timeline::LeadershipTransfer{.to = names_->name_of(record.peer), .phase = phase});
}

// Emits a failure immediately, but defers a requested shutdown: the process keeps logging while it
// transfers leadership and closes connections, and exits only after its last line.
void Correlator::on_exit(const LogRecord& record, Member& member) {
  if (std::exchange(member.exited, true)) {
    return;
  }
  if (static_cast<timeline::Exited::Reason>(record.subtype) ==
      timeline::Exited::Reason::requested) {
    member.pending_shutdown = record;
    ++deferred_count_;
  } else {
    emit(record,
         timeline::Exited{.reason = static_cast<timeline::Exited::Reason>(record.subtype),
                          .error = record.text});
  }
}

// Emits the member's pending shutdown, if there is one, timed just after the member's last line.
void Correlator::emit_shutdown(Member& member) {
  if (member.pending_shutdown) {
    LogRecord record = *std::exchange(member.pending_shutdown, std::nullopt);
    --deferred_count_;
    record.when = {member.last_active.from_us + 1, member.last_active.to_us + 1};
    emit(record,
         timeline::Exited{.reason = timeline::Exited::Reason::requested,
                          .error = {},
                          .request = static_cast<timeline::Exited::Request>(record.arg1)});
  }
}

// Resolves the deferred silences and shutdowns of all members whose waiting time has passed.
// `record` is the record that is about to be processed.
void Correlator::flush_expired(const LogRecord& record) {
  for (auto& [key, member] : members_) {
    const bool is_expired = !member.silences.empty() &&
                            logged_us_ - member.silences.front().logged_us > defer_window_us;
    const bool has_reconnected =
        !member.reconnects.empty() &&
        logged_us_ - member.reconnects.front().logged_us > resume_window_us;
    if (is_expired || has_reconnected) {
      resolve_deferred(member);
    }
    // If the member restarts, its previous process has written its last line.
    const bool is_restart =
        record.kind == RecordKind::started && names_->resolve(record.source) == key;
    if (member.pending_shutdown &&
        (is_restart || logged_us_ - member.last_active.to_us > defer_window_us)) {
      emit_shutdown(member);
    }
  }
}

void Correlator::emit_violation(const LogRecord& record,
                                std::string_view invariant,
                                std::string text) {
  emit(
      record,
      timeline::InvariantViolated{.invariant = std::string(invariant), .message = std::move(text)});
}

// Converts a graftd event, which needs no context, directly into an observation.
void Correlator::on_native(const LogRecord& record) {
  if (const std::optional<Event> event = parse_event_text(record.text)) {
    if (std::optional<timeline::Observation> observation = timeline::to_observation(*event)) {
      sorter_.add(std::move(*observation), logged_us_);
    }
  }
}

void Correlator::on_other(const LogRecord& record, Member& member) {
  const auto duration_us = static_cast<std::int64_t>(record.arg1);
  const std::string peer = record.peer == 0 ? std::string() : names_->name_of(record.peer);
  if (record.kind == RecordKind::serving) {
    member.is_replaying = false;
    emit_start(member);
  } else if (record.kind == RecordKind::log_truncated) {
    const std::uint64_t estimated_count =
        member.last_index >= record.arg1 ? member.last_index - record.arg1 + 1 : 0;
    emit(record,
         timeline::LogTruncated{.first_index = record.arg1,
                                .count = record.arg2 == 0 ? estimated_count : record.arg2});
  } else if (record.kind == RecordKind::leader_changed) {
    emit(record,
         timeline::LeaderChanged{
             .leader = peer,
             .previous_leader = names_->name_of(static_cast<MemberKey>(record.arg1))});
  } else if (record.kind == RecordKind::slow_disk) {
    emit(record, timeline::SlowDisk{.duration_us = duration_us});
  } else if (record.kind == RecordKind::late_heartbeat) {
    member.last_heartbeat_us = member.silences.empty() ? 0 : record.when.from_us;
    emit(record, timeline::LateHeartbeat{.to = peer, .delay_us = duration_us});
  } else if (record.kind == RecordKind::snapshot_installed) {
    emit(record,
         timeline::SnapshotInstalled{.from = peer,
                                     .bytes = record.arg1,
                                     .duration_us = static_cast<std::int64_t>(record.arg2)});
  } else if (record.kind == RecordKind::request_rejected) {
    emit(record, timeline::RequestsRejected{.requests = 1, .reason = record.text});
  } else if (record.kind == RecordKind::quota_alarm) {
    emit(record, timeline::QuotaAlarm{.active = record.arg1 == 1, .member = peer});
  } else if (record.kind == RecordKind::fault) {
    timeline::Fault fault =
        timeline::parse_fault_message(record.text, names_->name_of(record.source)).value();
    // A disk that goes from low to full, or back, logs no end in between.
    const bool begins = std::exchange(fault.active, false);
    emit(record, fault);
    if (begins) {
      fault.active = true;
      emit(record, fault);
    }
  } else if (record.kind == RecordKind::paused) {
    emit(record, timeline::Paused{.duration_us = duration_us, .is_lower_bound = true});
  } else if (record.kind == RecordKind::invariant_violated) {
    emit(record, timeline::InvariantViolated{.invariant = "same-data", .message = record.text});
  }
}

// ---- Connections between members ----

// Tracks the state of a connection and emits only its changes. A loss is logged once for each
// stream between two members, and repeatedly by health probes.
void Correlator::on_connection(const LogRecord& record, Member& member) {
  using Loss = timeline::Connection::Loss;
  if (member.exited || member.is_removed || record.peer == 0) {
    return;
  }
  PeerConnection& connection = member.connections[names_->resolve(record.peer)];
  if (record.kind == RecordKind::connected) {
    // A graftd follower logs nothing when it regains the same leader, so the leader's line counts.
    const auto follower = members_.find(names_->resolve(record.peer));
    if (record.arg1 == 1 && member.leader == names_->name_of(record.source) &&
        follower != members_.end() && follower->second.leader == "") {
      LogRecord following = record;
      following.source = record.peer;
      following.peer = record.source;
      following.term = member.term;
      on_following(following, follower->second);
    }
    // Discard recent dial timeouts for this peer: those attempts began before the peer was back.
    deferred_count_ -= std::erase_if(member.silences, [&](const LogRecord& silence) {
      return silence.arg2 == 0 && record.logged_us - silence.logged_us < logformat::us_per_s &&
             names_->resolve(silence.peer) == names_->resolve(record.peer);
    });
    if (member.silences.empty() && member.reconnects.empty()) {
      return mark_connected(record, member);
    }
    member.reconnects.push_back(record);
    ++deferred_count_;
    return;
  }
  const Loss loss = static_cast<Loss>(record.subtype);
  if (record.kind == RecordKind::stream_lost) {
    // The line gives no reason. If another stream to this peer has just timed out, assume that this
    // stream did too, and backdate the record by the same amount.
    const auto earlier =
        std::find_if(member.silences.begin(), member.silences.end(), [&](const LogRecord& silence) {
          return names_->resolve(silence.peer) == names_->resolve(record.peer);
        });
    if (earlier != member.silences.end()) {
      LogRecord silence = record;
      silence.when.from_us -= earlier->logged_us - earlier->when.from_us;
      silence.when.to_us = silence.when.from_us;
      defer_silence(silence, member);
    }
  } else if (record.kind == RecordKind::probe_failed) {
    const bool is_stale = connection.state == LinkState::up || member.is_replaying;
    const bool is_starting_up = connection.state == LinkState::unknown &&
                                record.logged_us - *member.first_line_us < connect_grace_us;
    if (!is_stale && !is_starting_up) {
      mark_disconnected(record, member, Loss::refused);
    }
  } else if (loss == Loss::timeout && connection.state != LinkState::down &&
             !record.source_was_running) {
    defer_silence(record, member);
  } else {
    mark_disconnected(record, member, loss);
  }
}

void Correlator::mark_connected(const LogRecord& record, Member& member) {
  PeerConnection& connection = member.connections[names_->resolve(record.peer)];
  if (std::exchange(connection.state, LinkState::up) != LinkState::up) {
    emit(record, timeline::Connection{.peer = names_->name_of(record.peer), .up = true});
  }
}

void Correlator::mark_disconnected(const LogRecord& record,
                                   Member& member,
                                   timeline::Connection::Loss loss) {
  using Loss = timeline::Connection::Loss;
  PeerConnection& connection = member.connections[names_->resolve(record.peer)];
  if (connection.state == LinkState::down && loss == Loss::timeout &&
      (connection.loss == Loss::refused || connection.loss == Loss::reset)) {
    return;  // The peer's process is known to be down, so a timeout adds nothing.
  }
  if (connection.state != LinkState::down || (loss != connection.loss && loss != Loss::other)) {
    // A peer that closed its connections gracefully has been down since then, not since the first
    // failed attempt to reconnect.
    const bool was_closed = connection.state == LinkState::down && connection.loss == Loss::closed;
    connection = {LinkState::down, loss, was_closed ? connection.since : record.when};
    LogRecord first = record;
    first.when = connection.since;
    emit(first,
         timeline::Connection{.peer = names_->name_of(record.peer),
                              .up = false,
                              .loss = loss,
                              .was_up = record.arg2 == 1});
  }
}

// Defers a timeout until it can be classified. A member that resumes after a pause logs timeouts
// for all its peers, although the peers were healthy.
void Correlator::defer_silence(const LogRecord& record, Member& member) {
  std::int64_t& last_contact_us = last_contact_us_[names_->resolve(record.peer)];
  last_contact_us = std::max(last_contact_us, record.when.from_us);
  if (member.silences.empty()) {
    member.leader_before_silence = member.leader;
  }
  member.silences.push_back(record);
  ++deferred_count_;
}

// Returns true if the member logged nothing during `silences` although a running member would have:
// a follower without a leader starts an election, and a leader without a quorum steps down. A
// leader that logged nothing and also sent no heartbeats in that period was paused too.
bool Correlator::was_paused(const Member& member,
                            const std::map<MemberKey, LogRecord>& silences) const {
  constexpr std::size_t default_voters = 3;  // Assumed if the log does not list the voters.
  const std::size_t voters =
      std::max(member.voters.empty() ? default_voters : member.voters.size(), silences.size() + 1);
  const bool lost_quorum = voters - silences.size() <= voters / 2;
  const bool lost_leader = std::any_of(silences.begin(), silences.end(), [&](const auto& entry) {
    return member.leader_before_silence == names_->name_of(entry.first);
  });
  const bool sent_nothing = std::all_of(silences.begin(), silences.end(), [&](const auto& entry) {
    return member.last_heartbeat_us != 0 &&
           member.last_heartbeat_us < entry.second.when.from_us + stream_keepalive_us;
  });
  return (lost_quorum || lost_leader || sent_nothing) &&
         std::all_of(silences.begin(), silences.end(), [&](const auto& entry) {
           return member.active_before_silence_us <= entry.second.when.from_us;
         });
}

// Classifies the member's deferred silences and then emits its deferred reconnects.
void Correlator::resolve_deferred(Member& member) {
  const std::vector<LogRecord> reconnects = std::exchange(member.reconnects, {});
  deferred_count_ -= reconnects.size();
  classify_silences(member, reconnects);
  member.last_heartbeat_us = 0;
  for (const LogRecord& record : reconnects) {
    mark_connected(record, member);
  }
}

// Emits the member's silences either as lost connections or as one pause of the member itself. A
// pause requires a reconnect, because a resumed member reaches its peers again at once. Without one
// the member was running: with the common election timeout of 5 s, connection timeouts are logged
// before any election starts.
void Correlator::classify_silences(Member& member, const std::vector<LogRecord>& reconnects) {
  if (member.silences.empty()) {
    return;
  }
  std::map<MemberKey, LogRecord> silences;  // The silence with the latest start for each peer.
  for (LogRecord& record : std::exchange(member.silences, {})) {
    --deferred_count_;
    LogRecord& last = silences.try_emplace(names_->resolve(record.peer), record).first->second;
    last.when = last.when.from_us < record.when.from_us ? record.when : last.when;
  }
  const bool has_reconnected =
      std::any_of(reconnects.begin(), reconnects.end(), [&](const LogRecord& record) {
        return silences.contains(names_->resolve(record.peer));
      });
  if (!has_reconnected || !was_paused(member, silences)) {
    for (auto& [peer, record] : silences) {
      const std::int64_t last_contact_us = last_contact_us_[peer];
      if (last_contact_us - record.when.from_us < stream_keepalive_us) {
        record.when = {std::max(record.when.from_us, last_contact_us),
                       std::max(record.when.to_us, last_contact_us)};
      }
      mark_disconnected(record, member, timeline::Connection::Loss::timeout);
    }
  } else if (member.active_before_silence_us != 0) {
    // The member was paused. If its log begins with the silences, the pause cannot be confirmed and
    // nothing is emitted.
    LogRecord first = silences.begin()->second;
    // The peers may have lost contact with the member earlier than its own log shows.
    const auto last_contact = last_contact_us_.find(names_->resolve(first.source));
    if (last_contact != last_contact_us_.end() &&
        last_contact->second >= member.active_before_silence_us) {
      first.when.from_us = std::min(first.when.from_us, last_contact->second);
    }
    first.when.to_us = first.when.from_us;
    emit(first, timeline::Paused{.duration_us = first.logged_us - first.when.from_us});
  }
}

}  // namespace graftd::viz::explain
