#include "core/replica/state.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace graftd {

namespace {

// The server that already has this address under another name.
const NodeId* holder_of(const Configuration& configuration,
                        const std::string& raft_address,
                        const NodeId& asking) {
  for (const auto& [id, member] : configuration.members) {
    if (id != asking && member.raft_address == raft_address) {
      return &id;
    }
  }
  return nullptr;
}

// What the configuration should say of a server that joins: the role it has, unless its directory
// is another one; then it has forgotten its votes and has to begin as a learner (catalogue M16).
// Who is new has promised nothing before its present start, as far as that is known.
Member member_for(const JoinRequest& join, const Member* known, Incarnation start) {
  Member wanted = known != nullptr
                      ? *known
                      : Member{.role = MemberRole::learner, .promote = !join.stay_learner};
  const bool is_another =
      join.directory.value != 0 && known != nullptr && known->directory != join.directory;
  if (known == nullptr || is_another) {
    wanted.since = start;
  }
  wanted.raft_address = join.raft_address;
  if (!join.http_address.empty()) {
    wanted.http_address = join.http_address;
  }
  if (join.directory.value != 0) {
    if (known != nullptr && known->directory.value != 0 && known->directory != join.directory) {
      wanted.promote = known->promote || known->role == MemberRole::voter;
      wanted.role = MemberRole::learner;
    }
    wanted.directory = join.directory;
  }
  return wanted;
}

std::string_view kind_of_change(const Member* known, const Member& wanted) {
  if (known == nullptr) {
    return "add";
  }
  return known->directory != wanted.directory ? "replace" : "update";
}

}  // namespace

bool Replica::State::is_this_server(const Member* member) const {
  return member != nullptr &&
         (member->directory.value == 0 || member->directory == identity.directory);
}

void Replica::State::pursue_changes(Turn& turn) {
  for (const Ticket ticket : waiting.in_phase<phase::Changing>()) {
    if (!raft.leads()) {
      return;  // take_stand() has seen to them, or will
    }
    const Request request = waiting.at(ticket).request;
    if (const auto* join = std::get_if<JoinRequest>(&request)) {
      pursue_join(turn, ticket, *join);
    } else if (const auto* remove = std::get_if<RemoveRequest>(&request)) {
      pursue_remove(turn, ticket, *remove);
    } else if (const auto* promotion = std::get_if<PromoteRequest>(&request)) {
      pursue_promotion(turn, ticket, *promotion);
    }
  }
}

// Answered when the server is a member that was heard, and a voter if it is to become one.
// Until then nothing depends on it: it is a learner (§4.2.1, catalogue M7).
void Replica::State::pursue_join(Turn& turn, Ticket ticket, const JoinRequest& join) {
  const Member* known = raft.configuration().find(join.id);
  const bool is_other = known != nullptr && known->directory.value != 0 &&
                        join.directory.value != 0 && known->directory != join.directory;
  // Only a server itself, which knows its directory, says where it has gone.
  const bool moves_another =
      known != nullptr && join.directory.value == 0 && known->raft_address != join.raft_address;
  if ((is_other || moves_another) &&
      (join.id == identity.node || raft.answers(join.id, turn.now.mono))) {
    refuse_second(turn, ticket, join);
    return;
  }
  // A member proves who it is; its address is where it was last seen, and two may have exchanged
  // theirs.
  const bool is_new = known == nullptr || is_other;
  if (const NodeId* holder = holder_of(raft.configuration(), join.raft_address, join.id);
      is_new && holder != nullptr &&
      (*holder == identity.node || raft.heard_lately(*holder, turn.now.mono))) {
    answer(turn,
           ticket,
           Refused{ErrorCode::conflict,
                   "address " + join.raft_address + " belongs to member " + holder->text +
                       ", which is running there; use another address"});
    return;
  }
  const Member wanted = member_for(join, known, raft.joins_since(join.id, join.directory));
  if (known != nullptr && *known == wanted) {
    const bool settled = raft.configuration_index() <= raft.commit();
    const bool arrived = (known->role == MemberRole::voter || !known->promote) &&
                         (join.id == identity.node || raft.heard_lately(join.id, turn.now.mono));
    if (settled && (arrived || join.enlist_only)) {
      answer(turn, ticket, Applied{raft.configuration_index()});
    }
    return;
  }
  if (raft.change_refusal()) {
    return;  // later
  }
  Configuration next = raft.configuration();
  next.members[join.id] = wanted;
  if (known != nullptr && known->role != wanted.role) {
    // Not for good: on a busy machine a voter may only be late. The joiner asks again.
    if (const auto reason = raft.quorum_refusal(next, turn.now.mono)) {
      answer(turn,
             ticket,
             Refused{ErrorCode::unavailable,
                     "server " + join.id.text + " is rejoining with a different data directory: " +
                         *reason + "; try again when more voters are reachable"});
      return;
    }
  }
  const std::string_view kind = kind_of_change(known, wanted);
  raft.propose_configuration(turn, std::move(next), kind);
}

