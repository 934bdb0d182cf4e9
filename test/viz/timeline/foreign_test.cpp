#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

// Tests observations inferred from third-party logs. Some timestamps have only whole seconds,
// silence carries no information, and a condition may be logged long after it began.

namespace graftd::viz::timeline {

namespace {

// Returns a three-member cluster of inferred observations in which `leader` wins term 2. `others`
// are its voters; they are ignored if `leader` is node0.
ObservationBuilder etcd_cluster(const std::string& leader, const std::vector<std::string>& others) {
  ObservationBuilder cluster;
  cluster.inferred = true;
  cluster.start_three_nodes();
  if (leader != "node0") {
    cluster.builder = Builder();
    const std::vector<std::string> members = {"node0", "node1", "node2"};
    for (const std::string& member : members) {
      cluster.observe(0, member, 1, Started{.had_data = false, .voters = members});
    }
    cluster.elect(200, leader, 2, others);
  }
  return cluster;
}

VoteCast vote_rejection(const std::string& candidate,
                        VoteCast::RejectReason reason,
                        std::uint64_t missing_entries = 0) {
  return {.candidate = candidate,
          .granted = false,
          .reject_reason = reason,
          .missing_entries = missing_entries};
}

RoleChanged step_down(RoleChanged::Reason reason, const std::string& term_source = "") {
  return {.role = Role::follower, .reason = reason, .votes = {}, .term_source = term_source};
}

}  // namespace

TEST_CASE("A slow disk is identified as the cause even though it is logged late") {
  using RejectReason = VoteCast::RejectReason;
  ObservationBuilder cluster = etcd_cluster("node2", {"node0", "node1"});
  cluster.campaign(49'520, "node0", 3);
  cluster.observe(49'521, "node1", 2, vote_rejection("node0", RejectReason::leader_alive));
  cluster.observe(48'606, "node2", 2, SlowDisk{1'600'000});
  cluster.observe(48'700, "node2", 2, LateHeartbeat{.to = "node1", .delay_us = 1'400'000});
  cluster.observe(50'210, "node2", 3, step_down(RoleChanged::Reason::higher_term, "node0"));
  cluster.campaign(51'120, "node0", 4);
  cluster.observe(51'122, "node2", 4, vote_rejection("node0", RejectReason::log_behind, 7));
  cluster.campaign(51'999, "node1", 3);
  cluster.observe(52'000, "node2", 4, vote_rejection("node1", RejectReason::stale_term));
  cluster.campaign(53'019, "node0", 5);
  cluster.observe(53'020, "node1", 5, vote_rejection("node0", RejectReason::log_behind, 7));
  cluster.campaign(54'199, "node1", 6);
  cluster.observe(54'200, "node0", 6, VoteCast{.candidate = "node1", .granted = true});
  cluster.elect(54'200, "node1", 6, {"node0", "node2"});
  CHECK(cluster.last_incident_text() ==
        "00:00:48 The disk of node2 became slow. node1 took over after 5.6 s.\n"
        "         Writes were unavailable for 5.6 s. Four elections failed before one was won.\n"
        "         It waited 1.6 s for its disk and sent no heartbeats in that time.\n"
        "         +0.91 s  node0 requested votes. node1 refused. node1 had recently received a "
        "heartbeat from the leader.\n"
        "         +1.6 s   node2 stepped down. It saw term 3.\n"
        "         +2.5 s   Three more elections failed. node0 was seven entries behind.\n"
        "         +5.6 s   node1 became leader in term 6, with the votes of node0 and node2.\n"
        "         +5.6 s   node2 recovered as a follower of node1.\n");
  CHECK(cluster.builder.build_final().incidents.front().kind == "leader-disk-slow");
  CHECK_FALSE(cluster.builder.build_final().incidents.front().likely);
}

TEST_CASE("Silence followed by late heartbeats is reported as a pause") {
  ObservationBuilder cluster = etcd_cluster("node0", {});
  const Connection lost{.peer = "node0", .up = false, .loss = Connection::Loss::timeout};
  cluster.observe_in_second(
      46, "node2", 3, RoleChanged{.role = Role::candidate, .votes = {}, .term_source = {}});
  cluster.observe_in_second(46, "node1", 3, VoteCast{.candidate = "node2", .granted = true});
  cluster.observe_in_second(
      46, "node2", 3, RoleChanged{.role = Role::leader, .votes = {}, .term_source = {}});
  cluster.observe_in_second(46, "node1", 3, Following{"node2"});
  cluster.observe(44'700, "node1", 2, lost).observe(44'701, "node2", 2, lost);
  cluster.observe(44'702, "node0", 2, LateHeartbeat{.to = "node1", .delay_us = 4'889'000});
  cluster.observe_in_second(49, "node0", 3, step_down(RoleChanged::Reason::higher_term));
  cluster.observe_in_second(49, "node0", 3, Following{"node2"});
  const Incident incident = cluster.builder.build_final().incidents.front();
  CHECK(to_text(incident.title) ==
        "node0 was paused for 4.9 s. node2 took over after 1.3 to 2.3 s.");
  CHECK(incident.likely);
  CHECK(incident.to);
  CHECK(to_text(incident.explanation) ==
        "Likely its process was suspended or starved of CPU: it logged nothing, then resumed.");
}

TEST_CASE("Two members killed one after the other each have their own downtime") {
  ObservationBuilder cluster = etcd_cluster("node2", {"node0", "node1"});
  const auto reset = Connection::Loss::reset;
  cluster.lose_connection(66'912, "node1", "node0", reset)
      .lose_connection(66'912, "node2", "node0", reset);
  cluster.lose_connection(67'915, "node2", "node1", reset);
  cluster.observe_in_second(69, "node2", 2, step_down(RoleChanged::Reason::quorum_lost));
  cluster.observe_in_second(
      71, "node2", 3, RoleChanged{.role = Role::candidate, .votes = {}, .term_source = {}});
  cluster.observe(72'987, "node0", 2, Started{.had_data = true});
  cluster.observe_in_second(
      73, "node2", 5, RoleChanged{.role = Role::candidate, .votes = {}, .term_source = {}});
  cluster.observe_in_second(
      73, "node2", 5, RoleChanged{.role = Role::leader, .votes = {}, .term_source = {}});
  cluster.observe_in_second(73, "node0", 5, Following{"node2"});
  cluster.observe(76'980, "node1", 2, Started{.had_data = true})
      .observe(77'000, "node1", 5, Following{"node2"});
  const Timeline timeline = cluster.builder.build_final();
  REQUIRE(timeline.incidents.size() == 3);
  const Incident& quorum_loss = timeline.incidents.at(0);
  CHECK(to_text(quorum_loss.title) ==
        "Two of three nodes were down. Writes were unavailable for 5 to 6 s.");
  CHECK(quorum_loss.members == std::vector<std::string>{"node1", "node0"});
  CHECK(quorum_loss.leader == "node2");
  CHECK(quorum_loss.term == 5);
  CHECK(to_text(timeline.incidents.at(1).title) == "node0 was down for 6 to 7 s.");
}

TEST_CASE("A killed leader whose log is missing is identified from the other members' logs") {
  ObservationBuilder cluster;
  cluster.inferred = true;
  cluster.observe(0, "node1", 2, Following{"node0"}).observe(0, "node2", 2, Following{"node0"});
  cluster.lose_connection(60'000, "node1", "node0", Connection::Loss::reset);
  cluster.lose_connection(60'000, "node2", "node0", Connection::Loss::reset);
  cluster.campaign(61'090, "node2", 3).elect(61'100, "node2", 3, {"node1"});
  const Timeline timeline = cluster.builder.build_final();
  REQUIRE(timeline.incidents.size() == 1);
  CHECK(to_text(timeline.incidents.front().title) ==
        "node0 stopped responding. node2 took over after 1.1 s.");
  CHECK(ObservationBuilder::title(timeline.now) == "node0 was unreachable. node2 was the leader.");
}

}  // namespace graftd::viz::timeline
