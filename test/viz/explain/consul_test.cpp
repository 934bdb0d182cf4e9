// Tests sparse Consul and Vault logs: syslog lines without their own timestamp and level, and logs
// from only one server.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd::test;

namespace {

using Titles = std::vector<std::string>;

// Returns the incident titles, oldest first, without the first election.
Titles titles(const Analysis& analysis) {
  Titles titles;
  for (const auto& incident : analysis.timeline.incidents) {
    if (incident.kind != "first-election") {
      titles.insert(titles.begin(), graftd::viz::timeline::to_text(incident.title));
    }
  }
  return titles;
}

// Formats lines such as "03:00:00 raft: election won" as Consul's syslog output on `host`.
std::string syslog_text(const std::string& host, const std::vector<std::string>& lines) {
  std::string log;
  for (const std::string& line : lines) {
    log += "Jan  2 " + line.substr(0, 9) + host + " consul[100]: " + line.substr(9) + "\n";
  }
  return log;
}

// Formats lines that begin with "HH:MM:SS.mmm" as hclog text, inserting `module` after the time.
std::string text_log(const std::string& module, const std::vector<std::string>& lines) {
  std::string log;
  for (const std::string& line : lines) {
    log += "2024-01-02T" + line.substr(0, 12) + "Z [INFO]  " + module + line.substr(12) + "\n";
  }
  return log;
}

const std::string initial_configuration =
    "raft: initial configuration: index=1 servers=\"[{Suffrage:Voter ID:id1 Address:10.0.0.1:8300} "
    "{Suffrage:Voter ID:id2 Address:10.0.0.2:8300} {Suffrage:Voter ID:id3 "
    "Address:10.0.0.3:8300}]\"";

// Returns the log of the server at 10.0.0.1, which wins its first election.
std::vector<std::string> leader_log() {
  return {"03:00:00.278 " + initial_configuration,
          "03:00:06.001 raft: entering candidate state: node=\"Node at 10.0.0.1:8300 [Candidate]\" "
          "term=2",
          "03:00:06.020 raft: entering leader state: leader=\"Node at 10.0.0.1:8300 [Leader]\"",
          "03:00:06.030 raft: pipelining replication: peer=\"{Voter id2 10.0.0.2:8300}\"",
          "03:00:06.030 raft: pipelining replication: peer=\"{Voter id3 10.0.0.3:8300}\""};
}

}  // namespace

TEST_CASE("Consul's syslog lines are understood without their timestamp and level") {
  const std::string consul1_log = syslog_text(
      "consul1",
      {"03:00:00 agent.server." + initial_configuration,
       "03:00:06 agent.server.raft: entering candidate state: node=\"Node at 10.0.0.1:8300 "
       "[Candidate]\" term=2",
       "03:00:06 agent.server.raft: entering leader state: leader=\"Node at 10.0.0.1:8300 "
       "[Leader]\""});
  const std::string consul2_log = syslog_text(
      "consul2",
      {"03:00:00 agent.server." + initial_configuration,
       "03:00:06 agent.server: New leader elected: payload=consul1",
       "03:10:10 agent.server.raft: heartbeat timeout reached, starting election: "
       "last-leader-addr=10.0.0.1:8300 last-leader-id=id1",
       "03:10:10 agent.server.raft: entering candidate state: node=\"Node at 10.0.0.2:8300 "
       "[Candidate]\" term=3",
       "03:10:10 agent.server.raft: failed to make requestVote RPC: target=\"{Voter id1 "
       "10.0.0.1:8300}\" error=\"dial tcp <nil>->10.0.0.1:8300: connect: connection refused\"",
       "03:10:10 agent.server.raft: entering leader state: leader=\"Node at 10.0.0.2:8300 "
       "[Leader]\""});
  const Analysis analysis = analyze_logs({{"1.log", consul1_log}, {"2.log", consul2_log}});
  CHECK(titles(analysis) == Titles{"consul1 stopped. consul2 took over after up to 2.0 s."});
  CHECK(analysis.stats.programs.contains("Consul"));
}

