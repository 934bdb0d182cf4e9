#include "core/raft/raft.hpp"

#include <algorithm>
#include <string>
#include <utility>

// Detects disk rollbacks, and readmits the affected servers.
//
// Terms.
//   incarnation       A number that identifies one process start. A data directory stores the
//                     history of its recent incarnations and sends it in every handshake.
//   record            The latest incarnation of a peer that this server has seen and persisted.
//   rollback          A data directory was replaced by an older copy, for example by restoring or
//                     cloning a machine. The directory is valid, but the rolled-back server may
//                     lack votes that it granted and entries that it acknowledged.
//   lost incarnation  An incarnation that ran but is missing from the rolled-back history.
//   fenced            A peer is fenced while this server, having detected its rollback, counts
//                     neither its votes nor its acknowledgments toward a quorum.
//   readmission       The configuration change that makes a fenced member a learner and raises its
//                     Member::min_incarnation above the lost incarnation, which is then superseded.
//                     This voids its earlier votes and acknowledgments, and ends the fencing.
//
// Events label a readmission, and the step-down of a rolled-back leader, as "forgot". Log lines
// describe a rollback as "older copy" or "lost data".
//
// Detection. Only the peers can detect a rollback: their record of the server is missing from the
// history that it sends. The next handshake informs the rolled-back server too. A copy that was
// taken after the latest process start has a complete history. The leader detects that rollback
// when the server rejects an entry that it had acknowledged.
//
// Recovery. The peers fence the server and the leader readmits it. A former voter is promoted again
// after catching up (thesis §4.2.1).
//
// If no quorum is intact, as after all machines were restored from copies that were taken in turn,
// an intact candidate needs the votes of all voters. The winner has the most advanced log among the
// voters of its configuration, and a term that none of them has used. It pardons the voters, and
// readmits them without a demotion. Rolled-back servers that have resumed service hold a second
// history. A rolled-back server therefore never campaigns, and does not vote even in such an
// election while it knows that it has committed entries since its snapshot.
//
// Limits. These rules preserve acknowledged writes only if a majority of the voters is intact. A
// rolled-back majority is outside Raft's model, and can lose such writes even if it is detected
// (the scenarios M25_limit_*): a write that only a learner still has, the writes of members that
// the winner's outdated configuration lacks, and a second history whose servers have restarted and
// forgotten their commit index.
//
// A server that has replaced damaged files at its start reports itself as rolled back. It votes in
// no election until its log has the readmission, and thus every entry that was committed before.

