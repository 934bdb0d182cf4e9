#include "test/sim/timeline/verifier.hpp"

#include "test/sim/timeline/claim.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace graftd::sim {

namespace {

// An incident about a leader change, and the claim that its title makes.
struct ReportedChange {
  const viz::timeline::Incident* incident;
  Claim claim;
};

std::string format_faults(const LeaderFaults& faults) {
  std::string text;
  for (const LeaderFault fault : faults) {
    text += (text.empty() ? "" : ", ") + std::string(name_of(fault));
  }
  return text.empty() ? "no fault" : text;
}

std::string describe(const Leadership& leadership) {
  return "term " + std::to_string(leadership.term) + " of " + leadership.leader + " after " +
         leadership.previous_leader + " (" + format_faults(leadership.faults) + ")";
}

std::string format_error(const std::string& problem,
                         const Leadership& leadership,
                         const ReportedChange* reported = nullptr) {
  return problem + ": " + describe(leadership) +
         (reported == nullptr ? ""
                              : ", reported as: " + viz::timeline::to_text(*reported->incident));
}

// Checks that the timeline's leadership periods contain each true leader once, and no other.
std::vector<std::string> verify_leaders(const viz::timeline::Timeline& timeline,
                                        const std::vector<Leadership>& leaderships) {
  std::vector<std::pair<std::uint64_t, std::string>> reported;
  for (const viz::timeline::LeadershipPeriod& period : timeline.leaders) {
    if (!period.leader.empty()) {
      reported.emplace_back(period.term, period.leader);
    }
  }
  std::vector<std::pair<std::uint64_t, std::string>> actual;
  for (const Leadership& period : leaderships) {
    actual.emplace_back(period.term, period.leader);
  }
  std::vector<std::string> errors;
  for (const auto& [term, leader] : reported) {
    if (std::find(actual.begin(), actual.end(), std::pair(term, leader)) == actual.end()) {
      errors.push_back(leader + " is wrongly reported as the leader of term " +
                       std::to_string(term));
    }
  }
  for (const auto& [term, leader] : actual) {
    if (std::count(reported.begin(), reported.end(), std::pair(term, leader)) != 1) {
      errors.push_back(leader + " led term " + std::to_string(term) +
                       ", which is not reported exactly once");
    }
  }
  return errors;
}

bool intersects(const LeaderFaults& a, const LeaderFaults& b) {
  return std::any_of(a.begin(), a.end(), [&](LeaderFault fault) { return b.contains(fault); });
}

// Returns an error message, or an empty string if the reported cause is acceptable. A fact must be
// true. A guess must be true or plausible, and must be marked as likely.
std::string verify_cause(const Leadership& leadership, const ReportedChange& reported) {
  const Claim& claim = reported.claim;
  const bool is_guess = reported.incident->likely || claim.is_guess;
  if (claim.causes.empty()) {
    return leadership.faults.empty() || leadership.is_unobservable
               ? ""
               : format_error("no cause is reported", leadership, &reported);
  }
  if (!intersects(claim.causes, leadership.faults) &&
      !(is_guess && intersects(claim.causes, leadership.plausible))) {
    return format_error("wrong cause", leadership, &reported);
  }
  if (is_guess && leadership.has_fault_event) {
    return format_error(
        "the cause is guessed although an event announced it", leadership, &reported);
  }
  if (claim.is_guess && !reported.incident->likely) {
    return format_error("a guess is not marked as likely", leadership, &reported);
  }
  return {};
}

// Returns an error message, or an empty string if the incident has the right servers and cause.
std::string verify_change(const Leadership& leadership, const ReportedChange& reported) {
  const Claim& claim = reported.claim;
  if (reported.incident->leader != leadership.leader ||
      (!claim.successor.empty() && claim.successor != leadership.leader)) {
    return format_error("wrong successor", leadership, &reported);
  }
  if (!claim.subject.empty() && claim.subject != leadership.previous_leader) {
    return format_error("wrong previous leader", leadership, &reported);
  }
  return verify_cause(leadership, reported);
}

void record_stats(const Leadership& leadership,
                  const ReportedChange& reported,
                  TimelineStats& stats) {
  if (leadership.faults.size() != 1) {
    ++(leadership.faults.empty() ? stats.no_fault : stats.multiple_faults);
    return;
  }
  TimelineStats::CauseStats& cause =
      stats.causes[static_cast<std::size_t>(*leadership.faults.begin())];
  ++cause.changes;
  ++(reported.claim.causes.empty() ? cause.unknown
     : reported.incident->likely   ? cause.likely
                                   : cause.proven);
}

}  // namespace

std::vector<std::string> verify_timeline(const viz::timeline::Timeline& timeline,
                                         const std::vector<Leadership>& leaderships,
                                         TimelineStats& stats) {
  std::vector<std::string> errors = verify_leaders(timeline, leaderships);
  std::multimap<std::uint64_t, ReportedChange> changes;
  for (const viz::timeline::Incident& incident : timeline.incidents) {
    if (const auto claim = parse_claim(viz::timeline::to_text(incident.title));
        claim && claim->leader_changed) {
      changes.emplace(incident.term, ReportedChange{&incident, *claim});
    }
  }
  for (const Leadership& leadership : leaderships) {
    if (leadership.previous_leader.empty()) {
      continue;
    }
    const auto [first, last] = changes.equal_range(leadership.term);
    if (std::distance(first, last) != 1) {
      errors.push_back(format_error(
          "reported " + std::to_string(std::distance(first, last)) + " times", leadership));
    } else {
      record_stats(leadership, first->second, stats);
      errors.push_back(verify_change(leadership, first->second));
    }
    changes.erase(first, last);
  }
  for (const auto& [term, reported] : changes) {
    errors.push_back("a reported leader change did not happen: " +
                     viz::timeline::to_text(*reported.incident));
  }
  std::erase(errors, "");
  return errors;
}

}  // namespace graftd::sim
