#include "viz/timeline/activity.hpp"

#include <algorithm>
#include <cmath>

namespace graftd::viz::timeline {

namespace {

// A member that traces every message is silent after this many of its typical gaps, so that one
// missed heartbeat does not count.
constexpr double typical_gaps_per_silence = 2.5;
// The time constant of the typical gap's exponential decay.
constexpr double typical_gap_decay_us = 10 * second;
// A single long gap must not become the typical one. It raises the typical gap at most by this
// factor, or to ordinary_gap_us_max if that is more.
constexpr double typical_gap_growth_max = 1.2;
constexpr double ordinary_gap_us_max = 100 * ms;

}  // namespace

void ActivityTracker::observe(const Observation& obs) {
  const auto found = members_.find(obs.member);
  if (found == members_.end() && members_.size() >= names_per_member * members_max_) {
    return;
  }
  MemberActivity& activity = found == members_.end() ? members_[obs.member] : found->second;
  const std::int64_t at_us = obs.when.from_us;
  if (activity.last_active_us == 0 || at_us <= activity.last_active_us) {
    split_silence(activity, at_us);
  } else if (activity.is_complete) {
    record_gap(activity, at_us);
  }
  activity.is_complete = activity.is_complete || !obs.outlasts_reports;
  activity.last_active_us = std::max(activity.last_active_us, at_us);
  const auto* change = std::get_if<RoleChanged>(&obs.body);
  if (std::holds_alternative<Started>(obs.body)) {
    reset_baseline(activity, at_us);
    activity.full_trace = false;
  } else if (change != nullptr && change->role == Role::leader) {
    // A leader traces every heartbeat, however quiet it was before.
    reset_baseline(activity, at_us);
  } else if (const auto* alive = std::get_if<Alive>(&obs.body)) {
    activity.full_trace = activity.full_trace || alive->full_trace;
  }
}

void ActivityTracker::reset_baseline(MemberActivity& activity, std::int64_t at_us) {
  save_baseline(activity, at_us);
  activity.typical_gap_us = 0;
}

void ActivityTracker::save_baseline(MemberActivity& activity, std::int64_t to_us) {
  activity.baselines.push_back({to_us, silence_threshold_us(activity)});
  if (activity.baselines.size() > baselines_max) {
    activity.baselines.pop_front();
  }
}

void ActivityTracker::record_gap(MemberActivity& activity, std::int64_t until_us) {
  const std::int64_t length_us = until_us - activity.last_active_us;
  if (length_us > silence_threshold_us(activity)) {
    activity.silences.push_back(
        {activity.last_active_us, until_us, silence_threshold_us(activity)});
    if (activity.silences.size() > silences_max) {
      activity.silences.pop_front();
    }
  }
  // Save the threshold once per second, so that later queries use the one that applied then.
  constexpr std::int64_t baseline_interval_us = 1'000'000;
  if (activity.baselines.empty() ||
      activity.last_active_us >= activity.baselines.back().to_us + baseline_interval_us) {
    save_baseline(activity, activity.last_active_us);
  }
  const double gap_us = static_cast<double>(length_us);
  activity.typical_gap_us *= std::exp(-gap_us / typical_gap_decay_us);
  const double limit_us =
      std::max(typical_gap_growth_max * activity.typical_gap_us, ordinary_gap_us_max);
  activity.typical_gap_us = std::max(activity.typical_gap_us, std::min(gap_us, limit_us));
}

// Splits the silence that contains `at_us`: a late observation proves that the member was active.
void ActivityTracker::split_silence(MemberActivity& activity, std::int64_t at_us) {
  for (auto it = activity.silences.begin(); it != activity.silences.end(); ++it) {
    if (it->from_us < at_us && at_us < it->to_us) {
      const Silence rest{at_us, it->to_us, it->threshold_us};
      it->to_us = at_us;
      activity.silences.insert(std::next(it), rest);
      break;
    }
  }
  if (activity.silences.size() > silences_max) {
    activity.silences.pop_front();
  }
}

std::int64_t ActivityTracker::silence_threshold_us(const MemberActivity& activity) {
  const auto adaptive_us =
      static_cast<std::int64_t>(typical_gaps_per_silence * activity.typical_gap_us);
  return activity.full_trace ? std::max(threshold_us_min, adaptive_us) : default_threshold_us;
}

bool ActivityTracker::has_events(const std::string& member) const {
  return members_.contains(member);
}

bool ActivityTracker::would_detect_silence(const std::string& member,
                                           std::int64_t from_us,
                                           std::int64_t to_us) const {
  const auto found = members_.find(member);
  if (found == members_.end()) {
    return false;
  }
  const MemberActivity& activity = found->second;
  const auto baseline = std::find_if(
      activity.baselines.begin(), activity.baselines.end(), [&](const Baseline& candidate) {
        return from_us < candidate.to_us;
      });
  return to_us - from_us > (baseline == activity.baselines.end() ? silence_threshold_us(activity)
                                                                 : baseline->threshold_us);
}

std::optional<std::int64_t> ActivityTracker::last_active_us(const std::string& member) const {
  const auto found = members_.find(member);
  return found == members_.end() ? std::nullopt : std::optional(found->second.last_active_us);
}

std::optional<std::int64_t> ActivityTracker::next_active_us(const std::string& member,
                                                            std::int64_t after_us) const {
  const auto found = members_.find(member);
  if (found == members_.end() || found->second.last_active_us <= after_us) {
    return std::nullopt;
  }
  for (const Silence& silence : found->second.silences) {
    if (silence.from_us <= after_us && after_us < silence.to_us) {
      return silence.to_us;
    }
  }
  return after_us;
}

std::optional<Silence> ActivityTracker::longest_silence(const std::string& member,
                                                        std::int64_t from_us,
                                                        std::int64_t to_us) const {
  const auto found = members_.find(member);
  if (found == members_.end()) {
    return std::nullopt;
  }
  std::optional<Silence> longest;
  const auto consider = [&](const Silence& candidate) {
    const std::int64_t length_us = candidate.to_us - candidate.from_us;
    if (candidate.from_us < to_us && candidate.to_us > from_us &&
        length_us > candidate.threshold_us &&
        (!longest || length_us > longest->to_us - longest->from_us)) {
      longest = candidate;
    }
  };
  for (const Silence& candidate : found->second.silences) {
    consider(candidate);
  }
  if (found->second.last_active_us < to_us) {
    // The member has not been active since, so its silence is still open.
    consider({found->second.last_active_us, to_us, silence_threshold_us(found->second)});
  }
  return longest;
}

}  // namespace graftd::viz::timeline
