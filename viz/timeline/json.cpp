#include "viz/timeline/json.hpp"

#include "viz/json_value.hpp"

#include <boost/json/serialize.hpp>

#include <array>

namespace graftd::viz::timeline {

namespace {

namespace json = boost::json;

constexpr std::array<std::string_view, 8> role_names = {
    "down", "follower", "learner", "candidate", "leader", "unknown", "absent", "unreachable"};
constexpr std::array<std::string_view, 8> icon_names = {
    "stop", "cut", "ask", "elected", "back", "slow", "write", "note"};

template <class Names, class Enum>
std::string_view enum_name(const Names& names, Enum value) {
  return names.at(static_cast<std::size_t>(value));
}

void set_if_true(json::object& object, std::string_view key, bool flag) {
  if (flag) {
    object[key] = true;
  }
}

json::value span_json(const TextSpan& span) {
  if (span.evidence.empty() && span.term == 0 && !span.strong) {
    return string_value(span.text);
  }
  json::object object{{"t", string_value(span.text)}};
  if (!span.evidence.empty()) {
    object["ids"] = to_json_array(span.evidence, string_value);
  }
  if (span.term != 0) {
    object["term"] = span.term;
  }
  set_if_true(object, "strong", span.strong);
  return object;
}

json::array text_json(const Text& text) { return to_json_array(text, span_json); }

void set_unless_empty(json::object& object, std::string_view key, const Text& text) {
  if (!text.empty()) {
    object[key] = text_json(text);
  }
}

json::object member_state_json(const MemberState& state) {
  json::object object{{"role", enum_name(role_names, state.role)}, {"term", state.term}};
  set_if_true(object, "partitioned", state.partitioned);
  set_if_true(object, "paused", state.paused);
  return object;
}

json::object step_json(const Step& step) {
  json::object object{{"at", step.at.from_us},
                      {"to", step.at.to_us},
                      {"icon", enum_name(icon_names, step.icon)},
                      {"member", string_value(step.member)}};
  set_unless_empty(object, "text", step.text);
  set_unless_empty(object, "why", step.reason);
  set_if_true(object, "likely", step.likely);
  if (!step.votes.empty()) {
    object["votes"] = to_json_array(step.votes, [](const auto& vote) {
      return json::array{string_value(vote.first), vote.second};
    });
  }
  object["states"] = to_json_array(step.states, member_state_json);
  set_unless_empty(object, "until_next", step.until_next);
  set_if_true(object, "writes_unavailable", step.writes_unavailable);
  return object;
}

json::object incident_json(const Incident& incident) {
  json::object object{{"type", "incident"},
                      {"id", string_value(incident.id)},
                      {"from", incident.from.from_us},
                      {"to", incident.to ? json::value(incident.to->to_us) : json::value()},
                      {"kind", string_value(incident.kind)},
                      {"level", name_of(incident.level)}};
  set_unless_empty(object, "title", incident.title);
  set_unless_empty(object, "impact", incident.impact);
  if (incident.cause) {
    object["cause"] = diagnosis::name_of(*incident.cause);
  }
  set_unless_empty(object, "explanation", incident.explanation);
  set_if_true(object, "likely", incident.likely);
  object["members"] = to_json_array(incident.members, string_value);
  object["leader"] = string_or_null(incident.leader);
  object["term"] = incident.term;
  if (incident.no_writes_us) {
    object["no_writes_ms"] = *incident.no_writes_us / 1000;
  }
  object["before"] = to_json_array(incident.states_before, member_state_json);
  object["steps"] = to_json_array(incident.steps, step_json);
  return object;
}

json::object health_json(const Health& health) {
  json::object object{{"at", health.at_us},
                      {"level", name_of(health.level)},
                      {"title", to_json_array(health.title, text_json)}};
  if (health.writes) {
    object["writes"] = name_of(*health.writes);
  }
  set_unless_empty(object, "facts", health.details);
  object["states"] = to_json_array(health.states, member_state_json);
  return object;
}

json::object leadership_json(const LeadershipPeriod& period) {
  return {{"from", period.from_us},
          {"to", period.to_us},
          {"leader", string_or_null(period.leader)},
          {"term", period.term}};
}

json::object healthy_period_json(const HealthyPeriod& period) {
  json::object object{{"from", period.from_us}, {"to", period.to_us}};
  set_unless_empty(object, "text", period.text);
  return object;
}

}  // namespace

json::object to_json_object(const Timeline& timeline) {
  return {{"members", to_json_array(timeline.members, string_value)},
          {"now", health_json(timeline.now)},
          {"findings", to_json_array(timeline.findings, diagnosis::to_json_object)},
          {"leaders", to_json_array(timeline.leaders, leadership_json)},
          {"incidents", to_json_array(timeline.incidents, incident_json)},
          {"healthy_periods", to_json_array(timeline.healthy_periods, healthy_period_json)}};
}

std::string to_json(const Incident& incident) { return json::serialize(incident_json(incident)); }

std::string to_json(const Timeline& timeline) { return json::serialize(to_json_object(timeline)); }

}  // namespace graftd::viz::timeline
