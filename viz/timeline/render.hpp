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

// Turns raw incidents and the cluster model into the English text of the timeline. The "subject" of
// an incident is the member that it is mainly about: the old leader, or the first member that
// became unavailable.

namespace graftd::viz::timeline {

// The inputs, other than the incident itself, that are needed to render an incident: the knowledge
// about the cluster and the time of viewing. The referenced objects must outlive the context.
struct RenderContext {
  const Cluster& cluster;
  const ActivityTracker& activity;
  const WriteTracker& writes;
  bool live = false;           // The input is still arriving; open incidents use the present tense.
  std::int64_t now_us = 0;     // The current time, or the end of the input if not live.
  std::size_t steps_max = 40;  // The maximum number of steps per incident.
  const diagnosis::Verdict* verdict = nullptr;  // Null unless the members report their health.
};

// A leader or follower incident together with its diagnosed cause. This is the common argument of
// the functions that render the title, cause, impact and steps.
struct IncidentAnalysis {
  const RawIncident& raw;
  const RenderContext& ctx;
  Cause cause;           // The cause of what happened to `subject`.
  std::string subject;   // The old leader, or the first member that became unavailable.
  bool ongoing = false;  // The incident is still open and the timeline is live.

  // Returns true if the leader transferred leadership in an orderly way, for whatever reason. A
  // transfer does not count as a write outage.
  bool is_transfer() const { return cause.kind != CauseCode::deposed && !cause.successor.empty(); }

  // Returns true if the leader was lost or replaced, and false if only followers were unavailable.
  bool is_leader_incident() const { return raw.category == RawIncident::Category::leader; }

