// What people paste into reports about etcd. The lines are as theirs, shorter and with other names.
#include "test/viz/explain/fixture.hpp"
#include "viz/explain/summary.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace graftd;
using namespace graftd::test;

namespace {

using Heads = std::vector<std::string>;

std::string line_at(const std::string& clock,
                    const std::string& message,
                    const std::string& fields = "") {
  return R"({"level":"info","ts":"2023-05-01T)" + clock + R"(Z","msg":")" + message + "\"" +
         fields + "}\n";
}

// Of the stream that the member reads from.
std::string silent(const std::string& clock, const std::string& peer) {
  return line_at(clock,
                 "lost TCP streaming connection with remote peer",
                 R"(,"stream-reader-type":"stream Message","remote-peer-id":")" + peer +
                     R"(","error":"read tcp 10.0.0.1:38948->10.0.0.3:2380: i/o timeout")");
}

std::string found(const std::string& clock, const std::string& peer) {
  return line_at(clock, "peer became active", R"(,"peer-id":")" + peer + "\"");
}

// The oldest first.
Heads heads(const std::vector<LogFile>& files) {
  Heads heads;
  for (const viz::story::Incident& incident : read_logs(files).story.incidents) {
    heads.insert(heads.begin(), to_text(incident.head));
  }
  return heads;
}

bool has(const std::string& text, const std::string& words) {
  return text.find(words) != std::string::npos;
}

// What is said of the logs as a whole.
std::string about(const std::string& log) {
  viz::foreign::Logs logs({.now_us = log_now_us});
  logs.open("a.log");
  logs.put(log);
  logs.finish();
  logs.each_sign([](const viz::story::Sign&) {});
  return viz::foreign::summary_of(logs) + viz::foreign::checks_of(logs);
}

}  // namespace

// With "election = 5000ms" (etcd-io/etcd#8780, #10594) members stand for election after 5 to 10 s.
// A silent stream is given up after 5 s.
TEST_CASE("members that wait long for a leader did not stand still") {
  const std::string a = line_at("09:50:00.000", "raft.node: aa elected leader cc at term 7") +
                        silent("10:00:05.000", "cc") +
                        line_at("10:00:07.300", "aa became candidate at term 8") +
                        line_at("10:00:07.301", "raft.node: aa lost leader cc at term 8") +
                        line_at("10:00:07.310", "aa received MsgVoteResp from bb at term 8") +
                        line_at("10:00:07.311", "aa became leader at term 8") +
                        line_at("10:00:07.312", "raft.node: aa elected leader aa at term 8");
  const std::string b = line_at("09:50:00.000", "raft.node: bb elected leader cc at term 7") +
                        silent("10:00:05.100", "cc") +
                        line_at("10:00:07.306", "raft.node: bb lost leader cc at term 8") +
                        line_at("10:00:07.314", "raft.node: bb elected leader aa at term 8");
  const ReadLogs read = read_logs({{"a.log", a}, {"b.log", b}});
  REQUIRE(read.story.incidents.size() == 1);
  const viz::story::Incident& incident = read.story.incidents.front();
  CHECK_FALSE(has(to_text(incident), "paused"));
  CHECK(incident.leader == "a");
  CHECK(incident.no_writes_us.value_or(0) > 7'000'000);
}

