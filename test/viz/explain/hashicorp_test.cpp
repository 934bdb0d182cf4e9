// Tests the current and the pre-2020 log formats of Consul, Nomad and Vault.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd::test;

namespace {

const std::vector<std::string> expected = {"2026-12-18T21:00:00.000Z a t0 started 1 a,b,c,",
                                           "2026-12-18T21:00:10.000Z a t7 role 3 why 0 ",
                                           "2026-12-18T21:00:11.000Z a t7 role 4 why 0 ",
                                           "2026-12-18T21:00:20.000Z a t0 connection b 0 4",
                                           "2026-12-18T21:00:20.000Z a t0 follows ",
                                           "2026-12-18T21:00:20.000Z a t7 role 0 why 2 ",
                                           "2026-12-18T21:00:21.000Z a t0 connection c 0 1"};

// Replaces the addresses "10.0.0.1:8300" to "10.0.0.3:8300" with the names "a" to "c".
std::vector<std::string> replace_addresses(std::vector<std::string> lines) {
  for (std::string& line : lines) {
    for (const char* name : {"1a", "2b", "3c"}) {
      const std::string address = std::string("10.0.0.") + name[0] + ":8300";
      for (std::size_t at = line.find(address); at != std::string::npos; at = line.find(address)) {
        line.replace(at, address.size(), 1, name[1]);
      }
    }
  }
  return lines;
}

}  // namespace

TEST_CASE("a Consul log yields the observations of an election and a loss of quorum") {
  const std::string log =
      "2026-12-18T21:00:00.000Z [INFO]  agent.server.raft: initial configuration: "
      "index=120 servers=\"[{Suffrage:Voter ID:id-a Address:10.0.0.1:8300} "
      "{Suffrage:Voter ID:id-b Address:10.0.0.2:8300} {Suffrage:Voter ID:id-c "
      "Address:10.0.0.3:8300}]\"\n"
      "2026-12-18T21:00:00.001Z [INFO]  agent.server.raft: entering follower state: "
      "follower=\"Node at 10.0.0.1:8300 [Follower]\" leader-address= leader-id=\n"
      "2026-12-18T21:00:10.000Z [WARN]  agent.server.raft: heartbeat timeout reached, "
      "starting election: last-leader-addr= last-leader-id=\n"
      "2026-12-18T21:00:10.000Z [INFO]  agent.server.raft: entering candidate state: "
      "node=\"Node at 10.0.0.1:8300 [Candidate]\" term=7\n"
      "2026-12-18T21:00:11.000Z [INFO]  agent.server.raft: election won: term=7 tally=2\n"
      "2026-12-18T21:00:11.000Z [INFO]  agent.server.raft: entering leader state: "
      "leader=\"Node at 10.0.0.1:8300 [Leader]\"\n"
      "2026-12-18T21:00:11.000Z [INFO]  agent.server: cluster leadership acquired\n"
      "2026-12-18T21:00:20.500Z [WARN]  agent.server.raft: failed to contact: "
      "server-id=id-b time=500ms\n"
      "2026-12-18T21:00:20.500Z [WARN]  agent.server.raft: failed to contact quorum of "
      "nodes, stepping down\n"
      "2026-12-18T21:00:20.500Z [INFO]  agent.server.raft: entering follower state: "
      "follower=\"Node at 10.0.0.1:8300 [Follower]\" leader-address= leader-id=\n"
      "2026-12-18T21:00:21.000Z [ERROR] agent.server.raft: failed to appendEntries to: "
      "peer=\"{Voter id-c 10.0.0.3:8300}\" error=\"dial tcp 10.0.0.1:0->10.0.0.3:8300: "
      "connect: connection refused\"\n";
  const Analysis analysis = analyze_logs({{"a.log", log}});
  CHECK(analysis.stats.unparsed == 0);
  CHECK(analysis.stats.programs.contains("Consul"));
  CHECK(analysis.members_without_logs ==
        std::vector<std::string>{"10.0.0.2:8300", "10.0.0.3:8300"});
  std::vector<std::string> lines = replace_addresses(describe_observations(analysis));
  for (std::string& line : lines) {
    if (const std::size_t at = line.find("20.500Z"); at != std::string::npos) {
      line.replace(at, 7, "20.000Z");  // The pre-2020 format has only whole seconds.
    }
  }
  CHECK(lines == expected);
}

