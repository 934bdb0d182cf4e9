#include "viz/server/eventlog/fault_symptoms.hpp"

#include "net/health/thresholds.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

namespace graftd::viz::eventlog {
namespace {

using timeline::Injection;

// How long a report keeps showing a symptom after its last occurrence.
constexpr std::int64_t slow_request_memory_us = 20'000'000;
constexpr std::int64_t loss_memory_us = health::loss_window_seconds * 1'000'000;
constexpr std::int64_t client_error_memory_us = 70'000'000;

// The errors that clients receive because a member is absent or has no leader.
constexpr auto outage_codes = std::to_array<std::string_view>(
    {"no_quorum", "not_leader", "outcome_unknown", "unavailable", "busy", "peer_handshake"});

}  // namespace

// Edits one report.
class FaultSymptoms::Filter {
 public:
  Filter(health::MemberReport& report, std::int64_t at_us, const Injections& injections)
      : report_(report),
        at_us_(at_us),
        settle_us_(4 * report.election_timeout_us + 2'000'000),
        injections_(injections) {}

  // The absence of a process provokes elections only when it begins and when it ends.
  bool provoked_election(std::int64_t elected_us) const {
    return std::ranges::any_of(injections_, [&](const Injection& fault) {
      const bool is_steady_absence = (fault.kind == "kill" || fault.kind == "pause") &&
                                     fault.begin.at_us < elected_us - settle_us_ &&
                                     (!fault.end || fault.end->at_us > elected_us + settle_us_);
      return provoked(fault, elected_us) && !is_steady_absence;
    });
  }

  void remove_restarts() {
    const auto kills = std::ranges::count_if(injections_, [&](const Injection& fault) {
      return fault.overlaps(at_us_ - health::restart_window_us - settle_us_, at_us_) &&
             fault.kind == "kill" && fault.members.contains(report_.id);
    });
    report_.restarts -= std::min<std::int64_t>(kills, report_.restarts);
  }

  // A delay prolongs the silence of a link beyond the end of a partition, which the member has
  // stopped reporting. The whole silence would look like a real partition.
  void remove_past_silence() {
    for (health::PeerMetrics& peer : report_.peers) {
      bool is_delayed = false;
      std::int64_t reconnected_us = 0;
      for (const Injection& fault : injections_) {
        if (!fault.members.contains(report_.id) && !fault.members.contains(peer.id)) {
          continue;
        }
        if (fault.kind == "delay" && provoked(fault, at_us_)) {
          is_delayed = true;
        } else if ((fault.kind == "partition" || fault.kind == "isolate") && fault.end) {
          reconnected_us = std::max(reconnected_us, fault.end->at_us);
        }
      }
      if (is_delayed && reconnected_us != 0 && reconnected_us <= at_us_) {
        peer.lost = peer.lost || peer.silent_us >= health::threshold::silence_us;
        peer.silent_us = std::min(peer.silent_us, at_us_ - reconnected_us);
      }
    }
  }

  // Removes the symptoms whose faults have ended, and returns all that the report had.
  Symptoms remove_symptoms(const Symptoms& earlier) {
    Symptoms symptoms;
    // A report dates an occurrence by a growing `extent`, or else forgets it after `memory_us`.
    const auto has_ended =
        [&](const std::string& key, std::int64_t extent, std::optional<std::int64_t> memory_us) {
          const auto known = earlier.find(key);
          Symptom symptom = known != earlier.end() ? known->second : Symptom{};
          const bool has_recurred = memory_us
                                        ? is_disturbed() || at_us_ - symptom.latest_us > *memory_us
                                        : extent > symptom.extent;
          if (known == earlier.end() || has_recurred) {
            symptom.latest_us = at_us_;
            symptom.is_real = symptom.is_real || !is_disturbed();
          }
          symptom.extent = extent;
          symptoms[key] = symptom;
          return !symptom.is_real && !has_active_fault(symptom.latest_us);
        };
    // A member lists a message once for each peer that it concerns.
    std::map<std::string, std::int64_t> durations_us;
    for (const health::RepeatedWarning& warning : report_.warnings) {
      std::int64_t& longest_us = durations_us[warning.message];
      longest_us = std::max(longest_us, warning.duration_us);
    }
    std::erase_if(report_.warnings, [&](const health::RepeatedWarning& warning) {
      return has_ended("warning " + warning.message, durations_us[warning.message], std::nullopt);
    });
    std::erase_if(report_.failures, [&](const health::ClientFailure& failure) {
      return std::ranges::contains(outage_codes, failure.code) &&
             has_ended("error " + failure.code, 0, client_error_memory_us);
    });
    if (report_.slow_periods >= health::threshold::slow_periods &&
        has_ended("slow requests", 0, slow_request_memory_us)) {
      report_.slow_periods = 0;
    }
    for (health::PeerMetrics& peer : report_.peers) {
      const bool has_losses = peer.lossy_seconds >= health::threshold::lossy_seconds ||
                              peer.black_holes >= health::threshold::black_holes;
      if (has_losses && has_ended("loss " + peer.id, 0, loss_memory_us)) {
        peer.lossy_seconds = 0;
        peer.black_holes = 0;
      }
    }
    return symptoms;
  }

