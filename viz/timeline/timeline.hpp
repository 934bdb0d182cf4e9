#pragma once

#include "viz/timeline/observation.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The story as readers get it. The page, `GET /api/story`, `graftd vizor explain` and `graftd
// client status` show these words; nobody else makes sentences of what happened.

namespace graftd::viz::timeline {

// A piece of a sentence.
struct TextSpan {
  std::string text;
  std::vector<std::string> evidence;  // the events that it leads to
  std::uint64_t term = 0;             // it names this term
  bool strong = false;                // what matters in it
};

using Text = std::vector<TextSpan>;

enum class Level : std::uint8_t { ok, warn, bad };

std::string_view name_of(Level level);

// What a member is at a moment: what its lane is drawn of.
struct MemberState {
  // absent: no member yet, or no longer.
  enum class Role : std::uint8_t { down, follower, learner, candidate, leader, unknown, absent };
  Role role = Role::unknown;
  std::uint64_t term = 0;
  bool partitioned = false;
  bool paused = false;
  bool operator==(const MemberState&) const = default;
};

using MemberStates = std::vector<MemberState>;  // in the order of Story::members

enum class Icon : std::uint8_t { stop, partition, campaign, elected, recovered, slow, write, info };

// One station of an incident.
struct Step {
  TimeRange at;
  Icon icon = Icon::info;
  std::string member;
  Text text;
  Text reason;
  bool likely = false;                              // `why` fits, and is not proved
  std::vector<std::pair<std::string, bool>> votes;  // who answered `member`, and whether with yes
  MemberStates states;                              // from here on
  Text until_next;                                  // "36 ms without a leader"; may be empty
  bool writes_unavailable = false;                  // from here on no write can be confirmed
};

struct Incident {
  std::string id;  // that of its first event: it stays the same while the incident grows
  TimeRange from;
  std::optional<TimeRange> to;  // nothing: still going on
  std::string kind;             // leader-stopped, member-added, ... (docs/guides/web-ui.md)
  Level level = Level::warn;
  Text title;
  Text impact;
  Text cause;
  bool likely = false;  // of `cause`: it fits, and is not proved
  std::vector<std::string> members;
  std::string leader;      // who led after it; empty: nobody, or not known
  std::uint64_t term = 0;  // of that leader
  std::optional<std::int64_t> no_writes_us;
  bool impact_known = true;  // false: too few logs say for how long no write went through
  MemberStates states_before;
  std::vector<Step> steps;
};

struct HealthyPeriod {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  Text text;
};

struct LeadershipPeriod {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  std::string leader;  // empty: nobody
  std::uint64_t term = 0;
};

// The headline: is it well, who leads.
struct Health {
  std::int64_t at_us = 0;
  Level level = Level::ok;
  std::vector<Text> title;  // one or two sentences
  Text details;
  MemberStates states;
};

struct Timeline {
  std::vector<std::string> members;
  Health now;
  std::vector<LeadershipPeriod> leaders;
  std::vector<Incident> incidents;             // the newest first
  std::vector<HealthyPeriod> healthy_periods;  // the newest first
  std::uint64_t omitted = 0;                   // incidents that are older than these
};

// {"members":["node0"],"now":{"at":µs,"level":"ok","title":[TEXT],"facts":TEXT,"states":[STATE]},
//  "leaders":[{"from":µs,"to":µs,"leader":"node1"|null,"term":4}],
//  "incidents":[{"id":"node2/1/52","from":µs,"to":µs|null,"kind":"leader-stopped","level":"warn",
//    "title":TEXT,"impact":TEXT,"cause":TEXT,"likely":false,"members":[],"leader":"node1","term":4,
//    "no_writes_ms":680|null,"before":[STATE],
//    "steps":[{"at":µs,"to":µs,"icon":"elected","member":"node1","text":TEXT,"why":TEXT,
//      "likely":false,"votes":[["node0",true]],"states":[STATE],"until_next":TEXT,
//      "writes_unavailable":false}]}],
//  "healthy_periods":[{"from":µs,"to":µs,"text":TEXT}]}
//
// TEXT is a list of "plain" and {"t":"the vote of node0","ids":["node0/2/165"],"term":4,
// "strong":true}, what is empty or false left out. STATE is
// {"role":"leader","term":4,"partitioned":true,"paused":true}, the last two left out when false;
// `role` is down, follower, learner, candidate, leader, unknown or absent. Fields that are empty,
// false or 0 may be left out everywhere else, too.
std::string to_json(const Timeline& timeline);
std::string to_json(const Incident& incident);

// As people copy it:
// 21:25:59 node2 was partitioned. node1 took over after 0.68 s.
//          Writes were unavailable for 0.68 s.
//          +0.61 s  node2 stepped down.
std::string to_text(const Incident& incident);
std::string to_text(const Text& text);

}  // namespace graftd::viz::timeline
