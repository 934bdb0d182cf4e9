// Tests when a leader counts as lost, and what its own events reveal about the cause.
#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace graftd::viz::timeline {

namespace {

// Returns a cluster whose leader node0 traces every message, emitting an event every 30 ms until
// `until_ms`.
ObservationBuilder fully_traced_leader(std::int64_t until_ms) {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000, {"node1", "node2"});
  for (std::int64_t at_ms = 300; at_ms < until_ms; at_ms += 30) {
    cluster.observe(at_ms, "node0", 2, Alive{.full_trace = true});
  }
  return cluster;
}

// node1 loses contact with node0 at 10.0 s and is elected at 10.4 s.
void elect_node1(ObservationBuilder& cluster) {
  cluster.observe(10'000, "node1", 2, Following{});
  cluster.campaign(10'398, "node1", 3).elect(10'400, "node1", 3, {"node2"});
}

// node0 follows node1 from `at_ms` on and restarts 3 s later, after which it no longer traces
// messages.
void return_to_node1(ObservationBuilder& cluster, std::int64_t at_ms) {
  cluster.observe(at_ms, "node0", 3, Following{"node1"});
  cluster.observe(at_ms + 3'000, "node0", 3, Started{.had_data = true, .voters = {}});
}

// Returns the incident of the leader change to term 3, or an empty incident if there is none.
Incident leader_change(const ObservationBuilder& cluster) {
  for (const Incident& incident : cluster.builder.build_final().incidents) {
    if (incident.kind.starts_with("leader-") && incident.term == 3) {
      return incident;
    }
  }
  return {};
}

std::string leader_change_title(const ObservationBuilder& cluster) {
  return to_text(leader_change(cluster).title);
}

}  // namespace

TEST_CASE("A silence is compared with the node's event rate at the time, not its later rate") {
  ObservationBuilder cluster = fully_traced_leader(10'000);
  elect_node1(cluster);
  return_to_node1(cluster, 10'600);
  cluster.advance_to(14'000);
  CHECK(leader_change_title(cluster) ==
        "node0 was paused for 600 ms. node1 took over after 400 ms.");
}

TEST_CASE("A leader that kept emitting events was partitioned, even if it emits fewer later") {
  ObservationBuilder cluster = fully_traced_leader(10'600);
  elect_node1(cluster);
  return_to_node1(cluster, 10'600);
  cluster.advance_to(14'000);
  CHECK(leader_change_title(cluster).starts_with("node0 lost contact with the other nodes."));
}

TEST_CASE("A leader that responds to peers but emits no events has a stalled disk") {
  ObservationBuilder cluster = fully_traced_leader(9'900);
  cluster.observe(10'000, "node1", 2, Following{});
  cluster.observe(10'390, "node1", 2, VoteReplyReceived{"node0"});
  cluster.campaign(10'398, "node1", 3).elect(10'400, "node1", 3, {"node2"});
  // node0 is killed, and the events that it had not yet emitted are lost.
  cluster.observe(16'000, "node0", 3, Started{.had_data = true, .voters = {}});
  CHECK(leader_change_title(cluster) == "node0 waited for its disk. node1 took over after 400 ms.");
  CHECK(to_text(leader_change(cluster).explanation) ==
        "Likely a stalled or full disk: it responded to other nodes but emitted no events.");
}

TEST_CASE("A leader's silence is not compared with its earlier event rate as a follower") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000, {"node1", "node2"});
  for (std::int64_t at_ms = 300; at_ms < 8'500; at_ms += 400) {
    cluster.observe(at_ms, "node0", 2, Alive{.full_trace = true});
  }
  cluster.elect(8'500, "node0", 3, {"node1", "node2"});
  for (std::int64_t at_ms = 8'530; at_ms < 10'000; at_ms += 30) {
    cluster.observe(at_ms, "node0", 3, Alive{.full_trace = true});
  }
  cluster.observe(10'000, "node1", 3, Following{});
  cluster.campaign(10'298, "node1", 4).elect(10'300, "node1", 4, {"node2"});
  cluster.observe(10'350, "node0", 4, Following{"node1"});
  CHECK(to_text(cluster.builder.build_final().incidents.front().title) ==
        "node0 was paused for 350 ms. node1 took over after 300 ms.");
}

TEST_CASE("Repeated failed elections are an incident even if there never was a leader") {
  ObservationBuilder cluster;
  cluster.campaign(10'000, "node0", 7).lose_connection(12'000, "node0", "node1");
  // One failed election is normal at startup.
  CHECK(cluster.builder.build_final().incidents.empty());
  cluster.campaign(17'000, "node0", 8)
      .observe(18'000, "node2", 8, VoteCast{.candidate = "node0", .granted = false});
  const Incident incident = cluster.builder.build_final().incidents.at(0);
  CHECK(incident.kind == "no-leader-elected");
  CHECK(to_text(incident.title) ==
        "node0 requested votes two times in 7.0 s, and was not elected.");
  CHECK(to_text(incident.explanation) ==
        "node1 was unreachable. node2 refused. The log of node1 would show why.");
  cluster.elect(20'000, "node2", 9, {"node0"});
  for (const Incident& other : cluster.builder.build_final().incidents) {
    CHECK(other.kind != "no-leader-elected");
  }
}

TEST_CASE("A won election proves that there was a quorum, even if the voters are not known yet") {
  ObservationBuilder cluster;
  cluster.observe(0, "node0", 1, Started{.had_data = false, .voters = {"node0"}});
  cluster.elect(200, "node0", 2, {});
  for (const std::string joiner : {"node1", "node2"}) {
    cluster.observe(300, joiner, 2, Started{.had_data = false, .voters = {}});
    cluster.observe(301, joiner, 2, Following{"node0"});
  }
  cluster.lose_connection(900, "node1", "node0").lose_connection(900, "node2", "node0");
  cluster.campaign(950, "node2", 3).elect(951, "node2", 3, {"node1"});
  CHECK(leader_change_title(cluster) == "node0 stopped. node2 took over after 51 ms.");
}

TEST_CASE("A leader is lost when a majority loses contact, not when one isolated follower does") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  cluster.observe(9'500, "node2", 2, Following{});
  elect_node1(cluster);
  CHECK(leader_change_title(cluster).ends_with("node1 took over after 400 ms."));
}

TEST_CASE("After a failed transfer, the leader remains leader until its followers lose contact") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  cluster.observe(9'300, "node0", 2, LeadershipTransfer{.to = "node2"});
  cluster.observe(9'500,
                  "node0",
                  2,
                  LeadershipTransfer{.to = "node2", .phase = LeadershipTransfer::Phase::failed});
  elect_node1(cluster);
  CHECK(leader_change_title(cluster).ends_with("node1 took over after 400 ms."));
}

TEST_CASE("Leadership ends when a member campaigns at the leader's request") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  cluster
      .observe(
          9'990, "node2", 3, role_change(Role::candidate, RoleChanged::Reason::transfer_requested))
      .observe(10'000, "node1", 3, Following{});
  cluster.campaign(10'398, "node1", 4).elect(10'400, "node1", 4, {"node2"});
  const Incident incident = cluster.builder.build_final().incidents.front();
  CHECK(to_text(incident.title) == "node0 transferred leadership to node1.");
  CHECK(incident.likely);
}

TEST_CASE("A full disk is the cause of a transfer even if the same leader is reelected") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  cluster.observe(9'990, "node0", 2, full_disk(true, "node0"));
  cluster.observe(10'000, "node0", 2, LeadershipTransfer{.to = "node2"});
  cluster.observe(
      10'001, "node2", 3, role_change(Role::candidate, RoleChanged::Reason::transfer_requested));
  cluster.observe(10'002, "node0", 3, RoleChanged{.role = Role::follower, .votes = {}});
  cluster.campaign(10'498, "node0", 4).elect(10'500, "node0", 4, {"node2"});
  CHECK(to_text(cluster.builder.build_final().incidents.front().title) ==
        "The disk of node0 is full. node0 was elected again after 500 ms.");
}

TEST_CASE("When there are too many faults, the newest are kept") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  const auto begin_fault = [&cluster](
                               std::int64_t at_ms, const std::string& id, const std::string& kind) {
    cluster.observe(
        at_ms,
        "node0",
        2,
        Fault{.active = true, .id = id, .kind = kind, .detail = {}, .members = {"node0"}});
  };
  for (int i = 0; i < 100; ++i) {
    begin_fault(9'500, "f" + std::to_string(i), "delay");
  }
  begin_fault(9'999, "disk-space", "disk-full");
  cluster.observe(10'000, "node0", 2, LeadershipTransfer{.to = "node1"});
  cluster
      .observe(
          10'001, "node1", 3, role_change(Role::candidate, RoleChanged::Reason::transfer_requested))
      .elect(10'005, "node1", 3, {"node0", "node2"});
  CHECK(leader_change_title(cluster) ==
        "The disk of node0 is full. It transferred leadership to node1.");
}

namespace {

RoleChanged stepped_down(RoleChanged::Reason reason) {
  RoleChanged role{.role = Role::follower, .votes = {}};
  role.reason = reason;
  return role;
}

std::size_t count_leader_changes(const ObservationBuilder& cluster) {
  const std::vector<Incident> incidents = cluster.builder.build_final().incidents;
  return static_cast<std::size_t>(
      std::count_if(incidents.begin(), incidents.end(), [](const Incident& incident) {
        return incident.term == 3;
      }));
}

}  // namespace

TEST_CASE("Observations logged after the shutdown message do not mark the process as running") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  cluster.observe(10'000, "node0", 2, Exited{.reason = Exited::Reason::requested, .error = {}});
  cluster.observe(10'003, "node0", 2, Following{"node0"});
  cluster.lose_connection(10'010, "node1", "node0").lose_connection(10'010, "node2", "node0");
  elect_node1(cluster);
  CHECK(leader_change_title(cluster) == "node0 was shut down. node1 took over after 400 ms.");
  CHECK(count_leader_changes(cluster) == 1);
}

TEST_CASE("A restarted leader that is waiting for a leader is no longer the leader") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  cluster.lose_connection(10'000, "node1", "node0").lose_connection(10'000, "node2", "node0");
  // This time is derived from the length of the election timer, so it slightly precedes the start.
  cluster.observe(10'199, "node0", 2, Following{});
  cluster.observe(10'200, "node0", 2, Started{.had_data = true, .voters = {}});
  elect_node1(cluster);
  CHECK(leader_change_title(cluster) == "node0 stopped. node1 took over after 400 ms.");
  CHECK(count_leader_changes(cluster) == 1);
}

TEST_CASE("A leader whose connections break only after the election was paused") {
  ObservationBuilder cluster = fully_traced_leader(10'000);
  elect_node1(cluster);
  cluster.lose_connection(11'000, "node1", "node0", Connection::Loss::other);
  cluster.observe(12'000, "node0", 2, Started{.had_data = true, .voters = {}});
  CHECK(leader_change_title(cluster) == "node0 was paused. node1 took over after 400 ms.");
}

TEST_CASE("A step-down for lost quorum remains the cause when the leader restarts later") {
  ObservationBuilder cluster = fully_traced_leader(10'000);
  cluster.observe(10'000, "node0", 2, stepped_down(RoleChanged::Reason::quorum_lost));
  cluster.observe(10'500, "node1", 2, Started{.had_data = true, .voters = {}});
  cluster.campaign(10'898, "node1", 3).elect(10'900, "node1", 3, {"node2"});
  cluster.observe(12'000, "node0", 2, Started{.had_data = true, .voters = {}});
  CHECK(leader_change_title(cluster).starts_with("node0 lost contact with the other nodes."));
}

TEST_CASE("A removed member that wins an election is reported as removed when it steps down") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  const MembershipChanged removal{.added = {},
                                  .promoted = {},
                                  .removed = {"node0"},
                                  .voters = {"node1", "node2"},
                                  .members = {"node1", "node2"},
                                  .index = 7};
  cluster.observe(9'000, "node0", 2, removal);
  cluster.campaign(9'500, "node0", 3).elect(9'502, "node0", 3, {"node1", "node2"});
  cluster.observe(9'600, "node0", 3, removal);
  cluster.observe(9'600, "node0", 3, stepped_down(RoleChanged::Reason::removed));
  cluster.observe(9'602, "node1", 3, Following{})
      .campaign(9'900, "node1", 4)
      .elect(9'902, "node1", 4, {"node2"});
  CHECK(to_text(cluster.builder.build_final().incidents.front().title) ==
        "node0 was removed on request. node1 took over after 302 ms.");
}

TEST_CASE("Contact with a leader ends a follower's earlier period without one") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  cluster.observe(8'500, "node1", 2, Following{}).campaign(8'900, "node1", 2);
  cluster.observe(8'910, "node1", 2, stepped_down(RoleChanged::Reason::unknown));
  cluster.observe(8'920, "node1", 2, LeaderContact{});
  cluster.lose_connection(10'000, "node1", "node0").lose_connection(10'000, "node2", "node0");
  elect_node1(cluster);
  CHECK(leader_change_title(cluster) == "node0 stopped. node1 took over after 400 ms.");
}

TEST_CASE("A majority paused at the same time is one incident with the correct duration") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'900).advance_to(13'900, {"node2"});
  cluster.observe(10'000, "node0", 2, Paused{.duration_us = 4'000'000});
  cluster.observe(10'002, "node1", 2, Paused{.duration_us = 4'000'000});
  cluster.observe(
      14'010,
      "node0",
      2,
      RoleChanged{.role = Role::follower, .reason = RoleChanged::Reason::quorum_lost, .votes = {}});
  cluster.campaign(14'020, "node1", 3)
      .elect(14'030, "node1", 3, {"node0", "node2"})
      .advance_to(18'000);
  const Timeline timeline = cluster.builder.build_final();
  REQUIRE(!timeline.incidents.empty());
  const Incident& incident = timeline.incidents.front();
  CHECK(to_text(incident.title) ==
        "Two of three nodes were paused. Writes were unavailable for 4.0 s.");
  CHECK(incident.leader == "node1");
  CHECK(!incident.likely);
}

// kill -9 of all three members: two of them still report the loss of the first before they die.
TEST_CASE("The simultaneous crash of all members is one incident once they restart") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.lose_connection(10'004, "node1", "node2").lose_connection(10'004, "node0", "node2");
  for (const Timeline& timeline : {cluster.build_live(12'000), cluster.build_live(16'000)}) {
    CHECK_FALSE(timeline.incidents.front().no_writes_us);  // Only the restarts will prove it.
    CHECK(timeline.incidents.front().from.from_us / 1000 % 100'000 == 10'004);
    CHECK(timeline.incidents.at(1).kind == "first-election");
  }
  for (const std::string member : {"node0", "node1", "node2"}) {
    cluster.observe(16'500, member, 2, Started{.had_data = true, .voters = {}});
  }
  cluster.campaign(17'000, "node2", 3).elect(17'004, "node2", 3, {"node0"});
  cluster.observe(17'010, "node0", 3, Following{"node2"})
      .observe(17'010, "node1", 3, Following{"node2"});
  const Incident resolved = cluster.build_live(17'500).incidents.front();
  CHECK(resolved.from.from_us / 1000 % 100'000 == 11'004);
  CHECK(resolved.no_writes_us == 6'000'000);  // From the leader's first missing report.
  CHECK(to_text(resolved.title).starts_with("All three nodes were"));
}

TEST_CASE("One status report per member is enough to show the leader and its time in office") {
  ObservationBuilder cluster;
  const std::vector<std::string> members = {"node0", "node1", "node2"};
  for (const std::string& member : members) {
    cluster.observe(5'000,
                    member,
                    7,
                    Following{.leader = "node2", .duration_us = 3'000'000, .voters = members});
  }
  const Health health = cluster.build_live(6'000).now;
  CHECK(ObservationBuilder::title(health) == "All is well. node2 is the leader.");
  CHECK(to_text(health.details) ==
        "Leader for 4.0 s, in term 7. All three nodes are up; one may fail.");
}

TEST_CASE("The end of another fault does not clear a disk-full condition") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(9'000);
  Fault delay{.active = true, .id = "f", .kind = "delay", .detail = {}, .members = {"node0"}};
  cluster.observe(9'500, "node0", 2, delay).observe(9'998, "node0", 2, full_disk(true, "node0"));
  delay.active = false;
  cluster.observe(10'000, "node0", 2, LeadershipTransfer{.to = "node1"});
  cluster.observe(10'000, "node0", 2, delay);
  cluster
      .observe(
          10'001, "node1", 3, role_change(Role::candidate, RoleChanged::Reason::transfer_requested))
      .elect(10'005, "node1", 3, {"node0", "node2"});
  CHECK(leader_change_title(cluster) ==
        "The disk of node0 is full. It transferred leadership to node1.");
}

TEST_CASE("A member that has just been reconnected and votes does not make a crash a quorum loss") {
  for (const std::int64_t elected_ms : {20'500, 40'500}) {
    ObservationBuilder cluster;
    cluster.start_three_nodes().advance_to(9'000);
    for (std::int64_t at_ms = 10'000; at_ms <= 20'000; at_ms += 1000) {
      cluster.advance_to(at_ms).observe(at_ms, "node2", 2, Following{});
    }
    cluster.lose_connection(20'100, "node1", "node0");
    for (std::int64_t at_ms = 21'000; at_ms < elected_ms; at_ms += 1000) {
      cluster.advance_to(at_ms, {"node1", "node2"}).observe(at_ms, "node2", 2, Following{});
    }
    cluster.campaign(elected_ms - 2, "node1", 3).elect(elected_ms, "node1", 3, {"node2"});
    const Incident incident = cluster.builder.build_final().incidents.front();
    CHECK(incident.kind == (elected_ms == 20'500 ? "leader-stopped" : "quorum-lost"));
    CHECK(incident.members.size() == (elected_ms == 20'500 ? 1 : 2));
  }
}

TEST_CASE("A partition that has ended does not explain a later outage") {
  ObservationBuilder cluster;
  cluster.start_three_nodes()
      .advance_to(20'000)
      .advance_to(30'000, {"node0", "node1"})
      .report_lost(30'000, "node2");
  const auto cause = [&](std::int64_t partition_end_s) {
    const diagnosis::Finding partition{
        .cause = diagnosis::CauseCode::network_partition,
        .members = {"node2"},
        .first_us = ObservationBuilder::midnight_us + 10'000'000,
        .last_us = ObservationBuilder::midnight_us + partition_end_s * 1'000'000};
    return cluster.builder.build_live(ObservationBuilder::midnight_us + 30'000'000, {partition})
        .incidents.front()
        .cause;
  };
  CHECK(cause(18) != diagnosis::CauseCode::network_partition);
  CHECK(cause(28) == diagnosis::CauseCode::network_partition);
}

TEST_CASE("A member that is killed during a partition is down only from then on") {
  const auto fault = [](const std::string& kind) {
    return Fault{.active = true, .id = kind, .kind = kind, .detail = {}, .members = {"node2"}};
  };
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000).observe(10'000, "node2", 2, fault("isolate"));
  cluster.advance_to(60'000).observe(60'000, "node2", 2, fault("kill"));
  cluster.advance_to(70'000, {"node0", "node1"});
  const std::vector<Incident> incidents = cluster.builder.build_final().incidents;
  REQUIRE(incidents.size() == 3);
  CHECK(to_text(incidents[0]).starts_with("00:01:00 node2 was down."));
  CHECK(to_text(incidents[1]).starts_with("00:00:10 node2 was partitioned for 50 s."));
}

TEST_CASE("Members that are killed together are all named, however quickly they restart") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.lose_connection(10'100, "node1", "node2", Connection::Loss::other);
  for (const auto& [at_ms, member] :
       {std::pair(10'300, "node0"), std::pair(10'550, "node1"), std::pair(10'800, "node2")}) {
    cluster.observe(at_ms, member, 2, Started{.had_data = true, .voters = {}});
  }
  cluster.campaign(11'000, "node2", 3).elect(11'004, "node2", 3, {"node0", "node1"});
  CHECK(to_text(cluster.builder.build_final().incidents.front().title)
            .starts_with("All three nodes were down."));
}

TEST_CASE("A timer that seems to precede a restart does not show that the old process ran") {
  ObservationBuilder cluster = fully_traced_leader(10'000);
  cluster.lose_connection(10'010, "node1", "node0").lose_connection(10'010, "node2", "node0");
  elect_node1(cluster);
  cluster.observe(10'600, "node0", 2, Started{.had_data = true, .voters = {}});
  cluster.observe(10'599, "node0", 0, Following{});
  CHECK(leader_change_title(cluster) == "node0 stopped. node1 took over after 400 ms.");
}

TEST_CASE("Refused connections do not prove that members without events have stopped") {
  ObservationBuilder cluster;
  cluster.observe(0, "node2", 2, Started{.voters = {"node0", "node1", "node2"}});
  cluster.observe(100, "node2", 2, Following{"node0"});
  cluster.observe(100, "node2", 2, Connection{.peer = "node1", .up = true});
  cluster.advance_to(5'000, {"node2"}).lose_connection(5'000, "node2", "node1");
  cluster.advance_to(9'000, {"node2"});
  CHECK(cluster.last_incident_text().find("Likely it stopped or was cut off") != std::string::npos);
  CHECK(ObservationBuilder::title(cluster.build_live(9'000).now)
            .starts_with("node1 is unreachable."));

  cluster.lose_connection(9'000, "node2", "node0").observe(9'000, "node2", 2, Following{});
  cluster.advance_to(12'000, {"node2"});
  const Incident outage = cluster.builder.build_final().incidents.front();
  CHECK(to_text(outage.title).starts_with("Two of three nodes were unavailable."));
  CHECK(outage.cause == diagnosis::CauseCode::peer_unreachable);

  // The return of a former leader does not show that it leads.
  cluster.observe(12'000, "node2", 2, Following{});
  cluster.observe(12'100, "node2", 2, Connection{.peer = "node0", .up = true});
  cluster.campaign(12'200, "node2", 3).elect(12'204, "node2", 3, {});
  CHECK(cluster.builder.build_final().incidents.front().id == outage.id);
}

}  // namespace graftd::viz::timeline
