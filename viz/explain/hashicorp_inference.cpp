#include "viz/explain/hashicorp_inference.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::explain {

namespace {

using Role = timeline::Role;

// Lines that a server writes in immediate succession are less than this far apart.
constexpr std::int64_t consecutive_lines_us = 100'000;
// A leader learns of its successor within this time, unless it is paused or partitioned.
constexpr std::int64_t stale_leader_us = 1'000'000;

bool is_silence_loss(const LogRecord& record) {
  return static_cast<timeline::Connection::Loss>(record.subtype) ==
         timeline::Connection::Loss::timeout;
}

}  // namespace

void HashicorpInference::add(const LogRecord& record) {
  if (!record.needs_inference) {
    return pass_through(record);
  }
  const MemberKey source = names_->resolve(record.source);
  Server& server = servers_[source];
  const bool is_campaigning = record.kind == RecordKind::role_changed &&
                              static_cast<Role>(record.subtype) == Role::candidate;
  if (server.pending_timeout && !is_campaigning) {
    resolve_timeout(server, 0);
  }
  server.has_log = true;
  dispatch(record, source, server);
  server.last_logged_us = record.logged_us;
}

// Emits a record that needs no inference. In a partial log, the first mention of a leader may be
// its loss; a `following` record for that leader is then emitted first.
void HashicorpInference::pass_through(const LogRecord& record) {
  if (record.kind == RecordKind::following && record.peer == 0 && record.arg1 != 0 &&
      known_leader_.leader == 0) {
    LogRecord inferred = record;
    inferred.peer = static_cast<MemberKey>(record.arg1);
    inferred.when = {record.when.from_us - 1, record.when.from_us - 1};
    emit_(inferred);
  }
  if (record.kind == RecordKind::following && record.peer != 0) {
    known_leader_.leader = record.peer;
  }
  emit_(record);
}

void HashicorpInference::finish() {
  for (auto& [key, server] : servers_) {
    if (server.pending_timeout) {
      resolve_timeout(server, 0);
    }
  }
}

void HashicorpInference::dispatch(const LogRecord& record, MemberKey source, Server& server) {
  if (record.kind == RecordKind::started) {
    server = Server{.has_log = true,
                    .role = Role::follower,
                    .since_us = record.when.to_us,
                    .pending_timeout = {}};
  } else if (record.kind == RecordKind::role_changed) {
    return on_role_change(record, source, server);
  } else if (record.kind == RecordKind::following) {
    return on_following(record, source, server);
  } else if (record.kind == RecordKind::quorum_lost || record.kind == RecordKind::higher_term) {
    return on_step_down_reason(record, source, server);
  } else if (record.kind == RecordKind::connection_lost && is_silence_loss(record)) {
    return on_silence(record, source, server);
  } else if (record.kind == RecordKind::connected) {
    return on_connected(record, source, server);
  }
  emit_(record);
}

// ---- Roles ----

void HashicorpInference::on_role_change(const LogRecord& record, MemberKey source, Server& server) {
  const auto role = static_cast<Role>(record.subtype);
  LogRecord adjusted = record;
  if (role == Role::candidate) {
    if (server.pending_timeout) {
      resolve_timeout(server, record.term == 0 ? server.term : record.term - 1);
    } else if (server.role == Role::follower && logs_timeouts_) {
      // Without a heartbeat timeout, a follower campaigns only because of a leadership transfer.
      adjusted.kind = RecordKind::transfer_requested;
      adjusted.peer = server.leader;
      emit_(std::exchange(adjusted, record));
    }
    server.term = record.term;
    server.leader = 0;
  } else if (role == Role::leader) {
    server.term = record.term == 0 ? server.term : record.term;
    server.leader = source;
    server.since_us = server.elected_us = record.when.from_us;
    known_leader_ = {source, server.term, record.when.from_us};
  } else if (just_lost_contact(record, server)) {
    adjusted.when = {server.last_contact_us, server.last_contact_us};
  }
  server.role = role;
  emit_(adjusted);
}

