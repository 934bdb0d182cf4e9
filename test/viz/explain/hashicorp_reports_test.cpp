// What Consul, Nomad and Vault write in reports that people made public: of several years, with
// addresses that say nothing.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd::test;

namespace {

using Strings = std::vector<std::string>;

Strings kinds(const Analysis& analysis) {
  Strings kinds;
  for (const auto& incident : analysis.timeline.incidents) {
    kinds.insert(kinds.begin(), incident.kind);
  }
  return kinds;
}

// "18:27:09 [ERR] raft: ..." of one day.
std::string dated_log(const std::string& day, const Strings& lines) {
  std::string log;
  for (const std::string& line : lines) {
    log += day + line + "\n";
  }
  return log;
}

// Servers of Vault that were not told their own address.
std::string vault_log(const Strings& lines) {
  const std::string configuration_line =
      "10:00:00.000Z [INFO]  storage.raft: initial configuration: index=90 "
      "servers=\"[{Suffrage:Voter ID:vault-0 Address:vault-0.internal:8201} {Suffrage:Voter "
      "ID:vault-1 Address:vault-1.internal:8201} {Suffrage:Voter ID:vault-2 "
      "Address:vault-2.internal:8201}]\"";
  return dated_log("2024-01-02T", {configuration_line}) + dated_log("2024-01-02T", lines);
}

}  // namespace

// hashicorp/vault-helm#40
TEST_CASE("servers of Vault that all call themselves [::]:8201 are told apart") {
  const std::string old_leader = vault_log(
      {"10:00:08.000Z [INFO]  storage.raft: entering candidate state: node=\"Node at [::]:8201 "
       "[Candidate]\" term=7",
       "10:00:08.010Z [INFO]  storage.raft: entering leader state: leader=\"Node at [::]:8201 "
       "[Leader]\"",
       "10:00:08.020Z [INFO]  storage.raft: pipelining replication: peer=\"{Voter vault-1 "
       "vault-1.internal:8201}\"",
       "10:00:08.020Z [INFO]  storage.raft: pipelining replication: peer=\"{Voter vault-2 "
       "vault-2.internal:8201}\"",
       "10:14:00.600Z [INFO]  core: vault is sealed"});
  const std::string new_leader = vault_log(
      {"10:14:07.000Z [WARN]  storage.raft: heartbeat timeout reached, starting election: "
       "last-leader-addr=vault-0.internal:8201 last-leader-id=vault-0",
       "10:14:07.001Z [INFO]  storage.raft: entering candidate state: node=\"Node at [::]:8201 "
       "[Candidate]\" term=8",
       "10:14:07.005Z [ERROR] storage.raft: failed to make requestVote RPC: target=\"{Voter "
       "vault-0 vault-0.internal:8201}\" error=\"dial tcp 10.1.1.1:8201: connect: connection "
       "refused\"",
       "10:14:07.011Z [INFO]  storage.raft: entering leader state: leader=\"Node at [::]:8201 "
       "[Leader]\""});
  const Analysis analysis =
      analyze_logs({{"vault-0.log", old_leader}, {"vault-1.log", new_leader}});
  CHECK(kinds(analysis) == Strings{"leader-elected", "leader-shutdown"});
  REQUIRE_FALSE(analysis.timeline.incidents.empty());
  CHECK(graftd::viz::timeline::to_text(analysis.timeline.incidents.front().title) ==
        "vault-0 was shut down. vault-1 took over after 6.4 s.");
}

