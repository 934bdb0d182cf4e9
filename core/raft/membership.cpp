#include "core/base/ensure.hpp"
#include "core/raft/progress.hpp"
#include "core/raft/raft.hpp"

#include <algorithm>
#include <utility>

// The parts of Raft that manage the cluster: configuration changes, learner promotion, the leader's
// quorum check and leadership transfer.

namespace graftd::raft {

std::uint64_t Raft::start_heartbeat_round(StepContext& ctx) {
  const std::uint64_t round = ++leader_state().round;
  send_heartbeats(ctx);
  return round;
}

Position Raft::propose_configuration(StepContext& ctx,
                                     const Configuration& proposed,
                                     std::string_view kind) {
  ensure(!state_.membership_obstacle().has_value(), "no other membership change is in progress");
  append_as_leader(ctx, encode_configuration_entry(proposed), "");
  const Position position = state_.log.last_position();
  on_configuration_appended(ctx, state_.log.at(position.index), kind);
  replicate(ctx);
  return position;
}

// A configuration takes effect when it is appended, whether or not it is committed (thesis §4.1).
void Raft::on_configuration_appended(StepContext& ctx, const Entry& entry, std::string_view kind) {
  if (!is_configuration_entry(entry.payload)) {
    return;
  }
  std::optional<Configuration> next = decode_configuration_entry(entry.payload);
  ensure(next.has_value(), "an appended configuration entry is decodable");
  const Configuration old = state_.configuration();
  state_.configurations.push_back({entry.index, *std::move(next), kind});
  recorder_.record(ctx,
                   event::ConfigurationChange{.index = entry.index,
                                              .kind = kind,
                                              .phase = "appended",
                                              .configuration = state_.configuration(),
                                              .old_voters = old.voters()});
  if (state_.is_leader()) {
    update_peer_progress(ctx, old);
  }
  spend_vote_on_readmission(ctx, old);
  save_member_incarnations(ctx);
}

// A truncated configuration entry must have no further effect, or this server would count quorums
// among members that the cluster never agreed on.
void Raft::roll_back_configurations(StepContext& ctx, Index from) {
  while (state_.configurations.size() > 1 && state_.configurations.back().index >= from) {
    const ConfigurationEntry rolled_back = std::move(state_.configurations.back());
    state_.configurations.pop_back();
    recorder_.record(ctx,
                     event::ConfigurationChange{.index = rolled_back.index,
                                                .kind = rolled_back.kind,
                                                .phase = "rolled-back",
                                                .configuration = state_.configuration(),
                                                .old_voters = rolled_back.configuration.voters()});
  }
}

// Configurations before the latest committed one can never become current again, so they are
// dropped.
void Raft::commit_configurations(StepContext& ctx, Index old_commit) {
  const bool newly_committed = state_.configuration_index() > old_commit &&
                               state_.configuration_index() <= state_.commit_index;
  while (state_.configurations.size() > 1 &&
         state_.configurations[1].index <= state_.commit_index) {
    state_.configurations.erase(state_.configurations.begin());
  }
  if (!newly_committed) {
    return;
  }
  recorder_.record(ctx,
                   event::ConfigurationChange{.index = state_.configuration_index(),
                                              .kind = state_.configurations.back().kind,
                                              .phase = "committed",
                                              .configuration = state_.configuration(),
                                              .old_voters = {}});
  save_member_incarnations(ctx);
  if (state_.is_leader() && !state_.configuration().is_voter(state_.self)) {
    // Thesis §4.2.2: the leader's own removal is committed. It sends the new commit index to the
    // followers before it steps down.
    send_heartbeats(ctx);
    become_follower(ctx, Reason::removed);
  }
}

void Raft::update_peer_progress(StepContext&, const Configuration& old) {
  Leader& leader = leader_state();
  std::erase_if(leader.peers,
                [&](const auto& peer) { return !state_.configuration().contains(peer.first); });
  for (const auto& [id, member] : state_.configuration().members) {
    const Member* old_member = old.find(id);
    if (old_member != nullptr && (old_member->storage_id != member.storage_id ||
                                  old_member->min_incarnation != member.min_incarnation)) {
      leader.peers.erase(id);  // The server was wiped or rolled back, so its progress is invalid.
    }
    if (id != state_.self) {
      leader.peers.try_emplace(id, Progress(state_.log.last_index().next()));
    }
  }
}

// Thesis §4.2.1: a new server becomes a voter only when it has almost the whole log, so that it
// does not delay commits.
void Raft::promote_learners(StepContext& ctx) {
  if (state_.membership_obstacle() || state_.is_transferring()) {
    return;
  }
  for (const auto& [id, member] : state_.configuration().members) {
    if (member.role == MemberRole::voter || !member.auto_promote || id == state_.self) {
      continue;
    }
    if (!state_.is_caught_up(id, ctx.now.mono)) {
      continue;
    }
    Configuration proposed = state_.configuration();
    proposed.promote(id);
    if (!state_.quorum_obstacle(proposed, ctx.now.mono)) {
      propose_configuration(ctx, proposed, "promote");
      return;
    }
  }
}

// A voter that has failed permanently, or was replaced under another name, still counts toward the
// quorum size. One more failure may then cost the cluster its quorum.
void Raft::check_unreachable_voters(StepContext& ctx) {
  constexpr Duration warning_timeout = std::chrono::minutes(10);
  const bool removal_enabled = options_.remove_unreachable_after > Duration::zero();
  const Duration timeout = removal_enabled ? options_.remove_unreachable_after : warning_timeout;
  for (auto& [id, progress] : leader_state().peers) {
    const Instant last_contact =
        std::max(progress.last_contact.value_or(Instant{}), leader_state().elected_at);
    if (ctx.now.mono - last_contact < timeout || !state_.configuration().is_voter(id)) {
      continue;
    }
    if (!progress.silence_logged) {
      progress.silence_logged = true;
      recorder_.record(
          ctx,
          event::LogLine{
              .level = "error",
              .module = "raft",
              .message = "unresponsive voter still counts toward the quorum",
              .fields = {
                  {"member", id.text},
                  {"hint", "start it, or run `graftd client members remove " + id.text + "`"}}});
    }
    if (!removal_enabled || state_.membership_obstacle() || state_.is_transferring()) {
      continue;
    }
    Configuration proposed = state_.configuration();
    proposed.members.erase(id);
    if (!state_.quorum_obstacle(proposed, ctx.now.mono)) {
      propose_configuration(ctx, proposed, "remove");
      return;
    }
  }
}

// Thesis §6.2: a leader that has lost its quorum steps down.
void Raft::check_quorum(StepContext& ctx) {
  Leader& leader = leader_state();
  if (must_yield_to_faster_disks(ctx.now.mono)) {
    become_follower(ctx, Reason::disk_stalled);
    return;
  }
  if (ctx.now.mono < leader.quorum_check_due) {
    return;
  }
  leader.quorum_check_due = ctx.now.mono + leader.quorum_timeout;
  leader.last_index_at_previous_check =
      std::exchange(leader.last_index_at_check, state_.log.last_index());
  event::QuorumCheck check;
  const std::vector<NodeId> voters = state_.configuration().voters();
  for (const NodeId& voter : voters) {
    if (voter == state_.self ||
        leader.peers.at(voter).was_active_within(ctx.now.mono, leader.quorum_timeout)) {
      check.acks.push_back(voter);
    }
  }
  check.ok = check.acks.size() >= quorum_size(voters.size());
  const bool ok = check.ok;
  recorder_.record(ctx, std::move(check));
  if (!ok) {
    become_follower(ctx, Reason::quorum_lost);
  }
}

bool Raft::transfer_leadership(StepContext& ctx, std::optional<NodeId> to) {
  ensure(state_.is_leader(), "only a leader transfers leadership");
  Leader& leader = leader_state();
  if (!to) {
    to = best_successor(ctx.now.mono, {});
  }
  if (!to || *to == state_.self || !state_.configuration().is_voter(*to)) {
    return false;
  }
  leader.transfer = LeadershipTransfer{
      .to = *to, .deadline = ctx.now.mono + options_.election_timeout, .timeout_now_sent = false};
  recorder_.record(ctx, event::LeadershipTransfer{.to = *to, .phase = "started"});
  advance_transfer(ctx);
  return true;
}

std::optional<NodeId> Raft::best_successor(Instant now, const std::set<NodeId>& except) const {
  // In a rolling restart, the member that has just stopped is recently active and up to date.
  const auto rank = [&](const NodeId& voter) {
    return std::pair(state_.is_peer_responsive(voter, now), state_.progress_of(voter)->match());
  };
  std::optional<NodeId> best;
  for (const NodeId& voter : state_.configuration().voters()) {
    if (voter == state_.self || !state_.is_recently_active(voter, now) || except.contains(voter) ||
        state_.is_quarantined(voter)) {
      continue;
    }
    if (!best || rank(voter) > rank(*best)) {
      best = voter;
    }
  }
  return best;
}

// Thesis §3.10. The transfer is aborted after an election timeout, so that an unresponsive
// successor blocks writes no longer than an election would.
void Raft::advance_transfer(StepContext& ctx) {
  if (!state_.is_transferring()) {
    return;
  }
  LeadershipTransfer& transfer = *leader_state().transfer;
  const auto peer = leader_state().peers.find(transfer.to);
  if (peer == leader_state().peers.end() || ctx.now.mono >= transfer.deadline) {
    recorder_.record(ctx, event::LeadershipTransfer{.to = transfer.to, .phase = "aborted"});
    leader_state().transfer.reset();
    return;
  }
  if (!transfer.timeout_now_sent && peer->second.match() == state_.log.last_index()) {
    transfer.timeout_now_sent = true;
    recorder_.record(ctx, event::LeadershipTransfer{.to = transfer.to, .phase = "ordered"});
    send(ctx, transfer.to, TimeoutNow{}, Delivery::immediate);
  }
}

}  // namespace graftd::raft