// The member has died if it is not heard again.
void Replica::State::refuse_second(Turn& turn, Ticket ticket, const JoinRequest& join) {
  const Progress* member = raft.progress_of(join.id);
  const Instant asked = waiting.at(ticket).asked;
  if (member != nullptr && *member->heard <= asked + options.heartbeat_interval) {
    return;
  }
  answer(
      turn,
      ticket,
      Refused{
          ErrorCode::conflict,
          "member " + join.id.text + " at " + raft.configuration().find(join.id)->raft_address +
              " is already running; give the new server another -id, or stop that member first"});
}

// A server that hangs was heard a moment ago, and is counted all the same. So those on whom the
// quorum will depend are asked first (catalogue M24).
bool Replica::State::is_quorum_there(Turn& turn, Ticket ticket, const Configuration& next) {
  std::uint64_t round = std::get<phase::Changing>(waiting.at(ticket).phase).round;
  if (round == 0) {
    round = raft.ask_all(turn);
    waiting.move_to(ticket, phase::Changing{round});
  }
  return raft.has_majority_since(round, next);
}

// `danger` is what a refusal says, before the reason.
void Replica::State::propose_members(Turn& turn,
                                     Ticket ticket,
                                     Configuration next,
                                     std::string_view kind,
                                     const std::string& danger) {
  if (const auto reason = raft.quorum_refusal(next, turn.now.mono)) {
    answer(turn, ticket, Refused{ErrorCode::conflict, danger + ": " + *reason});
    return;
  }
  if (!is_quorum_there(turn, ticket, next)) {
    return;  // yet; when they are silent for long enough, that is a reason
  }
  const Position position = raft.propose_configuration(turn, std::move(next), kind);
  waiting.move_to(ticket, phase::Proposed{position.index, position.term});
}

void Replica::State::pursue_remove(Turn& turn, Ticket ticket, const RemoveRequest& remove) {
  if (!raft.configuration().contains(remove.id)) {
    if (raft.configuration_index() <= raft.commit()) {
      answer(turn, ticket, Refused{ErrorCode::not_found, "there is no member " + remove.id.text});
    }
    return;
  }
  if (raft.change_refusal()) {
    return;
  }
  Configuration next = raft.configuration();
  next.members.erase(remove.id);
  propose_members(turn,
                  ticket,
                  std::move(next),
                  "remove",
                  "removing " + remove.id.text + " would leave the cluster without a quorum");
}

// Waits until the learner is level: a voter that lags would hold up what is to be committed, and
// one that is not there would weaken the quorum (catalogue M7). Nothing changes before that.
void Replica::State::pursue_promotion(Turn& turn, Ticket ticket, const PromoteRequest& promotion) {
  const Member* known = raft.configuration().find(promotion.id);
  const bool settled = raft.configuration_index() <= raft.commit();
  if (known == nullptr || known->role == MemberRole::voter) {
    if (settled && known == nullptr) {
      answer(
          turn, ticket, Refused{ErrorCode::not_found, "there is no member " + promotion.id.text});
    } else if (settled) {
      answer(turn, ticket, Applied{raft.configuration_index()});
    }
    return;
  }
  if (raft.change_refusal() || !raft.is_level(promotion.id, turn.now.mono)) {
    return;
  }
  Configuration next = raft.configuration();
  next.members[promotion.id].role = MemberRole::voter;
  next.members[promotion.id].promote = false;
  propose_members(
      turn,
      ticket,
      std::move(next),
      "promote",
      "with " + promotion.id.text + " as a voter the cluster would be without a quorum");
}

