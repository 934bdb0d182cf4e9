#include "viz/server/timeline_delta.hpp"

#include "viz/health/timeline/json.hpp"
#include "viz/json_value.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <set>
#include <utility>

namespace graftd::viz::server {
namespace {

// Serializes the timeline without its incidents and moments, and with the current time zeroed, so
// that the mere passing of time is not a change. The web UI advances the clock and ongoing periods
// itself.
std::string timeless_overview_json(const timeline::Timeline& timeline) {
  timeline::Timeline overview = {.members = timeline.members,
                                 .now = timeline.now,
                                 .findings = timeline.findings,
                                 .leaders = timeline.leaders,
                                 .healthy_periods = timeline.healthy_periods};
  const std::int64_t now_us = std::exchange(overview.now.at_us, 0);
  const auto clear_open_ends = [&](auto& spans) {
    for (auto& span : spans) {
      if (span.to_us == now_us) {
        span.to_us = 0;
      }
    }
  };
  clear_open_ends(overview.leaders);
  clear_open_ends(overview.healthy_periods);
  return timeline::to_json(overview);
}

}  // namespace

void TimelineDelta::update(timeline::Timeline timeline) {
  const std::uint64_t next_version = version_ + 1;
  timeline.keep_newest(incidents_max);
  record_withdrawn(timeline, next_version);
  record_new_moments(timeline.moments, next_version);
  std::map<std::string, VersionedIncident> incidents;
  for (const timeline::Incident& incident : timeline.incidents) {
    VersionedIncident versioned{.json = timeline::to_json(incident), .version = next_version};
    const auto previous = incidents_.find(incident.id);
    if (previous != incidents_.end() && previous->second.json == versioned.json) {
      versioned.version = previous->second.version;
    } else {
      version_ = next_version;
    }
    incidents.insert_or_assign(incident.id, std::move(versioned));
  }
  incidents_ = std::move(incidents);
  if (std::string overview_json = timeless_overview_json(timeline);
      overview_json != overview_json_) {
    overview_json_ = std::move(overview_json);
    version_ = next_version;
  }
  timeline_ = std::move(timeline);
}

void TimelineDelta::record_new_moments(const timeline::Moments& moments, std::uint64_t version) {
  if (moments.empty()) {
    return;
  }
  moments_.erase(moments_.begin(), moments_.lower_bound(moments.front()->mark.at_us));
  for (const auto& moment : moments) {
    VersionedMoment& known = moments_[moment->mark.at_us];
    if (known.moment != moment) {
      known = {moment, version};
      version_ = version;
    }
  }
}

void TimelineDelta::record_withdrawn(const timeline::Timeline& timeline, std::uint64_t version) {
  std::set<std::string> current_ids;
  for (const timeline::Incident& incident : timeline.incidents) {
    current_ids.insert(incident.id);
  }
  std::erase_if(withdrawn_,
                [&](const auto& withdrawn) { return current_ids.contains(withdrawn.first); });
  // An incident that newer ones have displaced still holds.
  const bool is_full = timeline.incidents.size() == incidents_max;
  for (const timeline::Incident& known : timeline_.incidents) {
    const bool is_displaced = is_full && known.from_us <= timeline.incidents.back().from_us;
    if (!current_ids.contains(known.id) && !is_displaced) {
      withdrawn_.emplace_back(known.id, version);
      version_ = version;
    }
  }
  while (withdrawn_.size() > withdrawn_max) {
    withdrawn_.pop_front();
  }
}

std::string TimelineDelta::message_since(std::uint64_t known_version) const {
  timeline::Timeline delta = timeline_;
  std::erase_if(delta.incidents, [&](const timeline::Incident& incident) {
    return incidents_.at(incident.id).version <= known_version;
  });
  std::erase_if(delta.moments, [&](const auto& moment) {
    return moments_.at(moment->mark.at_us).version <= known_version;
  });
  boost::json::array withdrawn;
  for (const auto& [id, version] : withdrawn_) {
    if (version > known_version && known_version > 0) {
      withdrawn.push_back(string_value(id));
    }
  }
  boost::json::object message{{"type", "story"}, {"gone", std::move(withdrawn)}};
  for (auto& field : timeline::to_json_object(delta)) {
    message[field.key()] = std::move(field.value());
  }
  return boost::json::serialize(message);
}

}  // namespace graftd::viz::server
