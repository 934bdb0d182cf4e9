#include "core/replica/membership_controller.hpp"

#include <string>
#include <utility>

namespace graftd {

namespace {

// Returns the member other than `asking` that has this Raft address, or null.
const NodeId* owner_of(const Configuration& configuration,
                       const std::string& raft_address,
                       const NodeId& asking) {
  for (const auto& [id, member] : configuration.members) {
    if (id != asking && member.raft_address == raft_address) {
      return &id;
    }
  }
  return nullptr;
}

// Returns the configuration entry for a joining server. `known` is its current entry, or null. A
// member keeps its role unless it returns with another data directory: then it has lost its votes
// and restarts as a learner (catalogue M16). A new directory has made no promises before `start`.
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

void MembershipController::start_transfer(Turn& turn,
                                          Ticket ticket,
                                          const TransferRequest& transfer) {
  if (transfer.to == identity_.node) {
    responder_.respond(turn, ticket, Applied{raft_.commit()});
  } else if (raft_.transfer_to(turn, transfer.to)) {
    pending_.set_phase(ticket, phase::Transferring{});
  } else {
    responder_.respond(
        turn,
        ticket,
        Refused{ErrorCode::conflict, "no other reachable voter can take over leadership"});
  }
}

void MembershipController::advance(Turn& turn) {
  if (pending_.any_in_phase<phase::Reconfiguring>()) {
    advance_changes(turn);
  }
  if (pending_.any_in_phase<phase::Transferring>()) {
    advance_transfers(turn);
  }
}

void MembershipController::advance_changes(Turn& turn) {
  for (const Ticket ticket : pending_.in_phase<phase::Reconfiguring>()) {
    if (!raft_.leads()) {
      return;  // The replica queues these requests again when it sees the leader change.
    }
    // A copy, because a response removes the pending request.
    const Request request = pending_.at(ticket).request;
    if (const auto* join = std::get_if<JoinRequest>(&request)) {
      advance_join(turn, ticket, *join);
    } else if (const auto* remove = std::get_if<RemoveRequest>(&request)) {
      advance_removal(turn, ticket, *remove);
    } else if (const auto* promotion = std::get_if<PromoteRequest>(&request)) {
      advance_promotion(turn, ticket, *promotion);
    }
  }
}

// A join succeeds once the server is a member, has responded, and is a voter if it is to become
// one. Until then it is a learner, so the quorum does not depend on it (thesis §4.2.1, catalogue
// M7).
void MembershipController::advance_join(Turn& turn, Ticket ticket, const JoinRequest& join) {
  const Member* known = raft_.configuration().find(join.id);
  const bool is_other = known != nullptr && known->directory.value != 0 &&
                        join.directory.value != 0 && known->directory != join.directory;
  // Only the member itself, which knows its directory ID, may change its address.
  const bool moves_another =
      known != nullptr && join.directory.value == 0 && known->raft_address != join.raft_address;
  if ((is_other || moves_another) &&
      (join.id == identity_.node || raft_.answers(join.id, turn.now.mono))) {
    reject_duplicate(turn, ticket, join);
    return;
  }
  // An existing member may take the address of another one, because two members may have swapped
  // addresses. A new member may not.
  const bool is_new = known == nullptr || is_other;
  if (const NodeId* owner = owner_of(raft_.configuration(), join.raft_address, join.id);
      is_new && owner != nullptr &&
      (*owner == identity_.node || raft_.heard_lately(*owner, turn.now.mono))) {
    responder_.respond(turn,
                       ticket,
                       Refused{ErrorCode::conflict,
                               "address " + join.raft_address + " belongs to member " +
                                   owner->text + ", which is running there; use another address"});
    return;
  }
  const Member wanted = member_for(join, known, raft_.joins_since(join.id, join.directory));
  if (known != nullptr && *known == wanted) {
    const bool committed = raft_.configuration_index() <= raft_.commit();
    const bool arrived = (known->role == MemberRole::voter || !known->promote) &&
                         (join.id == identity_.node || raft_.heard_lately(join.id, turn.now.mono));
    if (committed && (arrived || join.enlist_only)) {
      responder_.respond(turn, ticket, Applied{raft_.configuration_index()});
    }
    return;
  }
  if (raft_.change_refusal()) {
    return;  // Another change is in progress.
  }
  Configuration next = raft_.configuration();
  next.members[join.id] = wanted;
  if (known != nullptr && known->role != wanted.role) {
    // The error is retryable, because a voter on a busy machine may only be late.
    if (const auto reason = raft_.quorum_refusal(next, turn.now.mono)) {
      responder_.respond(turn,
                         ticket,
                         Refused{ErrorCode::unavailable,
                                 "server " + join.id.text +
                                     " is rejoining with a different data directory: " + *reason +
                                     "; try again when more voters are reachable"});
      return;
    }
  }
  const std::string_view kind = kind_of_change(known, wanted);
  raft_.propose_configuration(turn, std::move(next), kind);
}

// Rejects a join under the name of a running member. The join keeps waiting until that member has
// responded after the request arrived, because it may have just crashed.
void MembershipController::reject_duplicate(Turn& turn, Ticket ticket, const JoinRequest& join) {
  const Progress* member = raft_.progress_of(join.id);
  const Instant received_at = pending_.at(ticket).received_at;
  if (member != nullptr && *member->heard <= received_at + options_.heartbeat_interval) {
    return;
  }
  responder_.respond(
      turn,
      ticket,
      Refused{
          ErrorCode::conflict,
          "member " + join.id.text + " at " + raft_.configuration().find(join.id)->raft_address +
              " is already running; give the new server another -id, or stop that member first"});
}

// A server that has just hung still looks alive, so the leader probes the voters of the new
// configuration before it depends on them (catalogue M24).
bool MembershipController::probe_quorum(Turn& turn, Ticket ticket, const Configuration& next) {
  std::uint64_t round = std::get<phase::Reconfiguring>(pending_.at(ticket).phase).round;
  if (round == 0) {
    round = raft_.ask_all(turn);
    pending_.set_phase(ticket, phase::Reconfiguring{round});
  }
  return raft_.has_majority_since(round, next);
}

void MembershipController::propose_if_safe(Turn& turn,
                                           Ticket ticket,
                                           Configuration next,
                                           std::string_view kind,
                                           const std::string& error_prefix) {
  if (const auto reason = raft_.quorum_refusal(next, turn.now.mono)) {
    responder_.respond(turn, ticket, Refused{ErrorCode::conflict, error_prefix + ": " + *reason});
    return;
  }
  if (!probe_quorum(turn, ticket, next)) {
    return;  // If the voters stay silent, quorum_refusal() eventually fails the request.
  }
  const Position position = raft_.propose_configuration(turn, std::move(next), kind);
  pending_.set_phase(ticket, phase::Proposed{position.index, position.term});
}

void MembershipController::advance_removal(Turn& turn, Ticket ticket, const RemoveRequest& remove) {
  if (!raft_.configuration().contains(remove.id)) {
    if (raft_.configuration_index() <= raft_.commit()) {
      responder_.respond(
          turn, ticket, Refused{ErrorCode::not_found, "there is no member " + remove.id.text});
    }
    return;
  }
  if (raft_.change_refusal()) {
    return;
  }
  Configuration next = raft_.configuration();
  next.members.erase(remove.id);
  propose_if_safe(turn,
                  ticket,
                  std::move(next),
                  "remove",
                  "removing " + remove.id.text + " would leave the cluster without a quorum");
}

// Waits until the learner has caught up. A lagging voter would delay commits, and an absent one
// would weaken the quorum (catalogue M7).
void MembershipController::advance_promotion(Turn& turn,
                                             Ticket ticket,
                                             const PromoteRequest& promotion) {
  const Member* known = raft_.configuration().find(promotion.id);
  const bool committed = raft_.configuration_index() <= raft_.commit();
  if (known == nullptr || known->role == MemberRole::voter) {
    if (committed && known == nullptr) {
      responder_.respond(
          turn, ticket, Refused{ErrorCode::not_found, "there is no member " + promotion.id.text});
    } else if (committed) {
      responder_.respond(turn, ticket, Applied{raft_.configuration_index()});
    }
    return;
  }
  if (raft_.change_refusal() || !raft_.is_level(promotion.id, turn.now.mono)) {
    return;
  }
  Configuration next = raft_.configuration();
  next.members[promotion.id].role = MemberRole::voter;
  next.members[promotion.id].promote = false;
  propose_if_safe(
      turn,
      ticket,
      std::move(next),
      "promote",
      "with " + promotion.id.text + " as a voter the cluster would be without a quorum");
}

// A transfer succeeds when another member leads, and fails if it ends with this member as leader.
void MembershipController::advance_transfers(Turn& turn) {
  if (raft_.transferring()) {
    return;
  }
  for (const Ticket ticket : pending_.in_phase<phase::Transferring>()) {
    if (raft_.leads()) {
      responder_.respond(
          turn,
          ticket,
          Refused{ErrorCode::unavailable,
                  "the leadership transfer timed out; this server is still the leader"});
    } else if (raft_.leader()) {
      responder_.respond(turn, ticket, Applied{raft_.commit()});
    }
  }
}

MembersReport MembershipController::report(Instant now) const {
  MembersReport result;
  const std::optional<NodeId> leader = raft_.leader_in_sight(now);
  for (const auto& [id, member] : raft_.configuration().members) {
    MemberReport entry{.id = id, .member = member, .leader = leader == id};
    if (id == identity_.node) {
      entry.reachable = true;
      if (!identity_.raft_address.empty()) {
        entry.member.raft_address = identity_.raft_address;
        entry.member.http_address = identity_.http_address;
      }
      entry.match = raft_.log().last_index();
      entry.last_contact_us = 0;
    } else if (const Progress* progress = raft_.progress_of(id)) {
      entry.reachable = raft_.heard_lately(id, now);
      entry.match = progress->match();
      entry.lag = raft_.log().last_index().value - progress->match().value;
      entry.last_contact_us = progress->heard ? (now - *progress->heard).count() : -1;
    }
    result.members.push_back(std::move(entry));
  }
  return result;
}

}  // namespace graftd
