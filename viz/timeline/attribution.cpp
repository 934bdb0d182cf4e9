#include "viz/timeline/attribution.hpp"

#include "viz/timeline/cluster.hpp"
#include "viz/timeline/format.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <set>
#include <string>

namespace graftd::viz::timeline {

namespace {

using diagnosis::CauseCode;
using diagnosis::Finding;

// The effects that a cause can have on a member, in addition to making the member unreachable.
struct CauseEffects {
  CauseCode cause = CauseCode::unknown;
  bool ends_process = false;
  bool prevents_rejoining = false;
  bool stalls = false;
};

// The causes that can explain an incident, most specific first. Slow requests, lag and clock drift
// warnings are absent because they are as often the result of an outage as its cause.
constexpr auto cause_effects = std::to_array<CauseEffects>({
    {.cause = CauseCode::disk_full, .ends_process = true, .prevents_rejoining = true},
    {.cause = CauseCode::data_corrupt, .ends_process = true, .prevents_rejoining = true},
    {.cause = CauseCode::cluster_id_mismatch, .prevents_rejoining = true},
    {.cause = CauseCode::data_lost, .ends_process = true, .prevents_rejoining = true},
    {.cause = CauseCode::peer_certificate, .prevents_rejoining = true},
    {.cause = CauseCode::wrong_address, .prevents_rejoining = true},
    {.cause = CauseCode::process_paused, .stalls = true},
    {.cause = CauseCode::network_partition},
    {.cause = CauseCode::slow_link},
    {.cause = CauseCode::lossy_link},
    {.cause = CauseCode::slow_disk, .stalls = true},
    {.cause = CauseCode::cpu_starvation, .stalls = true},
});

// Evidence this close to the onset of an incident counts as simultaneous: probes and samples are
// periodic, and a stall is logged when it ends.
constexpr std::int64_t onset_tolerance_us = 10 * second;
// A member that is back within this time had no trouble rejoining.
constexpr std::int64_t prompt_return_us = 10 * second;
// A shorter stall does not expire an election timeout.
constexpr std::int64_t disruptive_stall_us = 200 * ms;

// Returns true if the incident followed promptly on the beginning of `finding`.
bool began_with(const Finding& finding, const Incident& incident) {
  return std::ranges::any_of(finding.episodes, [&](const diagnosis::Episode& episode) {
    return episode.from_us > incident.from.from_us - 2 * second &&
           episode.from_us < incident.from.to_us + 2 * second;
  });
}

// Returns true if the kind and the time of `finding` fit the incident.
bool can_explain(const Finding& finding,
                 const CauseEffects& effects,
                 const Incident& incident,
                 std::int64_t now_us) {
  if (finding.cause != effects.cause || finding.severity == diagnosis::Severity::info ||
      (effects.stalls && finding.worst_us != 0 && finding.worst_us < disruptive_stall_us)) {
    return false;
  }
  const std::int64_t from_us = incident.from.from_us;
  // Raft copes with a small delay or loss, except that a new delay leaves a gap in the heartbeats.
  if ((finding.is_injected || finding.cause == CauseCode::slow_link) &&
      finding.severity != diagnosis::Severity::critical &&
      !(finding.worst_us >= disruptive_stall_us && began_with(finding, incident))) {
    return false;
  }
  if (finding.is_injected && incident.symptom.kind == Symptom::Kind::stall) {
    return began_with(finding, incident);  // The stall is only a guess from a lack of events.
  }
  if (finding.is_injected) {  // Its times are exact, and it neither ends nor stalls a process.
    return incident.symptom.kind == Symptom::Kind::no_contact &&
           occurred_between(finding, from_us, incident.from.to_us + 2 * second);
  }
  const std::int64_t to_us = incident.to ? incident.to->to_us : std::max(now_us, finding.last_us);
  const std::int64_t onset_end_us =
      std::min(incident.from.to_us + onset_tolerance_us, to_us + 2 * second);
  // A partition leaves evidence for as long as it lasts, and has no effect once it has ended.
  const std::int64_t onset_begin_us = finding.cause == CauseCode::network_partition
                                          ? from_us + second
                                          : from_us - onset_tolerance_us;
  const bool at_onset = occurred_between(finding, onset_begin_us, onset_end_us + finding.worst_us);
  const bool kept_out = effects.prevents_rejoining &&
                        (!incident.to || to_us - from_us > prompt_return_us) &&
                        occurred_between(finding, from_us, to_us);
  switch (incident.symptom.kind) {
    case Symptom::Kind::none:
      return false;
    case Symptom::Kind::shutdown:
      return kept_out;
    case Symptom::Kind::exit:
      return kept_out || (at_onset && effects.ends_process);
    case Symptom::Kind::stall:
      return at_onset && effects.stalls;
    case Symptom::Kind::no_contact:
      return at_onset || kept_out;
  }
  return false;
}

// Returns those of `candidates` that are about the symptom's members or, failing that, about enough
// of its peers.
std::vector<const Finding*> select_by_member(const std::vector<const Finding*>& candidates,
                                             const Symptom& symptom) {
  std::vector<const Finding*> of_members;
  std::vector<const Finding*> of_peers;
  std::set<std::string> peers;
  for (const Finding* finding : candidates) {
    const std::size_t peers_before = peers.size();
    bool names_member = false;
    for (const std::string& name : finding->members) {
      names_member = names_member || contains_name(symptom.members, name);
      if (contains_name(symptom.peers, name)) {
        peers.insert(name);
      }
    }
    if (names_member) {
      of_members.push_back(finding);
    } else if (peers.size() > peers_before) {
      of_peers.push_back(finding);
    }
  }
  return of_members.empty() && peers.size() >= symptom.peers_needed ? of_peers : of_members;
}

// Replaces the explanation, also in the step that repeats it.
void set_explanation(Incident& incident, const Text& explanation) {
  const std::string previous = to_text(incident.explanation);
  for (Step& step : incident.steps) {
    if (!previous.empty() && to_text(step.reason) == previous) {
      step.reason = explanation;
      step.likely = incident.likely;
    }
  }
  incident.explanation = explanation;
}

// Removes a presumed pause or partition from the kind, the title and the steps.
void retract_guess(Incident& incident) {
  const Symptom& symptom = incident.symptom;
  incident.kind = symptom.neutral_kind;
  incident.title = symptom.neutral_title;
  incident.steps = symptom.neutral_steps;
}

// A delayed member follows the leader again once the first heartbeats arrive, but has not
// recovered.
void retract_recovery(Incident& incident, const Finding& delay) {
  for (Step& step : incident.steps) {
    const std::int64_t later_us = step.at.to_us + second;
    const bool is_still_delayed =
        occurred_between(delay, later_us, later_us) || (delay.ongoing && delay.last_us < later_us);
    if (step.icon == Icon::recovered && is_still_delayed) {
      step.text = format_text("The delayed messages began to reach {}.", {plain(step.member)});
    }
  }
}

void adopt_findings(Incident& incident,
                    const CauseEffects& effects,
                    const std::vector<const Finding*>& findings) {
  constexpr std::size_t quoted_max = 3;
  const Symptom::Kind kind = incident.symptom.kind;
  const bool is_guess = !incident.symptom.neutral_title.empty();
  const bool has_exited = kind == Symptom::Kind::shutdown || kind == Symptom::Kind::exit;
  if (is_guess && incident.cause != effects.cause) {
    retract_guess(incident);
  }
  if (effects.cause == CauseCode::slow_link) {
    retract_recovery(incident, *findings.front());
  }
  // An exit remains a fact, whatever caused it or kept the member from returning.
  Text explanation = has_exited ? incident.explanation : format_text("Likely cause:");
  const bool is_proven = findings.front()->is_injected && began_with(*findings.front(), incident);
  if (is_proven) {
    explanation.clear();
  }
  if (incident.kind == "process-exited" || incident.kind == "leader-failed") {
    explanation.clear();  // The title and the finding already quote the error.
  }
  for (std::size_t i = 0; i < std::min(findings.size(), quoted_max); ++i) {
    add_sentence(explanation, {with_evidence(findings[i]->explanation, {findings[i]->evidence})});
  }
  if (findings.front()->is_injected && !findings.front()->ongoing) {
    add_sentence(explanation, format_text("That fault has ended."));
  }
  incident.cause = findings.front()->cause;
  incident.likely = !is_proven && (incident.likely || !has_exited);
  incident.level = std::max(incident.level, Level::warn);
  set_explanation(incident, explanation);
}

}  // namespace

bool occurred_between(const Finding& finding, std::int64_t from_us, std::int64_t to_us) {
  const auto overlaps = [&](const diagnosis::Episode& episode) {
    return episode.from_us <= to_us && episode.to_us >= from_us;
  };
  return finding.episodes.empty() ? overlaps({finding.first_us, finding.last_us})
                                  : std::ranges::any_of(finding.episodes, overlaps);
}

void attribute_cause(Incident& incident,
                     const std::vector<Finding>& findings,
                     std::int64_t now_us) {
  for (const CauseEffects& effects : cause_effects) {
    std::vector<const Finding*> candidates;
    for (const Finding& finding : findings) {
      if (can_explain(finding, effects, incident, now_us)) {
        candidates.push_back(&finding);
      }
    }
    if (const auto selected = select_by_member(candidates, incident.symptom); !selected.empty()) {
      return adopt_findings(incident, effects, selected);
    }
  }
  Text explanation = incident.explanation;
  add_sentence(explanation, incident.symptom.advice);
  set_explanation(incident, explanation);
}

}  // namespace graftd::viz::timeline
