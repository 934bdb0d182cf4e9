// Logs as people paste them: they begin late, some are missing, and clocks differ.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace graftd;
using namespace graftd::test;

namespace {

using viz::story::Incident;

std::string excerpt_at(const std::string& clock,
                       const std::string& message,
                       const std::string& fields = "") {
  return R"({"level":"info","ts":"2026-12-18T)" + clock + R"(Z","msg":")" + message + "\"" +
         fields + "}\n";
}

std::string lost(const std::string& clock, const std::string& peer, const std::string& error) {
  return excerpt_at(clock,
                    "peer became inactive (message send to peer failed)",
                    R"(,"peer-id":")" + peer + R"(","error":")" + error + "\"");
}

std::string found_in_excerpt(const std::string& clock, const std::string& peer) {
  return excerpt_at(clock, "peer became active", R"(,"peer-id":")" + peer + "\"");
}

std::string begun(const std::string& clock, const std::string& id, const std::string& kept) {
  return excerpt_at(clock, "starting an etcd server", R"(,"member-initialized":true)") +
         excerpt_at(clock, "newRaft " + id + " [peers: [], " + kept + "]") +
         excerpt_at(clock, id + " switched to configuration voters=(170 187 204)");
}

// What is told of all but the beginning, the oldest first.
std::vector<std::string> heads_of_excerpts(const std::vector<LogFile>& files) {
  std::vector<std::string> told;
  for (const Incident& incident : read_logs(files).story.incidents) {
    if (incident.kind != "first-election") {
      told.insert(told.begin(), to_text(incident.head));
    }
  }
  return told;
}

std::vector<std::string> kinds(const std::vector<LogFile>& files) {
  std::vector<std::string> kinds;
  for (const Incident& incident : read_logs(files).story.incidents) {
    if (incident.kind != "first-election") {
      kinds.insert(kinds.begin(), incident.kind);
    }
  }
  return kinds;
}

// Without the lines before this time of day.
std::vector<LogFile> since(std::vector<LogFile> files, const std::string& clock) {
  for (LogFile& file : files) {
    std::string rest;
    for (std::size_t at = 0; at < file.text.size();) {
      const std::size_t end = std::min(file.text.find('\n', at), file.text.size() - 1) + 1;
      const std::string line = file.text.substr(at, end - at);
      const std::size_t time = line.find("21:1");
      rest += time != std::string::npos && line.substr(time, 8) >= clock ? line : "";
      at = end;
    }
    file.text = rest;
  }
  std::erase_if(files, [](const LogFile& file) { return file.text.empty(); });
  return files;
}

using Heads = std::vector<std::string>;

}  // namespace

TEST_CASE("logs that begin after the founding tell the same incidents") {
  const std::vector<std::pair<std::string, std::string>> begins = {
      {"follower-restarted", "21:17:55"},
      {"leader-killed", "21:17:36"},
      {"leader-moved", "21:18:40"},
      {"leader-paused", "21:17:44"},
      {"quorum-lost", "21:18:06"},
      {"slow-disk", "21:18:48"}};
  for (const std::string& run : recorded_runs()) {
    CAPTURE(run);
    const auto begin =
        std::find_if(begins.begin(), begins.end(), [&](auto& it) { return it.first == run; });
    if (begin == begins.end()) {
      continue;
    }
    const std::vector<LogFile> files = recorded_logs(run);
    CHECK(kinds(since(files, begin->second)) == kinds(files));
  }
}

TEST_CASE("a clock is put right by connections when no election does it") {
  for (const std::string& run : recorded_runs()) {
    if (run != "follower-restarted") {
      continue;
    }
    std::vector<LogFile> files = recorded_logs(run);
    const Heads right = heads_of_excerpts(files);
    std::string& text = files.at(2).text;
    for (std::size_t at = text.find("T21:"); at != std::string::npos; at = text.find("T21:", at)) {
      text.replace(at, 4, "T23:");
    }
    CHECK(heads_of_excerpts(files) == right);
  }
}

TEST_CASE("a connection that is reset after a partition is no end of a process") {
  const std::string reset =
      "failed to write bb on stream Message (write tcp 10.9.0.10:2380->"
      "10.9.0.11:35686: write: connection reset by peer)";
  const std::string log = excerpt_at("19:36:13.501", "raft.node: aa elected leader bb at term 2") +
                          found_in_excerpt("19:36:24.291", "bb") +
                          lost("19:36:24.559", "bb", reset) +
                          found_in_excerpt("19:36:24.727", "bb");
  CHECK(heads_of_excerpts({{"a.log", log}}).empty());
}

TEST_CASE("members that begin anew without a farewell were down, and nobody knows since when") {
  const std::string before = "term: 2, commit: 12, applied: 0, lastindex: 13, lastterm: 2";
  const auto log = [&](const std::string& id, const std::string& clock) {
    return begun("19:11:39.000", id, "term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0") +
           excerpt_at("19:11:40.020", "raft.node: " + id + " elected leader aa at term 2") +
           begun(clock, id, before);
  };
  const std::string won = excerpt_at("19:11:49.308", "aa became candidate at term 3") +
                          excerpt_at("19:11:49.319", "aa became leader at term 3");
  const std::vector<LogFile> all = {{"a.log", log("aa", "19:11:48.678") + won},
                                    {"b.log", log("bb", "19:11:48.631")},
                                    {"c.log", log("cc", "19:11:48.814")}};
  CHECK(heads_of_excerpts(all) ==
        Heads{"All three nodes were down. Writes were unavailable for at least "
              "0.69 s."});
  const std::string back = excerpt_at("19:11:48.900", "raft.node: bb elected leader aa at term 2");
  CHECK(heads_of_excerpts({{"b.log", log("bb", "19:11:48.631") + back}}) ==
        Heads{"b was restarted. aa remained the leader."});
}

TEST_CASE("a full database is one incident, until the alarm is lifted") {
  const std::string who = R"(,"alarm":"NOSPACE","from":"cc")";
  const std::string raised = excerpt_at("19:14:07.677", "alarm raised", who);
  const std::string named = excerpt_at("19:14:00.000", "cc became follower at term 2");
  const ReadLogs open =
      read_logs({{"a.log", raised}, {"b.log", raised}, {"c.log", named + raised}});
  REQUIRE(open.story.incidents.size() == 1);
  CHECK(open.story.incidents.front().kind == "database-full");
  CHECK(open.story.incidents.front().members == Heads{"c"});
  CHECK_FALSE(open.story.incidents.front().to);
  CHECK(
      heads_of_excerpts({{"a.log", raised + excerpt_at("19:14:19.677", "alarm disarmed", who)}}) ==
      Heads{"The database was full. New data was rejected for 12 s."});
}

TEST_CASE("lines of several members in one file that name nobody are nobody's") {
  const std::string text =
      "2026-12-18 21:18:38.000001 I | etcdmain: etcd Version: 3.4.23\n"
      "2026-12-18 21:18:38.000002 I | etcdmain: etcd Version: 3.4.23\n"
      "2026-12-18 21:18:38.000003 I | embed: name = node0\n"
      "2026-12-18 21:18:38.000004 I | embed: name = node1\n"
      "raft2026/12/18 21:18:38 INFO: aa became candidate at term 2\n"
      "raft2026/12/18 21:18:38 INFO: aa became leader at term 2\n"
      "raft2026/12/18 21:18:38 INFO: raft.node: bb elected leader aa at term 2\n";
  const ReadLogs read = read_logs({{"all.txt", text}});
  REQUIRE(read.story.incidents.size() == 1);
  CHECK(read.story.incidents.front().leader == "aa");
}
