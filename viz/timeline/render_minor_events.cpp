// Incidents without a cause to look for: the beginning, who comes and goes, and what is one line by
// itself.
#include "viz/timeline/elections.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

namespace {

States padded(States states, const Telling& how) {
  states.resize(how.cluster.members().size(), {.is = MemberState::Is::absent});
  return states;
}

// ---- the beginning ----

const Sign* founder(const Episode& episode) {
  for (const Moment& moment : episode.moments) {
    const auto* started = std::get_if<Started>(&moment.sign.body);
    if (started != nullptr && !started->had_data &&
        started->voters == std::vector<std::string>{moment.sign.member}) {
      return &moment.sign;
    }
  }
  return nullptr;
}

// All at about the same time, or one after the other.
Text joined(const Episode& episode, const Sign& founded) {
  std::vector<std::string> names;
  std::vector<std::string> proof;
  std::optional<When> first;
  When last;
  for (const Moment& moment : episode.moments) {
    if (const auto* change = std::get_if<MembersChanged>(&moment.sign.body)) {
      names.insert(names.end(), change->added.begin(), change->added.end());
      proof.push_back(moment.sign.proof);
      if (!change->added.empty()) {
        last = moment.sign.when;
        first = first.value_or(last);
      }
    }
  }
  if (names.empty()) {
    return {};
  }
  constexpr std::size_t few = 3;
  const Part who = proved(
      names.size() <= few ? list_text(names) : capital(count_text(names.size())) + " nodes", proof);
  const std::int64_t founded_us = founded.when.from_us;
  const bool at_once = 2 * (first->from_us - founded_us) >= last.from_us - founded_us;
  return phrase(names.size() <= few && at_once ? "{} joined {} later." : "{} joined within {}.",
                {who, plain(duration_text(between(founded.when, last)))});
}

// Who was started again before it, if anybody.
Text elected_later(const Episode& episode) {
  std::vector<std::string> names;
  std::vector<std::string> proof;
  for (const Moment& moment : episode.moments) {
    if (std::holds_alternative<Started>(moment.sign.body) &&
        std::find(names.begin(), names.end(), moment.sign.member) == names.end()) {
      names.push_back(moment.sign.member);
      proof.push_back(moment.sign.proof);
    }
  }
  const Reigned& leader = *episode.after;
  const Part who = proved(leader.leader, {leader.proof});
  if (names.empty()) {
    return phrase("{} was elected.", {who});
  }
  return phrase(names.size() > 1 ? "{} were restarted. {} was elected {} later."
                                 : "{} was restarted. {} was elected {} later.",
                {proved(list_text(names), proof),
                 who,
                 plain(duration_text(between(episode.from, leader.since)))});
}

void add_crown(const Episode& episode, Incident& incident, const Telling& how) {
  const Election won = won_election(episode, elections_of(episode));
  const Reigned& leader = *episode.after;
  Row row{.at = leader.since,
          .mark = Mark::crown,
          .member = leader.leader,
          .text = won_text(won, leader),
          .why = {},
          .votes = won.votes,
          .states = {},
          .until_next = {}};
  for (const Moment& moment : episode.moments) {
    if (moment.sign.when.from_us <= leader.since.from_us) {
      row.states = padded(moment.states, how);
    }
  }
  incident.rows.push_back(std::move(row));
}

void add_joins(const Episode& episode, Incident& incident, const Telling& how) {
  for (const Moment& moment : episode.moments) {
    const auto* change = std::get_if<MembersChanged>(&moment.sign.body);
    if (change == nullptr) {
      continue;
    }
    const auto add = [&](const std::vector<std::string>& names, const char* deed) {
      for (const std::string& name : names) {
        Row row = row_of(
            moment, Mark::back, phrase("{} {}.", {proved(name, {moment.sign.proof}), plain(deed)}));
        row.member = name;
        row.states = padded(row.states, how);
        incident.rows.push_back(std::move(row));
      }
    };
    add(change->added, "joined");
    add(change->promoted, "was promoted to voter");
    add(change->removed, "was removed");
  }
}

// ---- one line ----

template <class Body>
std::uint64_t sum(const Episode& episode, std::uint64_t Body::*field) {
  std::uint64_t total = 0;
  for (const Moment& moment : episode.moments) {
    if (const auto* body = std::get_if<Body>(&moment.sign.body)) {
      total += body->*field;
    }
  }
  return total;
}

Text thrown_away(const Part& who, std::uint64_t count) {
  return phrase("{} truncated {} that no other node had. {} committed.",
                {who,
                 plain(count_text(count, "entry", "entries")),
                 plain(count == 1 ? "It was not" : "None was")});
}

Text caught_up(const Part& who, const CaughtUp& it) {
  if (it.bytes == 0) {
    return phrase("{} was far behind and received a snapshot.", {who});
  }
  constexpr std::uint64_t million = 1'000'000;
  const std::string size = it.bytes < million
                               ? "less than 1 MB"
                               : std::to_string((it.bytes + million / 2) / million) + " MB";
  return phrase("{} was far behind and received a snapshot ({}, {}).",
                {who, plain(size), plain(duration_text(it.took_us))});
}

Text refused(const Part& who, const Episode& episode, const Refused& it) {
  const std::uint64_t count = sum(episode, &Refused::requests);
  const Text reason = it.why.empty() ? phrase(".") : phrase(": {}.", {plain(it.why)});
  Text text = phrase("{} rejected {} in {}",
                     {who,
                      plain(count_text(count, "request", "requests")),
                      plain(duration_text(between(episode.from, *episode.to)))});
  text.insert(text.end(), reason.begin(), reason.end());
  return text;
}

// Deletions still go through, so that somebody can make room.
Text full(const Episode& episode) {
  return episode.to ? phrase("The database was full. New data was rejected for {}.",
                             {plain(duration_text(between(episode.from, *episode.to)))})
                    : phrase("The database was full. From then on, new data was rejected.");
}

Text clock_set(const Part& who, const ClockSet& it) {
  const std::int64_t by_us = it.by_us < 0 ? -it.by_us : it.by_us;
  return it.likely_zone
             ? phrase("The clock of {} is off by {}.", {who, plain(duration_text(by_us))})
             : phrase("The clock of {} jumped by {}.", {who, plain(duration_text(by_us))});
}

Text succeeded(const Succeeded& it, const std::string& proof) {
  const Part who = proved(it.leader, {proof});
  return it.leader == it.before ? phrase("{} was elected again.", {who})
                                : phrase("{} took over from {}.", {who, plain(it.before)});
}

Text missing(const Part& who, const Episode& episode) {
  const std::uint64_t count = sum(episode, &Missing::events);
  return phrase("{} of {} {} missing. Its activity in that period is unknown.",
                {plain(capital(count_text(count, "event", "events"))),
                 who,
                 plain(count == 1 ? "is" : "are")});
}

struct Note {
  std::string kind;
  Level level = Level::warn;
  Text head;
  Text cause;
};

Note note_of(const Episode& episode) {
  const Sign& sign = episode.moments.front().sign;
  const Part who = proved(sign.member, {sign.proof});
  if (std::holds_alternative<ThrownAway>(sign.body)) {
    return {
        "entries-truncated", Level::warn, thrown_away(who, sum(episode, &ThrownAway::count)), {}};
  }
  if (const auto* copy = std::get_if<CaughtUp>(&sign.body)) {
    return {"far-behind", Level::warn, caught_up(who, *copy), {}};
  }
  if (const auto* no = std::get_if<Refused>(&sign.body)) {
    return {"writes-rejected", Level::warn, refused(who, episode, *no), {}};
  }
  if (const auto* clock = std::get_if<ClockSet>(&sign.body)) {
    return {"clock-jump",
            Level::warn,
            clock_set(who, *clock),
            clock->likely_zone ? phrase("Likely a different time zone.") : Text{}};
  }
  if (const auto* change = std::get_if<Succeeded>(&sign.body)) {
    return {"leader-lost",
            Level::warn,
            succeeded(*change, sign.proof),
            phrase("The cause and the time without a leader are unknown: the other nodes' logs are "
                   "missing.")};
  }
  if (std::holds_alternative<Full>(sign.body)) {
    return {"database-full",
            Level::bad,
            full(episode),
            phrase("{} reached its storage quota and {}.",
                   {plain(episode.members.front()), proved("raised the alarm", {sign.proof})})};
  }
  if (const auto* rule = std::get_if<RuleBroken>(&sign.body)) {
    return {"invariant-violated",
            Level::bad,
            phrase("{}. This must never happen.", {proved(capital(rule->text), {sign.proof})}),
            {}};
  }
  return {"events-missing", Level::warn, missing(who, episode), {}};
}

}  // namespace

