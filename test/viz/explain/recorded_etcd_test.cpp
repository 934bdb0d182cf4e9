// Compares the timelines of recorded etcd clusters with the faults that were actually injected, as
// listed in each recording's truth.json.
#include "test/viz/explain/fixture.hpp"
#include "test/viz/fixture.hpp"
#include "viz/timeline/timeline.hpp"

#include <boost/json.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd;
using namespace graftd::test;

namespace {

namespace json = boost::json;

constexpr std::int64_t tolerance_us = 1'000'000;

std::string string_field(const json::object& object, const char* name) {
  const json::value* value = object.if_contains(name);
  return value == nullptr ? "" : std::string(value->as_string());
}

std::int64_t time_field_us(const json::object& object, const char* name) {
  return object.at(name).to_number<std::int64_t>() * 1000;
}

bool contains_name(const std::vector<std::string>& names, const std::string& name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

bool is_bootstrap(const viz::timeline::Incident& incident) {
  return incident.kind == "first-election" || incident.kind == "cluster-bootstrapped";
}

// An action in truth.json, and the incident kinds that are acceptable for it.
struct Action {
  std::string description;
  std::vector<std::string> kinds;
};

const std::vector<Action>& known_actions() {
  static const std::vector<Action> all = {
      {"killed with SIGKILL", {"leader-stopped", "follower-unavailable", "quorum-lost"}},
      {"stopped with SIGSTOP", {"leader-paused"}},
      {"asked to add as a member", {"member-added"}},
      {"asked to remove as a member", {"member-removed"}},
      {"asked to hand over leadership", {"leader-transferred"}},
      {"each fdatasync made to take 1.6 s longer", {"leader-disk-slow"}}};
  return all;
}

const Action* find_action(const json::object& performed) {
  const auto found =
      std::find_if(known_actions().begin(), known_actions().end(), [&](const Action& action) {
        return action.description == string_field(performed, "what");
      });
  return found == known_actions().end() ? nullptr : &*found;
}

// Returns the incident whose kind, member and start time match the `performed` action, or null.
const viz::timeline::Incident* find_incident(const viz::timeline::Timeline& timeline,
                                             const json::object& performed,
                                             const Action& action) {
  const auto found = std::find_if(
      timeline.incidents.begin(),
      timeline.incidents.end(),
      [&](const viz::timeline::Incident& incident) {
        return contains_name(action.kinds, incident.kind) &&
               contains_name(incident.members, string_field(performed, "node")) &&
               std::abs(incident.from.from_us - time_field_us(performed, "at_ms")) <= tolerance_us;
      });
  return found == timeline.incidents.end() ? nullptr : &*found;
}

// Returns true if an incident has a recovery step for the member and time of the `performed`
// restart.
bool reports_recovery(const viz::timeline::Timeline& timeline, const json::object& performed) {
  return std::any_of(
      timeline.incidents.begin(),
      timeline.incidents.end(),
      [&](const viz::timeline::Incident& incident) {
        return std::any_of(
            incident.steps.begin(), incident.steps.end(), [&](const viz::timeline::Step& step) {
              return step.icon == viz::timeline::Icon::recovered &&
                     step.member == string_field(performed, "node") &&
                     std::abs(step.at.from_us - time_field_us(performed, "at_ms")) <= tolerance_us;
            });
      });
}

// Checks that every action has its incident, and that there are no others apart from the bootstrap.
void check_actions(const viz::timeline::Timeline& timeline, const json::object& truth) {
  std::size_t expected = 0;
  for (const json::value& value : truth.at("done").as_array()) {
    const json::object& performed = value.as_object();
    CAPTURE(json::serialize(value));
    if (const Action* action = find_action(performed)) {
      ++expected;
      CHECK(find_incident(timeline, performed, *action) != nullptr);
    } else if (string_field(performed, "what") == "started again") {
      CHECK(reports_recovery(timeline, performed));
    }
  }
  const auto reported = std::count_if(timeline.incidents.begin(),
                                      timeline.incidents.end(),
                                      [](auto& incident) { return !is_bootstrap(incident); });
  CHECK(static_cast<std::size_t>(reported) == expected);
}

// Checks that every leader after the first appears in an incident with the correct term.
void check_leaders(const viz::timeline::Timeline& timeline, const json::object& truth) {
  const json::array& leaders = truth.at("leaders").as_array();
  for (std::size_t i = 1; i < leaders.size(); ++i) {
    const json::object& leader = leaders[i].as_object();
    CHECK(std::any_of(timeline.incidents.begin(),
                      timeline.incidents.end(),
                      [&](const viz::timeline::Incident& incident) {
                        return incident.leader == string_field(leader, "leader") &&
                               incident.term == leader.at("term").to_number<std::uint64_t>();
                      }));
  }
}

// Compares the reported write downtime with the measured one. The tolerances reflect the
// measurement, which attempted a small write every 100 ms with a timeout of 500 ms.
void check_impact(const viz::timeline::Timeline& timeline, const json::object& truth) {
  std::int64_t measured_ms = 0;
  for (const json::value& gap : truth.at("no_write_succeeded").as_array()) {
    measured_ms += gap.at("ms").to_number<std::int64_t>();
  }
  std::int64_t reported_ms = 0;
  for (const viz::timeline::Incident& incident : timeline.incidents) {
    reported_ms += incident.no_writes_us.value_or(0) / 1000;
  }
  CHECK(reported_ms <= measured_ms + 500);
  CHECK(reported_ms >= measured_ms - 600);
}

}  // namespace

TEST_CASE("explain reports exactly the faults that were injected into real etcd clusters") {
  for (const std::string& run : recorded_runs()) {
    CAPTURE(run);
    const json::value truth = parse(read_fixture("etcd-logs/" + run + "/truth.json"));
    const Analysis analysis = analyze_logs(recorded_logs(run));
    std::string incidents_text;
    for (const viz::timeline::Incident& incident : analysis.timeline.incidents) {
      incidents_text += incident.kind + ": " + viz::timeline::to_text(incident);
    }
    CAPTURE(incidents_text);
    CHECK(analysis.stats.unparsed == 0);
    CHECK(analysis.violations == 0);
    CHECK(analysis.members_without_logs.empty());
    check_actions(analysis.timeline, truth.as_object());
    check_leaders(analysis.timeline, truth.as_object());
    check_impact(analysis.timeline, truth.as_object());
  }
}
