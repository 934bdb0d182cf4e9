#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

// Tests how the timeline determines the cause of a leader change.

namespace graftd::viz::timeline {

namespace {

// The followers lose contact with node0 at 10.0 s and elect node2 at 10.5 s. node0 steps down at
// 10.7 s.
void lose_leader_briefly(ObservationBuilder& cluster) {
  cluster.observe(10'000, "node1", 2, Following{}).observe(10'000, "node2", 2, Following{});
  cluster.campaign(10'498, "node2", 3).elect(10'500, "node2", 3, {"node1"});
  cluster.observe(
      10'700, "node0", 3, role_change(Role::follower, RoleChanged::Reason::higher_term));
  cluster.observe(10'701, "node0", 3, Following{"node2"});
}

// Returns the title of the latest leader or quorum-loss incident, or "" if there is none.
std::string leader_incident_title(const ObservationBuilder& cluster) {
  const Timeline timeline = cluster.builder.build_final();
  for (const Incident& incident : timeline.incidents) {
    if (incident.kind.starts_with("leader-") || incident.kind == "quorum-lost") {
      return to_text(incident.title);
    }
  }
  return "";
}

}  // namespace

TEST_CASE("A killed leader is still reported as stopped after it has restarted at once") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  for (const char* follower : {"node1", "node2"}) {
    cluster.lose_connection(10'100, follower, "node0", Connection::Loss::other);
  }
  cluster.campaign(10'198, "node2", 3).elect(10'200, "node2", 3, {"node1"});
  REQUIRE(cluster.build_live(10'300).incidents.front().kind == "leader-stopped");
  cluster.observe(10'400, "node0", 2, Started{.had_data = true, .voters = {}});
  cluster.observe(10'410, "node0", 3, Following{"node2"}).advance_to(14'000);
  CHECK(cluster.builder.build_final().incidents.front().kind == "leader-stopped");
}

TEST_CASE("A refused redial confirms a stop even if the election was faster") {
  const auto title_if_refused_at = [](std::int64_t refused_ms) {
    ObservationBuilder cluster;
    cluster.start_three_nodes().advance_to(10'000);
    for (const char* follower : {"node1", "node2"}) {
      cluster.lose_connection(10'100, follower, "node0", Connection::Loss::other);
    }
    cluster.campaign(10'118, "node2", 3).elect(10'120, "node2", 3, {"node1"});
    cluster.advance_to(refused_ms, {"node1", "node2"})
        .lose_connection(refused_ms, "node1", "node0");
    return leader_incident_title(cluster.advance_to(16'000, {"node1", "node2"}));
  };
  CHECK(title_if_refused_at(10'700) == "node0 stopped. node2 took over after 20 ms.");
  CHECK(title_if_refused_at(14'000) == "node0 stopped responding. node2 took over after 20 ms.");
}

TEST_CASE("A brief loss of a leader that logs little may be a pause or a partition") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  lose_leader_briefly(cluster);
  cluster.advance_to(14'000);
  const Incident incident = cluster.builder.build_final().incidents.front();
  CHECK(to_text(incident.title) == "node0 lost leadership. node2 took over after 500 ms.");
  CHECK(to_text(incident.explanation) ==
        "The cause is unknown. It may have been stalled or cut off. The system log (journalctl, "
        "dmesg) of node0 may show why.");
}

TEST_CASE("An exit or restart after the leader was replaced is not the cause of the change") {
  ObservationBuilder exited;
  exited.start_three_nodes().advance_to(10'000);
  lose_leader_briefly(exited);
  exited.observe(13'000, "node0", 3, Exited{.reason = Exited::Reason::requested, .error = {}});
  CHECK(leader_incident_title(exited).starts_with("node0 lost leadership."));

  ObservationBuilder killed;
  killed.start_three_nodes().advance_to(10'000);
  lose_leader_briefly(killed);
  killed.observe(12'000, "node0", 3, Started{.had_data = true, .voters = {}});
  CHECK(leader_incident_title(killed).starts_with("node0 lost leadership."));
}

TEST_CASE("A leadership transfer is attributed to a shutdown if the leader exits soon after") {
  const auto transfer_and_exit = [](std::int64_t exit_ms) {
    ObservationBuilder cluster;
    cluster.start_three_nodes().advance_to(10'000);
    cluster.observe(10'000, "node0", 2, LeadershipTransfer{.to = "node2"});
    cluster.observe(
        10'002, "node2", 3, role_change(Role::candidate, RoleChanged::Reason::transfer_requested));
    cluster.elect(10'005, "node2", 3, {"node0", "node1"});
    cluster.observe(exit_ms, "node0", 3, Exited{.reason = Exited::Reason::requested, .error = {}});
    return cluster;
  };
  CHECK(leader_incident_title(transfer_and_exit(10'020)) ==
        "node0 was shut down. node2 took over after 5 ms.");
  const Incident later = transfer_and_exit(10'900).builder.build_final().incidents.front();
  CHECK(later.likely);
  CHECK(leader_incident_title(transfer_and_exit(13'000)) ==
        "node0 transferred leadership to node2 on request.");
}

TEST_CASE("A campaign requested by the leader implies a leadership transfer") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.observe(
      10'002, "node2", 3, role_change(Role::candidate, RoleChanged::Reason::transfer_requested));
  cluster.elect(10'005, "node2", 3, {"node1"});
  const Incident incident = cluster.builder.build_final().incidents.front();
  CHECK(to_text(incident.title) == "node0 transferred leadership to node2.");
  CHECK(incident.likely);
}

TEST_CASE("A leader that lost quorum is reported as such, not as a network failure") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.observe(9'000, "node2", 2, full_disk(true, "node2"));
  cluster.lose_connection(10'050, "node0", "node1");
  cluster.observe(
      10'600, "node0", 2, role_change(Role::follower, RoleChanged::Reason::quorum_lost));
  cluster.observe(10'700, "node1", 2, Started{.had_data = true, .voters = {}});
  cluster.campaign(11'000, "node0", 3).elect(11'002, "node0", 3, {"node1"});
  CHECK(leader_incident_title(cluster).starts_with("node0 lost quorum. node0 was elected again"));
}

TEST_CASE("A full disk explains a leader change only while the disk is full") {
  const auto transfer = [](bool restarts) {
    ObservationBuilder cluster;
    cluster.start_three_nodes();
    cluster.observe(3'000, "node0", 2, full_disk(true, "node0"));
    if (restarts) {
      cluster.observe(4'000, "node0", 2, Started{.had_data = true, .voters = {}});
      cluster.elect(4'500, "node0", 3, {"node1", "node2"});
    }
    cluster.advance_to(10'000);
    cluster.observe(10'000, "node0", 3, LeadershipTransfer{.to = "node2"});
    cluster.observe(
        10'002, "node2", 4, role_change(Role::candidate, RoleChanged::Reason::transfer_requested));
    return leader_incident_title(cluster.elect(10'005, "node2", 4, {"node0", "node1"}));
  };
  CHECK(transfer(false) == "The disk of node0 is full. It transferred leadership to node2.");
  CHECK(transfer(true) == "node0 transferred leadership to node2 on request.");
}

TEST_CASE("A full disk explains a transfer that only the successor reports") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.observe(10'000, "node0", 2, full_disk(true, "node0"));
  cluster.observe(
      10'002, "node2", 3, role_change(Role::candidate, RoleChanged::Reason::transfer_requested));
  CHECK(leader_incident_title(cluster.elect(10'005, "node2", 3, {"node1"})) ==
        "The disk of node0 is full. It transferred leadership to node2.");
}

TEST_CASE("A member that reloads its state is reported as damaged, not as shut down") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.observe(
      10'000,
      "node1",
      2,
      Exited{.reason = Exited::Reason::requested, .error = {}, .request = Exited::Request::reload});
  cluster.observe(10'400, "node1", 2, Started{.had_data = true, .voters = {}});
  cluster.observe(10'500, "node1", 2, Following{"node0"});
  const Incident incident = cluster.builder.build_final().incidents.front();
  CHECK(to_text(incident.title).starts_with("node1 reloaded its state and was back after 500 ms."));
  CHECK(incident.cause == diagnosis::CauseCode::data_corrupt);
  CHECK(incident.level == Level::warn);
}

TEST_CASE("A removed member that has no leader does not affect the incident") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(5'000);
  cluster.observe(5'000,
                  "node0",
                  2,
                  MembershipChanged{.added = {},
                                    .promoted = {},
                                    .removed = {"node1"},
                                    .voters = {"node0", "node2"},
                                    .members = {}});
  cluster.observe(6'000, "node1", 2, Following{}).campaign(6'500, "node1", 2).advance_to(10'000);
  cluster.lose_connection(10'000, "node2", "node0");
  cluster.observe(10'500, "node0", 2, Started{.had_data = true, .voters = {}});
  cluster.campaign(10'600, "node2", 3).elect(10'602, "node2", 3, {"node0"});
  CHECK(leader_incident_title(cluster) ==
        "One of two nodes was down. Writes were unavailable for 602 ms.");
}

}  // namespace graftd::viz::timeline
