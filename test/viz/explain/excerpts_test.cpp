// Tests logs as users paste them: they begin late, some members are missing, and clocks differ.
#include "test/viz/explain/fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd;
using namespace graftd::test;

namespace {

std::string excerpt_line(const std::string& time_of_day,
                         const std::string& message,
                         const std::string& fields = "") {
  return R"({"level":"info","ts":"2026-12-18T)" + time_of_day + R"(Z","msg":")" + message + "\"" +
         fields + "}\n";
}

std::string peer_lost_line(const std::string& time_of_day,
                           const std::string& peer,
                           const std::string& error) {
  return excerpt_line(time_of_day,
                      "peer became inactive (message send to peer failed)",
                      R"(,"peer-id":")" + peer + R"(","error":")" + error + "\"");
}

std::string peer_back_line(const std::string& time_of_day, const std::string& peer) {
  return excerpt_line(time_of_day, "peer became active", R"(,"peer-id":")" + peer + "\"");
}

std::string startup_lines(const std::string& time_of_day,
                          const std::string& id,
                          const std::string& restored_state) {
  return excerpt_line(time_of_day, "starting an etcd server", R"(,"member-initialized":true)") +
         excerpt_line(time_of_day, "newRaft " + id + " [peers: [], " + restored_state + "]") +
         excerpt_line(time_of_day, id + " switched to configuration voters=(170 187 204)");
}

// Returns the incident titles, oldest first, without the first election.
std::vector<std::string> excerpt_titles(const std::vector<LogFile>& files) {
  std::vector<std::string> result;
  for (const viz::timeline::Incident& incident : analyze_logs(files).timeline.incidents) {
    if (incident.kind != "first-election") {
      result.insert(result.begin(), viz::timeline::to_text(incident.title));
    }
  }
  return result;
}

std::vector<std::string> kinds(const std::vector<LogFile>& files) {
  std::vector<std::string> kinds;
  for (const viz::timeline::Incident& incident : analyze_logs(files).timeline.incidents) {
    if (incident.kind != "first-election") {
      kinds.insert(kinds.begin(), incident.kind);
    }
  }
  return kinds;
}

// Removes the lines before `time_of_day` ("HH:MM:SS"), and any file that becomes empty.
std::vector<LogFile> lines_since(std::vector<LogFile> files, const std::string& time_of_day) {
  for (LogFile& file : files) {
    std::string rest;
    for (std::size_t at = 0; at < file.text.size();) {
      const std::size_t end = std::min(file.text.find('\n', at), file.text.size() - 1) + 1;
      const std::string line = file.text.substr(at, end - at);
      const std::size_t time = line.find("21:1");
      rest += time != std::string::npos && line.substr(time, 8) >= time_of_day ? line : "";
      at = end;
    }
    file.text = rest;
  }
  std::erase_if(files, [](const LogFile& file) { return file.text.empty(); });
  return files;
}

using Titles = std::vector<std::string>;

}  // namespace

TEST_CASE("logs that begin after bootstrap yield the same kinds of incident") {
  const std::vector<std::pair<std::string, std::string>> start_times = {
      {"follower-restarted", "21:17:55"},
      {"leader-killed", "21:17:36"},
      {"leader-moved", "21:18:40"},
      {"leader-paused", "21:17:44"},
      {"quorum-lost", "21:18:06"},
      {"slow-disk", "21:18:48"}};
  for (const std::string& run : recorded_runs()) {
    CAPTURE(run);
    const auto start = std::find_if(
        start_times.begin(), start_times.end(), [&](auto& entry) { return entry.first == run; });
    if (start == start_times.end()) {
      continue;
    }
    const std::vector<LogFile> files = recorded_logs(run);
    CHECK(kinds(lines_since(files, start->second)) == kinds(files));
  }
}

TEST_CASE("clock skew is corrected using connection events if there is no election") {
  for (const std::string& run : recorded_runs()) {
    if (run != "follower-restarted") {
      continue;
    }
    std::vector<LogFile> files = recorded_logs(run);
    const Titles original = excerpt_titles(files);
    std::string& text = files.at(2).text;
    for (std::size_t at = text.find("T21:"); at != std::string::npos; at = text.find("T21:", at)) {
      text.replace(at, 4, "T23:");
    }
    CHECK(excerpt_titles(files) == original);
  }
}

