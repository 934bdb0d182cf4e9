#include "core/raft/raft.hpp"

#include <algorithm>
#include <string>
#include <utility>

// How an older copy of a data directory is told from the directory itself.
//
// A machine that is restored or cloned brings back a directory that is whole, only older. Its
// server has forgotten votes that it gave and entries that it acknowledged, and cannot notice. But
// it does not know its own last start either, and the others do: whoever meets a server notes its
// start on the disk. So each of them recognises the copy and tells it. From then on neither its
// votes nor its acknowledgements count. The leader makes it a learner, with which all that it
// promised before is void (Member::since), and it votes again when it has caught up (§4.2.1).
//
// A copy that was taken since the last start knows that start. The leader recognises it, too, when
// it denies an entry that it had acknowledged.

namespace graftd::raft {

bool includes_incarnation(const std::vector<Incarnation>& incarnations, Incarnation incarnation) {
  return std::ranges::find(incarnations, incarnation) != incarnations.end() ||
         (incarnations.size() >= incarnation_history_max && incarnation < incarnations.back());
}

namespace {

// What is remembered of a server may go when that is void for good. A change that is not committed
// may be cut off again, and whoever knew the start that was forgotten would know it no more.
bool is_record_needed(const PeerIncarnations& incarnations,
                      const Configuration& committed,
                      const NodeId& server) {
  const auto known = incarnations.find(server);
  const Member* member = committed.find(server);
  return known != incarnations.end() && member != nullptr &&
         (member->storage_id.value == 0 || member->storage_id == known->second.storage_id) &&
         member->min_incarnation <= known->second.incarnation;
}

// The largest there can be has no later one, and no server has been started then.
bool is_plausible_incarnation(Incarnation incarnation) { return incarnation.next() > incarnation; }

event::LogLine error_log_line(std::string message,
                              std::vector<std::pair<std::string, std::string>> fields) {
  return {.level = "error",
          .module = "raft",
          .message = std::move(message),
          .fields = std::move(fields)};
}

}  // namespace

// A member that was never met may run any version.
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
         !is_superseded(peer, found->second.lost_incarnation);
}

// Answers that were under way when a server ended speak of a directory that may have been replaced
// by an older copy since.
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

void Raft::on_peer_handshake(StepContext& ctx, const PeerHandshake& peer) {
  const Member* member = configuration().find(peer.id);
  handshakes_.erase(peer.id);
  const bool is_other_storage =
      member != nullptr && member->storage_id.value != 0 && member->storage_id != peer.storage_id;
  if (peer.incarnations.empty()) {
    return;
  }
  if (evict_if_full(handshakes_)) {
    handshakes_.emplace(
        peer.id, PeerIncarnation{peer.storage_id, peer.incarnations.front(), peer.max_version});
  }
  if (is_other_storage) {
    return;
  }
  // A stranger could silence us. But an old copy from before the others joined knows none of them.
  const bool can_report_rollback = member != nullptr || configuration().members.size() <= 1;
  if (can_report_rollback && peer.our_last_incarnation &&
      !includes_incarnation(incarnations_, *peer.our_last_incarnation)) {
    on_own_rollback(ctx, peer.id, *peer.our_last_incarnation);
  }
  const PeerIncarnation* known = find_peer_incarnation(peer.id, peer.storage_id);
  if (known != nullptr && !includes_incarnation(peer.incarnations, known->incarnation) &&
      !is_superseded(peer.id, known->incarnation)) {
    fence(ctx,
          peer.id,
          {.lost_incarnation = known->incarnation},
          "its data directory is an older copy");
    return;
  }
  const bool is_intact =
      known != nullptr && includes_incarnation(peer.incarnations, known->incarnation);
  if (is_intact ||
      !is_record_needed(peer_incarnations_, configurations_.front().configuration, peer.id)) {
    maybe_unfence(peer);
    save_peer_incarnation(
        ctx, peer.id, {peer.storage_id, peer.incarnations.front(), peer.max_version});
  }
}

