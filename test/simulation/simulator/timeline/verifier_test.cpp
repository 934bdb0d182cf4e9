#include "test/simulation/simulator/timeline/timeline_run.hpp"

#include <doctest/doctest.h>

// Tests that verify_timeline() accepts a true timeline and detects each kind of false claim.

namespace graftd::sim {

TEST_CASE("each falsification of a true timeline is detected") {
  using viz::timeline::Incident;
  using viz::timeline::Timeline;
  TimelinePlan plan = random_timeline_plan(1, std::chrono::seconds(60));
  plan.plan.fault_weights = {};
  plan.plan.fault_weights[static_cast<std::size_t>(FaultKind::crash)] = 1;
  plan.plan.fault_interval_min = plan.plan.fault_interval_max = std::chrono::seconds(11);
  const TimelineRun run = run_timeline(plan);
  TimelineStats stats;
  REQUIRE(run.errors.empty());
  REQUIRE(verify_timeline(run.timeline, run.truth, stats).empty());

  const std::pair<const char*, void (*)(Timeline&, Incident&)> falsifications[] = {
      {"the leaders were", [](auto& all, auto&) { all.leaders.pop_back(); }},
      {"0 steps show", [](auto&, auto& kill) { kill.steps.clear(); }},
      {"did not lead that term", [](auto&, auto& kill) { kill.term += 100; }},
      {"previous leader",
       [](auto& all, auto& kill) {
         kill.members[0] = all.members[kill.members[0] == all.members[0] ? 1 : 0];
       }},
      {"has no incident", [](auto&, auto& kill) { kill.id = "other"; }},
      {"second incident", [](auto& all, auto& kill) { all.incidents.push_back(Incident(kill)); }},
      {"cause is false",
       [](auto&, auto& kill) { kill.cause = viz::diagnosis::CauseCode::slow_disk; }},
      {"kind is false", [](auto&, auto& kill) { kill.kind = "leader-shutdown"; }},
      {"ends before its fault", [](auto&, auto& kill) { kill.to_us = kill.from_us; }},
      {"ends late", [](auto&, auto& kill) { *kill.to_us += 5'000'000; }},
      {"never ends", [](auto&, auto& kill) { kill.to_us.reset(); }},
      {"a write succeeded", [](auto&, auto& kill) { kill.outage.value().from_us -= 200'000; }},
      {"the state of",
       [](auto&, auto& kill) {
         kill.steps[0].states[0].standing = viz::timeline::Standing::paused;
       }},
      {"is said to be down",
       [](auto& all, auto& kill) {
         all.moments.resize(moment_index_at(all.moments, kill.from_us) + 1);
       }},
  };
  for (const auto& [text, falsify] : falsifications) {
    const std::string message = text;
    INFO(message);
    Timeline timeline = run.timeline;
    const auto kill = std::ranges::find(timeline.incidents, "leader-stopped", &Incident::kind);
    REQUIRE(kill != timeline.incidents.end());
    falsify(timeline, *kill);
    std::string errors;
    for (const std::string& error : verify_timeline(timeline, run.truth, stats)) {
      errors += error;
    }
    CHECK(errors.find(message) != std::string::npos);
  }
}

}  // namespace graftd::sim
