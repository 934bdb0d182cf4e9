#pragma once

#include "viz/diagnosis/verdict.hpp"
#include "viz/timeline/observation.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The incident timeline: an account in English of what went wrong in a Raft cluster, why, and with
// what impact. The web UI, `GET /api/story` and `graftd client status` all show these texts; none
// of them words incidents on its own. This file defines the output.
//
// Builder (timeline_builder.hpp) is the entry point. Data passes through these stages:
//
//   1. Events are converted to Observations (observation.hpp).
//   2. Builder drops routine observations and sorts the others by time. ActivityTracker
//      records when each member was silent, and WriteTracker records client latencies.
//   3. IncidentDetector (detector.hpp) applies the observations to a model of the cluster
//      (cluster.hpp) and groups them into RawIncidents (raw_incident.hpp).
//   4. find_cause() (cause.hpp) diagnoses each failure.
//   5. render_incident() (render.hpp) writes the title, cause, impact and steps.
//   6. attribute_cause() (attribution.hpp) names a finding as the cause if one fits, and
//      to_json() or to_text() serializes the result.
//
// Rules that hold throughout the module:
//
//   * The output depends only on the observations and on the time that the caller passes in.
//     There is no clock, I/O or locking; no class is thread-safe.
//   * Times are in microseconds, and points in time count from the Unix epoch. A TimeRange
//     bounds an imprecise timestamp.
//   * Statements link to the events that support them. A cause that is not proven
//     is marked as likely, and a cause without evidence is reported as unknown. The network is
//     named only if both sides are known to have run, and silence alone never means "down".
//   * A member's events may be missing or start mid-run, and every buffer has a limit.
//
// The module does not check Raft's safety invariants. It only reports the violations that viz/check
// finds.