// Returns true if the server logged a failure to reach a follower immediately before `record`.
bool HashicorpInference::just_lost_contact(const LogRecord& record, const Server& server) const {
  return server.last_contact_us != 0 &&
         record.logged_us - server.contact_logged_us < consecutive_lines_us;
}

// Handles a `quorum_lost` or `higher_term` record, and infers a pause if the leader stepped down
// late.
void HashicorpInference::on_step_down_reason(const LogRecord& record,
                                             MemberKey source,
                                             Server& server) {
  infer_leadership(record, source, server);
  // A running leader logs its failed contacts just before it loses the quorum, and learns of a
  // successor at once. A leader that does neither, and has logged nothing since its followers timed
  // out, was paused.
  const bool is_late = record.kind == RecordKind::quorum_lost
                           ? !just_lost_contact(record, server)
                           : known_leader_.leader != source && known_leader_.term > server.term &&
                                 record.logged_us - known_leader_.since_us > stale_leader_us;
  if (server.role == Role::leader && is_late && server.silent_since_us > server.last_logged_us) {
    LogRecord pause = record;
    pause.kind = RecordKind::paused;
    pause.when = {server.silent_since_us, server.silent_since_us};
    pause.arg1 = static_cast<std::uint64_t>(
        std::max<std::int64_t>(record.logged_us - server.silent_since_us, 0));
    emit_(pause);
  }
  emit_(record);
}

// Marks the server as leader if its role is unknown. Call it for lines that only a leader writes,
// which are the only evidence of the role in a partial log.
void HashicorpInference::infer_leadership(const LogRecord& record,
                                          MemberKey source,
                                          Server& server) {
  if (server.role) {
    return;
  }
  server.role = Role::leader;
  server.since_us = record.when.from_us - 1;
  if (known_leader_.leader == 0) {
    LogRecord inferred = record;
    inferred.when = {server.since_us, server.since_us};
    emit_following(inferred, source, 0, server);
  }
}

// ---- Which leader each server follows ----

// Returns false if the server's own log shows that it is not the leader.
bool HashicorpInference::may_lead(MemberKey server) const {
  const auto found = servers_.find(server);
  return found == servers_.end() || !found->second.has_log || !found->second.role ||
         found->second.role == Role::leader;
}

// Emits a copy of `record` as a `following` record for `leader` in `term`, and updates `server`.
void HashicorpInference::emit_following(LogRecord record,
                                        MemberKey leader,
                                        std::uint64_t term,
                                        Server& server) {
  record.kind = RecordKind::following;
  record.subtype = static_cast<std::uint8_t>(LeaderStatus::changed);
  record.peer = leader;
  record.term = term;
  server.leader = leader;
  server.term = std::max(server.term, term);
  server.since_us = record.when.from_us;
  if (known_leader_.leader == 0 || term > known_leader_.term) {
    known_leader_ = {leader, term, record.when.from_us};
  }
  emit_(record);
}

void HashicorpInference::on_following(const LogRecord& record, MemberKey source, Server& server) {
  const auto status = static_cast<LeaderStatus>(record.subtype);
  if (status == LeaderStatus::timed_out) {
    logs_timeouts_ = true;
    server.pending_timeout = record;
    return;
  }
  const MemberKey leader = names_->resolve(record.peer);
  if (leader == 0) {
    LogRecord adjusted = record;
    if (just_lost_contact(record, server)) {
      adjusted.when = {server.last_contact_us, server.last_contact_us};
    }
    server.leader = 0;
    return emit_(adjusted);
  }
  const bool is_known = server.role == Role::leader || leader == source || server.leader == leader;
  const bool is_unknown_server = status == LeaderStatus::announced && !names_->is_server(leader);
  const std::uint64_t term = known_leader_.leader == leader ? known_leader_.term : server.term;
  if (status == LeaderStatus::announced && !is_known &&
      (term == 0 || (is_unknown_server && known_leader_.term < term))) {
    on_leader_announced(record, leader, server);
  }
  if (is_known || is_unknown_server || !may_lead(leader) || term == 0) {
    return;  // If necessary, resolve_timeout() infers the leader when the server loses it.
  }
  LogRecord adjusted = record;
  if (status == LeaderStatus::unchanged && server.since_us != 0) {
    adjusted.when.from_us = std::min(server.since_us + 1, adjusted.when.to_us);
  }
  emit_following(adjusted, leader, term, server);
}

