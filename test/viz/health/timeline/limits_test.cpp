#include "test/viz/health/timeline/scripted_cluster.hpp"
#include "viz/health/timeline/build.hpp"

#include <doctest/doctest.h>

#include <random>
#include <set>

// Tests that the timeline stays consistent and within its limits, whatever the input.

namespace graftd::viz::timeline {
namespace {

using test::ScriptedCluster;

void emit_random_event(ScriptedCluster& cluster, std::mt19937& random, unsigned node_count) {
  const auto pick = [&](std::initializer_list<const char*> words) {
    return words.begin()[random() % words.size()];
  };
  const std::string node = fmt::format("node{}", random() % node_count);
  const std::string other = fmt::format("node{}", random() % node_count);
  const std::string fault = fmt::format("f{}", random() % 9);
  const std::uint64_t term = random() % 500;
  const std::function<void()> actions[] = {
      [&] { cluster.start(node, {other}); },
      [&] { cluster.restart(node); },
      [&] { cluster.stop(node, pick({"asked", "reload", "error"})); },
      [&] { cluster.follow(node, other, term); },
      [&] { cluster.elect(node, term, {other}, pick({"timeout", "transfer"})); },
      [&] {
        cluster.become(node, "follower", term, pick({"quorum-lost", "disk-full", "removed"}));
      },
      [&] { cluster.configure(node, term, {node, other}); },
      [&] { cluster.inject(fault, pick({"kill", "pause", "isolate", "delay"}), node); },
      [&] { cluster.heal(fault); },
      [&] { cluster.emit(node, "log.truncate", R"("from":1,"old_last":4)"); },
      [&] { cluster.emit(node, "node.stall", R"("us":9000000)"); },
      [&] { cluster.emit(node, "transfer"); },
      [&] { cluster.report_peer({.id = node, .lost = term % 2 == 0}); },
      [&] { cluster.cluster_id = pick({"01RUN", "01RUN", "01RUN", "02RUN"}); },
  };
  actions[random() % std::size(actions)]();
}

void check_consistency(const Timeline& timeline) {
  CHECK(timeline.members.size() <= members_max);
  CHECK(timeline.incidents.size() <= incidents_max);
  CHECK(timeline.moments.size() <= eventlog::HealthTracker::moments_max);
  CHECK(timeline.now.states.size() == timeline.members.size());
  CHECK(std::ranges::adjacent_find(timeline.moments, std::greater_equal(), [](const auto& moment) {
          return moment->mark.at_us;
        }) == timeline.moments.end());
  std::set<std::string> ids;
  for (const Incident& incident : timeline.incidents) {
    INFO(to_json(incident));
    REQUIRE(ids.insert(incident.id).second);
    REQUIRE(incident.from_us <= incident.to_us.value_or(never_us));
    REQUIRE(incident.steps.size() <= steps_max);
    REQUIRE(incident.states_before.size() == timeline.members.size());
    REQUIRE_FALSE(to_text(incident.title).empty());
    for (const Step& step : incident.steps) {
      REQUIRE(step.states.size() == timeline.members.size());
    }
  }
  CHECK(test::parse(to_json(timeline)).is_object());
}

}  // namespace

TEST_CASE("random and late events yield a consistent timeline within the limits") {
  for (unsigned seed = 0; seed < 8; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    ScriptedCluster cluster;
    if (seed % 2 == 0) {
      cluster.start_reports();
    }
    std::int64_t ms = 15'000;
    for (int i = 0; i < 4000; ++i) {
      ms += static_cast<std::int64_t>(random() % (random() % 2 == 0 ? 20 : 1000));
      cluster.at(ms - static_cast<std::int64_t>(random() % 20 == 0 ? random() % 15'000 : 0));
      emit_random_event(cluster, random, seed < 4 ? 4 : 30);
    }
    check_consistency(cluster.at(ms).timeline());
    check_consistency(cluster.log.timeline(cluster.us(ms), 5));
    cluster.log.finish_replay();
    check_consistency(cluster.timeline());
  }
}

TEST_CASE("the newest incidents are the same whether or not the older records are read") {
  ScriptedCluster cluster = ScriptedCluster::of({"node0", "node3", "node2", "node1", "node4"});
  cluster.inject("k", "kill", "node3");
  std::int64_t ms = 10'000;
  for (std::uint64_t term = 3; term < 90; ++term) {
    const std::string leader = fmt::format("node{}", term % 2);
    const std::string former = fmt::format("node{}", term == 3 ? 0 : 1 - term % 2);
    cluster.at(ms += 5000);
    if (term % 7 == 0) {
      cluster.inject("p", "pause", former).at(ms + 600).elect(leader, term, {"node2", "node4"});
      cluster.heal("p").become(former, "follower", term, "message");
    } else {
      cluster.become(former, "follower", term, "message");
      cluster.at(ms + 5).elect(leader, term, {former, "node2", "node4"});
    }
  }
  const Timeline whole = cluster.timeline();
  for (const std::size_t count : {0U, 1U, 20U}) {
    CAPTURE(count);
    Timeline expected = whole;
    expected.keep_newest(count);
    CHECK(to_json(cluster.log.timeline(whole.now.at_us, count)) == to_json(expected));
  }
}

TEST_CASE("counts of lost events cannot overflow") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  for (int i = 0; i < 2; ++i) {
    cluster.emit("node1", "trace.gap", R"("from":1,"to":9223372036854775808)");
  }
  CHECK_FALSE(to_text(cluster.timeline().incidents.front().title).empty());
}

TEST_CASE("the middle steps of a long incident are replaced by their count") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  cluster.inject("k", "kill", "node0");
  for (std::uint64_t term = 3; term < 60; ++term) {
    cluster.at(10'000 + static_cast<std::int64_t>(term)).become("node1", "candidate", term);
  }
  const Incident incident =
      cluster.at(11'000).elect("node1", 60, {"node2"}).timeline().incidents[0];
  REQUIRE(incident.steps.size() == steps_max);
  CHECK(to_text(incident.steps[steps_max / 2].text) == "21 more steps are omitted.");
  CHECK(incident.steps.back().icon == Icon::elected);
}

}  // namespace graftd::viz::timeline
