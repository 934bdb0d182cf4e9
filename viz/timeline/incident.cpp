#include "viz/timeline/evidence.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

// Turns a RawIncident into an Incident: finds the cause, drops false alarms, and assembles the
// parts from the render_*.cpp files.

namespace graftd::viz::timeline {

namespace {

// Returns true if the incident is a false alarm, such as a leader that was missed only for a
// moment, or a member that seemed silent only because its events arrived late.
bool is_spurious(const IncidentAnalysis& analysis) {
  const RawIncident& raw = analysis.raw;
  if (!analysis.is_leader_incident() && raw.members.empty()) {
    return true;
  }
  // While a cluster forms, a member may give up the empty one that it has just created.
  if (raw.voters.size() == 1 && raw.leader_before &&
      find_unlogged_exit(raw, analysis.subject) != nullptr &&
      raw.from.from_us - raw.leader_before->since.from_us < 10 * second) {
    return true;
  }
  if (!raw.to || analysis.term_changed()) {
    return false;
  }
  constexpr std::int64_t duration_us_min = 100'000;
  const bool is_short = raw.to->from_us - raw.from.from_us < duration_us_min;
  const bool is_delivery_delay =
      analysis.cause.kind == CauseCode::unknown &&
      analysis.ctx.activity.has_events(analysis.subject) &&
      !analysis.ctx.activity.longest_silence(analysis.subject, raw.from.from_us, raw.to->from_us);
  return (is_short && !is_start_unobserved(analysis)) || is_delivery_delay;
}

Level incident_level(const IncidentAnalysis& analysis) {
  const RawIncident& raw = analysis.raw;
  if (analysis.ongoing && !is_outage_unconfirmed(analysis) &&
      ((analysis.is_leader_incident() && !raw.leader_after) ||
       (raw.quorum_lost_at && !raw.quorum_restored_at))) {
    return Level::bad;
  }
  return cause_code(analysis) == CauseCode::planned && analysis.cause.kind != CauseCode::quorum_lost
             ? Level::ok
             : Level::warn;
}

// Marks the subject as down, paused or partitioned if `at_us` is within its outage, regardless of
// the state that the subject itself reported.
void override_state(const IncidentAnalysis& analysis, MemberState& state, std::int64_t at_us) {
  const ObservationRecord* recovery = find_recovery(analysis, analysis.subject);
  if (at_us < analysis.cause.since.from_us ||
      (recovery != nullptr && at_us >= recovery->obs.when.from_us)) {
    return;
  }
  if (analysis.cause.kind == CauseCode::process_stopped ||
      analysis.cause.kind == CauseCode::process_failed) {
    const bool is_gone = cause_code(analysis) == CauseCode::process_stopped;
    state = {.role = is_gone ? MemberState::Role::down : MemberState::Role::unreachable,
             .term = state.term};
  } else if (analysis.cause.kind == CauseCode::process_paused) {
    state.paused = true;
    state.partitioned = false;
  } else if (analysis.cause.kind == CauseCode::network_partition) {
    state.partitioned = true;
  }
  // The peers' connection errors suggested an exit, which the diagnosis has not confirmed.
  if (state.role == MemberState::Role::down &&
      (analysis.cause.kind == CauseCode::unknown ||
       analysis.cause.kind == CauseCode::network_partition)) {
    state.role = MemberState::Role::unreachable;
  }
}

MemberStates pad_states(MemberStates states, const Cluster& cluster) {
  states.resize(cluster.members().size(), {.role = MemberState::Role::absent});
  return states;
}

}  // namespace

bool is_start_unobserved(const IncidentAnalysis& analysis) {
  return find_unlogged_exit(analysis.raw) != nullptr;
}

bool has_subject_log(const IncidentAnalysis& analysis) {
  const MemberInfo* member = analysis.ctx.cluster.find(analysis.subject);
  return member != nullptr && member->has_log;
}

bool has_all_voter_logs(const IncidentAnalysis& analysis) {
  const std::vector<MemberInfo>& members = analysis.ctx.cluster.members();
  return std::all_of(members.begin(), members.end(), [](const MemberInfo& member) {
    return member.has_log || !member.in_cluster || !member.is_voter;
  });
}

std::size_t slot_of(const Cluster& cluster, const std::string& name) {
  const std::vector<MemberInfo>& members = cluster.members();
  return static_cast<std::size_t>(std::find_if(members.begin(),
                                               members.end(),
                                               [&](auto& member) { return member.name == name; }) -
                                  members.begin());
}

MemberStates states_at(const IncidentAnalysis& analysis, std::int64_t at_us) {
  const MemberStates* latest = &analysis.raw.states_before;
  for (const ObservationRecord& record : analysis.raw.records) {
    if (record.obs.when.from_us <= at_us) {
      latest = &record.states;
    }
  }
  MemberStates states = pad_states(*latest, analysis.ctx.cluster);
  if (const std::size_t slot = slot_of(analysis.ctx.cluster, analysis.subject);
      slot < states.size()) {
    override_state(analysis, states[slot], at_us);
  }
  return states;
}

const ObservationRecord* find_recovery(const IncidentAnalysis& analysis, const std::string& name) {
  const RawIncident& raw = analysis.raw;
  const std::size_t slot = slot_of(analysis.ctx.cluster, name);
  const std::uint64_t term = raw.leader_after ? raw.leader_after->term : 0;
  // A leader that is shut down follows its successor before it exits, which is not a recovery.
  bool was_unavailable = analysis.is_leader_incident() && name == analysis.subject &&
                         analysis.cause.kind != CauseCode::shutdown;
  for (const ObservationRecord& record : raw.records) {
    if (slot >= record.states.size() || record.obs.when.from_us < analysis.cause.since.from_us) {
      continue;
    }
    const MemberState& state = record.states[slot];
    was_unavailable = was_unavailable || is_unavailable(state);
    const auto* following = std::get_if<Following>(&record.obs.body);
    const bool reports_leader =
        record.obs.member == name && following != nullptr && !following->leader.empty();
    const bool lacks_log = !analysis.ctx.cluster.members()[slot].has_log;
    if (was_unavailable && !is_unavailable(state) && state.term >= term &&
        (reports_leader || lacks_log)) {
      return &record;
    }
  }
  return nullptr;
}

TextSpan member_span(const IncidentAnalysis& analysis, const std::string& name) {
  constexpr std::size_t evidence_max = 8;
  std::vector<std::string> evidence;
  for (const ObservationRecord& record : analysis.raw.records) {
    const auto* connection = std::get_if<Connection>(&record.obs.body);
    if (evidence.size() < evidence_max && record.obs.when.from_us >= analysis.raw.from.from_us &&
        (record.obs.member == name || (connection != nullptr && connection->peer == name))) {
      evidence.push_back(record.obs.evidence);
    }
  }
  return with_evidence(name, evidence);
}

Incident make_incident(const RawIncident& raw, std::string kind, Level level) {
  return {.id = raw.id,
          .from = raw.from,
          .to = raw.to,
          .kind = std::move(kind),
          .level = level,
          .title = {},
          .impact = {},
          .cause = {},
          .explanation = {},
          .members = raw.members,
          .leader = {},
          .no_writes_us = {},
          .states_before = raw.states_before,
          .steps = {}};
}

std::optional<Incident> render_incident(const RawIncident& raw, const RenderContext& ctx) {
  switch (raw.category) {
    case RawIncident::Category::first_leader:
      return render_first_leader(raw, ctx);
    case RawIncident::Category::membership:
      return render_membership_change(raw, ctx);
    case RawIncident::Category::minor_event:
      return render_minor_event(raw, ctx);
    case RawIncident::Category::leader:
    case RawIncident::Category::followers:
      break;
  }
  IncidentAnalysis analysis{
      .raw = raw, .ctx = ctx, .cause = {}, .subject = {}, .ongoing = ctx.live && !raw.to};
  analysis.subject = analysis.is_leader_incident() || raw.members.empty()
                         ? raw.leader_before->leader
                         : raw.members.front();
  analysis.cause = find_cause(raw, analysis.subject, ctx.cluster, ctx.activity);
  if (is_spurious(analysis)) {
    return std::nullopt;
  }
  Incident incident = make_incident(raw, incident_kind(analysis), incident_level(analysis));
  incident.from = analysis.cause.since;
  incident.title = render_title(analysis);
  incident.impact = render_impact(analysis);
  incident.cause = cause_code(analysis);
  incident.explanation = render_cause(analysis);
  incident.symptom = describe_symptom(analysis);
  incident.likely = analysis.cause.likely;
  const bool still_leading =
      !analysis.is_leader_incident() && !raw.leader_after && ctx.cluster.has_leader();
  if (const std::optional<KnownLeader>& leader =
          still_leading ? ctx.cluster.known_leader() : raw.leader_after) {
    incident.leader = leader->leader;
    incident.term = leader->term;
  }
  if (const std::optional<DurationRange> outage = write_outage(analysis);
      outage && !raw.election_unobserved) {
    incident.no_writes_us = (outage->min_us + outage->max_us) / 2;
  }
  incident.states_before = pad_states(raw.states_before, ctx.cluster);
  incident.steps = render_steps(analysis, incident.explanation);
  return incident;
}

}  // namespace graftd::viz::timeline
