#include "core/base/ensure.hpp"
#include "core/raft/progress.hpp"
#include "core/raft/raft.hpp"

#include <algorithm>
#include <utility>

// The parts of Raft that manage the cluster: configuration changes, learner promotion, the leader's
// quorum check and leadership transfer.

namespace graftd::raft {

namespace {

// Returns true if `peer` is not null and has replied less than `window` ago.
bool was_active_within(const Progress* peer, Instant now, Duration window) {
  return peer != nullptr && peer->last_contact && now - *peer->last_contact < window;
}

// Returns true if `peer` has replied within three heartbeat intervals (at least 500 ms, at most an
// election timeout) and its connection has not broken since.
bool is_responsive(const Progress* peer, Instant now, const Options& options) {
  constexpr Duration window_min = std::chrono::milliseconds(500);
  const Duration window =
      std::min(options.election_timeout, std::max(window_min, 3 * options.heartbeat_interval));
  return was_active_within(peer, now, window) && !peer->link_broken;
}

}  // namespace

// Only one change may be in progress (thesis §4.1), and none may start before the leader has
// committed an entry in its own term. Without the second rule, two leaders could each remove a
// different server and end up with disjoint majorities. See Ongaro's 2015 correction.
std::optional<std::string> Raft::membership_obstacle() const {
  ensure(is_leader(), "only a leader changes the membership");
  if (!has_committed_in_term()) {
    return "the leader has not committed an entry of its own term yet";
  }
  if (configuration_index() > commit_) {
    return "another membership change is in progress";
  }
  if (disk_.lacks_space()) {
    return "the leader cannot store more data";
  }
  return std::nullopt;
}

std::optional<std::string> Raft::quorum_obstacle(const Configuration& proposed, Instant now) const {
  const std::vector<NodeId> voters = proposed.voters();
  if (voters.empty()) {
    return "no voter would be left";
  }
  const auto responsive =
      static_cast<std::size_t>(std::ranges::count_if(voters, [&](const NodeId& id) {
        return id == self_ || (is_peer_responsive(id, now) && !is_quarantined(id));
      }));
  if (responsive < quorum_size(voters.size())) {
    return "only " + std::to_string(responsive) + " of the " + std::to_string(voters.size()) +
           " remaining voters are reachable, which is not a quorum";
  }
  return std::nullopt;
}

std::uint64_t Raft::start_heartbeat_round(StepContext& ctx) {
  const std::uint64_t round = ++leader_state().round;
  send_heartbeats(ctx);
  return round;
}

bool Raft::has_quorum_acked(std::uint64_t round, const Configuration& proposed) const {
  const std::vector<NodeId> voters = proposed.voters();
  const auto acknowledged = std::ranges::count_if(voters, [&](const NodeId& id) {
    const Progress* progress = progress_of(id);
    return id == self_ || (progress != nullptr && progress->quorum_round() >= round);
  });
  return static_cast<std::size_t>(acknowledged) >= quorum_size(voters.size());
}

Position Raft::propose_configuration(StepContext& ctx,
                                     const Configuration& proposed,
                                     std::string_view kind) {
  ensure(!membership_obstacle().has_value(), "no other membership change is in progress");
  append_as_leader(ctx, encode_configuration_entry(proposed), "");
  const Position position = log_.last_position();
  on_configuration_appended(ctx, log_.at(position.index), kind);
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
  const Configuration old = configuration();
  configurations_.push_back({entry.index, *std::move(next), kind});
  recorder_.record(ctx,
                   event::ConfigurationChange{.index = entry.index,
                                              .kind = kind,
                                              .phase = "appended",
                                              .configuration = configuration(),
                                              .old_voters = old.voters()});
  if (is_leader()) {
    update_peer_progress(ctx, old);
  }
  spend_vote_on_readmission(ctx, old);
  save_member_incarnations(ctx);
}

// A truncated configuration entry must have no further effect, or this server would count quorums
// among members that the cluster never agreed on.
void Raft::roll_back_configurations(StepContext& ctx, Index from) {
  while (configurations_.size() > 1 && configurations_.back().index >= from) {
    const ConfigurationEntry rolled_back = std::move(configurations_.back());
    configurations_.pop_back();
    recorder_.record(ctx,
                     event::ConfigurationChange{.index = rolled_back.index,
                                                .kind = rolled_back.kind,
                                                .phase = "rolled-back",
                                                .configuration = configuration(),
                                                .old_voters = rolled_back.configuration.voters()});
  }
}

Configuration Raft::peers_to_connect() const {
  Configuration all = configuration();
  if (configuration_index() > commit_ && configurations_.size() > 1) {
    Configuration previous = configurations_[configurations_.size() - 2].configuration;
    all.members.merge(previous.members);  // For a member of both, the newer configuration wins.
  }
  return all;
}

// Configurations before the latest committed one can never become current again, so they are
// dropped.
void Raft::commit_configurations(StepContext& ctx, Index old_commit) {
  const bool newly_committed =
      configuration_index() > old_commit && configuration_index() <= commit_;
  while (configurations_.size() > 1 && configurations_[1].index <= commit_) {
    configurations_.erase(configurations_.begin());
  }
  if (!newly_committed) {
    return;
  }
  recorder_.record(ctx,
                   event::ConfigurationChange{.index = configuration_index(),
                                              .kind = configurations_.back().kind,
                                              .phase = "committed",
                                              .configuration = configuration(),
                                              .old_voters = {}});
  save_member_incarnations(ctx);
  if (is_leader() && !configuration().is_voter(self_)) {
    // Thesis §4.2.2: the leader's own removal is committed. It sends the new commit index to the
    // followers before it steps down.
    send_heartbeats(ctx);
    become_follower(ctx, Reason::removed);
  }
}

void Raft::update_peer_progress(StepContext&, const Configuration& old) {
  Leader& leader = leader_state();
  std::erase_if(leader.peers,
                [&](const auto& peer) { return !configuration().contains(peer.first); });
  for (const auto& [id, member] : configuration().members) {
    const Member* old_member = old.find(id);
    if (old_member != nullptr && (old_member->storage_id != member.storage_id ||
                                  old_member->min_incarnation != member.min_incarnation)) {
      leader.peers.erase(id);  // The server was wiped or rolled back, so its progress is invalid.
    }
    if (id != self_) {
      leader.peers.try_emplace(id, Progress(log_.last_index().next()));
    }
  }
}

bool Raft::is_caught_up(const NodeId& peer, Instant now) const {
  const Progress* progress = progress_of(peer);
  return progress != nullptr && progress->state() == Progress::State::replicate &&
         is_recently_active(peer, now) &&
         progress->match().value + options_.promote_lag_max >=
             leader_state().last_index_at_previous_check.value;
}

// Thesis §4.2.1: a new server becomes a voter only when it has almost the whole log, so that it
// does not delay commits.
void Raft::promote_learners(StepContext& ctx) {
  if (membership_obstacle() || is_transferring()) {
    return;
  }
  for (const auto& [id, member] : configuration().members) {
    if (member.role == MemberRole::voter || !member.auto_promote || id == self_) {
      continue;
    }
    if (!is_caught_up(id, ctx.now.mono)) {
      continue;
    }
    Configuration proposed = configuration();
    proposed.promote(id);
    if (!quorum_obstacle(proposed, ctx.now.mono)) {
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
    if (ctx.now.mono - last_contact < timeout || !configuration().is_voter(id)) {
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
    if (!removal_enabled || membership_obstacle() || is_transferring()) {
      continue;
    }
    Configuration proposed = configuration();
    proposed.members.erase(id);
    if (!quorum_obstacle(proposed, ctx.now.mono)) {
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
      std::exchange(leader.last_index_at_check, log_.last_index());
  event::QuorumCheck check;
  const std::vector<NodeId> voters = configuration().voters();
  for (const NodeId& voter : voters) {
    if (voter == self_ ||
        was_active_within(progress_of(voter), ctx.now.mono, leader.quorum_timeout)) {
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
  ensure(is_leader(), "only a leader transfers leadership");
  Leader& leader = leader_state();
  if (!to) {
    to = best_successor(ctx.now.mono, {});
  }
  if (!to || *to == self_ || !configuration().is_voter(*to)) {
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
    return std::pair(is_peer_responsive(voter, now), progress_of(voter)->match());
  };
  std::optional<NodeId> best;
  for (const NodeId& voter : configuration().voters()) {
    if (voter == self_ || !is_recently_active(voter, now) || except.contains(voter) ||
        is_quarantined(voter)) {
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
  if (!is_transferring()) {
    return;
  }
  LeadershipTransfer& transfer = *leader_state().transfer;
  const auto peer = leader_state().peers.find(transfer.to);
  if (peer == leader_state().peers.end() || ctx.now.mono >= transfer.deadline) {
    recorder_.record(ctx, event::LeadershipTransfer{.to = transfer.to, .phase = "aborted"});
    leader_state().transfer.reset();
    return;
  }
  if (!transfer.timeout_now_sent && peer->second.match() == log_.last_index()) {
    transfer.timeout_now_sent = true;
    recorder_.record(ctx, event::LeadershipTransfer{.to = transfer.to, .phase = "ordered"});
    send(ctx, transfer.to, TimeoutNow{}, Delivery::immediate);
  }
}

bool Raft::is_transferring() const { return is_leader() && leader_state().transfer.has_value(); }

const Progress* Raft::progress_of(const NodeId& peer) const {
  if (!is_leader()) {
    return nullptr;
  }
  const auto found = leader_state().peers.find(peer);
  return found == leader_state().peers.end() ? nullptr : &found->second;
}

bool Raft::is_recently_active(const NodeId& peer, Instant now) const {
  return was_active_within(progress_of(peer), now, options_.election_timeout);
}

bool Raft::is_peer_responsive(const NodeId& peer, Instant now) const {
  return is_responsive(progress_of(peer), now, options_);
}

bool Raft::has_quorum_contact(Instant now) const {
  std::size_t voters = 0;
  std::size_t responsive = 0;
  for_each_voter([&](const Progress* peer) {
    ++voters;
    responsive += peer == nullptr || is_responsive(peer, now, options_) ? 1U : 0U;
  });
  return responsive >= quorum_size(voters);
}

}  // namespace graftd::raft
