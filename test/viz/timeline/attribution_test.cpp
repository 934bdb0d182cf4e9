#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

// Tests that an incident names only causes for which there is evidence, including findings.

namespace graftd::viz::timeline {

namespace {

using diagnosis::CauseCode;
using diagnosis::Finding;

Finding finding_at(std::int64_t at_ms, CauseCode cause, std::vector<std::string> members) {
  Finding finding;
  finding.cause = cause;
  finding.members = std::move(members);
  finding.first_us = finding.last_us = ObservationBuilder::midnight_us + at_ms * ms;
  finding.explanation = "The finding.";
  return finding;
}

ObservationBuilder started_cluster() {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(59'000);
  return cluster;
}

// Returns a cluster in which the leader node0 loses its quorum at 60 s.
ObservationBuilder stepped_down_cluster() {
  ObservationBuilder cluster = started_cluster();
  cluster.observe(
      60'000, "node0", 2, role_change(Role::follower, RoleChanged::Reason::quorum_lost));
  return cluster;
}

Incident newest_incident(const ObservationBuilder& cluster, std::vector<Finding> findings = {}) {
  return cluster.builder.build_final(std::move(findings)).incidents.at(0);
}

}  // namespace

TEST_CASE("A lost quorum is blamed on the network only if both sides were running") {
  ObservationBuilder cluster = stepped_down_cluster();
  CHECK(newest_incident(cluster).cause == CauseCode::peer_unreachable);
  CHECK(
      to_text(newest_incident(cluster).explanation).ends_with("of node1 and node2 may show why."));
  cluster.campaign(60'500, "node1", 3).elect(60'502, "node1", 3, {"node2"});
  cluster.campaign(62'000, "node0", 2);
  CHECK(newest_incident(cluster).cause == CauseCode::network_partition);

  const Incident explained =
      newest_incident(cluster, {finding_at(60'000, CauseCode::peer_certificate, {"node0"})});
  CHECK(explained.cause == CauseCode::peer_certificate);
  CHECK(explained.kind == "leader-lost");
  CHECK(to_text(explained.steps.at(0).reason) == "Likely cause: The finding.");
}

TEST_CASE("A finding explains an incident only if its members, time and kind fit") {
  ObservationBuilder cluster = stepped_down_cluster();
  cluster.advance_to(62'000, {"node0"})
      .elect(62'000, "node0", 3, {"node1", "node2"})
      .advance_to(200'000);
  Finding finding = finding_at(59'000, CauseCode::slow_disk, {"node1", "node2"});
  CHECK(newest_incident(cluster, {finding}).cause == CauseCode::slow_disk);
  SUBCASE("too few followers") { finding.members = {"node1"}; }
  SUBCASE("a consequence") { finding.cause = CauseCode::slow_requests; }
  SUBCASE("too short a stall") { finding.worst_us = 50 * ms; }
  SUBCASE("between two episodes") {
    finding.first_us -= 50 * second;
    finding.last_us += 50 * second;
    finding.episodes = {{finding.first_us, finding.first_us}, {finding.last_us, finding.last_us}};
  }
  CHECK(newest_incident(cluster, {finding}).cause == CauseCode::peer_unreachable);
}

TEST_CASE("A full disk explains an exit, but a slow disk does not") {
  ObservationBuilder cluster = started_cluster();
  cluster.lose_connection(60'000, "node0", "node2");
  CHECK(newest_incident(cluster, {finding_at(60'000, CauseCode::disk_full, {"node2"})}).cause ==
        CauseCode::disk_full);
  CHECK(newest_incident(cluster, {finding_at(60'000, CauseCode::slow_disk, {"node2"})}).cause ==
        CauseCode::process_stopped);
}

TEST_CASE("A shutdown is planned unless a finding keeps the member from returning") {
  ObservationBuilder cluster = started_cluster();
  cluster.observe(60'000, "node2", 2, Exited{.reason = Exited::Reason::requested, .error = {}});
  CHECK(newest_incident(cluster).cause == CauseCode::planned);
  const Incident incident =
      newest_incident(cluster, {finding_at(90'000, CauseCode::data_corrupt, {"node2"})});
  CHECK(incident.cause == CauseCode::data_corrupt);
  CHECK(incident.level == Level::warn);
}

TEST_CASE("A member that refuses connections while its events continue is not down") {
  ObservationBuilder cluster = started_cluster();
  cluster.lose_connection(60'000, "node0", "node2").lose_connection(60'000, "node1", "node2");
  cluster.advance_to(63'000);
  CHECK(newest_incident(cluster).cause != CauseCode::process_stopped);
  CHECK(cluster.builder.build_final().now.states.at(2).role == MemberState::Role::follower);
}

TEST_CASE("Silent followers are unreachable, neither down nor partitioned") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  cluster.observe(
      10'600, "node0", 2, role_change(Role::follower, RoleChanged::Reason::quorum_lost));
  CHECK(cluster.build_live(10'700).incidents.at(0).cause == CauseCode::peer_unreachable);
}

TEST_CASE("A gap in the followers' events is no incident until the leader confirms it") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000).advance_to(14'000, {"node0"});
  CHECK(cluster.build_live(14'000).incidents.front().kind == "first-election");
  cluster.report_lost(14'000, "node1");
  CHECK(cluster.build_live(14'000).now.states.at(1).role == MemberState::Role::unreachable);
}

TEST_CASE("The headline and its level follow the findings") {
  ObservationBuilder cluster;
  cluster.start_three_nodes().advance_to(10'000);
  Finding finding = finding_at(9'000, CauseCode::slow_disk, {"node1"});
  const auto health = [&] { return cluster.builder.build_live(0, {finding}).now; };
  CHECK(health().level == Level::ok);
  CHECK(ObservationBuilder::title(cluster.builder.build_final({finding}).now) ==
        "The recording shows one finding. node0 was the leader.");
  finding.ongoing = true;
  CHECK(ObservationBuilder::title(health()) == "node1 has a slow disk. node0 is the leader.");
  CHECK(health().level == Level::warn);
  finding.severity = diagnosis::Severity::critical;
  CHECK(health().level == Level::bad);
  CHECK(to_text(health().details).ends_with("in term 2."));
  finding.cause = CauseCode::quota_exceeded;
  CHECK(ObservationBuilder::title(health()).starts_with("Writes that add data are rejected."));
}

}  // namespace graftd::viz::timeline
