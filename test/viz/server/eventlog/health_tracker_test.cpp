#include "viz/server/eventlog/health_tracker.hpp"

#include "test/viz/health/timeline/scripted_cluster.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the states of the members and the injected faults that an EventLog derives from its events.

using namespace graftd::viz::eventlog;
using namespace graftd;
using namespace graftd::test;

namespace {

boost::json::value state_of(ScriptedCluster& cluster) {
  return parse(cluster.log.health_json_at(cluster.timeline().now.at_us));
}

std::string active_faults_of(ScriptedCluster& cluster) {
  const boost::json::value state = state_of(cluster);
  std::string texts;
  for (const boost::json::value& fault : state.at("faults").as_array()) {
    texts += std::string(fault.at("text").as_string()) + ";";
  }
  return texts;
}

}  // namespace

TEST_CASE("the headline, the nodes and the moments show the same state") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  SUBCASE("without reports") {}
  SUBCASE("with reports") { cluster.start_reports(); }
  cluster.at(12'500).inject("k", "kill", "node0").reports.erase("node0");
  const boost::json::value state = state_of(cluster);
  CHECK(state.at("verdict").at("text") ==
        "node0 is down. Writes wait for an election · 2 of 3 up · 0 committed · kill active");
  CHECK(state.at("nodes").at("node0").at("state") == "down");
  CHECK(state.at("leader").is_null());
  const viz::timeline::Moments moments = cluster.timeline().moments;
  const auto standing_at = [&](std::int64_t at_us) {
    return moments.at(viz::timeline::moment_index_at(moments, at_us))->members.at("node0");
  };
  CHECK(standing_at(cluster.us(12'499)) == viz::timeline::Standing::serving);
  CHECK(standing_at(cluster.us(12'500)) == viz::timeline::Standing::down);
}

TEST_CASE("an unchanged verdict adds no moments") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  const std::size_t count = cluster.start_reports().timeline().moments.size();
  CHECK(cluster.at(60'000).timeline().moments.size() == count);
}

TEST_CASE("a member is cut off only if it reaches no voter that has a majority") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  CHECK(cluster.inject("f1", "partition", "node2", "node0")
            .headline()
            .starts_with("No failure is known."));
  CHECK(cluster.inject("f2", "partition", "node1", "node2").headline().starts_with("node2 is cut"));
  CHECK(cluster.heal("f1").headline().starts_with("No failure is known."));
}

TEST_CASE("a healed member is not called unreachable until the reports can show the healing") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  cluster.start_reports();
  SUBCASE("an isolation") { cluster.inject("f", "partition", "node2"); }
  SUBCASE("one link") { cluster.inject("f", "partition", "node0", "node2"); }
  SUBCASE("a pause") { cluster.inject("f", "pause", "node2").reports.erase("node2"); }
  cluster.report_peer({.id = "node2", .silent_us = 9 * second_us, .lost = true});
  const viz::timeline::Moments moments = cluster.at(20'100).heal("f").at(25'000).timeline().moments;
  const auto standing_at = [&](std::int64_t ms) {
    return moments.at(viz::timeline::moment_index_at(moments, cluster.us(ms)))->members.at("node2");
  };
  CHECK(viz::diagnosis::is_absent(standing_at(20'000)));
  CHECK(standing_at(20'200) == viz::timeline::Standing::recovering);
  CHECK(standing_at(22'200) == viz::timeline::Standing::recovering);
  CHECK(standing_at(24'000) == viz::timeline::Standing::unreachable);
}

TEST_CASE("a member remains unreachable while there is no leader to reach it") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  cluster.start_reports().at(11'500).inject("f", "partition", "node0", "node2");
  cluster.report_peer({.id = "node2", .silent_us = 9 * second_us, .lost = true});
  cluster.at(17'500).become("node0", "follower", 2, "quorum-lost");
  for (auto& [node, report] : cluster.reports) {
    report.role = "follower";
    report.leader.clear();
  }
  cluster.at(31'500).report_peer({.id = "node2", .rtt_us = 100});
  cluster.elect("node1", 3, {"node0", "node2"}).heal("f").at(35'000);
  const std::vector<viz::timeline::Incident> incidents = cluster.timeline().incidents;
  const auto is_about_node2 = [](const viz::timeline::Incident& incident) {
    return std::ranges::count(incident.members, "node2") > 0;
  };
  const auto incident = std::ranges::find_if(incidents, is_about_node2);
  REQUIRE(incident != incidents.end());
  INFO(to_text(incident->title));
  CHECK(to_text(incident->title).starts_with("node2 was unreachable for 20 s."));
}

TEST_CASE("a fault belongs to its reporter, and ends with the process that has it") {
  ScriptedCluster cluster;
  cluster.emit("node1", "node.start", R"("http":"10.0.0.2:11000","raft":"10.0.0.2:12000")");
  const std::string partition = R"("id":"f1","kind":"partition","params":{"drop":"1.0"})";
  cluster.at(3000).log.flush_ordered(cluster.us(3000));
  cluster.emit("node1", "fault.begin", partition).emit("node2", "fault.begin", partition);
  CHECK(active_faults_of(cluster) == "node1 partitioned;node2 partitioned;");
  SUBCASE("the same ID on another node is another fault") {
    cluster.emit("node1", "fault.end", partition);
  }
  SUBCASE("a restart ends an in-process fault") { cluster.restart("node1"); }
  SUBCASE("a kill ends an in-process fault, and a restart ends the kill") {
    cluster.inject("k", "kill", "10.0.0.2:11000");
    CHECK(active_faults_of(cluster) == "node2 partitioned;node1 killed;");
    cluster.restart("node1");
  }
  CHECK(active_faults_of(cluster) == "node2 partitioned;");
}

TEST_CASE("a pause ends when its member runs again, but not with its last output") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  cluster.inject("p", "pause", "node1").at(10'100).emit("node1", "node.stat");
  CHECK(cluster.headline() == "node1 is paused. node0 is the leader.");
  CHECK(cluster.emit("node1", "node.stat").headline() ==
        "No failure is known. node0 is the leader.");
}

TEST_CASE("an announced fault explains only its own symptom, member and time") {
  using viz::diagnosis::CauseCode;
  FaultTracker faults;
  faults.apply({.begins = true, .id = "p", .kind = "pause", .nodes = {"a"}}, {}, {});
  faults.apply({.begins = true, .id = "d", .kind = "delay"}, {}, {});
  const auto explained = [&](CauseCode cause, const char* member, std::int64_t from_us) {
    viz::diagnosis::Finding finding{
        .cause = cause, .members = {member}, .episodes = {{from_us, from_us}}};
    faults.explain(finding);
    return finding;
  };
  CHECK(explained(CauseCode::peer_unreachable, "a", 0).explanation.ends_with("chaos pause."));
  CHECK(explained(CauseCode::peer_unreachable, "b", 0).explanation.empty());
  CHECK(explained(CauseCode::peer_unreachable, "a", 60 * second_us).explanation.empty());
  CHECK(explained(CauseCode::network_partition, "b", 0).cause == CauseCode::slow_link);
}

TEST_CASE("the states at the end of a recording do not age") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  cluster.start_reports().timeline();
  cluster.log.finish_replay();
  CHECK(
      parse(cluster.log.health_json_at(cluster.us(3'600'000))).at("verdict").at("text") ==
      "The recording shows no failure. node0 was the leader at its end · 3 of 3 up · 0 committed");
}