TEST_CASE("the pre-2020 format yields the same observations") {
  const std::string log =
      "2026/12/18 21:00:00 [INFO] raft: Initial configuration (index=120): "
      "[{Suffrage:Voter ID:id-a Address:10.0.0.1:8300} {Suffrage:Voter ID:id-b "
      "Address:10.0.0.2:8300} {Suffrage:Voter ID:id-c Address:10.0.0.3:8300}]\n"
      "2026/12/18 21:00:00 [INFO] raft: Node at 10.0.0.1:8300 [Follower] entering "
      "Follower state (Leader: \"\")\n"
      "2026/12/18 21:00:10 [WARN] raft: Heartbeat timeout from \"\" reached, starting "
      "election\n"
      "2026/12/18 21:00:10 [INFO] raft: Node at 10.0.0.1:8300 [Candidate] entering "
      "Candidate state in term 7\n"
      "2026/12/18 21:00:11 [INFO] raft: Election won. Tally: 2\n"
      "2026/12/18 21:00:11 [INFO] raft: Node at 10.0.0.1:8300 [Leader] entering Leader "
      "state\n"
      "2026/12/18 21:00:20 [WARN] raft: Failed to contact id-b in 0s\n"
      "2026/12/18 21:00:20 [WARN] raft: Failed to contact quorum of nodes, stepping "
      "down\n"
      "2026/12/18 21:00:20 [INFO] raft: Node at 10.0.0.1:8300 [Follower] entering "
      "Follower state (Leader: \"\")\n"
      "2026/12/18 21:00:21 [ERR] raft: Failed to AppendEntries to {Voter id-c "
      "10.0.0.3:8300}: dial tcp 10.0.0.3:8300: connect: connection refused\n";
  const Analysis analysis = analyze_logs({{"a.log", log}});
  CHECK(analysis.stats.unparsed == 0);
  CHECK(analysis.stats.assumed_utc);
  std::vector<std::string> lines = replace_addresses(describe_observations(analysis));
  std::sort(lines.begin(), lines.end());  // The order within one second is unspecified.
  std::vector<std::string> sorted = expected;
  std::sort(sorted.begin(), sorted.end());
  CHECK(lines == sorted);
}

TEST_CASE("Vault's JSON and text formats yield the same observations") {
  const Analysis text =
      analyze_logs({{"a.log",
                     "2026-12-18T21:00:10.000Z [INFO]  storage.raft: entering candidate state: "
                     "node=\"Node at 10.0.0.1:8201 [Candidate]\" term=7\n"
                     "2026-12-18T21:00:11.000Z [INFO]  storage.raft: entering leader state: "
                     "leader=\"Node at 10.0.0.1:8201 [Leader]\"\n"}});
  const Analysis json = analyze_logs(
      {{"a.log",
        R"({"@level":"info","@message":"entering candidate state","@module":"storage.raft",)"
        R"("@timestamp":"2026-12-18T21:00:10.000000Z","node":"Node at 10.0.0.1:8201 [Candidate]",)"
        R"("term":7})"
        "\n"
        R"({"@level":"info","@message":"entering leader state","@module":"storage.raft",)"
        R"("@timestamp":"2026-12-18T21:00:11.000000Z","leader":"Node at 10.0.0.1:8201 [Leader]"})"
        "\n"}});
  CHECK(text.observations.size() == 2);
  CHECK(describe_observations(text) == describe_observations(json));
  CHECK(text.stats.programs.contains("Vault"));
}
