#include "viz/health/diagnosis/monitor.hpp"

#include "net/encoding/json_value.hpp"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <tuple>
#include <utility>

namespace graftd::viz::diagnosis {
namespace {

constexpr std::int64_t report_interval_us = 1'000'000;
// A problem that returns within this time is a new episode of the same finding.
constexpr std::int64_t recurrence_us = 60'000'000;
constexpr std::size_t tracked_episodes_max = 32;

// Returns true if `match` is further evidence for `known`. The members of a finding can change
// while it lasts, because the links of a partition are detected one by one.
bool continues(const Finding& known, const Finding& match) {
  const std::int64_t gap_us = match.first_us - known.last_us;
  if (known.cause != match.cause || known.subject != match.subject || gap_us > recurrence_us) {
    return false;
  }
  return known.members == match.members ||
         (gap_us <= report_interval_us &&
          std::ranges::find_first_of(known.members, match.members) != known.members.end());
}

// Replaces `known` with `match`, keeping its history. Counts at most one sample per second.
void extend_finding(Finding& known, Finding match) {
  match.episodes = std::move(known.episodes);
  const bool is_new_episode = match.first_us - known.last_us > threshold::report_age_us;
  if (is_new_episode) {
    if (match.episodes.size() >= tracked_episodes_max) {
      match.episodes.erase(match.episodes.begin());
    }
    match.episodes.push_back({match.first_us, match.last_us});
  }
  const bool is_new_sample =
      match.ongoing ? match.last_us / report_interval_us > known.last_us / report_interval_us
                    : match.first_us >= known.last_us;
  match.count = known.count + (is_new_sample ? 1 : 0);
  match.first_us = known.first_us;
  match.last_us =
      match.ongoing || is_new_sample ? std::max(known.last_us, match.last_us) : known.last_us;
  match.episodes.back().to_us = match.last_us;
  match.worst_us = std::max(known.worst_us, match.worst_us);
  known = std::move(match);
}

// Returns true if `match` shows what the latest episode of `known` really was. A pause is reported
// only once it has ended, and a long delay is silence until the first probe returns.
bool reinterprets(const Finding& match, const Finding& known) {
  if (known.episodes.empty() || known.is_injected ||
      std::ranges::find_first_of(known.members, match.members) == known.members.end()) {
    return false;
  }
  const Episode& episode = known.episodes.back();
  if (known.cause == CauseCode::peer_unreachable && match.cause == CauseCode::process_paused) {
    return std::abs(episode.from_us - match.first_us) < threshold::report_age_us;
  }
  return known.cause == CauseCode::network_partition && match.cause == CauseCode::slow_link &&
         !match.is_injected && match.first_us - episode.from_us < 2 * match.worst_us;
}

void withdraw_latest_episode(Finding& known) {
  known.episodes.pop_back();
  known.last_us = known.episodes.empty() ? 0 : known.episodes.back().to_us;
}

}  // namespace

// Members of different clusters can have the same name. A public report names no cluster and no
// peers, and only stands in for a full report that is no longer current.
void Monitor::add(MemberReport report, std::int64_t now_us) {
  auto known = std::ranges::find_if(reports_, [&](const MemberReport& other) {
    return other.id == report.id &&
           (other.is_public || report.is_public || other.cluster == report.cluster ||
            other.address == report.address);
  });
  if (known == reports_.end()) {
    if (reports_.size() >= members_max) {
      return;
    }
    known = reports_.emplace(known);
  } else if (report.is_public && !known->is_public && is_current(*known, now_us)) {
    return;
  } else if (known->observed_us <= now_us && !known->is_public) {
    // Either clock alone can be corrected backward.
    const bool is_new =
        report.time_us > known->time_us ||
        (report.time_us < known->time_us && report.observed_us > known->observed_us);
    // In the recordings and stores of 0.1.0 and 0.2.0, an event that waited for a slow disk carries
    // a report that is newer than itself.
    known->observed_us = std::max(report.observed_us, known->observed_us);
    report.observed_us = known->observed_us;
    if (!is_new) {
      return;
    }
  }
  now_us_ = now_us;
  *known = std::move(report);
  record_sample(*known);
  if (is_current(*known, now_us_) && !known->is_public) {
    drop_removed_members();
  }
  merge_matches(tracked_, apply_rules(reports_, now_us_));
}

std::optional<Verdict> Monitor::verdict(std::int64_t now_us,
                                        const Standings& witnessed,
                                        const NameSet& healed) const {
  return reports_.empty() ? std::nullopt
                          : std::optional(judge(reports_, now_us, witnessed, healed));
}

void Monitor::record_sample(const MemberReport& report) {
  std::optional<std::int64_t> lag;
  for (const MemberReport& other : reports_) {
    const health::PeerMetrics* peer = other.find_peer(report.id);
    if (peer != nullptr && peer->lag && is_current(other, now_us_)) {
      lag = peer->lag;
    }
  }
  std::deque<Sample>& samples = samples_[report.id];
  if (report.is_public) {
    samples.push_back({report.observed_us});
  } else {
    samples.push_back({report.observed_us,
                       report.fsync_p99_us,
                       report.rtt_us,
                       report.role == "leader" ? 0 : lag,
                       report.requests,
                       report.request_p99_us,
                       report.knows_its_data() ? std::optional(report.db_bytes) : std::nullopt});
  }
  if (samples.size() > samples_max) {
    samples.pop_front();
  }
}

// A member has been removed if it no longer reports and no current report lists it as a peer.
void Monitor::drop_removed_members() {
  std::set<std::string> members;
  for (const MemberReport& report : reports_) {
    if (is_current(report, now_us_)) {
      members.insert(report.id);
      for (const health::PeerMetrics& peer : report.peers) {
        members.insert(peer.id);
      }
    }
  }
  std::erase_if(reports_, [&](const MemberReport& report) { return !members.contains(report.id); });
  std::erase_if(samples_, [&](const auto& entry) { return !members.contains(entry.first); });
}

void Monitor::merge_matches(std::vector<TrackedFinding>& tracked, std::vector<RuleMatch> matches) {
  for (TrackedFinding& entry : tracked) {
    entry.latest.ongoing = false;
    for (const RuleMatch& match : matches) {
      if (reinterprets(match.finding, entry.latest)) {
        withdraw_latest_episode(entry.latest);
      }
    }
  }
  std::erase_if(tracked, [](const TrackedFinding& entry) { return entry.latest.episodes.empty(); });
  for (RuleMatch& match : matches) {
    const auto known = std::ranges::find_if(tracked, [&](const TrackedFinding& entry) {
      return !entry.latest.ongoing && continues(entry.latest, match.finding);
    });
    if (known == tracked.end()) {
      match.finding.episodes.push_back({match.finding.first_us, match.finding.last_us});
      tracked.push_back({match.finding, match});
      continue;
    }
    if (std::tie(match.finding.severity, match.magnitude) >=
        std::tie(known->peak.finding.severity, known->peak.magnitude)) {
      known->peak = match;
    }
    extend_finding(known->latest, std::move(match.finding));
  }
  while (tracked.size() > findings_max) {
    tracked.erase(std::ranges::min_element(
        tracked, {}, [](const TrackedFinding& entry) { return entry.latest.last_us; }));
  }
}

std::vector<Finding> Monitor::to_findings(const std::vector<TrackedFinding>& tracked) {
  std::vector<Finding> findings;
  for (const auto& [latest, peak] : tracked) {
    Finding& finding = findings.emplace_back(latest.ongoing ? latest : peak.finding);
    finding.first_us = latest.first_us;
    finding.last_us = latest.last_us;
    finding.episodes = latest.episodes;
    finding.ongoing = latest.ongoing;
    finding.count = latest.count;
  }
  sort_worst_first(findings);
  return findings;
}

std::vector<Finding> Monitor::live_findings(std::int64_t now_us) const {
  std::vector<TrackedFinding> tracked = tracked_;
  merge_matches(tracked, apply_rules(reports_, now_us));
  return to_findings(tracked);
}

std::vector<Finding> Monitor::final_findings() const {
  std::vector<TrackedFinding> tracked = tracked_;
  merge_matches(tracked, {});
  return to_findings(tracked);
}

boost::json::object Monitor::members_json(const Verdict& verdict,
                                          std::optional<std::int64_t> now_us) const {
  const std::int64_t at_us = now_us.value_or(now_us_);
  Standings standings = verdict.rests_on_reports ? verdict.members : Standings{};
  std::map<std::string, std::string> addresses;
  std::map<std::string, MemberReport> current;
  for (const MemberReport& report : reports_) {
    const Standing standing = is_current(report, at_us) ? Standing::serving : Standing::unreported;
    if (standings.emplace(report.id, standing).first->second != Standing::down &&
        is_current(report, at_us)) {
      current[report.id] = report;
    }
    addresses[report.id] = report.address;
    for (const health::PeerMetrics& peer : report.peers) {
      addresses.emplace(peer.id, peer.address);
    }
    for (const health::UnstartedPeer& peer : report.unstarted) {
      addresses.emplace(peer.id, peer.peer_url);
    }
  }
  const auto or_null = [](std::optional<std::int64_t> value) {
    return value ? boost::json::value(*value) : boost::json::value();
  };
  boost::json::array members;
  for (const auto& [id, standing] : standings) {
    const MemberReport& report = current[id];  // Empty unless it is current.
    boost::json::object member{{"id", net::string_value(id)},
                               {"role", net::string_value(report.role)},
                               {"current", !report.id.empty() && !report.is_public},
                               {"problem", describe(standing)},
                               {"address", net::string_value(addresses[id])},
                               {"version", net::string_value(report.version)},
                               {"uptime_us", or_null(report.uptime_us)},
                               {"agreed_age_us", or_null(report.agreed_age_us)},
                               {"scrubbed_age_us", or_null(report.scrubbed_age_us)},
                               {"certificate_left_us", or_null(report.certificate_left_us())},
                               {"memory_scarcer", report.is_memory_scarcer},
                               {"counted_bytes", report.live_bytes + report.history_bytes},
                               {"quota_bytes", report.quota_bytes}};
    const std::deque<Sample> samples =
        samples_.contains(id) ? samples_.at(id) : std::deque<Sample>();
    for (std::size_t i = 0; i < series_names.size(); ++i) {
      member[series_names[i]] =
          net::to_json_array(samples, [&](const Sample& sample) { return or_null(sample[i]); });
    }
    members.push_back(std::move(member));
  }
  return {{"at", at_us}, {"members", std::move(members)}};
}

}  // namespace graftd::viz::diagnosis