  // Returns true if the leader was lost and a leader, possibly the same member, was then elected in
  // a new term.
  bool term_changed() const {
    return is_leader_incident() && raw.leader_after &&
           raw.leader_after->term != raw.leader_before->term;
  }
};

// Analyzes `raw` and returns the finished incident with its title, cause, impact and steps. Returns
// nullopt for a false alarm, such as a member that seemed silent only because its events were late.
std::optional<Incident> render_incident(const RawIncident& raw, const RenderContext& ctx);

// ---- Parts of an incident ----

// Returns the value for Incident::kind, such as "leader-stopped" or "follower-unavailable".
std::string incident_kind(const IncidentAnalysis& analysis);
// Returns the headline of the incident, such as "node2 stopped. node1 took over after 680 ms."
Text render_title(const IncidentAnalysis& analysis);
// Returns the sentence that explains the diagnosed cause, such as "Its process was asked to stop."
// The sentence begins with "Likely" if the cause is not proven.
Text render_cause(const IncidentAnalysis& analysis);
// Returns sentences on how long writes were unavailable, how many elections failed and how many
// entries were truncated. The text is empty if none of this is known.
Text render_impact(const IncidentAnalysis& analysis);
// Returns the steps of the incident in time order (failure, step-down, elections, recovery), each
// with the member states at that time. Elides the middle ones beyond RenderContext::steps_max.
// `explanation` becomes the reason of the step that shows the failure.
std::vector<Step> render_steps(const IncidentAnalysis& analysis, const Text& explanation);
// Returns the code of the diagnosed cause, or of the symptom if the cause is unknown.
CauseCode cause_code(const IncidentAnalysis& analysis);
// Returns what a finding would have to explain to be the cause of the incident.
Symptom describe_symptom(const IncidentAnalysis& analysis);
// Returns a sentence that says which logs would show what happened to the members `names`.
Text render_log_advice(const Cluster& cluster, const std::vector<std::string>& names);

// Returns how long the cluster could not commit writes because it had no leader or no quorum. An
// ongoing outage is measured up to `analysis.ctx.now_us`. Returns nullopt if writes continued or
// the end of the outage is unknown.
std::optional<DurationRange> write_outage(const IncidentAnalysis& analysis);
// Returns true if there is evidence that a leader kept its quorum throughout the incident.
bool kept_quorum(const IncidentAnalysis& analysis);
// Returns those of `elections` that were not won, excluding any that started after the new leader
// had been elected.
std::vector<Election> failed_elections(const IncidentAnalysis& analysis,
                                       std::vector<Election> elections);
// Returns when the cluster had a leader again: the time of the new election, or the end of the
// incident if the old leader resumed in its term. Returns nullopt if that has not happened yet.
std::optional<TimeRange> leader_restored_at(const IncidentAnalysis& analysis);
// Returns true if the input includes the log of every voter. Otherwise a leader may have been
// elected without any log showing it.
bool has_all_voter_logs(const IncidentAnalysis& analysis);
// Returns the voters that were unavailable while the quorum was lost, or the incident's affected
// members if the quorum was not lost.
std::vector<std::string> missing_members(const IncidentAnalysis& analysis);
// Returns one word for the state of the voters that were missing from the quorum: "down",
// "partitioned" or "paused" if all shared that state, otherwise "unavailable".
std::string describe_missing(const IncidentAnalysis& analysis);
// Returns the predicate for a CauseCode::shutdown, such as "was shut down".
std::string describe_shutdown(const Cause& cause);
// Returns the state of every member at time `at_us` of the incident, in the order of
// Cluster::members(). The state of `analysis.subject`, the member that the incident is about,
// reflects the diagnosed cause rather than that member's own reports.
MemberStates states_at(const IncidentAnalysis& analysis, std::int64_t at_us);
// Returns the first record of the incident that shows the member `name` available again, or null if
// the member has not recovered. If the input includes the member's own events, the member
// must also have reported who the leader is.
const ObservationRecord* find_recovery(const IncidentAnalysis& analysis, const std::string& name);
// Returns the index of the member `name` in cluster.members(), or the size of that vector if the
// member is unknown.
std::size_t slot_of(const Cluster& cluster, const std::string& name);
// Returns true if the incident begins with a process exit that was not logged but inferred from the
// member's appearance in another cluster. The outage then really started at an unknown earlier
// time.
bool is_start_unobserved(const IncidentAnalysis& analysis);
// Returns true if the input includes the events of `analysis.subject`, the member that the
// incident is about.
bool has_subject_log(const IncidentAnalysis& analysis);
// Returns a text span with the member's `name` that links to up to eight of the incident's
// observations by or about that member.
TextSpan member_span(const IncidentAnalysis& analysis, const std::string& name);

// Renders an incident of category first_leader: the bootstrap of the cluster with the initial
// joins, or the first election in the input.
Incident render_first_leader(const RawIncident& raw, const RenderContext& ctx);
// Renders an incident of category membership: members were added, promoted or removed.
Incident render_membership_change(const RawIncident& raw, const RenderContext& ctx);
// Renders an incident of category minor_event, such as a snapshot installation or a gap in the
// events, as an incident with a single step.
Incident render_minor_event(const RawIncident& raw, const RenderContext& ctx);
// Corrects an incident about missing events, given how many events of each gap arrived `late`.
// Returns false if none is missing any more. Leaves other incidents unchanged, and returns true.
bool subtract_late_events(Incident& incident, const std::map<std::string, std::uint64_t>& late);
// Returns an Incident with the given `kind` (such as "member-added") and severity `level`, and with
// the ID, times, members and prior states of `raw`. The caller fills in the texts and steps.
Incident make_incident(const RawIncident& raw, std::string kind, Level level);
// Returns a step with the given `icon` and `text` and with the time, member and states of `record`.
Step make_step(const ObservationRecord& record, Icon icon, Text text);
// Shortens `steps` to `limit` entries by replacing the middle ones with one step that says how many
// were omitted. Does nothing if the steps already fit or `limit` is less than 3.
void elide_steps(std::vector<Step>& steps, std::size_t limit);

// Returns the verdict of `ctx` or, if there is none, summarizes the health and leadership of its
// cluster. `incidents` is the timeline's list, newest first. If it contains an
// invariant violation, that incident's title becomes the headline and the
// level is Level::bad. The cluster is not called healthy while one of `findings` (worst first) is
// an ongoing warning, or if input that has ended shows any failure or warning.
Health render_health(const RenderContext& ctx,
                     const std::vector<Incident>& incidents,
                     const std::vector<diagnosis::Finding>& findings);

// Returns true if the incident shows no end of its outage, although the verdict
// confirms none. Members that the observer cannot reach may have elected a
// leader.
bool is_outage_unconfirmed(const IncidentAnalysis& analysis);

}  // namespace graftd::viz::timeline
