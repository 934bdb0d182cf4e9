// Tests logs of a single member, partial logs, duplicate logs, and logs of several clusters.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd::test;

namespace {

using Titles = std::vector<std::string>;

// Returns the incident titles, oldest first, without the first election.
Titles partial_titles(const std::vector<LogFile>& files) {
  Titles result;
  for (const auto& incident : analyze_logs(files).timeline.incidents) {
    if (incident.kind != "first-election") {
      result.insert(result.begin(), graftd::viz::timeline::to_text(incident.title));
    }
  }
  return result;
}

void replace(std::string& text, const std::string& from, const std::string& to) {
  for (std::size_t at = text.find(from); at != std::string::npos; at = text.find(from, at)) {
    text.replace(at, from.size(), to);
    at += to.size();
  }
}

void drop_lines_before(std::string& text, const std::string& needle) {
  const std::size_t at = text.find(needle);
  text.erase(0, at == std::string::npos ? 0 : text.rfind('\n', at) + 1);
}

}  // namespace

TEST_CASE("a member that joins a cluster with a leader does not imply an election") {
  std::vector<LogFile> files = recorded_logs("member-changed");
  const Titles expected_titles = {"node3 joined.", "node3 was removed on request."};
  CHECK(partial_titles({files.at(3)}) == expected_titles);
  for (LogFile& file : files) {
    drop_lines_before(file.text, "17239015190271179031");  // The first configuration with node3.
  }
  CHECK(partial_titles(files) == expected_titles);
}

TEST_CASE("one leader loss is one incident when only one member's log is available") {
  const std::vector<LogFile> files = recorded_logs("leader-paused");
  CHECK(partial_titles({files.at(1)}) ==
        Titles{"node1 lost its leader 127.0.0.10:26380. 127.0.0.12:26580 "
               "took over after 1.3 to 2.3 s."});
}

TEST_CASE("a candidate whose vote requests were rejected is not reported as unanswered") {
  const std::vector<LogFile> files = recorded_logs("slow-disk");
  const std::string incident_text =
      graftd::viz::timeline::to_text(analyze_logs({files.at(0)}).timeline.incidents.front());
  CHECK(incident_text.find("Two more elections failed.\n") != std::string::npos);
}

TEST_CASE("duplicate log files yield no duplicate observations") {
  for (const std::string& name : recorded_runs()) {
    const std::vector<LogFile> files = recorded_logs(name);
    std::vector<LogFile> twice = files;
    twice.insert(twice.end(), files.begin(), files.end());
    CAPTURE(name);
    CHECK(describe_observations(analyze_logs(twice)) == describe_observations(analyze_logs(files)));
  }
}

TEST_CASE("with logs of two clusters, one cluster is analyzed and no invariant is violated") {
  std::vector<LogFile> files = recorded_logs("leader-killed");
  const Titles expected_titles = partial_titles(recorded_logs("follower-restarted"));
  for (LogFile& file : recorded_logs("follower-restarted")) {
    files.push_back(std::move(file));
  }
  CHECK(analyze_logs(files).violations == 0);
  CHECK(partial_titles(files).size() == expected_titles.size());
}

TEST_CASE("a log rotated within its first second is not mistaken for a restart") {
  const std::vector<LogFile> files = recorded_logs("leader-paused");
  std::vector<LogFile> rotated = files;
  const std::string& full_log = files.at(1).text;
  const std::size_t middle =
      full_log.find("raft2026/12/18 21:17:42 INFO: 32c521aad81c51d [term: 1]");
  REQUIRE(middle != std::string::npos);
  rotated.at(1) = {"node1.log.1", full_log.substr(0, middle)};
  rotated.push_back({"node1.log", full_log.substr(middle)});
  CHECK(partial_titles(rotated) == partial_titles(files));
}

// etcd-io/etcd#9668
TEST_CASE("an election is inferred from a voter's log alone") {
  const std::string log =
      "Apr 29 10:17:53 k8s-0 etcd[1224]: 134af6e5d3e35861 became follower at term 12254\n"
      "Apr 29 10:17:53 k8s-0 etcd[1224]: 134af6e5d3e35861 [logterm: 12251, index: 153343045, vote: "
      "0] voted for 2a0965170762fd09 [logterm: 12251, index: 153343045] at term 12254\n"
      "Apr 29 10:17:53 k8s-0 etcd[1224]: raft.node: 134af6e5d3e35861 elected leader "
      "2a0965170762fd09 at term 12254\n";
  CHECK(partial_titles({{"k8s.log", log}}) == Titles{"2a0965170762fd09 was elected."});
}

TEST_CASE("clock skew is corrected from a partial election and from a member's restart") {
  for (const auto& test_case : std::vector<std::pair<std::string, std::string>>{
           {"slow-disk", "21:18:49"}, {"follower-restarted", "21:17:56"}}) {
    const std::string& name = test_case.first;
    const std::string& time_of_day = test_case.second;
    std::vector<LogFile> files = recorded_logs(name);
    CAPTURE(name);
    for (LogFile& file : files) {
      std::string second = time_of_day;
      for (; file.text.find(second) == std::string::npos; ++second.back()) {
      }
      drop_lines_before(file.text, second);
    }
    const Titles original = partial_titles(files);
    replace(files.at(1).text, "T21:17:", "T21:22:");
    replace(files.at(1).text, "T21:18:", "T21:23:");
    replace(files.at(2).text, "T21:17:", "T21:15:");
    replace(files.at(2).text, "T21:18:", "T21:16:");
    CHECK(partial_titles(files) == original);
  }
}

TEST_CASE("the promotion of an etcd 3.4 learner is reported from either log format") {
  const auto text = [](const std::string& time, const std::string& message) {
    return "2026-12-31 08:" + time + ".000000 I | etcdserver: " + message + "\n";
  };
  const auto json = [](const std::string& time, const std::string& message) {
    return R"({"level":"info","ts":"2026-12-31T08:)" + time +
           R"(.000Z","caller":"a/b.go:1","msg":")" + message + "\"}\n";
  };
  const auto newest = [](auto line, const std::string& added, const std::string& promoted) {
    const std::string log =
        line("10:00", "a1 became leader at term 2") +
        line("17:49", "a1 switched to configuration voters=(161) learners=(162)") +
        line("17:49", added) + line("17:57", "a1 switched to configuration voters=(161 162)") +
        line("17:57", promoted);
    return graftd::viz::timeline::to_text(
        analyze_logs({{"node0.log", log}}).timeline.incidents.front());
  };
  CHECK(newest(text,
               "added member a2 [http://b:2380] to cluster c1",
               "promote member a2 in cluster c1")
            .find("was promoted to voter") != std::string::npos);
  CHECK(newest(json, R"(added member","added-peer-id":"a2)", "promote member")
            .find("was promoted to voter") != std::string::npos);
}
