#include "core/raft/state.hpp"

#include "core/base/ensure.hpp"
#include "core/base/overloaded.hpp"

#include <algorithm>
#include <iterator>

namespace graftd::raft {

Instant State::deadline() const {
  if (!is_leader()) {
    return std::min(election_due, disk.vote_notice_due().value_or(election_due));
  }
  const Leader& own = leader_state();
  Instant due = std::min(own.heartbeat_due, own.quorum_check_due);
  if (own.transfer) {
    due = std::min(due, own.transfer->deadline);
  }
  return due;
}

RaftRole State::role() const {
  return std::visit(Overloaded{
                        [](const Follower&) { return RaftRole::follower; },
                        [](const PreCandidate&) { return RaftRole::pre_candidate; },
                        [](const Candidate&) { return RaftRole::candidate; },
                        [](const Leader&) { return RaftRole::leader; },
                    },
                    role_state);
}

bool State::has_committed_in_term() const {
  return is_leader() && commit_index >= leader_state().noop_index;
}

Configuration State::peers_to_connect() const {
  Configuration all = configuration();
  if (configuration_index() > commit_index && configurations.size() > 1) {
    Configuration previous = configurations[configurations.size() - 2].configuration;
    all.members.merge(previous.members);  // For a member of both, the newer configuration wins.
  }
  return all;
}

// A learner never becomes a pre-candidate, so the role alone is not enough: the time since the last
// contact is checked too.
std::optional<NodeId> State::live_leader(Instant now) const {
  const bool has_contact = !std::holds_alternative<PreCandidate>(role_state) &&
                           last_leader_contact &&
                           now - *last_leader_contact <= 2 * options.election_timeout;
  return is_leader() || has_contact ? leader : std::nullopt;
}

std::set<NodeId> State::votes_granted() const {
  if (const auto* pre_candidate = std::get_if<PreCandidate>(&role_state)) {
    return pre_candidate->granted;
  }
  const auto* candidate = std::get_if<Candidate>(&role_state);
  return candidate != nullptr ? candidate->granted : std::set<NodeId>{};
}

bool State::is_rolled_back() const {
  return rollbacks.own_lost_incarnation(configuration()) != Incarnation{};
}

bool State::is_majority_rolled_back() const {
  return rollbacks.is_majority_rolled_back(configuration(), term());
}

// A leader's log is authoritative, even if a forged request disputed it earlier.
Index State::disputed_index() const { return is_leader() ? Index{} : rollbacks.disputed_index(); }

SnapshotMetadata State::snapshot_metadata_at(Index applied) const {
  const std::optional<Position> position = log.position_at(applied);
  ensure(position.has_value(), "the last applied entry is in the log or is its base");
  const auto after = std::ranges::find_if(
      configurations, [&](const ConfigurationEntry& entry) { return entry.index > applied; });
  ensure(after != configurations.begin(), "the configuration at the last applied entry is known");
  const ConfigurationEntry& active = *std::prev(after);
  return {.position = *position,
          .configuration_index = active.index,
          .configuration = active.configuration};
}

bool State::conflicts_with_committed(const Position& position) const {
  const std::optional<Position> local = log.position_at(position.index);
  return position.index <= rollbacks.highest_known_commit(commit_index) && local &&
         *local != position;
}

}  // namespace graftd::raft
