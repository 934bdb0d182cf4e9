// Tests log excerpts from public Consul, Nomad and Vault bug reports. They cover the formats of
// several years, and addresses that do not identify a server.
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

// Returns a log in which each line, such as "18:27:09 [ERR] raft: ...", is prefixed with `day`.
std::string dated_log(const std::string& day, const Strings& lines) {
  std::string log;
  for (const std::string& line : lines) {
    log += day + line + "\n";
  }
  return log;
}

// Returns the log of a Vault server in a three-server cluster: its initial configuration, then
// `lines`.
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
TEST_CASE("Vault servers that all log their address as [::]:8201 are distinguished") {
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
        "vault-0 was sealed. vault-1 took over after 6.4 s.");
}

// hashicorp/consul#1674
TEST_CASE("a leader deposed by a newer term is recognized in the 2015 format") {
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

TEST_CASE("in the 2015 format, a follower line without a leader does not mean leader loss") {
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
TEST_CASE("identical redacted addresses are not treated as one server") {
  const std::string log =
      dated_log("2016/04/22 ",
                {"23:45:11 [ERR] raft: peer x.x.x.x:4647 has newer term, stopping replication",
                 "23:45:11 [INFO] raft: Node at x.x.x.x:4647 [Follower] entering Follower state"});
  CHECK(kinds(analyze_logs({{"a.log", log}})) == Strings{"leader-lost"});
}

// hashicorp/nomad#6676
TEST_CASE("the 2019 Nomad format, with the module name inside the message, is parsed") {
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

TEST_CASE("in the pre-2020 format, a caught signal is reported as a shutdown") {
  const std::string log = dated_log(
      "2019/05/10 ",
      {"20:02:30 [INFO] raft: Node at 10.0.0.1:8300 [Candidate] entering Candidate state in term 2",
       "20:02:30 [INFO] raft: Node at 10.0.0.1:8300 [Leader] entering Leader state",
       "20:12:30 [INFO] agent: Caught signal:  terminated"});
  CHECK(kinds(analyze_logs({{"a.log", log}})) == Strings{"leader-elected", "leader-shutdown"});
}

TEST_CASE("the restart of Raft during Vault's initialization is planned and not an outage") {
  const std::string start = R"(Z [INFO]  storage.raft: initial configuration: index=1 )"
                            R"(servers="[{Suffrage:Voter ID:v0 Address:10.0.0.1:8201}]")";
  const std::string campaign = R"(Z [INFO]  storage.raft: entering candidate state: )"
                               R"(node="Node at 10.0.0.1:8201 [Candidate]" term=)";
  const std::string win = R"(Z [INFO]  storage.raft: entering leader state: )"
                          R"(leader="Node at 10.0.0.1:8201 [Leader]")";
  const std::string log = dated_log("2026-12-18T09:00:",
                                    {"01.000" + start,
                                     "07.000" + campaign + "2",
                                     "07.010" + win,
                                     "07.300Z [INFO]  core: root token generated",
                                     "07.400" + start,
                                     "07.410" + campaign + "3",
                                     "07.420" + win});
  const auto incident = analyze_logs({{"v0.log", log}}).timeline.incidents.at(0);
  CHECK(incident.term == 3);
  CHECK(incident.cause == graftd::diagnosis::CauseCode::planned);
  CHECK_FALSE(incident.no_writes_us);
}
