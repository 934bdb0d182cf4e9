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

namespace graftd::viz::story {

// How an incident is told: by whom it is known, and from when it is looked at.
struct Telling {
  const Cluster& cluster;
  const Voices& voices;
  const Writes& writes;
  bool live = false;  // what lasts is told in the present tense
  std::int64_t now_us = 0;
  std::size_t rows_max = 40;
};

// An episode with what follows from it.
struct Case {
  const Episode& episode;
  const Telling& how;
  Cause cause;         // of what happened to `whom`
  std::string whom;    // the old leader, or the first that went away
  bool lasts = false;  // and is looked at while it does

  // In good order: then writes go on.
  bool handed_over() const {
    return cause.kind == Cause::Kind::handed_over ||
           (cause.kind == Cause::Kind::full_disk && !cause.by.empty());
  }

  bool led() const { return episode.about == Episode::About::leader; }

  // Another leader, or the same one in a new term.
  bool changed() const {
    return led() && episode.after && episode.after->term != episode.before->term;
  }
};

// Nothing when it was nothing after all.
std::optional<Incident> tell(const Episode& episode, const Telling& how);

// ---- the parts of it ----

std::string kind_of(const Case& it);
Text head_of(const Case& it);
Text cause_text(const Case& it);
Text cost_of(const Case& it);
std::vector<Row> rows_of(const Case& it);

// For how long no write could be confirmed, as Raft's rules have it.
std::optional<Span> no_writes(const Case& it);
// Of these, those that came to nothing before somebody won.
std::vector<Election> failed_elections(const Case& it, std::vector<Election> elections);
// When the cluster was led again: by another leader, or by the same one. Nothing: not yet.
std::optional<When> led_again(const Case& it);
// The log of each voter is there. Else another one may have led, and nobody says so.
bool is_complete(const Case& it);
// Only the old leader tells of the new one, when it is back. Since when that led is not known.
bool is_told_late(const Case& it);
// Members that were away at the same time as too few were left.
std::vector<std::string> missing_members(const Case& it);
// down, cut off, standing still; or away, when not all are the same
std::string missing_as(const Case& it);
// What the members were then, in the order in which the cluster has them now.
States states_at(const Case& it, std::int64_t at_us);
bool is_gone(const MemberState& state);
// The sign that shows that a member is back and follows, if it is.
const Moment* return_of(const Case& it, const std::string& name);
std::size_t place_of(const Cluster& cluster, const std::string& name);
// Logs begin late, or are missing: it began at some time before its first sign, and was over at
// some time before the last one; and for how long no write went through is only known to members
// that are a majority.
bool began_unseen(const Case& it);
bool ended_unseen(const Case& it);
bool knows_cost(const Case& it);
// Of whom it happened to.
bool has_log(const Case& it);
// Nobody says since when the old leader did not lead.
bool lost_late(const Case& it);
// "node0 lost its leader node2.", when that is all that is known of node2; else nothing.
Text lost_by_others(const Case& it);
// Its events in this incident.
Part member_part(const Case& it, const std::string& name);

// Of the beginning, of members that come and go, and of what is one line by itself.
Incident tell_beginning(const Episode& episode, const Telling& how);
Incident tell_members(const Episode& episode, const Telling& how);
Incident tell_note(const Episode& episode, const Telling& how);
// What these have in common.
Incident begun(const Episode& episode, std::string kind, Level level);
Row row_of(const Moment& moment, Mark mark, Text text);
// Leaves out what is in the middle: the first and the last ones say most.
void shorten(std::vector<Row>& rows, std::size_t most);

// Is it well, and who leads: as it is now, or as it was when the record ended. `incidents` are
// those of the story, the newest first.
Now headline(const Cluster& cluster,
             const std::vector<Incident>& incidents,
             bool live,
             std::int64_t at_us);

}  // namespace graftd::viz::story