TEST_CASE("a connection reset after a partition is not reported as a process exit") {
  const std::string reset =
      "failed to write bb on stream Message (write tcp 10.9.0.10:2380->"
      "10.9.0.11:35686: write: connection reset by peer)";
  const std::string log =
      excerpt_line("19:36:13.501", "raft.node: aa elected leader bb at term 2") +
      peer_back_line("19:36:24.291", "bb") + peer_lost_line("19:36:24.559", "bb", reset) +
      peer_back_line("19:36:24.727", "bb");
  CHECK(excerpt_titles({{"a.log", log}}).empty());
}

TEST_CASE("members that restart without a shutdown message were down for an unknown time") {
  const std::string restored_state = "term: 2, commit: 12, applied: 0, lastindex: 13, lastterm: 2";
  const auto log = [&](const std::string& id, const std::string& time_of_day) {
    return startup_lines(
               "19:11:39.000", id, "term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0") +
           excerpt_line("19:11:40.020", "raft.node: " + id + " elected leader aa at term 2") +
           startup_lines(time_of_day, id, restored_state);
  };
  const std::string election_lines = excerpt_line("19:11:49.308", "aa became candidate at term 3") +
                                     excerpt_line("19:11:49.319", "aa became leader at term 3");
  const std::vector<LogFile> files = {{"a.log", log("aa", "19:11:48.678") + election_lines},
                                      {"b.log", log("bb", "19:11:48.631")},
                                      {"c.log", log("cc", "19:11:48.814")}};
  CHECK(excerpt_titles(files) ==
        Titles{"All three nodes were down. Writes were unavailable for at least "
               "0.69 s."});
  const std::string rejoin_line =
      excerpt_line("19:11:48.900", "raft.node: bb elected leader aa at term 2");
  CHECK(excerpt_titles({{"b.log", log("bb", "19:11:48.631") + rejoin_line}}) ==
        Titles{"b was restarted. aa remained the leader."});
}

TEST_CASE("a full database is one incident that lasts until the alarm is disarmed") {
  const std::string alarm_fields = R"(,"alarm":"NOSPACE","from":"cc")";
  const std::string raised = excerpt_line("19:14:07.677", "alarm raised", alarm_fields);
  const std::string identifying_line = excerpt_line("19:14:00.000", "cc became follower at term 2");
  const Analysis ongoing =
      analyze_logs({{"a.log", raised}, {"b.log", raised}, {"c.log", identifying_line + raised}});
  REQUIRE(ongoing.timeline.incidents.size() == 1);
  CHECK(ongoing.timeline.incidents.front().kind == "database-full");
  CHECK(ongoing.timeline.incidents.front().members == Titles{"c"});
  CHECK_FALSE(ongoing.timeline.incidents.front().to);
  CHECK(excerpt_titles(
            {{"a.log", raised + excerpt_line("19:14:19.677", "alarm disarmed", alarm_fields)}}) ==
        Titles{"The database was full. New data was rejected for 12 s."});
}

TEST_CASE("in a file shared by several members, lines without a member ID are not attributed") {
  const std::string text =
      "2026-12-18 21:18:38.000001 I | etcdmain: etcd Version: 3.4.23\n"
      "2026-12-18 21:18:38.000002 I | etcdmain: etcd Version: 3.4.23\n"
      "2026-12-18 21:18:38.000003 I | embed: name = node0\n"
      "2026-12-18 21:18:38.000004 I | embed: name = node1\n"
      "raft2026/12/18 21:18:38 INFO: aa became candidate at term 2\n"
      "raft2026/12/18 21:18:38 INFO: aa became leader at term 2\n"
      "raft2026/12/18 21:18:38 INFO: raft.node: bb elected leader aa at term 2\n";
  const Analysis analysis = analyze_logs({{"all.txt", text}});
  REQUIRE(analysis.timeline.incidents.size() == 1);
  CHECK(analysis.timeline.incidents.front().leader == "aa");
}
