#pragma once

#include "viz/timeline/activity.hpp"
#include "viz/timeline/cause.hpp"
#include "viz/timeline/cluster.hpp"
#include "viz/timeline/elections.hpp"
#include "viz/timeline/format.hpp"
#include "viz/timeline/raw_incident.hpp"
#include "viz/timeline/timeline.hpp"
#include "viz/timeline/writes.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::viz::timeline {

// How an incident is told: by whom it is known, and from when it is looked at.
struct RenderContext {
  const Cluster& cluster;
  const ActivityTracker& activity;
  const WriteTracker& writes;
  bool live = false;  // what lasts is told in the present tense
  std::int64_t now_us = 0;
  std::size_t steps_max = 40;
};

// An episode with what follows from it.
struct IncidentAnalysis {
  const RawIncident& raw;
  const RenderContext& ctx;
  Cause cause;           // of what happened to `whom`
  std::string subject;   // the old leader, or the first that went away
  bool ongoing = false;  // and is looked at while it does

  // In good order: then writes go on.
  bool is_transfer() const {
    return cause.kind == Cause::Kind::transferred ||
           (cause.kind == Cause::Kind::full_disk && !cause.successor.empty());
  }

  bool is_leader_incident() const { return raw.category == RawIncident::Category::leader; }

  // Another leader, or the same one in a new term.
  bool term_changed() const {
    return is_leader_incident() && raw.leader_after &&
           raw.leader_after->term != raw.leader_before->term;
  }
};

// Nothing when it was nothing after all.
std::optional<Incident> render_incident(const RawIncident& raw, const RenderContext& ctx);

// ---- the parts of it ----

std::string incident_kind(const IncidentAnalysis& analysis);
Text render_title(const IncidentAnalysis& analysis);
Text render_cause(const IncidentAnalysis& analysis);
Text render_impact(const IncidentAnalysis& analysis);
std::vector<Step> render_steps(const IncidentAnalysis& analysis);

// For how long no write could be confirmed, as Raft's rules have it.
std::optional<DurationRange> write_outage(const IncidentAnalysis& analysis);
// Of these, those that came to nothing before somebody won.
std::vector<Election> failed_elections(const IncidentAnalysis& analysis,
                                       std::vector<Election> elections);
// When the cluster was led again: by another leader, or by the same one. Nothing: not yet.
std::optional<TimeRange> leader_restored_at(const IncidentAnalysis& analysis);
// The log of each voter is there. Else another one may have led, and nobody says so.
bool has_all_voter_logs(const IncidentAnalysis& analysis);
// Only the old leader tells of the new one, when it is back. Since when that led is not known.
bool is_election_time_unknown(const IncidentAnalysis& analysis);
// Members that were away at the same time as too few were left.
std::vector<std::string> missing_members(const IncidentAnalysis& analysis);
// down, cut off, standing still; or away, when not all are the same
std::string describe_missing(const IncidentAnalysis& analysis);
// What the members were then, in the order in which the cluster has them now.
MemberStates states_at(const IncidentAnalysis& analysis, std::int64_t at_us);
bool is_unavailable(const MemberState& state);
// The sign that shows that a member is back and follows, if it is.
const ObservationRecord* find_recovery(const IncidentAnalysis& analysis, const std::string& name);
std::size_t slot_of(const Cluster& cluster, const std::string& name);
// Logs begin late, or are missing: it began at some time before its first sign, and was over at
// some time before the last one; and for how long no write went through is only known to members
// that are a majority.
bool is_start_unobserved(const IncidentAnalysis& analysis);
bool is_end_unobserved(const IncidentAnalysis& analysis);
bool is_impact_known(const IncidentAnalysis& analysis);
// Of whom it happened to.
bool has_subject_log(const IncidentAnalysis& analysis);
// Nobody says since when the old leader did not lead.
bool is_loss_time_unknown(const IncidentAnalysis& analysis);
// "node0 lost its leader node2.", when that is all that is known of node2; else nothing.
Text render_loss_by_followers(const IncidentAnalysis& analysis);
// Its events in this incident.
TextSpan member_span(const IncidentAnalysis& analysis, const std::string& name);

// Of the beginning, of members that come and go, and of what is one line by itself.
Incident render_first_leader(const RawIncident& raw, const RenderContext& ctx);
Incident render_membership_change(const RawIncident& raw, const RenderContext& ctx);
Incident render_minor_event(const RawIncident& raw, const RenderContext& ctx);
// What these have in common.
Incident make_incident(const RawIncident& raw, std::string kind, Level level);
Step make_step(const ObservationRecord& record, Icon icon, Text text);
// Leaves out what is in the middle: the first and the last ones say most.
void elide_steps(std::vector<Step>& steps, std::size_t limit);

// Is it well, and who leads: as it is now, or as it was when the record ended. `incidents` are
// those of the story, the newest first.
Health render_health(const Cluster& cluster,
                     const std::vector<Incident>& incidents,
                     bool live,
                     std::int64_t at_us);

}  // namespace graftd::viz::timeline
