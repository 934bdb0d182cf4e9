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
bool Raft::may_send_notices() const { return !disk_.is_full() && !is_rolled_back(); }

void Raft::report_pending_request(StepContext& ctx, const NodeId& leader) {
  if (may_send_notices()) {
    send(ctx, leader, WriteInProgress{}, Delivery::immediate);
  }
}

// Keeps the candidate waiting while this server's vote is being written.
void Raft::report_pending_vote(StepContext& ctx) {
  const std::optional<Instant> due = disk_.vote_notice_due();
  if (!due || ctx.now.mono < *due) {
    return;
  }
  if (leader_) {
    disk_.cancel_vote_notices();
  } else if (const std::optional<WriteInProgress> notice = disk_.take_vote_notice(ctx.now.mono)) {
    send(ctx, *hard_state_.vote, *notice, Delivery::immediate);
  }
}

// A rejection may reveal that this server was rolled back, so no notice overtakes its round.
void Raft::report_pending_reply(StepContext& ctx, const NodeId& leader, const AppendReply& reply) {
  if (!may_send_notices()) {
    return;
  }
  const std::uint64_t round = reply.accepted ? reply.round : 0;
  if (const std::optional<WriteInProgress> notice = disk_.take_reply_notice(ctx.now.mono, round)) {
    send(ctx, leader, *notice, Delivery::immediate);
  }
}

// The notice can confirm a read (thesis §6.4): it shows that the sender was in the leader's term
// after the round began, which does not depend on the sender's disk.
void Raft::on_write_in_progress(StepContext& ctx,
                                const Message& message,
                                const WriteInProgress& notice) {
  if (std::holds_alternative<Candidate>(role_) && configuration().is_voter(message.from)) {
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
  const bool was_slow = disk_.is_hard_state_slow(now);
  disk_.on_hard_state_persisted();
  if (was_slow && !is_leader() && !last_leader_contact_) {
    reset_election_timer(now);
  }
}

// ---- The disks of the quorum ----

// A leader whose own disk hangs would keep its quorum forever. It stays if no faster quorum exists,
// because an election would then only interrupt the service.
bool Raft::must_yield_to_faster_disks(Instant now) const {
  if (!disk_.is_stalled(now)) {
    return false;
  }
  std::size_t voters = 0;
  std::size_t faster = 0;
  for_each_voter([&](const Progress* peer) {
    ++voters;
    if (peer != nullptr && peer->last_contact &&
        now - *peer->last_contact < leader_state().quorum_timeout &&
        peer->recent_slowest_write(now) < disk_.write_wait(now) / 2) {
      ++faster;
    }
  });
  return faster >= quorum_size(voters);
}

DiskSpace Raft::quorum_disk_space(Instant now) const {
  if (disk_.lacks_space() || std::ranges::none_of(leader_state().peers, [](const auto& peer) {
        return peer.second.lacks_space;
      })) {
    return disk_.space();
  }
  std::size_t voters = 0;
  std::size_t active = 0;
  std::size_t with_space = 0;
  for_each_voter([&](const Progress* peer) {
    ++voters;
    if (peer == nullptr ||
        (peer->state() == Progress::State::replicate && peer->quorum_match() == peer->match() &&
         peer->last_contact && now - *peer->last_contact < options_.election_timeout)) {
      ++active;
      with_space += peer != nullptr && peer->lacks_space ? 0 : 1;
    }
  });
  return with_space < std::min(active, quorum_size(voters)) ? DiskSpace::low : DiskSpace::enough;
}

std::uint64_t Raft::sustainable_write_rate(Instant now, std::uint64_t minority_rate_min) const {
  std::uint64_t rate = disk_.write_rate();
  if (std::ranges::all_of(leader_state().peers, [](const auto& peer) {
        return peer.second.write_rate == unlimited_rate;
      })) {
    return rate;
  }
  std::size_t voters = 0;
  std::vector<std::uint64_t> rates;
  for_each_voter([&](const Progress* peer) {
    ++voters;
    if (peer == nullptr) {
      rates.push_back(disk_.write_rate());
    } else if (peer->state() == Progress::State::replicate && peer->last_contact &&
               now - *peer->last_contact < options_.election_timeout) {
      rates.push_back(peer->write_rate);
      if (peer->write_rate > 0) {
        rate = std::min(rate, std::max(peer->write_rate, minority_rate_min));
      }
    }
  });
  std::ranges::sort(rates, std::greater());
  const std::size_t needed = std::min(quorum_size(voters), rates.size());
  return needed == 0 ? rate : std::min(rate, rates[needed - 1]);
}

// ---- Full disks ----

void Raft::set_disk_space(StepContext& ctx, DiskSpace space) {
  disk_.set_space(space);
  if (space == DiskSpace::none && std::holds_alternative<PreCandidate>(role_)) {
    become_follower(ctx, Reason::disk_full);
  }
  if (is_leader()) {
    leader_state().successor_search_due = ctx.now.mono;
    leader_state().tried_successors.clear();
    maybe_transfer_for_disk_space(ctx);
  }
}

// Another voter may have free disk space. A voter that is short of space itself ignores TimeoutNow,
// so the voters are tried in turn, repeatedly. Requests wait during a transfer, so the pause
// between attempts lets the leader serve reads.
void Raft::maybe_transfer_for_disk_space(StepContext& ctx) {
  if (!is_leader() || !disk_.lacks_space() || is_transferring() ||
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
