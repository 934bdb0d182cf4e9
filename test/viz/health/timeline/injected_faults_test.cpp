#include "test/viz/health/timeline/scripted_cluster.hpp"

#include <doctest/doctest.h>

// Tests how the timeline reports injected faults that overlap.

namespace graftd::viz::timeline {
namespace {

using test::ScriptedCluster;
using test::second_us;

// Returns the newest incident that has an outage.
Incident outage_of(ScriptedCluster& cluster) {
  const std::vector<Incident> incidents = cluster.timeline().incidents;
  const auto found = std::ranges::find_if(
      incidents, [](const Incident& incident) { return incident.outage.has_value(); });
  REQUIRE(found != incidents.end());
  return *found;
}

void lose_leader(ScriptedCluster& cluster, const ScriptedCluster::Names& nodes) {
  cluster.become("node0", "follower", 2, "quorum-lost").reports.at("node0").role = "follower";
  for (const std::string& node : nodes) {
    cluster.reports.at(node).leader.clear();
    cluster.send_report(node);
  }
}

}  // namespace

TEST_CASE("an outage begins with the delay that takes the quorum, and lists all delays") {
  const ScriptedCluster::Names all = {"node0", "node1", "node2", "node3", "node4"};
  for (const std::int64_t timeout_ms : {500, 5000}) {
    CAPTURE(timeout_ms);
    ScriptedCluster cluster = ScriptedCluster::of(all);
    for (auto& [node, report] : cluster.start_reports(all).reports) {
      report.election_timeout_us = 1000 * timeout_ms;
    }
    cluster.at(12'100).delay("node1", 10 * second_us).at(15'100).delay("node2", 10 * second_us);
    cluster.at(18'100).delay("node3", 10 * second_us).at(18'100 + 2 * timeout_ms);
    lose_leader(cluster, {"node0", "node4"});
    const Incident outage = outage_of(cluster);
    CHECK(outage.from_us == cluster.us(18'100));
    CHECK(outage.outage.value().from_us == cluster.us(18'110));
    CHECK(to_text(outage.explanation) ==
          "Injected faults at that time: messages of node1 10 s late; messages of node2 10 s late; "
          "messages of node3 10 s late.");
    CHECK(cluster.story() ==
          "follower-unavailable (slow-link): node1 is delayed.\n"
          "follower-unavailable (slow-link): node2 is delayed.\n"
          "quorum-lost (slow-link): Three of five nodes are delayed. There is no new leader yet.");
  }
}

TEST_CASE("the headline holds while late heartbeats reach a delayed majority") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  cluster.start_reports().at(12'100).delay("node1", 10 * second_us).delay("node2", 10 * second_us);
  lose_leader(cluster.at(13'000), {"node0"});
  std::vector<std::string> headlines;
  for (std::int64_t ms = 13'100; ms < 22'000; ms += 300) {
    cluster.reports.at("node0").leaderless_us = 1000 * (ms - 13'000);
    for (const auto& [node, period] : {std::pair("node1", 700), std::pair("node2", 1100)}) {
      const bool has_heartbeat = ms / period % 2 == 0;
      cluster.reports.at(node).leader = has_heartbeat ? "node0" : "";
      cluster.reports.at(node).leaderless_us =
          has_heartbeat ? std::nullopt : std::optional<std::int64_t>(1);
      cluster.at(ms).send_report(node);
    }
    const Health now = cluster.log.timeline(cluster.us(ms)).now;
    const std::string headline = fmt::format(
        "{}: {} {}", name_of(now.level), to_text(now.title.at(0)), to_text(now.title.at(1)));
    if (headlines.empty() || headlines.back() != headline) {
      headlines.push_back(headline);
    }
  }
  CHECK(fmt::to_string(fmt::join(headlines, "\n")) ==
        "warn: node1 and node2 are delayed. Writes are slow or fail.\n"
        "bad: Writes are unavailable. node1 and node2 are delayed.");
}

TEST_CASE("an outage lists the faults of its beginning, except those toward clients") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  cluster.inject("c", "clients", "node1").inject("old", "loss", "node1").at(11'000).heal("old");
  cluster.inject("l", "loss", "node2").at(12'000);
  std::string explanation;
  diagnosis::CauseCode cause = diagnosis::CauseCode::unknown;
  SUBCASE("a killed leader") {
    cluster.inject("k", "kill", "node0");
    explanation = "Injected faults at that time: loss of node2; node0 killed.";
    cause = diagnosis::CauseCode::process_stopped;
  }
  SUBCASE("a quorum that is lost in two ways") {
    cluster.inject("p", "pause", "node1").inject("k", "kill", "node2").at(12'100);
    cluster.become("node0", "follower", 2, "quorum-lost");
    explanation = "Injected faults at that time: loss of node2; node1 paused; node2 killed.";
    cause = diagnosis::CauseCode::quorum_lost;
  }
  SUBCASE("a deposed leader, for which the fault is not blamed") {
    cluster.become("node0", "follower", 3, "message");
    explanation = "Injected fault at that time: loss of node2.";
  }
  SUBCASE("an exit, which keeps its own cause") {
    cluster.stop("node0", "error");
    explanation = "node0 exited: no reason given. Injected fault at that time: loss of node2.";
    cause = diagnosis::CauseCode::process_stopped;
  }
  cluster.at(12'600).inject("later", "loss", "node1").elect("node1", 3, {"node2"});
  const Incident outage = outage_of(cluster);
  CHECK(to_text(outage.explanation) == explanation);
  CHECK(outage.cause == cause);
  CHECK(outage.from_us / 1000 == cluster.us(12'000) / 1000);
}

TEST_CASE("an outage long after its only fault began has its own date") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  cluster.inject("d", "disk-slow", "node0").at(70'000);
  cluster.become("node0", "follower", 2, "disk-stalled").at(70'600).elect("node1", 3, {"node2"});
  CHECK(outage_of(cluster).from_us == cluster.us(70'000));
  CHECK(to_text(outage_of(cluster).explanation) == "Injected fault: disk-slow of node0.");
}

TEST_CASE("the end of one of a member's two faults is no incident") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  cluster.start_reports().at(12'100).inject("i", "isolate", "node1");
  cluster.at(14'100).delay("node1", 10 * second_us).at(17'050);
  std::string delay =
      "fault-injected (slow-link): A fault was injected: messages of node1 10 s late.";
  SUBCASE("the delay ends just before the isolation") { cluster.end_delay("node1").heal("i"); }
  SUBCASE("the delay ends just after it") {
    cluster.at(17'100).heal("i").at(17'105).end_delay("node1");
  }
  SUBCASE("the delay remains") {
    cluster.at(17'100).heal("i").at(20'050).end_delay("node1");
    delay = "follower-unavailable (slow-link): node1 was delayed for 3.0 s.";
  }
  CHECK(cluster.at(30'000).story() ==
        "follower-unavailable (network-partition): node1 was cut off for 5.0 s. node0 remained the "
        "leader.\n" +
            delay + " node0 remained the leader.");
}

TEST_CASE("the first moment that shows a split shows all of it") {
  ScriptedCluster cluster = ScriptedCluster::three_nodes();
  SUBCASE("without reports") {}
  SUBCASE("with reports between its links") { cluster.start_reports(); }
  cluster.at(12'990).inject("split", "partition", "node2", "node0");
  cluster.at(13'010).inject("split.2", "partition", "node2", "node1");
  const Moments moments = cluster.timeline().moments;
  const auto first =
      std::ranges::find_if(moments, [](const auto& moment) { return !moment->faults.empty(); });
  REQUIRE(first != moments.end());
  CHECK((*first)->faults.size() == 2);
  CHECK((*first)->headline.at(0) == "node2 is cut off.");
}

}  // namespace graftd::viz::timeline
