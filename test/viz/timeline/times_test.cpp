// Tests the start times and durations in incidents, and which incident an observation belongs to.
#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

namespace graftd::viz::timeline {

TEST_CASE("A leader's pause lasts from the loss of contact until its next event") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  cluster.advance_to(18'000, {"node1", "node2"});
  cluster.observe(9'900, "node1", 2, Following{});
  cluster.campaign(10'398, "node1", 3).elect(10'400, "node1", 3, {"node2"});
  cluster.observe(18'900, "node0", 3, Following{"node1"});
  CHECK(cluster.last_incident_text().find(
            "node0 was paused for 9.0 s. node1 took over after 500 ms.") != std::string::npos);
}

TEST_CASE("The start of a follower's pause is known to within one second") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  cluster.advance_to(12'000, {"node0", "node1"}).report_lost(12'000, "node2");
  cluster.observe(12'700, "node2", 2, Alive{}).observe(12'701, "node2", 2, Following{"node0"});
  cluster.advance_to(20'000);
  CHECK(cluster.last_incident_text().find(
            "node2 was paused for 2.7 s to 3.7 s. node0 remained the leader.") !=
        std::string::npos);
}

TEST_CASE("A log truncation belongs to only one incident") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  const auto isolate = [&](std::int64_t at_ms, const std::string& id, bool active) {
    cluster.observe(
        at_ms,
        "",
        0,
        Fault{.active = active, .id = id, .kind = "isolate", .detail = {}, .members = {"node2"}});
  };
  isolate(10'000, "f1", true);
  isolate(11'000, "f1", false);
  isolate(13'000, "f2", true);
  isolate(15'000, "f2", false);
  cluster.observe(15'100, "node2", 2, LogTruncated{.first_index = 7, .count = 1});
  cluster.advance_to(20'000);
  const Timeline timeline = cluster.builder.build_final();
  REQUIRE(timeline.incidents.size() == 3);  // including the first election
  CHECK(to_text(timeline.incidents.at(0).impact).find("truncated") != std::string::npos);
  CHECK(to_text(timeline.incidents.at(1).impact).find("truncated") == std::string::npos);
}

TEST_CASE("Write downtime begins when the quorum is lost, before the leader steps down") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  for (const char* peer : {"node1", "node2"}) {
    cluster.lose_connection(10'000, "node0", peer);
  }
  cluster.observe(
      10'970, "node0", 2, role_change(Role::follower, RoleChanged::Reason::quorum_lost));
  cluster.advance_to(14'000, {"node0"});
  const Incident incident = cluster.build_live(14'000).incidents.front();
  CHECK(to_text(incident.title) == "Two of three nodes are down.");
  CHECK(to_text(incident.impact) == "Writes have been unavailable for 4.0 s.");
}

TEST_CASE("A join is detected even if it is the first configuration observed") {
  ObservationBuilder cluster;
  cluster.observe(0, "node0", 2, Following{"node0"}).observe(0, "node1", 2, Following{"node0"});
  const std::vector<std::string> two = {"node0", "node1"};
  MembershipChanged addition;
  addition.members = {"node2", "node0", "node1"};
  addition.voters = two;
  addition.index = 9;
  addition.is_add = true;
  cluster.advance_to(5'000, two)
      .observe(5'000, "node0", 2, addition)
      .observe(5'001, "node1", 2, addition);
  CHECK(to_text(cluster.build_live(5'100).incidents.front().title) == "node2 joined.");
}

}  // namespace graftd::viz::timeline