namespace graftd::viz::timeline {

// A fragment of a sentence in the timeline, with optional links and emphasis.
struct TextSpan {
  std::string text;
  std::vector<std::string> evidence;  // The events that it links to.
  std::uint64_t term = 0;             // The Raft term that it names; 0 if none.
  bool strong = false;                // Displayed with emphasis.
};

// One or more sentences of the timeline, as a sequence of spans that are displayed without
// separators.
using Text = std::vector<TextSpan>;

using diagnosis::Level;

// The role, term and availability of one member at one point in time. The web UI draws the member's
// lane in the timeline from these states.
struct MemberState {
  // The role to display. `down` means that the process is gone, `unreachable` that the member is
  // silent and may still be running, `candidate` includes a pre-candidate, and `absent` means that
  // the server has not joined yet or has been removed.
  enum class Role : std::uint8_t {
    down,
    follower,
    learner,
    candidate,
    leader,
    unknown,
    absent,
    unreachable
  };
  Role role = Role::unknown;
  std::uint64_t term = 0;
  bool partitioned = false;  // Cut off from its peers for any reason, or a stale leader.
  bool paused = false;       // The process is suspended or starved of CPU.
  bool operator==(const MemberState&) const = default;
};

// The state of every member at one point in time, in the order of Timeline::members.
using MemberStates = std::vector<MemberState>;

// The symbol that the web UI shows next to a step of an incident.
enum class Icon : std::uint8_t { stop, partition, campaign, elected, recovered, slow, write, info };

// One event in the course of an incident, such as a crash, an election or a recovery. The web UI
// shows each step as a row.
struct Step {
  TimeRange at;
  Icon icon = Icon::info;
  std::string member;   // The member that the step is about; may be empty.
  Text text;            // The description of the event.
  Text reason;          // Why the event happened; may be empty.
  bool likely = false;  // `reason` is plausible but not proven.
  // For an election, the voters that responded to `member`, each with true if it granted its vote.
  std::vector<std::pair<std::string, bool>> votes;
  MemberStates states;  // The member states from this step on.
  // A label for the time that follows, such as "36 ms without a leader"; may be empty.
  Text until_next;
  bool writes_unavailable = false;  // No write can commit from this step on.
};

// The visible effect of a failure, as opposed to its cause. Findings can arrive long after
// an incident was rendered, so attribute_cause() matches them against this summary.
struct Symptom {
  enum class Kind : std::uint8_t {
    none,        // The cause is proven, or nothing failed.
    shutdown,    // A clean shutdown; a finding can only explain why the member did not return.
    exit,        // The process ended without a request.
    stall,       // The process did nothing for a while.
    no_contact,  // Members could not communicate.
  };
  Kind kind = Kind::none;
  std::vector<std::string> members;  // A problem of any of these members explains the incident.
  std::vector<std::string> peers;    // So does a problem of `peers_needed` of these voters.
  std::size_t peers_needed = 1;
  Text advice;  // Which log would settle the cause; may be empty.
  // The incident without its presumed cause, in case a finding contradicts that cause. Empty if the
  // wording presumes nothing.
  std::string neutral_kind;
  Text neutral_title;
  std::vector<Step> neutral_steps;
};

// One entry of the timeline, ready for display: a failure, a leader change, a membership change or
// another notable event, with its cause, impact and steps.
struct Incident {
  // The Observation::evidence of the incident's first event, such as "node0/1/17". It stays the
  // same as the incident grows.
  std::string id;
  // When the incident began. This is one instant, with bounds because some times are imprecise.
  TimeRange from;
  std::optional<TimeRange> to;  // nullopt if the incident is ongoing or its end is unknown.
  std::string kind;             // leader-stopped, member-added, ... (docs/guides/web-ui.md)
  Level level = Level::warn;
  Text title;                                 // A summary of what happened.
  Text impact;                                // The effect on writes; may be empty.
  std::optional<diagnosis::CauseCode> cause;  // nullopt for an event that has no diagnosis.
  Text explanation;                           // Why it happened; may be empty.
  bool likely = false;                        // `cause` is plausible but not proven.
  std::vector<std::string> members;           // The affected members.
  std::string leader;      // The leader after the incident; empty if none or unknown.
  std::uint64_t term = 0;  // The term of `leader`.
  // How long writes were unavailable; nullopt if they continued or the duration is unknown.
  std::optional<std::int64_t> no_writes_us;
  MemberStates states_before;  // The member states just before the incident.
  std::vector<Step> steps;
  Symptom symptom{};  // Not serialized.
  // For `events-missing`, how many events each gap lacked, by its evidence. Not serialized.
  std::map<std::string, std::uint64_t> gaps{};
};

// An interval of at least two seconds without incidents, between two of them or after the last one.
// Times are in microseconds since the Unix epoch.
struct HealthyPeriod {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  Text text;  // The length and, if known, the number and median latency of writes.
};

// An interval in which one member was the leader in one term, or in which there was no leader.
// Times are in microseconds since the Unix epoch.
struct LeadershipPeriod {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  std::string leader;  // Empty if there was no leader.
  std::uint64_t term = 0;
};

// A summary of the cluster at time `at_us`, shown above the timeline: whether the cluster is
// healthy and which member is the leader.
struct Health {
  std::int64_t at_us = 0;
  Level level = Level::ok;
  std::vector<Text> title;  // One or two sentences.
  Text details;             // The leader's tenure and how many more nodes may fail; may be empty.
  MemberStates states;
  std::optional<diagnosis::Writes> writes{};  // Only if the members send health reports.
  std::map<std::string, diagnosis::Standing> standings{};  // From those reports. Not serialized.
};

// The complete result of the analysis: the current health of the cluster and its history of leaders
// and incidents. Produced by Builder.
struct Timeline {
  std::vector<std::string> members;  // The member names, in the order used by every MemberStates.
  Health now;
  std::vector<diagnosis::Finding> findings;    // Worst first.
  std::vector<LeadershipPeriod> leaders;       // Oldest first, including leaderless periods.
  std::vector<Incident> incidents;             // Newest first.
  std::vector<HealthyPeriod> healthy_periods;  // Newest first.
};

// Serializes `timeline` as the JSON of `GET /api/story`. Times are microseconds since the Unix
// epoch.
//
// {"members":["node0"],"now":{"at":µs,"level":"ok","title":[TEXT],"facts":TEXT,"states":[STATE]},
//  "leaders":[{"from":µs,"to":µs,"leader":"node1"|null,"term":4}],
//  "incidents":[{"id":"node2/1/52","from":µs,"to":µs|null,"kind":"leader-stopped","level":"warn",
//    "type":"incident","title":TEXT,"impact":TEXT,"cause":"process-stopped","explanation":TEXT,
//    "likely":false,"members":[],"leader":"node1","term":4,
//    "no_writes_ms":680,"before":[STATE],
//    "steps":[{"at":µs,"to":µs,"icon":"elected","member":"node1","text":TEXT,"why":TEXT,
//      "likely":false,"votes":[["node0",true]],"states":[STATE],"until_next":TEXT,
//      "writes_unavailable":false}]}],
//  "healthy_periods":[{"from":µs,"to":µs,"text":TEXT}]}
//
// TEXT is an array of spans, each a plain string or an object such as
// {"t":"the vote of node0","ids":["node0/2/165"],"term":4,"strong":true}.
// STATE is {"role":"leader","term":4,"partitioned":true,"paused":true}, where `role` is down,
// unreachable, follower, learner, candidate, leader, unknown or absent. Any field that is empty,
// false, 0 or unknown may be omitted.
std::string to_json(const Timeline& timeline);
// Serializes one incident as a JSON object, in the format of an element of the timeline's
// "incidents" array.
std::string to_json(const Incident& incident);

// Formats `incident` as lines of plain text: the start time and title, the impact, the cause, and
// each step after the first with its offset from the start. For example:
//
//   21:25:59 node2 was partitioned. node1 took over after 680 ms.
//            Writes were unavailable for 680 ms.
//            +610 ms  node2 stepped down.
std::string to_text(const Incident& incident);
// Concatenates the spans of `text` into a plain string, dropping links and emphasis.
std::string to_text(const Text& text);

}  // namespace graftd::viz::timeline
