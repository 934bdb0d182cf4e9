// Logs of one member, pieces of logs, the same log twice, and logs of several clusters.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

using namespace graftd::test;

namespace {

using Heads = std::vector<std::string>;

Heads heads_of_pieces(const std::vector<LogFile>& files) {
  Heads told;
  for (const auto& incident : read_logs(files).story.incidents) {
    if (incident.kind != "first-election") {
      told.insert(told.begin(), to_text(incident.head));
    }
  }
  return told;
}

void replace(std::string& text, const std::string& old, const std::string& now) {
  for (std::size_t at = text.find(old); at != std::string::npos; at = text.find(old, at)) {
    text.replace(at, old.size(), now);
    at += now.size();
  }
}

void cut_before(std::string& text, const std::string& words) {
  const std::size_t at = text.find(words);
  text.erase(0, at == std::string::npos ? 0 : text.rfind('\n', at) + 1);
}

}  // namespace

TEST_CASE("who joins tells of no election: its cluster was led before") {
  std::vector<LogFile> files = recorded_logs("member-changed");
  const Heads told = {"node3 joined.", "node3 was removed on request."};
  CHECK(heads_of_pieces({files.at(3)}) == told);
  for (LogFile& file : files) {
    cut_before(file.text, "17239015190271179031");  // the first list with node3
  }
  CHECK(heads_of_pieces(files) == told);
}

TEST_CASE("one loss of a leader is told once when only one member tells it") {
  const std::vector<LogFile> files = recorded_logs("leader-paused");
  CHECK(heads_of_pieces({files.at(1)}) ==
        Heads{"node1 lost its leader 127.0.0.10:26380. 127.0.0.12:26580 "
              "took over after 1.3 to 2.3 s."});
}

TEST_CASE("a candidate that was refused got an answer") {
  const std::vector<LogFile> files = recorded_logs("slow-disk");
  const std::string story = to_text(read_logs({files.at(0)}).story.incidents.front());
  CHECK(story.find("Two more elections failed.\n") != std::string::npos);
}

TEST_CASE("the same log twice tells nothing twice") {
  for (const std::string& name : recorded_runs()) {
    const std::vector<LogFile> files = recorded_logs(name);
    std::vector<LogFile> twice = files;
    twice.insert(twice.end(), files.begin(), files.end());
    CAPTURE(name);
    CHECK(told_by(read_logs(twice)) == told_by(read_logs(files)));
  }
}

TEST_CASE("of the logs of two clusters one is told, and no rule is broken by both") {
  std::vector<LogFile> files = recorded_logs("leader-killed");
  const Heads told = heads_of_pieces(recorded_logs("follower-restarted"));
  for (LogFile& file : recorded_logs("follower-restarted")) {
    files.push_back(std::move(file));
  }
  CHECK(read_logs(files).broken_rules == 0);
  CHECK(heads_of_pieces(files).size() == told.size());
}

TEST_CASE("a log in two pieces that begin in the same second is of no member that began anew") {
  const std::vector<LogFile> files = recorded_logs("leader-paused");
  std::vector<LogFile> pieces = files;
  const std::string& whole = files.at(1).text;
  const std::size_t middle = whole.find("raft2026/12/18 21:17:42 INFO: 32c521aad81c51d [term: 1]");
  REQUIRE(middle != std::string::npos);
  pieces.at(1) = {"node1.log.1", whole.substr(0, middle)};
  pieces.push_back({"node1.log", whole.substr(middle)});
  CHECK(heads_of_pieces(pieces) == heads_of_pieces(files));
}

// etcd-io/etcd#9668
TEST_CASE("an election is told by who voted in it") {
  const std::string log =
      "Apr 29 10:17:53 k8s-0 etcd[1224]: 134af6e5d3e35861 became follower at term 12254\n"
      "Apr 29 10:17:53 k8s-0 etcd[1224]: 134af6e5d3e35861 [logterm: 12251, index: 153343045, vote: "
      "0] voted for 2a0965170762fd09 [logterm: 12251, index: 153343045] at term 12254\n"
      "Apr 29 10:17:53 k8s-0 etcd[1224]: raft.node: 134af6e5d3e35861 elected leader "
      "2a0965170762fd09 at term 12254\n";
  CHECK(heads_of_pieces({{"k8s.log", log}}) == Heads{"2a0965170762fd09 was elected."});
}

TEST_CASE("clocks are put right by what is left of an election, and by a member that came back") {
  for (const auto& one : std::vector<std::pair<std::string, std::string>>{
           {"slow-disk", "21:18:49"}, {"follower-restarted", "21:17:56"}}) {
    const std::string& name = one.first;
    const std::string& clock = one.second;
    std::vector<LogFile> files = recorded_logs(name);
    CAPTURE(name);
    for (LogFile& file : files) {
      std::string second = clock;
      for (; file.text.find(second) == std::string::npos; ++second.back()) {
      }
      cut_before(file.text, second);
    }
    const Heads right = heads_of_pieces(files);
    replace(files.at(1).text, "T21:17:", "T21:22:");
    replace(files.at(1).text, "T21:18:", "T21:23:");
    replace(files.at(2).text, "T21:17:", "T21:15:");
    replace(files.at(2).text, "T21:18:", "T21:16:");
    CHECK(heads_of_pieces(files) == right);
  }
}