Row row_of(const Moment& moment, Mark mark, Text text) {
  return {.at = moment.sign.when,
          .mark = mark,
          .member = moment.sign.member,
          .text = std::move(text),
          .why = {},
          .votes = {},
          .states = moment.states,
          .until_next = {}};
}

Incident tell_beginning(const Episode& episode, const Telling& how) {
  const Sign* founded = founder(episode);
  const Reigned& leader = *episode.after;
  const bool fresh = std::any_of(episode.moments.begin(), episode.moments.end(), [](auto& it) {
    const auto* started = std::get_if<Started>(&it.sign.body);
    return started != nullptr && !started->had_data;
  });
  // Logs that begin late tell of a later election as well.
  const bool is_later = how.cluster.is_inferred() && founded == nullptr && !fresh;
  Incident incident = begun(episode,
                            founded != nullptr ? "cluster-bootstrapped"
                            : is_later         ? "leader-elected"
                                               : "first-election",
                            Level::ok);
  if (is_later) {
    incident.head = elected_later(episode);
    incident.cause = phrase("These logs do not cover earlier events.");
    incident.cost_known = false;
  } else if (founded != nullptr) {
    incident.head =
        phrase("{} bootstrapped the cluster.", {proved(founded->member, {founded->proof})});
    add_sentence(incident.head, joined(episode, *founded));
  } else {
    incident.head = phrase(fresh ? "{} won the first election." : "{} was elected.",
                           {proved(leader.leader, {leader.proof})});
  }
  if (founded == nullptr && (fresh || !is_later)) {
    incident.from = leader.since;
  }
  incident.leader = leader.leader;
  incident.term = leader.term;
  incident.before = padded(episode.states, how);
  add_crown(episode, incident, how);
  add_joins(episode, incident, how);
  shorten(incident.rows, how.rows_max);
  return incident;
}

