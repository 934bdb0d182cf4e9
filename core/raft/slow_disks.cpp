#include "core/raft/raft.hpp"

#include <algorithm>
#include <functional>

// What Raft does about slow and full disks. The paper has none of this. Most of it serves only
// liveness, but linearizable reads depend on the notices. disk_state.hpp keeps the state of this
// server's disk, and Progress that of a follower's.

namespace graftd::raft {

// ---- Notices that a reply is on its way ----

// A server with a full disk stays silent, so that another server can become the leader. A notice
// of a rolled-back server could confirm a read before the leader has learned of the rollback.
bool Raft::may_send_notices() const { return !state_.disk.is_full() && !state_.is_rolled_back(); }

void Raft::report_pending_request(StepContext& ctx, const NodeId& leader) {
  if (may_send_notices()) {
    send(ctx, leader, WriteInProgress{}, Delivery::immediate);
  }
}

// Keeps the candidate waiting while this server's vote is being written.
void Raft::report_pending_vote(StepContext& ctx) {
  const std::optional<Instant> due = state_.disk.vote_notice_due();
  if (!due || ctx.now.mono < *due) {
    return;
  }
  if (state_.leader) {
    state_.disk.cancel_vote_notices();
  } else if (const std::optional<WriteInProgress> notice =
                 state_.disk.take_vote_notice(ctx.now.mono)) {
    send(ctx, *state_.hard_state.vote, *notice, Delivery::immediate);
  }
}

// A rejection may reveal that this server was rolled back, so no notice overtakes its round.
void Raft::report_pending_reply(StepContext& ctx, const NodeId& leader, const AppendReply& reply) {
  if (!may_send_notices()) {
    return;
  }
  const std::uint64_t round = reply.accepted ? reply.round : 0;
  if (const std::optional<WriteInProgress> notice =
          state_.disk.take_reply_notice(ctx.now.mono, round)) {
    send(ctx, leader, *notice, Delivery::immediate);
  }
}

// The notice can confirm a read (thesis §6.4): it shows that the sender was in the leader's term
// after the round began, which does not depend on the sender's disk.
void Raft::on_write_in_progress(StepContext& ctx,
                                const Message& message,
                                const WriteInProgress& notice) {
  if (std::holds_alternative<Candidate>(state_.role_state) &&
      state_.configuration().is_voter(message.from)) {
    reset_election_timer(ctx.now.mono);
  }
  Progress* progress = mark_contact(ctx, message.from);
  if (progress == nullptr) {
    return;
  }
  if (notice.waited >= progress->recent_slowest_write(ctx.now.mono)) {
    progress->slowest_write = notice.waited;
    progress->slowest_write_at = ctx.now.mono;
  }
  progress->acked_round = std::max(progress->acked_round, notice.round);
  confirm_reads(ctx);
}

// A vote request or a vote is sent only after this write, so the wait for the response starts here.
// With a fast disk the difference does not matter.
void Raft::on_hard_state_persisted(Instant now) {
  const bool was_slow = state_.disk.is_hard_state_slow(now);
  state_.disk.on_hard_state_persisted();
  if (was_slow && !state_.is_leader() && !state_.last_leader_contact) {
    reset_election_timer(now);
  }
}

// ---- The disks of the quorum ----

// A leader whose own disk hangs would keep its quorum forever. It stays if no faster quorum exists,
// because an election would then only interrupt the service.
bool Raft::must_yield_to_faster_disks(Instant now) const {
  if (!state_.disk.is_stalled(now)) {
    return false;
  }
  std::size_t voters = 0;
  std::size_t faster = 0;
  state_.for_each_voter([&](const Progress* peer) {
    ++voters;
    if (peer != nullptr && peer->was_active_within(now, state_.leader_state().quorum_timeout) &&
        peer->recent_slowest_write(now) < state_.disk.write_wait(now) / 2) {
      ++faster;
    }
  });
  return faster >= quorum_size(voters);
}

// ---- Full disks ----

void Raft::set_disk_space(StepContext& ctx, DiskSpace space) {
  state_.disk.set_space(space);
  if (space == DiskSpace::none && std::holds_alternative<PreCandidate>(state_.role_state)) {
    become_follower(ctx, Reason::disk_full);
  }
  if (state_.is_leader()) {
    leader_state().successor_search_due = ctx.now.mono;
    leader_state().tried_successors.clear();
    maybe_transfer_for_disk_space(ctx);
  }
}

// Another voter may have free disk space. A voter that is short of space itself ignores TimeoutNow,
// so the voters are tried in turn, repeatedly. Requests wait during a transfer, so the pause
// between attempts lets the leader serve reads.
void Raft::maybe_transfer_for_disk_space(StepContext& ctx) {
  if (!state_.is_leader() || !state_.disk.lacks_space() || state_.is_transferring() ||
      ctx.now.mono < leader_state().successor_search_due) {
    return;
  }
  Leader& leader = leader_state();
  leader.successor_search_due = ctx.now.mono + 10 * options_.election_timeout;
  std::optional<NodeId> next = best_successor(ctx.now.mono, leader.tried_successors);
  if (!next) {
    leader.tried_successors.clear();
    next = best_successor(ctx.now.mono, {});
  }
  if (next) {
    leader.tried_successors.insert(*next);
    transfer_leadership(ctx, next);
  }
}

}  // namespace graftd::raft
