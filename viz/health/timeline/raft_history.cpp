#include "viz/health/timeline/raft_history.hpp"

#include "viz/health/timeline/records.hpp"

#include <algorithm>

namespace graftd::viz::timeline {
namespace {

bool lists(const std::vector<std::string>& names, const std::string& name) {
  return std::ranges::contains(names, name);
}

bool has_member(const MembershipChanged& configuration, const std::string& name) {
  return lists(configuration.voters, name) || lists(configuration.learners, name);
}

}  // namespace

RaftHistory::RaftHistory(const ObservationLog& log, std::int64_t from_us) {
  const std::string current = log.current_cluster();
  bool has_current_begun = false;
  const auto read = [&](const Observation& observation) {
    if (observation.cluster_id == current) {
      has_current_begun = true;
    } else if (has_current_begun) {
      return;
    }
    std::visit([&](const auto& body) { apply(observation, body); }, observation.body);
  };
  const ObservationLog::Range observations = log.between(from_us, never_us);
  if (observations.empty()) {
    return;
  }
  for (const Observation* observation : log.context_before(observations.front().mark.at_us)) {
    read(*observation);
  }
  // The context has gaps, so it shows only the members, their roles and the configurations.
  leaderships_.clear();
  member_changes_.clear();
  restarts_.clear();
  for (auto& [id, cluster] : clusters_) {
    cluster.leadership.reset();
    cluster.candidacies.clear();
  }
  std::ranges::for_each(observations, read);
}

void RaftHistory::apply(const Observation& observation, const Started& started) {
  const Role before = role_at(observation.member, observation.mark.at_us).role;
  if (before != Role::absent && before != Role::unknown) {
    restarts_.push_back(&observation);
  }
  end_leadership(observation);
  record_role(observation.member, observation.mark.at_us, Role::follower, observation.term);
  MembershipChanged& configuration = clusters_[observation.cluster_id].configuration;
  if (configuration.voters.empty() && !started.had_data) {
    configuration.voters = started.voters;
  }
}

void RaftHistory::apply(const Observation& observation, const Exited&) {
  end_leadership(observation);
}

void RaftHistory::apply(const Observation& observation, const RoleChanged& change) {
  const bool is_removed = change.reason == RoleChanged::Reason::removed;
  record_role(observation.member,
              observation.mark.at_us,
              is_removed ? Role::absent : change.role,
              observation.term);
  if (change.role == Role::leader) {
    if (Leadership* leadership = record_leader(observation, observation.member, observation.mark)) {
      leadership->election = &observation;
    }
    return;
  }
  end_leadership(observation);
  Cluster& cluster = clusters_[observation.cluster_id];
  Leadership* latest = cluster.leadership ? &leaderships_[*cluster.leadership] : nullptr;
  if (change.role != Role::candidate || (latest != nullptr && observation.term <= latest->term)) {
    return;
  }
  cluster.candidacies.push_back(&observation);
  // A leader whose disk is completely full cannot report its transfer.
  if (change.reason == RoleChanged::Reason::transfer && latest != nullptr &&
      latest->transfer == nullptr) {
    latest->transfer = &observation;
  }
}

void RaftHistory::apply(const Observation& observation, const Following& following) {
  const std::int64_t at_us = observation.mark.at_us;
  Cluster& cluster = clusters_[observation.cluster_id];
  if (following.leader == observation.member) {
    record_role(observation.member, at_us, Role::leader, observation.term);
  } else {
    const bool is_learner = lists(cluster.configuration.learners, observation.member);
    record_role(
        observation.member, at_us, is_learner ? Role::learner : Role::follower, observation.term);
  }
  const std::int64_t known_for_us = cluster.leadership ? 0 : following.duration_us;
  Leadership* leadership = record_leader(
      observation, following.leader, {at_us - known_for_us, observation.mark.evidence});
  if (leadership != nullptr && leadership->voter_count == 0) {
    leadership->voter_count = following.voters.size();
  }
}

void RaftHistory::apply(const Observation& observation, const LeadershipTransfer& transfer) {
  const std::optional<std::size_t> latest = clusters_[observation.cluster_id].leadership;
  if (!latest || leaderships_[*latest].leader != observation.member) {
    return;
  }
  Leadership& leadership = leaderships_[*latest];
  if (transfer.is_aborted) {
    leadership.transfer = nullptr;
  } else if (leadership.transfer == nullptr) {
    leadership.transfer = &observation;
  }
}

// Every member reports each configuration, and a joining member also replays the old ones.
void RaftHistory::apply(const Observation& observation, const MembershipChanged& change) {
  MembershipChanged& known = clusters_[observation.cluster_id].configuration;
  if (change.index <= known.index) {
    return;
  }
  const MembershipChanged before = std::exchange(known, change);
  if (before.voters.empty()) {
    if (change.is_add && change.learners.size() == 1) {
      record_change(observation.mark, change.learners.front(), MemberChange::Kind::added);
    }
    return;
  }
  for (const std::vector<std::string>* names : {&change.learners, &change.voters}) {
    for (const std::string& name : *names) {
      if (!has_member(before, name)) {
        record_change(observation.mark, name, MemberChange::Kind::added);
      } else if (names == &change.voters && lists(before.learners, name)) {
        record_change(observation.mark, name, MemberChange::Kind::promoted);
      }
    }
  }
  for (const std::vector<std::string>* names : {&before.learners, &before.voters}) {
    for (const std::string& name : *names) {
      if (!has_member(change, name)) {
        record_change(observation.mark, name, MemberChange::Kind::removed);
      }
    }
  }
}

// Returns the leadership of the observation's term, or null if a later term already has one.
Leadership* RaftHistory::record_leader(const Observation& observation,
                                       const std::string& leader,
                                       Mark begin) {
  Cluster& cluster = clusters_[observation.cluster_id];
  if (cluster.leadership && leaderships_[*cluster.leadership].term >= observation.term) {
    Leadership& latest = leaderships_[*cluster.leadership];
    return latest.term == observation.term && latest.leader == leader ? &latest : nullptr;
  }
  if (!leaderships_.empty()) {
    begin.at_us = std::max(begin.at_us, leaderships_.back().begin.at_us);
  }
  record_role(leader, observation.mark.at_us, Role::leader, observation.term);
  std::erase_if(cluster.candidacies,
                [&](const Observation* candidacy) { return candidacy->term > observation.term; });
  cluster.leadership = leaderships_.size();
  leaderships_.push_back({.cluster_id = observation.cluster_id,
                          .leader = leader,
                          .term = observation.term,
                          .begin = std::move(begin),
                          .voter_count = cluster.configuration.voters.size(),
                          .candidacies = std::exchange(cluster.candidacies, {})});
  return &leaderships_.back();
}

void RaftHistory::end_leadership(const Observation& observation) {
  const auto latest = std::ranges::find(
      leaderships_.rbegin(), leaderships_.rend(), observation.member, &Leadership::leader);
  if (latest != leaderships_.rend() && latest->end == nullptr) {
    latest->end = &observation;
  }
}

void RaftHistory::record_role(const std::string& member,
                              std::int64_t at_us,
                              Role role,
                              std::uint64_t term) {
  if (!roles_.contains(member)) {
    members_.push_back(member);
  }
  roles_[member].emplace_back(at_us, MemberState{role, term});
}

void RaftHistory::record_change(const Mark& mark,
                                const std::string& member,
                                MemberChange::Kind kind) {
  member_changes_.push_back({mark, member, kind});
  const MemberState state = role_at(member, mark.at_us);
  if (kind == MemberChange::Kind::removed) {
    record_role(member, mark.at_us, Role::absent, 0);
  } else if (state.role == Role::absent) {
    record_role(member, mark.at_us, Role::unknown, 0);
  } else if (kind == MemberChange::Kind::promoted && state.role == Role::learner) {
    record_role(member, mark.at_us, Role::follower, state.term);
  }
}

const Leadership* RaftHistory::leadership_at(std::int64_t at_us) const {
  const auto later = std::ranges::upper_bound(
      leaderships_, at_us, {}, [](const Leadership& each) { return each.begin.at_us; });
  return later == leaderships_.begin() ? nullptr : &*std::prev(later);
}

const Leadership* RaftHistory::predecessor(const Leadership& leadership) const {
  for (const Leadership* each = &leadership; each != leaderships_.data();) {
    --each;
    if (each->cluster_id == leadership.cluster_id) {
      return each;
    }
  }
  return nullptr;
}

const Leadership* RaftHistory::successor(const Leadership& leadership) const {
  for (const Leadership* each = &leadership; each != &leaderships_.back();) {
    ++each;
    if (each->cluster_id == leadership.cluster_id) {
      return each;
    }
  }
  return nullptr;
}

MemberState RaftHistory::role_at(const std::string& member, std::int64_t at_us) const {
  const auto found = roles_.find(member);
  if (found == roles_.end()) {
    return {};
  }
  const auto later = std::ranges::upper_bound(
      found->second, at_us, {}, [](const auto& change) { return change.first; });
  return later == found->second.begin() ? MemberState{} : std::prev(later)->second;
}

}  // namespace graftd::viz::timeline
