#pragma once

#include "viz/health/diagnosis/verdict.hpp"
#include "viz/health/timeline/observation.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The incident timeline: an account in English of what went wrong in a Raft cluster. The web UI,
// `GET /api/story` and `graftd client status` all show these texts; none of them words incidents on
// its own. This file defines the output.
//
// The timeline decides nothing about a member's state, and infers nothing from a lack of events. It
// arranges three records, which its caller keeps:
//
//   * the observations (observation.hpp), which are what the members say about themselves;
//   * the moments, which are the past verdicts of viz/health/diagnosis;
//   * the faults that were injected.
//
// build_timeline() (build.hpp) passes them through these stages:
//
//   1. RaftHistory (raft_history.hpp) lists the leaders and the changes of membership.
//   2. find_failures() (failure.hpp) groups the faults, the absences of members and the changes of
//      leader, and find_cause() (cause.hpp) looks up why each group happened.
//   3. The functions of render.hpp write the titles and steps.
//
// A cause is an injected fault or something that a member observed. Otherwise none is given. The
// timeline never chooses among injected faults: an outage lists all that were active when it began.
//
// Times are in microseconds, and points in time count from the Unix epoch. The module has no clock,
// I/O or locking, and no class is thread-safe. It does not check Raft's invariants, but reports the
// violations that viz/raft/check finds.

namespace graftd::viz::timeline {

using diagnosis::Level;
using diagnosis::Standing;

// A fragment of a sentence in the timeline, with optional links and emphasis.
struct TextSpan {
  std::string text;
  std::vector<std::string> evidence{};  // The events that it links to.
  std::uint64_t term = 0;               // The Raft term that it names; 0 if none.
  bool strong = false;                  // Displayed with emphasis.
};

// One or more sentences, as a sequence of spans that are displayed without separators.
using Text = std::vector<TextSpan>;

// What one node contributes to an injected fault that is in effect.
struct ActiveFault {
  std::string id;
  std::string kind;  // kill, pause, partition, delay, ...
  std::string node;  // Empty for a fault in the kernel.
  std::string peer;  // The other end of the affected link; empty for all links.
  std::string description;
  bool cuts_link = false;  // No message passes, in at least one direction.
  std::int64_t delay_us = 0;
  bool operator==(const ActiveFault&) const = default;
};

// The kind of the faults that change only what the members answer to their clients.
inline constexpr std::string_view client_fault_kind = "clients";

// One injected fault, from its start to its end. It can affect many links, as a split does.
struct Injection {
  std::string id;
  std::string kind;
  std::string description;
  diagnosis::NameSet members;  // Empty for a fault in the kernel.
  Mark begin;
  std::optional<Mark> end{};
  std::int64_t delay_us = 0;  // The longest delay that it adds to a message; 0 if none or unknown.

  // Returns false for a fault toward clients, which can cause no outage, election or warning.
  bool affects_members() const { return kind != client_fault_kind; }

  // Returns true if the fault is a delay whose round trip takes less than half an election timeout.
  bool is_mild(std::int64_t election_timeout_us) const {
    return kind == "delay" && delay_us > 0 && delay_us < election_timeout_us / 4;
  }