// An older copy ran for a moment, and now the directory itself is back. That is harmless when the
// copy promised nothing to anybody but us: it had admitted what it was while we led. What we know
// of the log there is that of the copy.
void Raft::maybe_unfence(const PeerHandshake& peer) {
  const auto rollback = rollbacks_.find(peer.id);
  if (!is_leader() || rollback == rollbacks_.end() || rollback->second.reported_in_term != term() ||
      rollback->second.lost_entries || rollback->second.storage_id != peer.storage_id ||
      !includes_incarnation(peer.incarnations, rollback->second.lost_incarnation)) {
    return;
  }
  rollbacks_.erase(rollback);
  if (leader_state().peers.contains(peer.id)) {
    Progress& progress = leader_state().peers.at(peer.id);
    const std::optional<Instant> last_contact = progress.last_contact;
    progress = Progress(log_.last_index().next());
    progress.last_contact = last_contact;
  }
}

// Strangers give way to members.
bool Raft::evict_if_full(PeerIncarnations& incarnations) const {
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
  if (!peer_incarnations_.contains(peer) && !evict_if_full(peer_incarnations_)) {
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

// The other side of an older copy. With a member that was away it made a majority that did not know
// what had been confirmed, and nobody who knew was there. The cluster went on from that, and no
// message can mend it: who remembers acknowledges nothing of such a log, and has to begin anew.
bool Raft::detect_divergence(StepContext& ctx, const NodeId& leader, const AppendRequest& request) {
  const auto conflicts = [&](Index index, Term leader_term) {
    const std::optional<Term> local_term = log_.term_at(index);
    return index <= commit_ && local_term && *local_term != leader_term;
  };
  const bool diverged = conflicts(request.prev_index, request.prev_term) ||
                        (request.prev_index < commit_ &&
                         std::ranges::any_of(request.entries, [&](const Entry& entry) {
                           return conflicts(entry.index, entry.term);
                         }));
  if (diverged && !std::exchange(diverged_, true)) {
    recorder_.record(
        ctx,
        error_log_line("leader's log conflicts with committed entries; a majority was rolled back",
                       {{"leader", leader.text}, {"commit_index", std::to_string(commit_.value)}}));
  }
  return diverged;
}

// Who leads has the log that counts, whatever a stranger said before.
bool Raft::has_diverged() const { return diverged_ && !is_leader(); }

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
    fields.emplace_back("hint",
                        "no quorum with intact data remains, so writes are unavailable. A current "
                        "leader has all committed entries: stop all nodes, start that one with "
                        "-force-new-cluster, and the others with empty directories and -join");
  }
  recorder_.record(
      ctx,
      error_log_line("member has lost data; excluded from quorums until it catches up as a learner",
                     std::move(fields)));
  if (is_leader()) {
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

// What we promised before is void now. But who knows for whom we voted in this term: whoever asks
// for the vote that we will have when we have caught up comes too late.
void Raft::spend_vote_on_readmission(StepContext& ctx, const Configuration& old) {
  const Member* member = configuration().find(self_);
  const Member* old_member = old.find(self_);
  if (member != nullptr && old_member != nullptr &&
      member->min_incarnation != old_member->min_incarnation && leader_ && !hard_state_.vote) {
    hard_state_.vote = leader_;
    save_hard_state(ctx);
  }
}

// Who was met before it was a member, or was taken back for good: from now on its present start is
// the one that it has to know.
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

// One at a time, and only when the others are a quorum without it.
void Raft::readmit_fenced_members(StepContext& ctx) {
  if (rollbacks_.empty() || check_membership_change() || is_transferring()) {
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
    if (!check_live_quorum(proposed, ctx.now.mono)) {
      propose_configuration(ctx, std::move(proposed), "forgot");
      return;
    }
  }
}

}  // namespace graftd::raft
