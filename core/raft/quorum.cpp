#include "core/base/ensure.hpp"
#include "core/raft/state.hpp"

#include <algorithm>
#include <functional>

// The queries of State about the followers, and about what a quorum of them has done or can do.

namespace graftd::raft {

bool State::is_quarantined(const NodeId& peer) const {
  return rollbacks.is_quarantined(peer, configuration());
}

const Progress* State::progress_of(const NodeId& peer) const {
  if (!is_leader()) {
    return nullptr;
  }
  const auto found = leader_state().peers.find(peer);
  return found == leader_state().peers.end() ? nullptr : &found->second;
}

bool State::is_recently_active(const NodeId& peer, Instant now) const {
  const Progress* progress = progress_of(peer);
  return progress != nullptr && progress->was_active_within(now, options.election_timeout);
}

bool State::is_peer_responsive(const NodeId& peer, Instant now) const {
  const Progress* progress = progress_of(peer);
  return progress != nullptr && progress->is_responsive(now, options);
}

bool State::is_caught_up(const NodeId& peer, Instant now) const {
  const Progress* progress = progress_of(peer);
  return progress != nullptr && progress->state() == Progress::State::replicate &&
         is_recently_active(peer, now) &&
         progress->match().value + options.promote_lag_max >=
             leader_state().last_index_at_previous_check.value;
}

bool State::has_quorum_contact(Instant now) const {
  std::size_t voters = 0;
  std::size_t responsive = 0;
  for_each_voter([&](const Progress* peer) {
    ++voters;
    responsive += peer == nullptr || peer->is_responsive(now, options) ? 1U : 0U;
  });
  return responsive >= quorum_size(voters);
}

bool State::has_quorum_acked(std::uint64_t round, const Configuration& proposed) const {
  const std::vector<std::uint64_t> rounds = quorum_values(proposed, round, &Progress::acked_round);
  return !rounds.empty() && majority_round(rounds) >= round;
}

std::optional<std::string> State::quorum_obstacle(const Configuration& proposed,
                                                  Instant now) const {
  const std::vector<bool> voters = quorum_values(proposed, /*own=*/true, [&](const Progress& peer) {
    return peer.is_responsive(now, options);
  });
  if (voters.empty()) {
    return "no voter would be left";
  }
  const auto responsive = static_cast<std::size_t>(std::ranges::count(voters, true));
  if (responsive < quorum_size(voters.size())) {
    return "only " + std::to_string(responsive) + " of the " + std::to_string(voters.size()) +
           " remaining voters are reachable, which is not a quorum";
  }
  return std::nullopt;
}

// Only one change may be in progress (thesis §4.1), and none may start before the leader has
// committed an entry in its own term. Without the second rule, two leaders could each remove a
// different server and end up with disjoint majorities. See Ongaro's 2015 correction.
std::optional<std::string> State::membership_obstacle() const {
  ensure(is_leader(), "only a leader changes the membership");
  if (!has_committed_in_term()) {
    return "the leader has not committed an entry of its own term yet";
  }
  if (configuration_index() > commit_index) {
    return "another membership change is in progress";
  }
  if (disk.lacks_space()) {
    return "the leader cannot store more data";
  }
  return std::nullopt;
}

bool State::is_transferring() const { return is_leader() && leader_state().transfer.has_value(); }

std::vector<NodeId> State::peers_awaiting_snapshot() const {
  std::vector<NodeId> peers;
  if (is_leader()) {
    for (const auto& [id, progress] : leader_state().peers) {
      if (progress.state() == Progress::State::snapshot) {
        peers.push_back(id);
      }
    }
  }
  return peers;
}

DiskSpace State::quorum_disk_space(Instant now) const {
  if (disk.lacks_space() || std::ranges::none_of(leader_state().peers, [](const auto& peer) {
        return peer.second.lacks_space;
      })) {
    return disk.space();
  }
  const auto is_active = [&](const Progress& peer) {
    return peer.state() == Progress::State::replicate &&
           peer.was_active_within(now, options.election_timeout);
  };
  const auto count = [&](const auto& holds) {
    return static_cast<std::size_t>(
        std::ranges::count(quorum_values(configuration(), /*own=*/true, holds), true));
  };
  const std::size_t needed =
      std::min(count(is_active), quorum_size(configuration().voters().size()));
  const std::size_t with_space =
      count([&](const Progress& peer) { return is_active(peer) && !peer.lacks_space; });
  return with_space < needed ? DiskSpace::low : DiskSpace::enough;
}

std::uint64_t State::sustainable_write_rate(Instant now, std::uint64_t minority_rate_min) const {
  std::uint64_t rate = disk.write_rate();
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
      rates.push_back(disk.write_rate());
    } else if (peer->state() == Progress::State::replicate &&
               peer->was_active_within(now, options.election_timeout)) {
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

}  // namespace graftd::raft
