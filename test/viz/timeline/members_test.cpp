#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

// Tests the incidents for bootstrap, membership changes, unavailable followers and loss of quorum,
// and the healthy periods between incidents.

namespace graftd::viz::timeline {

TEST_CASE("A bootstrap and the joins that follow it are one incident") {
  ObservationBuilder cluster;
  cluster.observe(0, "node0", 1, Started{.had_data = false, .voters = {"node0"}});
  cluster.elect(900, "node0", 2, {});
  cluster.observe(1'200,
                  "node0",
                  2,
                  MembershipChanged{.added = {"node1"},
                                    .promoted = {},
                                    .removed = {},
                                    .voters = {"node0", "node1"},
                                    .members = {}});
  cluster.observe(1'500,
                  "node0",
                  2,
                  MembershipChanged{.added = {"node2"},
                                    .promoted = {},
                                    .removed = {},
                                    .voters = {"node0", "node1", "node2"},
                                    .members = {}});
  const Timeline timeline = cluster.build_live(3'000);
  REQUIRE(timeline.incidents.size() == 1);
  CHECK(to_text(timeline.incidents.front().title) ==
        "node0 bootstrapped the cluster. node1 and node2 joined 1.5 s later.");
  CHECK(timeline.incidents.front().kind == "cluster-bootstrapped");
}

namespace {

// Returns a change as graftd nodes report it: the complete configuration of the log entry at
// `index`.
MembershipChanged membership(const std::vector<std::string>& members,
                             const std::vector<std::string>& voters,
                             std::uint64_t index) {
  MembershipChanged change;
  change.members = members;
  change.voters = voters;
  change.index = index;
  return change;
}

RoleChanged transfer_candidate() {
  RoleChanged role;
  role.role = Role::candidate;
  role.reason = RoleChanged::Reason::transfer_requested;
  return role;
}

}  // namespace

TEST_CASE("A member that joins later is a separate incident with its own time") {
  ObservationBuilder cluster;
  cluster.observe(0, "node0", 1, Started{.had_data = false, .voters = {"node0"}});
  cluster.elect(100, "node0", 2, {});
  const std::vector<std::string> two = {"node0", "node1"};
  const std::vector<std::string> three = {"node0", "node1", "node2"};
  const std::vector<std::string> four = {"node0", "node1", "node2", "node3"};
  cluster.observe(152, "node0", 2, membership(two, {"node0"}, 3))
      .observe(160, "node0", 2, membership(two, two, 4));
  cluster.observe(3'000, "node0", 2, membership(three, three, 5));
  cluster.observe(10'000, "node0", 2, membership(four, three, 6));
  cluster.observe(10'800, "node0", 2, membership(four, four, 7));
  const Timeline timeline = cluster.build_live(12'000);
  REQUIRE(timeline.incidents.size() == 2);
  CHECK(to_text(timeline.incidents.back().title) ==
        "node0 bootstrapped the cluster. node1 and node2 joined within 3.0 s.");
  CHECK(to_text(timeline.incidents.front().title) == "node3 joined.");
  CHECK(timeline.incidents.front().from.from_us == ObservationBuilder::midnight_us + 10'000'000);
}

TEST_CASE("A removed member that loses contact with the leader causes no incident") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  const std::vector<std::string> three = {"node0", "node1", "node2"};
  const std::vector<std::string> two = {"node0", "node2"};
  cluster.observe(9'000, "node0", 2, membership(three, three, 3));
  cluster.observe(10'000, "node0", 2, membership(two, two, 4));
  cluster.lose_connection(10'001, "node1", "node0", Connection::Loss::reset);
  cluster.lose_connection(10'001, "node0", "node1", Connection::Loss::reset);
  cluster.observe(10'900, "node1", 2, Following{});
  cluster.advance_to(19'000, {"node0", "node2"});
  CHECK(ObservationBuilder::title(cluster.build_live(18'900).now) ==
        "All is well. node0 is the leader.");
  CHECK(to_text(cluster.build_live(18'900).now.details)
            .ends_with("Both nodes are up; none may fail."));
  cluster.observe(19'000, "node0", 2, LeadershipTransfer{.to = "node2"});
  cluster.observe(19'001, "node2", 3, transfer_candidate());
  cluster.elect(19'003, "node2", 3, {"node0"});
  const Timeline timeline = cluster.build_live(19'500);
  REQUIRE(timeline.incidents.size() == 3);
  CHECK(to_text(timeline.incidents.front().title) ==
        "node0 transferred leadership to node2 on request.");
  CHECK(timeline.incidents.front().from.from_us == ObservationBuilder::midnight_us + 19'000'000);
  REQUIRE(timeline.leaders.size() == 3);
  CHECK(timeline.leaders.at(1).from_us == ObservationBuilder::midnight_us + 19'000'000);
}

TEST_CASE("Only differences between member lists count, and older lists are ignored") {
  ObservationBuilder cluster;
  cluster.start_three_nodes();
  const auto make_membership =
      [](std::vector<std::string> voters, std::vector<std::string> members, std::uint64_t index) {
        return MembershipChanged{.added = {},
                                 .promoted = {},
                                 .removed = {},
                                 .voters = std::move(voters),
                                 .members = std::move(members),
                                 .index = index};
      };
  const std::vector<std::string> three = {"node0", "node1", "node2"};
  const std::vector<std::string> four = {"node0", "node1", "node2", "node3"};
  cluster.advance_to(70'000).observe(70'000, "node0", 2, make_membership(three, four, 10));
  cluster.observe(70'001, "node1", 2, make_membership(three, four, 10));
  CHECK(to_text(cluster.build_live(70'100).incidents.front().title) == "node3 joined.");
  cluster.observe(70'500, "node0", 2, make_membership(four, four, 12));
  CHECK(cluster.build_live(71'000).incidents.size() == 2);
  CHECK(cluster.build_live(71'000).incidents.front().steps.size() == 2);
  cluster.advance_to(90'000).observe(90'000, "node0", 2, make_membership(three, three, 20));
  cluster.observe(90'100, "node3", 2, make_membership(three, four, 10));
  const Timeline timeline = cluster.build_live(91'000);
  CHECK(to_text(timeline.incidents.front().title) == "node3 was removed on request.");
  CHECK(timeline.incidents.size() == 3);
  CHECK(timeline.now.states.at(3).role == MemberState::Role::absent);
  CHECK(ObservationBuilder::title(timeline.now) == "All is well. node0 is the leader.");
}

TEST_CASE("A follower that was down does not affect writes") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.lose_connection(10'000, "node0", "node1").lose_connection(10'000, "node2", "node1");
  CHECK(to_text(cluster.build_live(11'000).incidents.front().title) ==
        "node1 is down. node0 is the leader.");
  cluster.advance_to(13'000, {"node0", "node2"})
      .observe(13'200, "node1", 2, Started{.had_data = true})
      .observe(13'210, "node1", 2, Following{"node0"});
  const Incident outage = cluster.build_live(14'000).incidents.front();
  CHECK(to_text(outage.title) == "node1 was down for 3.2 s. node0 remained the leader.");
  CHECK(to_text(outage.impact) == "The cluster kept its quorum.");
  CHECK(outage.kind == "follower-unavailable");
}

TEST_CASE("Writes are unavailable while a majority is down") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.lose_connection(10'000, "node0", "node1").lose_connection(11'000, "node0", "node2");
  CHECK(ObservationBuilder::title(cluster.build_live(11'100).now) ==
        "Writes are unavailable. 2 of 3 nodes are down.");
  cluster.observe(
      12'500,
      "node0",
      2,
      RoleChanged{.role = Role::follower, .reason = RoleChanged::Reason::quorum_lost, .votes = {}});
  cluster.campaign(14'000, "node0", 3);
  cluster.advance_to(16'000, {"node0"}).observe(16'000, "node1", 2, Started{.had_data = true});
  cluster.campaign(16'700, "node0", 4).elect(16'800, "node0", 4, {"node1"});
  const Timeline timeline = cluster.build_live(17'000);
  REQUIRE(timeline.incidents.size() == 2);
  CHECK(timeline.incidents.front().kind == "quorum-lost");
  CHECK(to_text(timeline.incidents.front().title) ==
        "Two of three nodes were down. Writes were unavailable for 5.8 s.");
  CHECK(timeline.incidents.front().leader == "node0");
}

TEST_CASE("A member that fails during a loss of quorum is added to the incident") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.lose_connection(10'000, "node0", "node1").lose_connection(11'000, "node0", "node2");
  Fault killed;
  killed.active = true;
  killed.id = "f1";
  killed.kind = "kill";
  killed.members = {"node0"};
  cluster.observe(13'000, "", 0, killed);
  CHECK(ObservationBuilder::title(cluster.build_live(14'000).now) ==
        "Writes are unavailable. 3 of 3 nodes are down.");
  CHECK(to_text(cluster.build_live(14'000).incidents.front().title)
            .starts_with("All three nodes are down."));
}

TEST_CASE("A partitioned follower does not determine the start of a later leader change") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.lose_connection(10'000, "node1", "node0", Connection::Loss::timeout);
  for (int at_ms = 10'400; at_ms < 19'000; at_ms += 400) {
    cluster.observe(at_ms, "node1", 2, Following{});
  }
  cluster.advance_to(19'000).observe(19'000, "node0", 2, LeadershipTransfer{.to = "node2"});
  cluster.observe(19'001, "node2", 3, transfer_candidate());
  cluster.elect(19'003, "node2", 3, {"node0"});
  const Timeline timeline = cluster.build_live(19'100);
  CHECK(to_text(timeline.incidents.front().title) ==
        "node0 transferred leadership to node2 on request.");
  CHECK(timeline.incidents.front().from.from_us == ObservationBuilder::midnight_us + 19'000'000);
}

TEST_CASE("Client latencies describe the impact of an incident and each healthy period") {
  ObservationBuilder cluster;
  cluster.start_three_nodes();
  for (int i = 0; i < 240; ++i) {
    cluster.observe(1'000 + 30 * i, "", 0, ClientWrite{.duration_us = i % 2 == 0 ? 2'000 : 5'000});
  }
  cluster.advance_to(10'000)
      .lose_connection(10'000, "node1", "node0")
      .lose_connection(10'000, "node2", "node0");
  cluster.campaign(10'035, "node2", 3).elect(10'036, "node2", 3, {"node1"});
  cluster.observe(10'010, "", 0, ClientWrite{.duration_us = 170'000});
  const Timeline timeline = cluster.build_live(11'000);
  CHECK(to_text(timeline.incidents.front().impact) ==
        "Writes waited 170 ms at most; none was lost.");
  REQUIRE(timeline.healthy_periods.size() == 1);
  CHECK(to_text(timeline.healthy_periods.front().text) ==
        "No incidents for 9.8 s. 240 writes, p50 latency 2.2 ms.");
}

TEST_CASE("A single write is reported with its latency instead of a p50") {
  ObservationBuilder cluster;
  cluster.start_three_nodes()
      .observe(2'000, "", 0, ClientWrite{.duration_us = 4'000})
      .advance_to(9'000);
  CHECK(to_text(cluster.build_live(9'000).healthy_periods.front().text)
            .ends_with("One write, latency 4.2 ms."));
}

TEST_CASE("Healthy periods lie between incidents, and leadership periods are contiguous") {
  ObservationBuilder cluster;
  cluster.start_three_nodes();
  cluster.advance_to(75'000).observe(75'000, "node0", 2, LeadershipTransfer{.to = "node1"});
  cluster.observe(
      75'001,
      "node1",
      3,
      RoleChanged{
          .role = Role::candidate, .reason = RoleChanged::Reason::transfer_requested, .votes = {}});
  cluster.elect(75'002, "node1", 3, {"node0", "node2"});
  const Timeline timeline = cluster.advance_to(675'000).build_live(675'003);
  REQUIRE(timeline.healthy_periods.size() == 2);
  CHECK(to_text(timeline.healthy_periods.at(0).text) == "No incidents for 10 minutes.");
  CHECK(to_text(timeline.healthy_periods.at(1).text) == "No incidents for 75 s.");
  REQUIRE(timeline.leaders.size() == 3);
  CHECK(timeline.leaders.at(0).leader == "node0");
  CHECK(timeline.leaders.at(1).leader.empty());
  CHECK(timeline.leaders.at(1).to_us - timeline.leaders.at(1).from_us == 2'000);
  CHECK(timeline.leaders.at(2).leader == "node1");
  CHECK(timeline.leaders.at(2).to_us == ObservationBuilder::midnight_us + 675'003'000);
}

TEST_CASE("A first start is no restart, even if its first write seems to precede it") {
  ObservationBuilder cluster;
  cluster.observe(0, "node0", 1, Started{.voters = {"node0", "node1", "node2"}});
  cluster.elect(200, "node0", 2, {"node1"});
  cluster.observe(1'000, "node2", 0, SlowDisk{150'000}).lose_connection(1'200, "node0", "node2");
  cluster.observe(1'500, "node2", 0, Started{}).observe(1'510, "node2", 2, Following{"node0"});
  CHECK(cluster.build_live(2'000).incidents.front().kind == "first-election");
}

}  // namespace graftd::viz::timeline