Incident tell_members(const Episode& episode, const Telling& how) {
  const auto& first = std::get<MembersChanged>(episode.moments.back().sign.body);
  const bool removed = !first.removed.empty();
  const bool promoted = first.added.empty() && !removed && episode.moments.size() == 1;
  Incident incident = begun(episode,
                            removed    ? "member-removed"
                            : promoted ? "member-promoted"
                                       : "member-added",
                            Level::ok);
  incident.head = phrase(removed    ? "{} {} removed on request."
                         : promoted ? "{} {} promoted to voter."
                                    : "{} joined.",
                         {proved(list_text(episode.members), {episode.id}),
                          plain(episode.members.size() > 1 ? "were" : "was")});
  if (episode.before) {
    incident.leader = episode.before->leader;
    incident.term = episode.before->term;
  }
  incident.before = padded(episode.states, how);
  add_joins(episode, incident, how);
  shorten(incident.rows, how.rows_max);
  return incident;
}

Incident tell_note(const Episode& episode, const Telling& how) {
  Note note = note_of(episode);
  Incident incident = begun(episode, std::move(note.kind), note.level);
  incident.head = std::move(note.head);
  incident.likely = !note.cause.empty() && incident.kind == "clock-jump";
  incident.cause = std::move(note.cause);
  incident.before = padded(episode.states, how);
  Row row = row_of(episode.moments.front(), Mark::note, incident.head);
  row.states = padded(row.states, how);
  incident.rows.push_back(std::move(row));
  if (const auto* change = std::get_if<Succeeded>(&episode.moments.front().sign.body)) {
    incident.leader = change->leader;
    incident.cost_known = false;
  }
  if (incident.kind == "database-full") {
    const std::int64_t until_us = episode.to ? episode.to->from_us : how.now_us;
    incident.no_writes_us = until_us - episode.from.from_us;
  } else if (note.level == Level::bad) {
    incident.to.reset();  // it stays what it is
  }
  return incident;
}

}  // namespace graftd::viz::story