// hashicorp/consul#4084
TEST_CASE("a leader that other servers still follow is not reported as stopped") {
  const std::string log =
      syslog_text(
          "c27",
          {"23:22:24 raft: Heartbeat timeout from \"10.0.0.28:8300\" reached, starting election",
           "23:22:24 raft: Node at 10.0.0.27:8300 [Candidate] entering Candidate state in term "
           "2172",
           "23:22:24 raft: Failed to make RequestVote RPC to {Voter 10.0.0.20:8300 "
           "10.0.0.20:8300}: read tcp 10.0.0.27:41556->10.0.0.20:8300: read: connection reset "
           "by peer"}) +
      syslog_text(
          "c15",
          {"23:22:24 raft: Rejecting vote request from 10.0.0.27:8300 since we have a leader: "
           "10.0.0.28:8300"}) +
      syslog_text(
          "c19",
          {"23:22:24 raft: Rejecting vote request from 10.0.0.27:8300 since we have a leader: "
           "10.0.0.28:8300"}) +
      syslog_text("c28",
                  {"23:22:24 raft: Failed to contact 10.0.0.27:8300 in 500.180874ms",
                   "23:22:25 raft: Failed to contact 10.0.0.27:8300 in 1.377619567s"});
  const Analysis analysis = analyze_logs({{"all.log", log}});
  CHECK(titles(analysis) == Titles{"c27 was unreachable. c28 remained the leader."});
  REQUIRE(analysis.timeline.incidents.size() == 1);
  CHECK(graftd::viz::timeline::to_text(analysis.timeline.incidents.front())
            .find("c15 and c19 refused.") != std::string::npos);
}

TEST_CASE("a log that only announces new leaders yields a leader change without a duration") {
  const Analysis analysis =
      analyze_logs({{"consul3.log",
                     text_log("agent.server",
                              {"03:00:00.178." + initial_configuration,
                               "03:00:06.040: New leader elected: payload=consul1",
                               "03:10:10.540: New leader elected: payload=consul2"})}});
  CHECK(titles(analysis) == Titles{"consul2 took over from consul1."});
  REQUIRE(analysis.timeline.incidents.size() == 1);
  CHECK(analysis.timeline.incidents.front().leader == "consul2");
  CHECK_FALSE(analysis.timeline.incidents.front().impact_known);
}

// hashicorp/vault#8162
TEST_CASE("the leader's log alone shows which follower became unreachable") {
  const Analysis analysis = analyze_logs(
      {{"vault-0.log",
        text_log("storage.",
                 {"18:01:56.349raft: failed to appendEntries to: peer=\"{Voter vault-1 "
                  "10.42.1.58:8201}\" error=EOF",
                  "18:01:58.780raft: failed to contact: server-id=vault-1 time=2.500435289s",
                  "18:02:03.712raft: failed to contact: server-id=vault-1 time=7.432150051s",
                  "18:02:06.597raft: failed to heartbeat to: peer=10.42.1.58:8201 error=\"dial tcp "
                  "10.42.1.58:8201: i/o timeout\""})}});
  CHECK(titles(analysis) ==
        Titles{"10.42.1.58:8201 was unreachable. vault-0 remained the leader."});
}

TEST_CASE("a follower's downtime begins when the leader loses contact, not at its restart") {
  std::vector<std::string> leader = leader_log();
  leader.insert(
      leader.end(),
      {"03:10:00.524 raft: failed to appendEntries to: peer=\"{Voter id3 10.0.0.3:8300}\" "
       "error=EOF",
       "03:10:00.900 raft: failed to heartbeat to: peer=10.0.0.3:8300 backoff time=10ms "
       "error=\"dial tcp <nil>->10.0.0.3:8300: connect: connection refused\"",
       "03:10:30.630 raft: pipelining replication: peer=\"{Voter id3 10.0.0.3:8300}\""});
  const std::string became_follower =
      "03:00:00.179 raft: entering follower state: follower=\"Node at 10.0.0.3:8300 [Follower]\" "
      "leader-address= leader-id=";
  const std::vector<std::string> follower = {"03:00:00.178 " + initial_configuration,
                                             became_follower,
                                             "03:10:30.178 " + initial_configuration};
  const Analysis analysis =
      analyze_logs({{"a.log", text_log("", leader)}, {"c.log", text_log("", follower)}});
  CHECK(titles(analysis) == Titles{"c was down for 30 s. a remained the leader."});
}

TEST_CASE("an announced leader is named although the log does not give its address") {
  const Analysis analysis = analyze_logs(
      {{"consul3.log",
        text_log("agent.server",
                 {"03:00:00.178." + initial_configuration,
                  "03:10:10.000.raft: heartbeat timeout reached, starting election: "
                  "last-leader-addr=10.0.0.1:8300 last-leader-id=id1",
                  "03:10:10.001.raft: entering candidate state: node=\"Node at 10.0.0.3:8300 "
                  "[Candidate]\" term=3",
                  "03:10:11.540: New leader elected: payload=consul2",
                  "03:20:00.000: New leader elected: payload=consul1"})}});
  CHECK(titles(analysis) == Titles{"consul3 lost its leader 10.0.0.1:8300.",
                                   "consul2 was elected.",
                                   "consul1 took over from consul2."});
}
