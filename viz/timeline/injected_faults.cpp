#include "viz/timeline/injected_faults.hpp"

#include "viz/timeline/cluster.hpp"
#include "viz/timeline/format.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <set>
#include <string_view>

namespace graftd::viz::timeline {
namespace {

using diagnosis::CauseCode;

// A finding that a kind of fault can cause.
struct FaultSymptom {
  std::string_view kind;
  CauseCode symptom = CauseCode::unknown;
  std::int64_t onset_us = 2'500'000;  // How far apart their beginnings can be.
};

constexpr auto fault_symptoms = std::to_array<FaultSymptom>({
    {"kill", CauseCode::peer_unreachable},
    {"pause", CauseCode::peer_unreachable},
    {"pause", CauseCode::process_paused},
    {"partition", CauseCode::network_partition},
    {"isolate", CauseCode::network_partition},
    {"loss", CauseCode::network_partition},
    {"loss", CauseCode::lossy_link, 30'000'000},
    {"delay", CauseCode::network_partition},
    {"delay", CauseCode::slow_link, 10'000'000},
});

void name_fault(const Fault& fault, diagnosis::Finding& finding) {
  // TCP gives up on a connection that is delayed by several seconds, so no probe measures it.
  if (fault.kind == "delay" && finding.cause == CauseCode::network_partition) {
    finding.cause = CauseCode::slow_link;
    finding.explanation =
        fmt::format("The messages of {} do not arrive in time.", format_list(finding.members));
  }
  finding.explanation +=
      fmt::format(" This began with an injected fault: graftd chaos {}.", fault.kind);
  finding.advice = is_kill(fault) ? "Start the member again; a demo has `graftd chaos restart`."
                                  : diagnosis::injected_fault_advice;
}

}  // namespace

std::vector<Observation> InjectedFaults::observe(const Observation& obs) {
  std::vector<Observation> ends;
  if (const auto* fault = std::get_if<Fault>(&obs.body)) {
    for (Injection& known : injections_) {
      if (known.fault.id == fault->id && known.reporter == obs.member) {
        known.fault.active = false;
      }
    }
    if (fault->active) {
      const bool hits_leader = fault->kind != "disk-full" && contains_name(fault->members, leader_);
      injections_.push_front({*fault, obs.member, obs.when.from_us, hits_leader ? term_ : 0});
      injections_.resize(std::min(injections_.size(), faults_max));
    }
  } else if (const auto* following = std::get_if<Following>(&obs.body)) {
    if (!following->leader.empty() && obs.term > term_) {
      leader_ = following->leader;
      term_ = obs.term;
    }
  } else if (std::holds_alternative<Started>(obs.body)) {
    for (auto& [known, reporter, at_us, term_hit] : injections_) {
      const bool ends_with_process =
          is_kill(known) || is_pause(known) || (is_partition(known) && reporter == obs.member);
      if (known.active && ends_with_process && at_us < obs.when.from_us &&
          contains_name(known.members, obs.member)) {
        known.active = false;
        ends.push_back({.when = obs.when, .member = {}, .evidence = obs.evidence, .body = known});
      }
    }
  }
  return ends;
}

std::int64_t InjectedFaults::count_leaders_hit(std::int64_t since_us) const {
  std::set<std::uint64_t> terms;
  for (const Injection& injection : injections_) {
    if (injection.term_hit != 0 && injection.at_us >= since_us) {
      terms.insert(injection.term_hit);
    }
  }
  return std::ssize(terms);
}

void InjectedFaults::explain(diagnosis::Finding& finding) const {
  if (finding.is_injected || finding.episodes.empty()) {
    return;
  }
  for (const auto& [fault, reporter, at_us, term_hit] : injections_) {
    // A kernel fault names no member.
    const bool fits_members = fault.members.empty() || fault.members == finding.members;
    if (!reporter.empty() || !fits_members) {
      continue;
    }
    for (const FaultSymptom& row : fault_symptoms) {
      if (row.kind == fault.kind && row.symptom == finding.cause &&
          std::abs(finding.episodes.back().from_us - at_us) < row.onset_us) {
        return name_fault(fault, finding);
      }
    }
  }
}

}  // namespace graftd::viz::timeline
