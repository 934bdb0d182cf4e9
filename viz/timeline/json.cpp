#include "viz/timeline/json.hpp"

#include "viz/json_value.hpp"

#include <boost/json/serialize.hpp>

#include <array>

namespace graftd::viz::story {

namespace {

namespace json = boost::json;

constexpr std::array<std::string_view, 3> level_names = {"ok", "warn", "bad"};
constexpr std::array<std::string_view, 7> state_names = {
    "down", "follower", "learner", "candidate", "leader", "unknown", "absent"};
constexpr std::array<std::string_view, 8> mark_names = {
    "stop", "cut", "ask", "elected", "back", "slow", "write", "note"};

template <class Names, class Choice>
std::string_view name_in(const Names& names, Choice choice) {
  return names.at(static_cast<std::size_t>(choice));
}

void set_if_true(json::object& object, std::string_view key, bool flag) {
  if (flag) {
    object[key] = true;
  }
}

json::value part_json(const Part& part) {
  if (part.proof.empty() && part.term == 0 && !part.strong) {
    return string_value(part.text);
  }
  json::object object{{"t", string_value(part.text)}};
  if (!part.proof.empty()) {
    object["ids"] = to_json_array(part.proof, string_value);
  }
  if (part.term != 0) {
    object["term"] = part.term;
  }
  set_if_true(object, "strong", part.strong);
  return object;
}

json::array text_json(const Text& text) { return to_json_array(text, part_json); }

void set_unless_empty(json::object& object, std::string_view key, const Text& text) {
  if (!text.empty()) {
    object[key] = text_json(text);
  }
}

json::object member_state_json(const MemberState& state) {
  json::object object{{"role", name_in(state_names, state.is)}, {"term", state.term}};
  set_if_true(object, "partitioned", state.cut_off);
  set_if_true(object, "paused", state.stands_still);
  return object;
}

json::object row_json(const Row& row) {
  json::object object{{"at", row.at.from_us},
                      {"to", row.at.to_us},
                      {"icon", name_in(mark_names, row.mark)},
                      {"member", string_value(row.member)}};
  set_unless_empty(object, "text", row.text);
  set_unless_empty(object, "why", row.why);
  set_if_true(object, "likely", row.likely);
  if (!row.votes.empty()) {
    object["votes"] = to_json_array(row.votes, [](const auto& vote) {
      return json::array{string_value(vote.first), vote.second};
    });
  }
  object["states"] = to_json_array(row.states, member_state_json);
  set_unless_empty(object, "until_next", row.until_next);
  set_if_true(object, "writes_unavailable", row.unserved);
  return object;
}

json::object incident_json(const Incident& incident) {
  json::object object{{"id", string_value(incident.id)},
                      {"from", incident.from.from_us},
                      {"to", incident.to ? json::value(incident.to->to_us) : json::value()},
                      {"kind", string_value(incident.kind)},
                      {"level", name_of(incident.level)}};
  set_unless_empty(object, "title", incident.head);
  set_unless_empty(object, "impact", incident.cost);
  set_unless_empty(object, "cause", incident.cause);
  set_if_true(object, "likely", incident.likely);
  object["members"] = to_json_array(incident.members, string_value);
  object["leader"] = string_or_null(incident.leader);
  object["term"] = incident.term;
  if (incident.no_writes_us) {
    object["no_writes_ms"] = *incident.no_writes_us / 1000;
  }
  object["before"] = to_json_array(incident.before, member_state_json);
  object["steps"] = to_json_array(incident.rows, row_json);
  return object;
}

json::object now_json(const Now& now) {
  json::object object{{"at", now.at_us},
                      {"level", name_of(now.level)},
                      {"title", to_json_array(now.head, text_json)}};
  set_unless_empty(object, "facts", now.facts);
  object["states"] = to_json_array(now.states, member_state_json);
  return object;
}

json::object leadership_json(const Reign& period) {
  return {{"from", period.from_us},
          {"to", period.to_us},
          {"leader", string_or_null(period.leader)},
          {"term", period.term}};
}

json::object healthy_period_json(const Quiet& period) {
  json::object object{{"from", period.from_us}, {"to", period.to_us}};
  set_unless_empty(object, "text", period.text);
  return object;
}

}  // namespace

std::string_view name_of(Level level) { return name_in(level_names, level); }

json::object to_json_object(const Story& story) {
  return {{"members", to_json_array(story.members, string_value)},
          {"now", now_json(story.now)},
          {"leaders", to_json_array(story.reign, leadership_json)},
          {"incidents", to_json_array(story.incidents, incident_json)},
          {"healthy_periods", to_json_array(story.quiet, healthy_period_json)}};
}

std::string to_json(const Incident& incident) { return json::serialize(incident_json(incident)); }

std::string to_json(const Story& story) { return json::serialize(to_json_object(story)); }

}  // namespace graftd::viz::story
