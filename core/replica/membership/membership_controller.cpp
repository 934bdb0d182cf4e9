#include "core/replica/membership/membership_controller.hpp"

#include "core/replica/membership/member_change.hpp"

#include <string>
#include <utility>

namespace graftd::replica {

namespace {

// Returns the member other than `excluded` that has this Raft address, or null.
const NodeId* find_member_by_address(const Configuration& configuration,
                                     const std::string& raft_address,
                                     const NodeId& excluded) {
  for (const auto& [id, member] : configuration.members) {
    if (id != excluded && member.raft_address == raft_address) {
      return &id;
    }
  }
  return nullptr;
}

// Returns the latest recorded incarnation of the joining server, or 0. A rollback that loses only
// earlier ones is harmless, because they did not vote or acknowledge entries as this member.
Incarnation min_incarnation_for(const raft::State& raft, const kv::JoinRequest& join) {
  const raft::PeerIncarnation* known = raft.rollbacks.find_record(join.id, join.storage_id);
  return known != nullptr ? known->incarnation : Incarnation{};
}

// Returns the Member record for a joining server. `existing` is its current record, or null. A
// member keeps its role unless it returns with another data directory: then it has lost its votes
// and restarts as a learner. A new directory has granted no votes and acknowledged no entries
// before `min_incarnation`.
Member make_joined_member(const kv::JoinRequest& join,
                          const Member* existing,
                          Incarnation min_incarnation) {
  Member desired = existing != nullptr
                       ? *existing
                       : Member{.role = MemberRole::learner, .auto_promote = !join.stay_learner};
  const bool is_other_storage =
      join.storage_id.value != 0 && existing != nullptr && existing->storage_id != join.storage_id;
  if (existing == nullptr || is_other_storage) {
    desired.min_incarnation = min_incarnation;
  }
  // A request with a member ID never moves the member.
  if (existing == nullptr || (join.member_id == 0 && desired.raft_address != join.raft_address)) {
    desired.raft_address = join.raft_address;
    desired.peer_urls = join.peer_urls;
  }
  if (!join.http_address.empty()) {
    desired.http_address = join.http_address;
    desired.client_urls = join.client_urls;
  }
  if (join.quota_bytes != 0) {
    desired.quota_bytes = join.quota_bytes;
    desired.strict_quota_bytes = join.strict_quota_bytes;
    desired.disk_quota_bytes = join.disk_quota_bytes;
  }
  if (join.storage_id.value != 0) {
    if (existing != nullptr && existing->storage_id.value != 0 &&
        existing->storage_id != join.storage_id) {
      desired.auto_promote = existing->auto_promote || existing->role == MemberRole::voter;
      desired.role = MemberRole::learner;
    }
    desired.storage_id = join.storage_id;
  }
  return desired;
}

// Returns the numeric ID that `join` wants to take, or 0 if the server has its ID or needs none.
std::uint64_t claimed_member_id(const Configuration& configuration, const kv::JoinRequest& join) {
  if (const Member* existing = configuration.find(join.id)) {
    const bool is_same_server = member_id_of(join.id, *existing) == join.member_id &&
                                existing->storage_id == join.storage_id;
    return is_same_server ? 0 : join.member_id;
  }
  if (join.member_id != 0) {
    return join.member_id;
  }
  const std::uint64_t owner = configuration.owner_of_peer_url(join.raft_address);
  return configuration.unstarted.contains(owner) ? owner : 0;
}

// Only the listed members count toward the majority that a forming cluster waits for.
bool is_listed_join(const Configuration& configuration, const kv::Request& request) {
  const auto* join = std::get_if<kv::JoinRequest>(&request);
  return join != nullptr &&
         (configuration.contains(join->id) || claimed_member_id(configuration, *join) != 0);
}

// Returns the label that events use for a join.
std::string_view change_kind(const Member* existing, const Member& desired) {
  if (existing == nullptr) {
    return "add";
  }
  return existing->storage_id != desired.storage_id ? "replace" : "update";
}

}  // namespace

void MembershipController::start_transfer(StepContext& ctx,
                                          PendingId pending_id,
                                          const kv::TransferRequest& transfer) {
  if (transfer.to == identity_.node) {
    responder_.respond(ctx, pending_id, kv::AppliedResponse{raft_.state().commit_index});
  } else if (raft_.transfer_leadership(ctx, transfer.to)) {
    pending_.set_phase(pending_id, phase::Transferring{});
  } else {
    responder_.respond(
        ctx,
        pending_id,
        kv::Error{kv::ErrorCode::conflict, "no other reachable voter can take over leadership"});
  }
}

void MembershipController::advance(StepContext& ctx) {
  if (pending_.any_in_phase<phase::Reconfiguring>()) {
    advance_changes(ctx);
  }
  if (pending_.any_in_phase<phase::Transferring>()) {
    advance_transfers(ctx);
  }
}

void MembershipController::advance_changes(StepContext& ctx) {
  for (const PendingId pending_id : pending_.in_phase<phase::Reconfiguring>()) {
    if (!raft_.state().is_leader()) {
      return;  // The replica queues these requests again when it sees the leader change.
    }
    // A copy, because a response removes the pending request.
    const kv::Request request = pending_.at(pending_id).request;
    if (raft_.state().configuration().is_forming &&
        !is_listed_join(raft_.state().configuration(), request)) {
      responder_.respond(ctx,
                         pending_id,
                         kv::Error{kv::ErrorCode::no_quorum,
                                   "the cluster is waiting for a majority of its initial members; "
                                   "start them before you change the membership"});
    } else if (const auto* join = std::get_if<kv::JoinRequest>(&request)) {
      const std::uint64_t claimed = claimed_member_id(raft_.state().configuration(), *join);
      if (claimed != 0) {
        advance_claim(ctx, pending_id, *join, claimed);
      } else {
        advance_join(ctx, pending_id, *join);
      }
    } else {
      advance_member_change(ctx, pending_id, std::get<kv::MemberChangeRequest>(request));
    }
  }
}

// A reservation can be claimed only once, so a server that has lost its data cannot return under
// its old ID. After the claim, advance_join() completes the request.
void MembershipController::advance_claim(StepContext& ctx,
                                         PendingId pending_id,
                                         const kv::JoinRequest& join,
                                         std::uint64_t member_id) {
  if (raft_.state().membership_obstacle()) {
    return;
  }
  Configuration next = raft_.state().configuration();
  const auto reservation = next.unstarted.extract(member_id);
  if (reservation.empty() || next.contains(join.id)) {
    const std::string reason =
        reservation.empty()
            ? " was removed or has already been bootstrapped; its next start says what to do"
            : " already exists; give the new server another name";
    return responder_.respond(
        ctx, pending_id, kv::Error{kv::ErrorCode::conflict, "member " + join.id.text + reason});
  }
  Member& member = next.members[join.id];
  member = make_joined_member(join, nullptr, min_incarnation_for(raft_.state(), join));
  member.member_id = member_id;
  member.added_as_voter = !reservation.mapped().is_learner;
  member.auto_promote = member.added_as_voter;
  member.peer_urls = reservation.mapped().peer_urls;
  raft_.propose_configuration(ctx, next, "add");
}

void MembershipController::advance_member_change(StepContext& ctx,
                                                 PendingId pending_id,
                                                 const kv::MemberChangeRequest& change) {
  if (raft_.state().membership_obstacle()) {
    return;
  }
  const Instant now = ctx.now.mono;
  const MemberHealth health{
      .is_connected =
          [&](const NodeId& id) {
            return id == identity_.node || raft_.state().is_peer_responsive(id, now);
          },
      .is_caught_up = [&](const NodeId& id) { return raft_.state().is_caught_up(id, now); }};
  const Configuration& current = raft_.state().configuration();
  const auto changed = apply_member_change(current, change, health, options_);
  if (change.waits_until_voter && !changed &&
      member_errors::is(changed.error(), member_errors::not_in_sync)) {
    return;
  }
  if (!changed || *changed == current) {
    // A deposed leader must not answer from its old configuration.
    if (probe_quorum(ctx, pending_id, current)) {
      responder_.respond(ctx,
                         pending_id,
                         changed ? kv::AppliedResponse{raft_.state().configuration_index()}
                                 : kv::Response(changed.error()));
    }
    return;
  }
  const bool changes_voters = changed->voters() != current.voters();
  if (const auto reason =
          changes_voters ? raft_.state().quorum_obstacle(*changed, now) : std::nullopt) {
    return responder_.respond(
        ctx,
        pending_id,
        kv::Error{kv::ErrorCode::conflict,
                  std::string(member_errors::unhealthy) +
                      ": the change would leave the cluster without a quorum: " + *reason});
  }
  // If the voters do not answer the probe, quorum_obstacle() eventually fails the request.
  if (!changes_voters || probe_quorum(ctx, pending_id, *changed)) {
    std::string_view kind = "update";
    if (changed->members.size() < current.members.size()) {
      kind = "remove";
    } else if (changes_voters) {
      kind = "promote";
    }
    const Position entry = raft_.propose_configuration(ctx, *changed, kind);
    pending_.set_phase(pending_id, phase::Proposed{entry.index, entry.term});
  }
}

// A join succeeds once the server is a member, has responded, and is a voter if it is to become
// one. Until then the server is a learner and does not affect the quorum. See thesis §4.2.1.
void MembershipController::advance_join(StepContext& ctx,
                                        PendingId pending_id,
                                        const kv::JoinRequest& join) {
  const Member* existing = raft_.state().configuration().find(join.id);
  const bool is_other_storage = existing != nullptr && existing->storage_id.value != 0 &&
                                join.storage_id.value != 0 &&
                                existing->storage_id != join.storage_id;
  // Only the member itself, which knows its storage ID, may change its address.
  const bool moves_other_member = existing != nullptr && join.storage_id.value == 0 &&
                                  existing->raft_address != join.raft_address;
  if ((is_other_storage || moves_other_member) &&
      (join.id == identity_.node || raft_.state().is_peer_responsive(join.id, ctx.now.mono))) {
    reject_duplicate(ctx, pending_id, join);
    return;
  }
  // An existing member may take the address of another one, because two members may have swapped
  // addresses. A new member may not.
  const bool is_new = existing == nullptr || is_other_storage;
  if (const NodeId* owner =
          find_member_by_address(raft_.state().configuration(), join.raft_address, join.id);
      is_new && owner != nullptr &&
      (*owner == identity_.node || raft_.state().is_recently_active(*owner, ctx.now.mono))) {
    responder_.respond(
        ctx,
        pending_id,
        kv::Error{kv::ErrorCode::conflict,
                  "address " + join.raft_address + " belongs to member " + owner->text +
                      ", which is running there; use another address"});
    return;
  }
  const Member desired =
      make_joined_member(join, existing, min_incarnation_for(raft_.state(), join));
  if (existing != nullptr && *existing == desired) {
    const bool committed = raft_.state().configuration_index() <= raft_.state().commit_index;
    const bool is_ready =
        (existing->role == MemberRole::voter || !existing->auto_promote) &&
        (join.id == identity_.node || raft_.state().is_recently_active(join.id, ctx.now.mono));
    if (committed && (is_ready || join.add_only)) {
      responder_.respond(ctx, pending_id, kv::AppliedResponse{raft_.state().configuration_index()});
    }
    return;
  }
  if (raft_.state().membership_obstacle()) {
    return;  // Another change is in progress.
  }
  Configuration next = raft_.state().configuration();
  next.members[join.id] = desired;
  if (existing != nullptr && existing->role != desired.role) {
    // The error is retryable, because a voter on a busy machine may only be late.
    if (const auto reason = raft_.state().quorum_obstacle(next, ctx.now.mono)) {
      responder_.respond(ctx,
                         pending_id,
                         kv::Error{kv::ErrorCode::unavailable,
                                   "server " + join.id.text +
                                       " is rejoining with a different data directory: " + *reason +
                                       "; try again when more voters are reachable"});
      return;
    }
  }
  const std::string_view kind = change_kind(existing, desired);
  raft_.propose_configuration(ctx, next, kind);
}

// Rejects a join under the name of a running member. The join keeps waiting until that member has
// responded after the request arrived, because it may have just crashed.
void MembershipController::reject_duplicate(StepContext& ctx,
                                            PendingId pending_id,
                                            const kv::JoinRequest& join) {
  const raft::Progress* progress = raft_.state().progress_of(join.id);
  const Instant received_at = pending_.at(pending_id).received_at;
  if (progress != nullptr && *progress->last_contact <= received_at + options_.heartbeat_interval) {
    return;
  }
  responder_.respond(
      ctx,
      pending_id,
      kv::Error{
          kv::ErrorCode::conflict,
          "member " + join.id.text + " at " +
              raft_.state().configuration().find(join.id)->raft_address +
              " is already running; give the new server another name, or stop that member first"});
}

// A server that has just hung still looks alive, so the leader probes the voters of the new
// configuration before it depends on them.
bool MembershipController::probe_quorum(StepContext& ctx,
                                        PendingId pending_id,
                                        const Configuration& next) {
  std::uint64_t round = std::get<phase::Reconfiguring>(pending_.at(pending_id).phase).round;
  if (round == 0) {
    round = raft_.start_heartbeat_round(ctx);
    pending_.set_phase(pending_id, phase::Reconfiguring{round});
  }
  return raft_.state().has_quorum_acked(round, next);
}

// A transfer succeeds when another member leads, and fails if it ends with this member as leader.
void MembershipController::advance_transfers(StepContext& ctx) {
  if (raft_.state().is_transferring()) {
    return;
  }
  for (const PendingId pending_id : pending_.in_phase<phase::Transferring>()) {
    if (raft_.state().is_leader()) {
      responder_.respond(
          ctx,
          pending_id,
          kv::Error{kv::ErrorCode::unavailable,
                    "the leadership transfer timed out; this server is still the leader"});
    } else if (raft_.state().leader) {
      responder_.respond(ctx, pending_id, kv::AppliedResponse{raft_.state().commit_index});
    }
  }
}

kv::MembersResponse MembershipController::member_list(Instant now, bool committed_only) const {
  const Configuration& configuration =
      committed_only ? raft_.state().committed_configuration() : raft_.state().configuration();
  kv::MembersResponse result{.members = {}, .unstarted = configuration.unstarted};
  const std::optional<NodeId> leader = raft_.state().live_leader(now);
  for (const auto& [id, member] : configuration.members) {
    kv::MemberStatus status{.id = id, .member = member, .is_leader = leader == id};
    if (id == identity_.node) {
      status.reachable = true;
      if (!identity_.http_address.empty()) {
        status.member.http_address = identity_.http_address;
      }
      status.match_index = raft_.state().log.last_index();
      status.lag = status.is_leader ? std::optional(0U) : std::nullopt;
      status.last_contact_us = 0;
    } else if (const raft::Progress* progress = raft_.state().progress_of(id)) {
      status.reachable = raft_.state().is_recently_active(id, now);
      status.match_index = progress->match();
      if (progress->match() != Index{}) {
        status.lag = raft_.state().log.last_index().value - progress->match().value;
      }
      status.last_contact_us =
          progress->last_contact ? (now - *progress->last_contact).count() : -1;
    }
    result.members.push_back(std::move(status));
  }
  return result;
}

}  // namespace graftd::replica