// hashicorp/consul#1674
TEST_CASE("the words of 2015 tell who brought a newer term") {
  const std::string log =
      dated_log("2016/02/02 ",
                {"18:27:09 [WARN] raft: Rejecting vote from 10.0.0.1:8300 since we have a leader: "
                 "10.0.0.2:8300",
                 "18:27:09 [ERR] raft: peer 10.0.0.1:8300 has newer term, stopping replication",
                 "18:27:09 [INFO] raft: Node at 10.0.0.2:8300 [Follower] entering Follower state",
                 "18:27:11 [WARN] raft: Heartbeat timeout reached, starting election",
                 "18:27:11 [INFO] raft: Node at 10.0.0.2:8300 [Candidate] entering Candidate state",
                 "18:27:11 [INFO] raft: Node at 10.0.0.2:8300 [Leader] entering Leader state"});
  CHECK(kinds(analyze_logs({{"b.log", log}})) == Strings{"leader-deposed"});
}

TEST_CASE("a follower of 2015 that names no leader has not lost it") {
  const std::string leader =
      dated_log("2016/02/02 ",
                {"18:20:02 [INFO] raft: Node at 10.0.0.1:8300 [Candidate] entering Candidate state",
                 "18:20:02 [INFO] raft: Node at 10.0.0.1:8300 [Leader] entering Leader state",
                 "18:20:02 [INFO] raft: pipelining replication to peer 10.0.0.2:8300",
                 "18:20:02 [INFO] raft: pipelining replication to peer 10.0.0.3:8300"});
  const std::string follower =
      dated_log("2016/02/02 ",
                {"18:20:00 [INFO] raft: Node at 10.0.0.2:8300 [Follower] entering Follower state",
                 "18:26:40 [WARN] raft: Heartbeat timeout reached, starting election",
                 "18:26:40 [INFO] raft: Node at 10.0.0.2:8300 [Candidate] entering Candidate state",
                 "18:26:40 [ERR] raft: Failed to make RequestVote RPC to 10.0.0.1:8300: dial tcp "
                 "10.0.0.1:8300: connection refused"});
  const Analysis analysis = analyze_logs({{"a.log", leader}, {"b.log", follower}});
  CHECK(kinds(analysis) == Strings{"leader-elected", "leader-stopped"});
}

// hashicorp/nomad#1120
TEST_CASE("addresses that were blotted out are not one server") {
  const std::string log =
      dated_log("2016/04/22 ",
                {"23:45:11 [ERR] raft: peer x.x.x.x:4647 has newer term, stopping replication",
                 "23:45:11 [INFO] raft: Node at x.x.x.x:4647 [Follower] entering Follower state"});
  CHECK(kinds(analyze_logs({{"a.log", log}})) == Strings{"leader-lost"});
}

// hashicorp/nomad#6676
TEST_CASE("Nomad of 2019 names its library within the message") {
  const auto log = [](const std::string& module) {
    return dated_log(
        "2019-11-11T15:23:",
        {"35.965-0500 [WARN]  " + module + "Heartbeat timeout from \"\" reached, starting election",
         "35.965-0500 [INFO]  " + module +
             "Node at 10.0.0.1:4647 [Candidate] entering Candidate state in term 53",
         "36.040-0500 [INFO]  " + module + "Node at 10.0.0.1:4647 [Leader] entering Leader state"});
  };
  const Analysis analysis = analyze_logs({{"a.log", log("nomad: raft: ")}});
  CHECK(kinds(analysis) == Strings{"leader-elected"});
  CHECK(describe_observations(analysis) ==
        describe_observations(analyze_logs({{"a.log", log("raft: ")}})));
  CHECK(analysis.stats.programs.contains("Nomad"));
}

TEST_CASE("a server of before 2020 that caught a signal was told to end") {
  const std::string log = dated_log(
      "2019/05/10 ",
      {"20:02:30 [INFO] raft: Node at 10.0.0.1:8300 [Candidate] entering Candidate state in term 2",
       "20:02:30 [INFO] raft: Node at 10.0.0.1:8300 [Leader] entering Leader state",
       "20:12:30 [INFO] agent: Caught signal:  terminated"});
  CHECK(kinds(analyze_logs({{"a.log", log}})) == Strings{"leader-elected", "leader-shutdown"});
}