  // Returns true if the fault was active at any time from `from_us` to `to_us`.
  bool overlaps(std::int64_t from_us, std::int64_t to_us) const {
    return begin.at_us <= to_us && (!end || end->at_us >= from_us);
  }
};

// The verdict on the cluster from `mark` until the next moment.
struct Moment {
  Mark mark;
  Level level = Level::warn;
  diagnosis::Writes writes = diagnosis::Writes::unknown;
  std::string leader{};
  std::vector<std::string> headline{};
  diagnosis::Standings members{};
  diagnosis::NameSet voters{};  // Empty if nothing is known about the cluster.
  std::vector<ActiveFault> faults{};
};

// The moments, oldest first, at strictly increasing times.
using Moments = std::vector<std::shared_ptr<const Moment>>;

// One member at one point in time: the role and term that it last reported, and the verdict on it.
struct MemberState {
  Role role = Role::absent;
  std::uint64_t term = 0;
  Standing standing = Standing::serving;
};

// The state of every member at one point in time, in the order of Timeline::members.
using MemberStates = std::vector<MemberState>;

// The symbol that the web UI shows next to a step of an incident.
enum class Icon : std::uint8_t { stop, partition, campaign, elected, recovered, slow, info };

// One event in the course of an incident, such as a crash, an election or a recovery.
struct Step {
  std::int64_t at_us = 0;
  Icon icon = Icon::info;
  std::string member;  // The member that the step is about; may be empty.
  Text text;
  Text reason{};  // May be empty.
  // For a candidacy, the voters that responded to `member`, each with true if it granted its vote.
  std::vector<std::pair<std::string, bool>> votes{};
  MemberStates states{};            // From this step on.
  bool writes_unavailable = false;  // The step lies within the incident's outage.
};

// An interval in which no write could commit.
struct Outage {
  std::int64_t from_us = 0;
  std::optional<std::int64_t> to_us{};  // nullopt while it lasts.
};

// One entry of the timeline: a failure, a change of leader or membership, or another notable event.
struct Incident {
  std::string id;  // Unique in its timeline, and normally the evidence of its first event.
  std::int64_t from_us = 0;
  std::optional<std::int64_t> to_us{};  // nullopt if it is ongoing or its end is unknown.
  std::string kind;                     // leader-stopped, member-added, ... (docs/guides/web-ui.md)
  Level level = Level::warn;
  Text title{};
  Text impact{};                                // May be empty.
  std::optional<diagnosis::CauseCode> cause{};  // nullopt if the incident is no failure or plan.
  Text explanation{};                           // Empty if the cause is unknown.
  std::vector<std::string> members{};           // The affected members.
  std::string leader{};                         // The leader that it brought, or that it left.
  std::uint64_t term = 0;                       // The term of `leader`.
  std::optional<Outage> outage{};               // Only if a leader was lost at a known time.
  MemberStates states_before{};
  std::vector<Step> steps{};
};

// An interval without incidents or warnings, between two incidents or after the last one.
struct HealthyPeriod {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  Text text;
};

// An interval in which one member was the leader in one term, or in which there was no leader.
struct LeadershipPeriod {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  std::string leader{};  // Empty if there was no leader.
  std::uint64_t term = 0;
};

// The present state of the cluster, or a summary of a recording.
struct Health {
  std::int64_t at_us = 0;
  Level level = Level::ok;
  std::vector<Text> title{};  // One or two sentences.
  Text details{};             // The leader's tenure and how many more nodes may fail; may be empty.
  MemberStates states{};
  std::optional<diagnosis::Writes> writes{};  // Only if running members send health reports.
  std::int64_t election_timeout_us = 0;       // 0 if unknown.
};

struct Timeline {
  std::vector<std::string> members;  // The member names, in the order used by every MemberStates.
  Health now;
  std::vector<diagnosis::Finding> findings{};    // Worst first.
  std::vector<LeadershipPeriod> leaders{};       // Oldest first, including leaderless periods.
  std::vector<Incident> incidents{};             // Newest first.
  std::vector<HealthyPeriod> healthy_periods{};  // Newest first.
  Moments moments{};

  // Drops all but the newest `count` incidents and, if any was dropped, the moments and leaders
  // from before those, and the healthy periods from before the first leader that remains.
  void keep_newest(std::size_t count);
};

// Returns the last `count` of `items`, or all if there are fewer.
template <class T>
std::span<const T> newest(const std::vector<T>& items, std::size_t count) {
  return std::span(items).last(std::min(items.size(), count));
}

// Returns the index of the moment that was current at `at_us`, or 0 if all are later.
std::size_t moment_index_at(const Moments& moments, std::int64_t at_us);

// Serializes `timeline` as the JSON of `GET /api/story`:
//
// {"members":["node0"],"now":{"at":µs,"level":"ok","title":[TEXT],"facts":TEXT,"states":[STATE],
//    "writes":"available","election_timeout_ms":500},"findings":[FINDING],
//  "leaders":[{"from":µs,"to":µs,"leader":"node1"|null,"term":4}],
//  "incidents":[{"id":"node2/1/52","from":µs,"to":µs|null,"kind":"leader-stopped","level":"warn",
//    "type":"incident","title":TEXT,"impact":TEXT,"cause":"process-stopped","explanation":TEXT,
//    "members":[],"leader":"node1","term":4,"no_writes_from":µs,"no_writes_ms":680,
//    "before":[STATE],"steps":[{"at":µs,"icon":"elected","member":"node1","text":TEXT,"why":TEXT,
//      "votes":[["node0",true]],"states":[STATE],"writes_unavailable":false}]}],
//  "healthy_periods":[{"from":µs,"to":µs,"text":TEXT}],
//  "moments":[{"at":µs,"level":"warn","title":["node2 is down."],"states":{"node2":"down"},
//    "leader":"node1","faults":[{"id":"kill-node2","kind":"kill","nodes":["node2"],"peer":"",
//      "text":"","cut":false,"delay_us":0}]}]}
//
// TEXT is an array of spans, each a plain string or an object such as
// {"t":"the vote of node0","ids":["node0/2/165"],"term":4,"strong":true}.
// STATE is {"role":"leader","term":4,"state":"cut off"}, where `state` is the label of the member's
// standing. Any field that is empty, false, 0 or unknown may be omitted.
std::string to_json(const Timeline& timeline);
// Serializes one element of the timeline's "incidents".
std::string to_json(const Incident& incident);

// Concatenates the spans of `text` into a plain string, dropping links and emphasis.
std::string to_text(const Text& text);

}  // namespace graftd::viz::timeline