 private:
  // Returns true if `fault` can explain what a member reported at `reported_us`.
  bool provoked(const Injection& fault, std::int64_t reported_us) const {
    return fault.overlaps(reported_us - settle_us_, reported_us) && fault.affects_members() &&
           !fault.is_mild(report_.election_timeout_us);
  }

  bool is_disturbed() const {
    return std::ranges::any_of(injections_,
                               [&](const Injection& fault) { return provoked(fault, at_us_); });
  }

  bool has_active_fault(std::int64_t reported_us) const {
    return std::ranges::any_of(injections_, [&](const Injection& fault) {
      return !fault.end && provoked(fault, reported_us);
    });
  }

  health::MemberReport& report_;
  const std::int64_t at_us_;
  // The time that the cluster takes to settle after a fault: two elections, and their reports.
  const std::int64_t settle_us_;
  const Injections& injections_;
};

void FaultSymptoms::add_transfer(std::uint64_t term) {
  transfers_.insert(term);
  if (transfers_.size() > terms_max) {
    transfers_.erase(transfers_.begin());
  }
  for (auto& [id, member] : members_) {
    member.elections.erase(term);
  }
}

FaultSymptoms::Member& FaultSymptoms::member_of(const health::MemberReport& report,
                                                std::int64_t at_us) {
  if (members_.size() >= members_max && !members_.contains(report.id)) {
    members_.erase(std::ranges::min_element(
        members_, {}, [](const auto& entry) { return entry.second.reported_us; }));
  }
  Member& member = members_[report.id];
  if (at_us < member.reported_us) {
    return member;
  }
  const std::int64_t uptime_us = report.uptime_us.value_or(0);
  if (uptime_us < member.uptime_us) {
    member = {};  // A new process counts from 0.
  }
  member.reported_us = at_us;
  member.uptime_us = uptime_us;
  return member;
}

// The announcement of a fault can arrive after the election that it provoked, so the elections are
// classified again for each report.
void FaultSymptoms::remove_from(health::MemberReport& report,
                                std::int64_t at_us,
                                const Injections& injections) {
  Member& member = member_of(report, at_us);
  if (!report.leader.empty() && report.term > member.leader_term) {
    const auto term = static_cast<std::uint64_t>(report.term);
    if (member.leader_term != 0 && !transfers_.contains(term)) {
      member.elections[term] = at_us;
    }
    member.leader_term = report.term;
  }
  // The member drops an election from its count with its next periodic report.
  const std::int64_t oldest_us =
      at_us - health::election_window_us - health::threshold::report_age_us;
  while (!member.elections.empty() &&
         (member.elections.size() > terms_max || member.elections.begin()->second < oldest_us)) {
    member.elections.erase(member.elections.begin());
  }
  Filter filter(report, at_us, injections);
  for (const auto& [term, elected_us] : member.elections) {
    if (report.elections > 0 && filter.provoked_election(elected_us)) {
      --report.elections;
    }
  }
  filter.remove_restarts();
  filter.remove_past_silence();
  member.symptoms = filter.remove_symptoms(member.symptoms);
}

}  // namespace graftd::viz::eventlog