// A majority was paused with SIGSTOP. The leader wakes first, finds the requests for votes that
// waited for it, and tells of the silences one by one.
TEST_CASE("when the leader and another member stand still, no write is confirmed meanwhile") {
  const std::string late = R"(,"to":"aa","heartbeat-interval":"100ms","exceeded-duration":"4.88s")";
  const std::string a =
      line_at("09:49:59.000", "aa switched to configuration voters=(170 187 204)") +
      line_at("09:50:00.000", "raft.node: aa elected leader cc at term 3") +
      found("09:50:00.001", "bb") + found("09:50:00.002", "cc") +
      line_at("10:00:01.250", "aa became candidate at term 4") +
      line_at("10:00:01.251", "raft.node: aa lost leader cc at term 4") +
      line_at("10:00:03.160", "aa became candidate at term 5") + silent("10:00:04.639", "bb") +
      silent("10:00:04.746", "cc") + found("10:00:04.828", "cc") + found("10:00:04.859", "bb") +
      line_at("10:00:05.455", "aa became candidate at term 6") +
      line_at("10:00:05.467", "aa received MsgVoteResp from cc at term 6") +
      line_at("10:00:05.468", "aa became leader at term 6") +
      line_at("10:00:05.469", "raft.node: aa elected leader aa at term 6");
  const std::string b =
      line_at("09:50:00.000", "raft.node: bb elected leader cc at term 3") +
      line_at("10:00:05.468", "bb became follower at term 6") +
      line_at("10:00:05.469", "raft.node: bb changed leader from cc to aa at term 6");
  const std::string c = line_at("09:50:00.001", "raft.node: cc elected leader cc at term 3") +
                        silent("10:00:04.820", "bb") + found("10:00:04.821", "aa") +
                        line_at("10:00:04.828",
                                "leader failed to send out heartbeat on time; took too long, "
                                "leader is overloaded likely from slow disk",
                                late) +
                        line_at("10:00:04.842", "cc became follower at term 5") +
                        line_at("10:00:04.842", "raft.node: cc lost leader cc at term 5") +
                        found("10:00:04.860", "bb") +
                        line_at("10:00:05.468", "raft.node: cc elected leader aa at term 6");
  const ReadLogs read = read_logs({{"a.log", a}, {"b.log", b}, {"c.log", c}});
  REQUIRE(read.story.incidents.size() == 1);
  const viz::story::Incident& incident = read.story.incidents.front();
  CHECK(incident.kind == "quorum-lost");
  CHECK(incident.members == std::vector<std::string>{"c", "b"});
  CHECK(incident.no_writes_us.value_or(0) > 5'000'000);
}

// patroni/patroni#1347
TEST_CASE("a stuck write, or one silent peer, does not say that a process stood still") {
  const std::string follows = line_at("10:00:00.000", "raft.node: aa elected leader bb at term 3");
  const std::string stuck =
      R"(,"peer-id":"bb","error":"failed to write bb on stream Message (write tcp )"
      "10.0.0.1:2380->10.0.0.2:44198: i/o timeout)\"";
  CHECK(
      heads({{"a.log",
              follows +
                  line_at(
                      "10:05:00.000", "peer became inactive (message send to peer failed)", stuck) +
                  found("10:05:00.100", "bb")}})
          .empty());
  for (const std::string& head :
       heads({{"a.log", follows + silent("10:05:00.000", "cc") + found("10:05:00.100", "cc")}})) {
    CHECK_FALSE(has(head, "a was paused"));
  }
}

// etcd-io/etcd#5550
TEST_CASE("a member that was removed says so when it ends") {
  const Heads told = {"a exited: the member has been permanently removed from the cluster."};
  CHECK(heads({{"a.log",
                line_at(
                    "09:58:00.926",
                    "server error",
                    R"(,"error":"the member has been permanently removed from the cluster")")}}) ==
        told);
  CHECK(
      heads({{"a.log",
              "2016-06-02 18:45:52.144672 E | etcdserver: the member has been permanently removed "
              "from the cluster\n"}}) == told);
}

// etcd-io/etcd#10817
TEST_CASE("a journal tells no level, and the last words of a process are known without it") {
  const std::string begin = "Jun 13 01:31:30 node-1 etcd[16743]: ";
  const std::string words =
      "tocommit(5588980) is out of range [lastIndex(3)]. Was the raft log corrupted, truncated, or "
      "lost?\n";
  CHECK(heads({{"journal.txt", begin + words + begin + "panic: " + words}}) ==
        Heads{"node-1 exited: tocommit(5588980) is out of range [lastIndex(3)]."});
}

// etcd-io/etcd#12610
TEST_CASE("the times of a single log stay as they are in it") {
  const std::string log =
      "2021-01-08 11:38:38.185483 W | rafthttp: the clock difference against peer bb is too high "
      "[11.05122708s > 1s] (prober \"ROUND_TRIPPER_RAFT_MESSAGE\")\n"
      "2021-01-08 11:38:38.893010 I | raft: aa became candidate at term 22\n";
  const std::vector<std::string> told = told_by(read_logs({{"a.log", log}}));
  REQUIRE(told.size() == 1);
  CHECK(told.front().starts_with("2021-01-08T11:38:38.893Z a "));
  CHECK(has(about(log), " 11 s ahead; no timestamps were corrected.\n") !=
        has(about(log), " 11 s behind; no timestamps were corrected.\n"));
}

// etcd-io/etcd#10000
TEST_CASE("of the rules that were looked at, those that were broken are named") {
  const std::string checks = about(line_at("10:00:00.000", "aa became candidate at term 5") +
                                   line_at("13:00:00.000", "aa became candidate at term 4"));
  CHECK(has(checks,
            "Invariants violated (see the incidents): terms never decrease. Invariants that hold: "
            "one vote per term. Not checked"));
}
