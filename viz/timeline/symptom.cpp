// Derives the cause code of an incident, and the symptom that a finding would have to explain.
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace graftd::viz::timeline {

namespace {

CauseCode quorum_loss_code(const MissingVoters& missing) {
  if (missing.all_shut_down) {
    return CauseCode::planned;
  }
  if (missing.all_down) {
    return CauseCode::process_stopped;
  }
  if (missing.all_partitioned) {
    return CauseCode::network_partition;
  }
  return missing.all_paused ? CauseCode::process_paused : CauseCode::peer_unreachable;
}

Symptom::Kind symptom_kind(const Cause& cause, CauseCode code) {
  if (code == CauseCode::planned) {
    return cause.kind == CauseCode::shutdown || cause.kind == CauseCode::quorum_lost
               ? Symptom::Kind::shutdown
               : Symptom::Kind::none;
  }
  if (code == CauseCode::process_stopped) {
    return Symptom::Kind::exit;
  }
  if (code == CauseCode::process_paused || code == CauseCode::slow_disk) {
    return cause.likely ? Symptom::Kind::stall : Symptom::Kind::none;
  }
  return cause.likely || code == CauseCode::peer_unreachable || code == CauseCode::unknown
             ? Symptom::Kind::no_contact
             : Symptom::Kind::none;
}

// Lists the voters that the leader could still count on, and how many of them it had to lose.
void add_peers(const IncidentAnalysis& analysis, Symptom& symptom) {
  const RawIncident& raw = analysis.raw;
  for (const std::string& name : raw.voters) {
    const std::size_t slot = slot_of(analysis.ctx.cluster, name);
    const bool was_missing =
        slot < raw.states_before.size() && is_unavailable(raw.states_before[slot]);
    if (name != analysis.subject && !was_missing) {
      symptom.peers.push_back(name);
    }
  }
  const std::size_t required = raw.voters.size() / 2;  // In addition to the leader.
  symptom.peers_needed = symptom.peers.size() - std::min(symptom.peers.size(), required) + 1;
}

}  // namespace

CauseCode cause_code(const IncidentAnalysis& analysis) {
  switch (analysis.cause.kind) {
    case CauseCode::shutdown:
      return analysis.cause.request == Exited::Request::reload ? CauseCode::data_corrupt
                                                               : CauseCode::planned;
    case CauseCode::transferred:
    case CauseCode::member_removed:
      return CauseCode::planned;
    case CauseCode::process_failed:
      return CauseCode::process_stopped;
    case CauseCode::process_stopped:
      return analysis.cause.likely && !has_subject_log(analysis) ? CauseCode::peer_unreachable
                                                                 : CauseCode::process_stopped;
    case CauseCode::quorum_lost:
      return quorum_loss_code(analysis.raw.missing);
    case CauseCode::stepped_down:
      return CauseCode::peer_unreachable;
    case CauseCode::deposed:
    case CauseCode::unknown:
      return analysis.is_leader_incident() ? CauseCode::unknown : CauseCode::peer_unreachable;
    default:
      return analysis.cause.kind;
  }
}

Text render_log_advice(const Cluster& cluster, const std::vector<std::string>& names) {
  if (names.empty()) {
    return format_text("The other nodes' logs would show why.");
  }
  std::vector<std::string> missing = names;
  std::erase_if(missing, [&](const std::string& name) {
    const MemberInfo* member = cluster.find(name);
    return member != nullptr && member->has_log;
  });
  if (missing.empty()) {
    return format_text("The system log (journalctl, dmesg) of {} may show why.",
                       {plain(format_list(names))});
  }
  return format_text(
      missing.size() > 1 ? "The logs of {} would show why." : "The log of {} would show why.",
      {plain(format_list(missing))});
}

Symptom describe_symptom(const IncidentAnalysis& analysis) {
  const Cause& cause = analysis.cause;
  const CauseCode code = cause_code(analysis);
  Symptom symptom;
  symptom.kind = symptom_kind(cause, code);
  symptom.members = cause.kind == CauseCode::quorum_lost
                        ? missing_members(analysis)
                        : std::vector<std::string>{analysis.subject};
  if (cause.kind == CauseCode::deposed) {
    symptom.members.push_back(cause.successor);
  }
  if (analysis.is_leader_incident() && symptom.kind == Symptom::Kind::no_contact) {
    add_peers(analysis, symptom);
  }
  const bool is_unexplained_exit =
      code == CauseCode::process_stopped && cause.detail.empty() && !has_subject_log(analysis);
  if (code == CauseCode::unknown || code == CauseCode::peer_unreachable || is_unexplained_exit) {
    symptom.advice =
        render_log_advice(analysis.ctx.cluster,
                          cause.kind == CauseCode::stepped_down ? symptom.peers : symptom.members);
  }
  if (cause.likely &&
      (symptom.kind == Symptom::Kind::stall || cause.kind == CauseCode::network_partition)) {
    IncidentAnalysis neutral = analysis;
    neutral.cause.kind = CauseCode::unknown;
    symptom.neutral_kind = incident_kind(neutral);
    symptom.neutral_title = render_title(neutral);
    symptom.neutral_steps = render_steps(neutral, render_cause(analysis));
  }
  return symptom;
}

}  // namespace graftd::viz::timeline