// Emits `leader_changed` for an announced leader whose log is missing. The announcement shows only
// that an election took place; the same server may have won again.
void HashicorpInference::on_leader_announced(const LogRecord& record,
                                             MemberKey leader,
                                             Server& server) {
  const MemberKey previous_leader = std::exchange(server.announced_leader, leader);
  const auto found = servers_.find(leader);
  if ((previous_leader != 0 || server.term != 0) &&
      (found == servers_.end() || !found->second.has_log)) {
    LogRecord adjusted = record;
    adjusted.kind = RecordKind::leader_changed;
    adjusted.peer = leader;
    adjusted.arg1 = previous_leader;
    emit_(adjusted);
  }
}

// Emits the server's pending heartbeat timeout, backdated to when the leader fell silent. If the
// server was not known to follow that leader, first emits a `following` record for it. `term` is
// the term before the server's campaign, or 0 if unknown.
void HashicorpInference::resolve_timeout(Server& server, std::uint64_t term) {
  LogRecord record = *std::exchange(server.pending_timeout, std::nullopt);
  const MemberKey leader = names_->resolve(static_cast<MemberKey>(record.arg1));
  const std::int64_t since_us =
      std::max(record.when.from_us - heartbeat_timeout_min_us, server.since_us + 1);
  record.when = {since_us, std::max(since_us, record.when.to_us - heartbeat_timeout_min_us)};
  if (leader != 0 && server.leader != leader && may_lead(leader)) {
    LogRecord inferred = record;
    inferred.when.from_us = server.since_us == 0 ? since_us - 1 : server.since_us;
    inferred.when.to_us = std::max(inferred.when.from_us, since_us - 1);
    emit_following(
        inferred, leader, known_leader_.leader == leader ? known_leader_.term : term, server);
  }
  server.leader = 0;
  server.since_us = since_us;
  if (leader != 0) {
    Server& leader_state = servers_[leader];
    leader_state.silent_since_us = leader_state.silent_since_us > leader_state.last_logged_us
                                       ? leader_state.silent_since_us
                                       : since_us;
  }
  emit_(record);
}

// ---- Connections ----

// Handles a connection timeout. A timeout on a server that is not the leader becomes
// `vote_request_failed`: it explains why a candidate was not elected, but does not show that the
// peer is down.
void HashicorpInference::on_silence(LogRecord record, MemberKey source, Server& server) {
  if (record.arg1 == 1) {
    infer_leadership(record, source, server);
    // If the leader has had no contact with the peer since the election, the peer may have been
    // down before.
    record.arg2 = record.when.from_us - server.elected_us > consecutive_lines_us ? 1 : 0;
  }
  if (server.role != Role::leader) {
    record.kind = RecordKind::vote_request_failed;
    return emit_(record);
  }
  const bool is_consecutive = record.logged_us - server.contact_logged_us < consecutive_lines_us;
  server.last_contact_us =
      is_consecutive ? std::max(server.last_contact_us, record.when.from_us) : record.when.from_us;
  server.contact_logged_us = record.logged_us;
  emit_(record);
}

// Infers that a peer to which a leader replicates entries follows that leader.
void HashicorpInference::on_connected(const LogRecord& record, MemberKey source, Server& server) {
  infer_leadership(record, source, server);
  emit_(record);
  const auto peer = servers_.find(names_->resolve(record.peer));
  if (peer == servers_.end() || !peer->second.has_log || peer->second.leader == source ||
      server.role != Role::leader || server.term == 0) {
    return;
  }
  LogRecord inferred = record;
  inferred.source = record.peer;
  peer->second.role = Role::follower;
  emit_following(inferred, source, server.term, peer->second);
}

}  // namespace graftd::viz::explain