namespace graftd::raft {

bool includes_incarnation(const std::vector<Incarnation>& incarnations, Incarnation incarnation) {
  return std::ranges::find(incarnations, incarnation) != incarnations.end() ||
         (incarnations.size() >= incarnation_history_max && incarnation < incarnations.back());
}

namespace {

// Returns true if the recorded incarnation of `server` must be kept: the server is a member of
// `committed` with the same data directory, and has not been readmitted since that incarnation.
// Only a committed configuration can release a record. An uncommitted readmission may be truncated,
// and the evidence of the rollback would then be lost.
bool is_record_needed(const PeerIncarnations& incarnations,
                      const Configuration& committed,
                      const NodeId& server) {
  const auto known = incarnations.find(server);
  const Member* member = committed.find(server);
  return known != incarnations.end() && member != nullptr &&
         (member->storage_id.value == 0 || member->storage_id == known->second.storage_id) &&
         member->min_incarnation <= known->second.incarnation;
}

// Rejects the largest possible value. No server can have it, and no readmission could supersede it.
bool is_plausible_incarnation(Incarnation incarnation) { return incarnation.next() > incarnation; }

event::LogLine error_log_line(std::string message,
                              std::vector<std::pair<std::string, std::string>> fields) {
  return {.level = "error",
          .module = "raft",
          .message = std::move(message),
          .fields = std::move(fields)};
}

}  // namespace

// A member without a recorded handshake may run any version.
bool Raft::all_members_support(std::uint8_t version) const {
  return std::ranges::all_of(configuration().members, [&](const auto& member) {
    const PeerIncarnation* known = find_peer_incarnation(member.first, member.second.storage_id);
    return member.first == self_ || (known != nullptr && known->max_version >= version);
  });
}

const PeerIncarnation* Raft::find_peer_incarnation(const NodeId& server,
                                                   StorageId storage_id) const {
  const auto known = peer_incarnations_.find(server);
  return known != peer_incarnations_.end() && known->second.storage_id == storage_id
             ? &known->second
             : nullptr;
}

Incarnation Raft::min_incarnation_for_join(const NodeId& server, StorageId storage_id) const {
  const PeerIncarnation* known = find_peer_incarnation(server, storage_id);
  return known != nullptr ? known->incarnation : Incarnation{};
}

bool Raft::is_superseded(const NodeId& server, Incarnation incarnation) const {
  const Member* member = configuration().find(server);
  return member != nullptr && member->min_incarnation > incarnation;
}

bool Raft::is_rolled_back() const {
  return lost_incarnation_ != Incarnation{} && !is_superseded(self_, lost_incarnation_);
}

bool Raft::is_fenced(const NodeId& peer) const {
  const auto found = rollbacks_.find(peer);
  const Member* member = configuration().find(peer);
  return found != rollbacks_.end() && member != nullptr &&
         member->storage_id == found->second.storage_id &&
         !is_superseded(peer, found->second.lost_incarnation) && !is_pardoned(peer);
}

bool Raft::is_pardoned(const NodeId& peer) const {
  if (!is_leader()) {
    return false;
  }
  const auto pardon = leader_state().pardons.find(peer);
  const Rollback& rollback = rollbacks_.at(peer);
  return pardon != leader_state().pardons.end() && !rollback.lost_entries &&
         rollback.lost_incarnation < pardon->second;
}

// A restored machine's clock may be behind, and its incarnation below the lost one.
void Raft::pardon_voters(Leader& leader) {
  for (const NodeId& voter : configuration().voters()) {
    Incarnation& pardon = leader.pardons[voter];
    if (const auto handshake = handshakes_.find(voter); handshake != handshakes_.end()) {
      pardon = handshake->second.incarnation;
    }
    if (const auto rollback = rollbacks_.find(voter); rollback != rollbacks_.end()) {
      rollback->second.lost_entries = false;
      pardon = std::max(pardon, rollback->second.lost_incarnation.next());
    }
  }
}

void Raft::readmit_pardoned_members(StepContext& ctx) {
  Configuration proposed = configuration();
  for (auto& [id, member] : proposed.members) {
    if (rollbacks_.contains(id) && is_pardoned(id)) {
      member.min_incarnation =
          std::max(member.min_incarnation, rollbacks_.at(id).lost_incarnation.next());
    }
  }
  if (proposed != configuration()) {
    propose_configuration(ctx, proposed, "update");
  }
}

// A reply that was in flight when its sender exited describes a data directory that may since have
// been rolled back.
bool Raft::is_reply_from_old_incarnation(const Message& message) const {
  const bool is_reply = std::holds_alternative<AppendReply>(message.body) ||
                        std::holds_alternative<InstallSnapshotReply>(message.body) ||
                        std::holds_alternative<VoteReply>(message.body) ||
                        std::holds_alternative<WriteInProgress>(message.body);
  const auto handshake = handshakes_.find(message.from);
  const Member* member = configuration().find(message.from);
  return is_reply && handshake != handshakes_.end() && member != nullptr &&
         member->storage_id == handshake->second.storage_id &&
         handshake->second.incarnation != message.id.incarnation;
}

// Checks for a rollback in both directions: first the peer's record against this server's history,
// then this server's record against the peer's history.
void Raft::on_peer_handshake(StepContext& ctx, const PeerHandshake& peer) {
  const Member* member = configuration().find(peer.id);
  handshakes_.erase(peer.id);
  const bool is_other_storage =
      member != nullptr && member->storage_id.value != 0 && member->storage_id != peer.storage_id;
  if (peer.incarnations.empty()) {
    return;
  }
  // Remember which incarnation is connected, even for a non-member, which may be about to join.
  if (make_capacity(handshakes_)) {
    handshakes_.emplace(
        peer.id, PeerIncarnation{peer.storage_id, peer.incarnations.front(), peer.max_version});
  }
  // A server with a member's name but another data directory is not that member. Its history says
  // nothing about the member, and must not replace the member's record.
  if (is_other_storage) {
    return;
  }
  // Check whether this server was rolled back. Only members may report that, because a non-member
  // could use a false report to keep this server from voting. The exception is a configuration of
  // at most one server: this server may have been rolled back to before the other members joined.
  const bool can_report_rollback = member != nullptr || configuration().members.size() <= 1;
  if (can_report_rollback && peer.our_last_incarnation &&
      !includes_incarnation(incarnations_, *peer.our_last_incarnation)) {
    on_own_rollback(ctx, peer.id, *peer.our_last_incarnation);
  }
  // Check whether the peer was rolled back. If so, keep the old record, so that later handshakes
  // detect the rollback too.
  const PeerIncarnation* known = find_peer_incarnation(peer.id, peer.storage_id);
  if (known != nullptr && !includes_incarnation(peer.incarnations, known->incarnation) &&
      !is_superseded(peer.id, known->incarnation)) {
    fence(ctx,
          peer.id,
          {.lost_incarnation = known->incarnation},
          "its data directory is an older copy");
    return;
  }
  // Update the record if the peer's history includes it, or if there is no record that must be
  // kept.
  const bool is_intact =
      known != nullptr && includes_incarnation(peer.incarnations, known->incarnation);
  if (is_intact ||
      !is_record_needed(peer_incarnations_, configurations_.front().configuration, peer.id)) {
    maybe_unfence(peer);
    save_peer_incarnation(
        ctx, peer.id, {peer.storage_id, peer.incarnations.front(), peer.max_version});
  }
}

// Handles a rollback that was undone: the peer ran briefly from a rolled-back directory, and is now
// back with the up-to-date one. Unfencing it is safe only if it responded to no other leader or
// candidate meanwhile. All of the following must hold:
//   * The peer itself reported the rollback to this leader in the current term. This is taken to
//     mean that it responded to no other server.
//   * The peer was fenced for a lost incarnation, not for missing entries. A handshake cannot show
//     that entries are back.
//   * The handshake is from the same data directory, and includes the lost incarnation again.
void Raft::maybe_unfence(const PeerHandshake& peer) {
  const auto rollback = rollbacks_.find(peer.id);
  if (!is_leader() || rollback == rollbacks_.end() || rollback->second.reported_in_term != term() ||
      rollback->second.lost_entries || rollback->second.storage_id != peer.storage_id ||
      !includes_incarnation(peer.incarnations, rollback->second.lost_incarnation)) {
    return;
  }
  rollbacks_.erase(rollback);
  if (leader_state().peers.contains(peer.id)) {
    // The old Progress is fenced and describes the rolled-back log, so start over.
    Progress& progress = leader_state().peers.at(peer.id);
    const std::optional<Instant> last_contact = progress.last_contact;
    progress = Progress(log_.last_index().next());
    progress.last_contact = last_contact;
  }
}

// Non-members can connect under any number of names, so the table is bounded. A member's record is
// never evicted, because it is needed to detect that member's rollback.
bool Raft::make_capacity(PeerIncarnations& incarnations) const {
  if (incarnations.size() < tracked_peers_max) {
    return true;
  }
  const auto non_member = std::ranges::find_if(
      incarnations, [&](const auto& known) { return !configuration().contains(known.first); });
  if (non_member == incarnations.end()) {
    return false;
  }
  incarnations.erase(non_member);
  return true;
}

void Raft::save_peer_incarnation(StepContext& ctx,
                                 const NodeId& peer,
                                 const PeerIncarnation& incarnation) {
  if (!peer_incarnations_.contains(peer) && !make_capacity(peer_incarnations_)) {
    return;
  }
  PeerIncarnation& known = peer_incarnations_[peer];
  if (known != incarnation) {
    known = incarnation;
    ctx.out.write.peer_incarnations = peer_incarnations_;
  }
}

void Raft::on_own_rollback(StepContext& ctx, const NodeId& from, Incarnation incarnation) {
  if (!is_plausible_incarnation(incarnation) || is_superseded(self_, incarnation) ||
      incarnation <= lost_incarnation_) {
    return;
  }
  lost_incarnation_ = incarnation;
  recorder_.record(
      ctx,
      error_log_line("data directory is an older copy; not voting until readmitted as a learner",
                     {{"reported_by", from.text}}));
  if (is_leader()) {
    become_follower(ctx, "forgot");
  }
}

// Divergence is the worst result of a rollback. Suppose that every server that could detect the
// rollback is unreachable. The rolled-back server and a member that had been offline can then form
// a majority that lacks committed entries. The cluster continues from that log, and no message can
// repair it. A server that still has those entries acknowledges nothing of the new log, and must
// rejoin with an empty data directory.
//
// The new history may reuse a term of the lost one. Only the log hashes then distinguish the two,
// and their difference proves the rollback even at an entry that is not known to be committed.
bool Raft::detect_divergence(StepContext& ctx, const NodeId& leader, const AppendRequest& request) {
  const Index commit = std::max(commit_, recovered_commit_);
  const auto conflicts = [&](const Position& other) {
    const std::optional<Position> local = log_.position_at(other.index);
    return local && (local->term == other.term
                         ? other.log_hash != Digest{} && other.log_hash != local->log_hash
                         : other.index <= commit);
  };
  Index conflict = request.prev_index;
  if (!conflicts({request.prev_index, request.prev_term, request.prev_hash})) {
    const auto entry = std::ranges::find_if(request.entries, conflicts, position_of);
    if (entry == request.entries.end()) {
      return false;
    }
    conflict = entry->index;
  }
  // Unless a majority has the other entry, only the leader may have been rolled back. It gets no
  // reply, and so steps down.
  if (request.commit < conflict) {
    return true;
  }
  const bool is_first_dispute = disputed_ == Index{};
  disputed_ = std::max(commit, conflict);
  if (is_first_dispute) {
    recorder_.record(
        ctx,
        error_log_line("leader's log conflicts with committed entries; a majority was rolled back",
                       {{"leader", leader.text}, {"index", std::to_string(conflict.value)}}));
  }
  return true;
}

// A leader's log is authoritative, even if a forged request disputed it earlier.
Index Raft::disputed_index() const { return is_leader() ? Index{} : disputed_; }

void Raft::fence(StepContext& ctx, const NodeId& peer, Rollback rollback, std::string_view reason) {
  const Member* member = configuration().find(peer);
  if (!is_plausible_incarnation(rollback.lost_incarnation) || member == nullptr ||
      is_superseded(peer, rollback.lost_incarnation)) {
    return;
  }
  Rollback& recorded = rollbacks_[peer];
  if (recorded.storage_id == member->storage_id &&
      rollback.lost_incarnation <= recorded.lost_incarnation) {
    recorded.reported_in_term = std::max(recorded.reported_in_term, rollback.reported_in_term);
    return;
  }
  recorded = rollback;
  recorded.storage_id = member->storage_id;
  std::vector<std::pair<std::string, std::string>> fields = {{"member", peer.text},
                                                             {"reason", std::string(reason)}};
  if (!has_intact_quorum()) {
    fields.emplace_back(
        "hint",
        "no quorum with intact data remains. Start all voters, and the cluster continues from the "
        "most advanced log. If it does not, stop all nodes, and start the one with the data to "
        "keep with -force-new-cluster");
  }
  recorder_.record(
      ctx,
      error_log_line("member has lost data; excluded from quorums until it catches up as a learner",
                     std::move(fields)));
  if (is_leader() && !is_pardoned(peer)) {
    if (const auto found = leader_state().peers.find(peer); found != leader_state().peers.end()) {
      found->second.fence();
    }
  }
}

bool Raft::has_intact_quorum() const {
  const std::vector<NodeId> voters = configuration().voters();
  const auto intact_voters =
      std::ranges::count_if(voters, [&](const NodeId& voter) { return !is_fenced(voter); });
  return static_cast<std::size_t>(intact_voters) >= quorum_size(voters.size());
}

// Readmission voids this server's earlier votes, but the server may have voted in the current term
// before the rollback. Recording a vote for the leader prevents a second vote in this term after
// the promotion.
void Raft::spend_vote_on_readmission(StepContext& ctx, const Configuration& old) {
  const Member* member = configuration().find(self_);
  const Member* old_member = old.find(self_);
  if (member != nullptr && old_member != nullptr &&
      member->min_incarnation != old_member->min_incarnation && leader_ && !hard_state_.vote) {
    hard_state_.vote = leader_;
    save_hard_state(ctx);
  }
}

// This covers a peer whose handshake came before it was a member, and one whose readmission has
// been committed. Later handshakes are checked against the incarnation that is saved here.
void Raft::save_member_incarnations(StepContext& ctx) {
  for (const auto& [id, member] : configuration().members) {
    const auto handshake = handshakes_.find(id);
    if (handshake == handshakes_.end() || handshake->second.storage_id != member.storage_id) {
      continue;
    }
    const PeerIncarnation* known = find_peer_incarnation(id, member.storage_id);
    if ((known == nullptr || member.min_incarnation > known->incarnation) &&
        !is_record_needed(peer_incarnations_, configurations_.front().configuration, id)) {
      save_peer_incarnation(ctx, id, handshake->second);
    }
  }
}

void Raft::readmit_fenced_members(StepContext& ctx) {
  if (!leader_state().pardons.empty() && !membership_obstacle() && !is_transferring()) {
    readmit_pardoned_members(ctx);
  }
  if (rollbacks_.empty() || membership_obstacle() || is_transferring()) {
    return;
  }
  for (const auto& [id, rollback] : rollbacks_) {
    if (!is_fenced(id)) {
      continue;
    }
    Configuration proposed = configuration();
    Member& member = proposed.members[id];
    member.auto_promote = member.auto_promote || member.role == MemberRole::voter;
    member.role = MemberRole::learner;
    member.min_incarnation = rollback.lost_incarnation.next();
    if (!quorum_obstacle(proposed, ctx.now.mono)) {
      propose_configuration(ctx, proposed, "forgot");
      return;
    }
  }
}

}  // namespace graftd::raft
