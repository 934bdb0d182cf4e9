#include "viz/health/timeline/observation_log.hpp"

#include "net/health/thresholds.hpp"

#include <algorithm>

namespace graftd::viz::timeline {
namespace {

std::int64_t time_of(const Observation& observation) { return observation.mark.at_us; }

template <class... Kinds>
bool is_one_of(const Observation& observation) {
  return (std::holds_alternative<Kinds>(observation.body) || ...);
}

}  // namespace

void ObservationLog::add(Observation observation) {
  latest_us_ = std::max(latest_us_, observation.mark.at_us);
  if (const auto* following = std::get_if<Following>(&observation.body)) {
    add_shutdowns(observation, *following);
  }
  if (is_one_of<InvariantViolated>(observation)) {
    last_violation_ = observation;
  }
  if (observation.member.empty()) {
    insert(std::move(observation));
  } else if (!absorb(observation)) {
    add_landmark(observation);
    insert(std::move(observation));
  }
}

void ObservationLog::add_landmark(const Observation& observation) {
  bool is_landmark = is_one_of<Started, Stalled, Impaired, MembershipChanged>(observation);
  if (is_one_of<Started, RoleChanged, Following>(observation)) {
    std::optional<Observation>& last_role = testimonies_.at(observation.member).last_role;
    is_landmark = is_landmark || !last_role;
    last_role = observation;
  }
  if (is_landmark) {
    const auto later = std::ranges::upper_bound(landmarks_, time_of(observation), {}, time_of);
    landmarks_.insert(later, observation);
  }
  if (landmarks_.size() > landmarks_max) {
    landmarks_.pop_front();
  }
}

ObservationLog::Testimony& ObservationLog::testimony_of(const Observation& observation) {
  if (testimonies_.size() >= members_max && !testimonies_.contains(observation.member)) {
    testimonies_.erase(std::ranges::min_element(
        testimonies_, {}, [](const auto& entry) { return entry.second.latest_us; }));
  }
  Testimony& testimony = testimonies_[observation.member];
  if (!observation.cluster_id.empty() && observation.cluster_id != testimony.cluster_id) {
    testimony = {.cluster_id = observation.cluster_id};
  }
  testimony.latest_us = std::max(testimony.latest_us, observation.mark.at_us);
  return testimony;
}

// Updates the member's testimony. Returns true if `observation` need not be kept beyond that.
bool ObservationLog::absorb(Observation& observation) {
  Testimony& testimony = testimony_of(observation);
  const std::int64_t at_us = observation.mark.at_us;
  if (std::holds_alternative<Committed>(observation.body)) {
    add_commit(observation);
    return true;
  }
  if (const auto* timeout = std::get_if<TimedOut>(&observation.body)) {
    testimony.timer_set_us = at_us - timeout->waited_us;
    if (timeout_count_ == 0) {
      first_timeout_ = observation.mark;
    }
    ++timeout_count_;
    return true;
  }
  if (const auto* following = std::get_if<Following>(&observation.body)) {
    const std::pair leader(following->leader, observation.term);
    const bool is_repeated = leader == testimony.leader;
    if (!following->leader.empty()) {
      testimony.leader = leader;
    }
    return is_repeated || following->leader.empty();
  }
  if (auto* change = std::get_if<RoleChanged>(&observation.body)) {
    const std::pair role(change->role, observation.term);
    const bool is_repeated = role == testimony.role;
    testimony.role = role;
    if (change->role == Role::candidate && change->reason != RoleChanged::Reason::transfer) {
      change->timer_set_us = testimony.timer_set_us;
    }
    return is_repeated;
  }
  if (std::holds_alternative<Started>(observation.body)) {
    testimony = {.cluster_id = testimony.cluster_id, .latest_us = at_us, .started_us = at_us};
  } else if (std::holds_alternative<Exited>(observation.body)) {
    testimony.has_exited = true;
  }
  return false;
}

// A paused leader commits with old acknowledgments when it resumes, although it has been replaced.
void ObservationLog::add_commit(const Observation& commit) {
  const std::pair key(commit.term, commit.cluster_id);
  const bool is_replaced =
      std::any_of(last_commits_.upper_bound(key), last_commits_.end(), [&](const auto& later) {
        return later.first.second == commit.cluster_id;
      });
  if (!is_replaced) {
    last_commits_[key] = commit.mark.at_us;
  }
  if (last_commits_.size() > terms_max) {
    last_commits_.erase(last_commits_.begin());
  }
}

// A member's last events cannot be pulled, but its peers know whether it announced a shutdown.
void ObservationLog::add_shutdowns(const Observation& report, const Following& following) {
  for (const ShutDownPeer& peer : following.shut_down) {
    const auto found = testimonies_.find(peer.id);
    const std::int64_t at_us = report.mark.at_us - peer.silent_us;
    if (found != testimonies_.end() && !found->second.has_exited &&
        found->second.started_us < at_us) {
      found->second.has_exited = true;
      insert({.mark = {at_us, report.mark.evidence},
              .member = peer.id,
              .cluster_id = report.cluster_id,
              .body = Exited{Exited::Reason::requested}});
    }
  }
}

void ObservationLog::insert(Observation observation) {
  const auto later = std::ranges::upper_bound(observations_, time_of(observation), {}, time_of);
  observations_.insert(later, std::move(observation));
  if (observations_.size() <= observations_max) {
    return;
  }
  // The member's next report must name the leader again.
  const Observation& oldest = observations_.front();
  const auto found = testimonies_.find(oldest.member);
  if (found != testimonies_.end() && found->second.leader.second == oldest.term) {
    found->second.leader = {};
  }
  observations_.pop_front();
}

void ObservationLog::add_late_event(const std::string& gap) {
  for (auto each = observations_.rbegin(); each != observations_.rend(); ++each) {
    auto* lost = std::get_if<EventGap>(&each->body);
    if (lost != nullptr && lost->events > 0 && each->mark.evidence == gap) {
      --lost->events;
      return;
    }
  }
}

ObservationLog::Range ObservationLog::between(std::int64_t from_us, std::int64_t to_us) const {
  const auto first = std::ranges::lower_bound(observations_, from_us, {}, time_of);
  return {first, std::ranges::upper_bound(first, observations_.end(), to_us, {}, time_of)};
}

ObservationLog::Range ObservationLog::landmarks_until(std::int64_t to_us) const {
  return {landmarks_.begin(), std::ranges::upper_bound(landmarks_, to_us, {}, time_of)};
}

std::vector<const Observation*> ObservationLog::context_before(std::int64_t at_us) const {
  std::vector<const Observation*> context;
  for (const Observation& landmark : landmarks_until(at_us - 1)) {
    context.push_back(&landmark);
  }
  for (const auto& [member, testimony] : testimonies_) {
    if (const auto& role = testimony.last_role; role && time_of(*role) < at_us) {
      const auto later = std::ranges::upper_bound(
          context, time_of(*role), {}, [](const Observation* each) { return time_of(*each); });
      context.insert(later, &*role);
    }
  }
  return context;
}

std::int64_t ObservationLog::election_us(std::size_t count) const {
  std::size_t found = 0;
  for (auto each = observations_.rbegin(); each != observations_.rend(); ++each) {
    const auto* change = std::get_if<RoleChanged>(&each->body);
    if (change != nullptr && change->role == Role::leader && ++found == count) {
      return time_of(*each);
    }
  }
  return 0;
}

std::int64_t ObservationLog::last_commit_us(const std::string& cluster_id,
                                            std::uint64_t term) const {
  const auto found = last_commits_.find({term, cluster_id});
  return found == last_commits_.end() ? 0 : found->second;
}

std::string ObservationLog::current_cluster() const {
  std::map<std::string, std::size_t> sizes;
  for (const auto& [member, testimony] : testimonies_) {
    if (latest_us_ - testimony.latest_us < health::threshold::report_age_us) {
      ++sizes[testimony.cluster_id];
    }
  }
  const auto largest =
      std::ranges::max_element(sizes, {}, [](const auto& entry) { return entry.second; });
  return largest == sizes.end() ? "" : largest->first;
}

}  // namespace graftd::viz::timeline