// Done when somebody else leads; given up when we lead again without a transfer under way.
void Replica::State::pursue_handover(Turn& turn) {
  if (raft.transferring()) {
    return;
  }
  for (const Ticket ticket : waiting.in_phase<phase::HandingOver>()) {
    if (raft.leads()) {
      answer(turn,
             ticket,
             Refused{ErrorCode::unavailable,
                     "the leadership transfer timed out; this server is still the leader"});
    } else if (raft.leader()) {
      answer(turn, ticket, Applied{raft.commit()});
    }
  }
}

MembersReport Replica::State::members_report(Instant now) const {
  MembersReport report;
  const std::optional<NodeId> leader = raft.leader_in_sight(now);
  for (const auto& [id, member] : raft.configuration().members) {
    MemberReport one{.id = id, .member = member, .leader = leader == id};
    if (id == identity.node) {
      one.reachable = true;
      if (!identity.raft_address.empty()) {
        one.member.raft_address = identity.raft_address;
        one.member.http_address = identity.http_address;
      }
      one.match = raft.log().last_index();
      one.last_contact_us = 0;
    } else if (const Progress* progress = raft.progress_of(id)) {
      one.reachable = raft.heard_lately(id, now);
      one.match = progress->match();
      one.lag = raft.log().last_index().value - progress->match().value;
      one.last_contact_us = progress->heard ? (now - *progress->heard).count() : -1;
    }
    report.members.push_back(std::move(one));
  }
  return report;
}

StatusReport Replica::State::status_report(Instant now) const {
  StatusReport report{.cluster = identity.cluster,
                      .id = identity.node,
                      .directory = identity.directory,
                      .incarnation = identity.incarnation,
                      .role = raft.role_name(),
                      .member = is_this_server(raft.configuration().find(identity.node)),
                      .voter = raft.configuration().is_voter(identity.node),
                      .term = raft.term(),
                      .leader = raft.leader_in_sight(now),
                      .raft_address = identity.raft_address,
                      .http_address = identity.http_address};
  if (report.leader) {
    if (const Member* leader = raft.configuration().find(*report.leader)) {
      report.leader_http_address = leader->http_address;
    }
  }
  const Position last = raft.log().last_position();
  report.commit = raft.commit();
  report.applied = applied;
  report.last = last.index;
  report.persisted = raft.persisted_index();
  report.last_term = last.term;
  report.chain = last.chain;
  report.state = state_digest();
  report.log_bytes = raft.log().bytes();
  report.log_first = raft.log().base().index.next();
  report.snapshot = raft.snapshot().index;
  report.keys = values.size();
  report.waiting = waiting.size() - watches.size();
  report.watches = watches.size();
  report.leases = values.leases().all().size();
  report.revisions = values.revisions();
  report.waiting_bytes = waiting.bytes();
  report.uncommitted_bytes = raft.uncommitted_bytes();
  report.leader_changes = leader_changes;
  report.refused_messages = raft.refused_messages();
  report.overruled = raft.is_overruled();
  if (raft.leads()) {
    report.leader_contact_ms = 0;
  } else if (leader_contact) {
    report.leader_contact_ms = (now - *leader_contact).count() / 1000;
  }
  report.history_percent = history_percent();
  report.disk_space = raft.disk_space();
  const std::optional<Index> lately = raft.leads() ? raft.commit() : raft.leader_committed_lately();
  report.committed_lately = lately.value_or(Index{});
  report.caught_up = applied == raft.commit() && applied.value > 0 && lately &&
                     applied >= *lately &&
                     (raft.leads() ? raft.leads_for_sure() : raft.leader_heard().has_value());
  return report;
}

}  // namespace graftd
