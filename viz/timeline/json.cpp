#include "core/json_writer.hpp"
#include "viz/timeline/timeline.hpp"

#include <array>

namespace graftd::viz::story {

namespace {

constexpr std::array<std::string_view, 3> level_names = {"ok", "warn", "bad"};
constexpr std::array<std::string_view, 7> state_names = {
    "down", "follower", "learner", "candidate", "leader", "unknown", "absent"};
constexpr std::array<std::string_view, 8> mark_names = {
    "stop", "cut", "ask", "elected", "back", "slow", "write", "note"};

template <class Names, class Choice>
std::string_view name_in(const Names& names, Choice choice) {
  return names.at(static_cast<std::size_t>(choice));
}

void append_time(std::string& out, std::string_view name, std::int64_t value) {
  out += ",\"" + std::string(name) + "\":";
  append_number(out, value);
}

void append_if(std::string& out, std::string_view name, bool holds) {
  out += holds ? ",\"" + std::string(name) + "\":true" : "";
}

void append_names(std::string& out, const std::vector<std::string>& names) {
  out += '[';
  append_list(out, names, [&](const std::string& name) { append_json_string(out, name); });
  out += ']';
}

void append_part(std::string& out, const Part& part) {
  if (part.proof.empty() && part.term == 0 && !part.strong) {
    append_json_string(out, part.text);
    return;
  }
  out += "{\"t\":";
  append_json_string(out, part.text);
  if (!part.proof.empty()) {
    out += ",\"ids\":";
    append_names(out, part.proof);
  }
  if (part.term != 0) {
    append_field(out, "term", part.term);
  }
  append_if(out, "strong", part.strong);
  out += '}';
}

void append_text(std::string& out, const Text& text) {
  out += '[';
  append_list(out, text, [&](const Part& part) { append_part(out, part); });
  out += ']';
}

void append_text(std::string& out, std::string_view name, const Text& text) {
  if (!text.empty()) {
    out += ",\"" + std::string(name) + "\":";
    append_text(out, text);
  }
}

void append_states(std::string& out, std::string_view name, const States& states) {
  out += ",\"" + std::string(name) + "\":[";
  append_list(out, states, [&](const MemberState& state) {
    out += "{\"role\":";
    append_ascii(out, name_in(state_names, state.is));
    append_field(out, "term", state.term);
    append_if(out, "partitioned", state.cut_off);
    append_if(out, "paused", state.stands_still);
    out += '}';
  });
  out += ']';
}

void append_votes(std::string& out, const Row& row) {
  if (row.votes.empty()) {
    return;
  }
  out += ",\"votes\":[";
  append_list(out, row.votes, [&](const auto& vote) {
    out += '[';
    append_json_string(out, vote.first);
    out += vote.second ? ",true]" : ",false]";
  });
  out += ']';
}

void append_row(std::string& out, const Row& row) {
  out += "{\"at\":";
  append_number(out, row.at.from_us);
  append_time(out, "to", row.at.to_us);
  append_field(out, "icon", name_in(mark_names, row.mark));
  append_field(out, "member", row.member);
  append_text(out, "text", row.text);
  append_text(out, "why", row.why);
  append_if(out, "likely", row.likely);
  append_votes(out, row);
  append_states(out, "states", row.states);
  append_text(out, "until_next", row.until_next);
  append_if(out, "writes_unavailable", row.unserved);
  out += '}';
}

void append_leader(std::string& out, const std::string& leader) {
  if (leader.empty()) {
    out += ",\"leader\":null";
  } else {
    append_field(out, "leader", leader);
  }
}

void append_incident(std::string& out, const Incident& incident) {
  out += "{\"id\":";
  append_json_string(out, incident.id);
  append_time(out, "from", incident.from.from_us);
  if (incident.to) {
    append_time(out, "to", incident.to->to_us);
  } else {
    out += ",\"to\":null";
  }
  append_field(out, "kind", incident.kind);
  append_field(out, "level", name_of(incident.level));
  append_text(out, "title", incident.head);
  append_text(out, "impact", incident.cost);
  append_text(out, "cause", incident.cause);
  append_if(out, "likely", incident.likely);
  out += ",\"members\":";
  append_names(out, incident.members);
  append_leader(out, incident.leader);
  append_field(out, "term", incident.term);
  if (incident.no_writes_us) {
    append_time(out, "no_writes_ms", *incident.no_writes_us / 1000);
  }
  append_states(out, "before", incident.before);
  out += ",\"steps\":[";
  append_list(out, incident.rows, [&](const Row& row) { append_row(out, row); });
  out += "]}";
}

void append_now(std::string& out, const Now& now) {
  out += "{\"at\":";
  append_number(out, now.at_us);
  append_field(out, "level", name_of(now.level));
  out += ",\"title\":[";
  append_list(out, now.head, [&](const Text& sentence) { append_text(out, sentence); });
  out += ']';
  append_text(out, "facts", now.facts);
  append_states(out, "states", now.states);
  out += '}';
}

void append_span(std::string& out, std::int64_t from_us, std::int64_t to_us) {
  out += "{\"from\":";
  append_number(out, from_us);
  append_time(out, "to", to_us);
}

}  // namespace

std::string_view name_of(Level level) { return name_in(level_names, level); }

std::string to_json(const Incident& incident) {
  std::string out;
  append_incident(out, incident);
  return out;
}

std::string to_json(const Story& story) {
  std::string out = "{\"members\":";
  append_names(out, story.members);
  out += ",\"now\":";
  append_now(out, story.now);
  out += ",\"leaders\":[";
  append_list(out, story.reign, [&](const Reign& reign) {
    append_span(out, reign.from_us, reign.to_us);
    append_leader(out, reign.leader);
    append_field(out, "term", reign.term);
    out += '}';
  });
  out += "],\"incidents\":[";
  append_list(out, story.incidents, [&](const Incident& it) { append_incident(out, it); });
  out += "],\"healthy_periods\":[";
  append_list(out, story.quiet, [&](const Quiet& quiet) {
    append_span(out, quiet.from_us, quiet.to_us);
    append_text(out, "text", quiet.text);
    out += '}';
  });
  return out + "]}";
}

}  // namespace graftd::viz::story
