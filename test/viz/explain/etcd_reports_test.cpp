// Tests log excerpts from public etcd bug reports, shortened and with different member names.
#include "test/viz/explain/fixture.hpp"
#include "viz/explain/summary.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd;
using namespace graftd::test;

namespace {

using Titles = std::vector<std::string>;

std::string etcd_line(const std::string& time_of_day,
                      const std::string& message,
                      const std::string& fields = "") {
  return R"({"level":"info","ts":"2023-05-01T)" + time_of_day + R"(Z","msg":")" + message + "\"" +
         fields + "}\n";
}

// Returns the line that a member logs when its inbound stream from `peer` times out.
std::string stream_timeout_line(const std::string& time_of_day, const std::string& peer) {
  return etcd_line(time_of_day,
                   "lost TCP streaming connection with remote peer",
                   R"(,"stream-reader-type":"stream Message","remote-peer-id":")" + peer +
                       R"(","error":"read tcp 10.0.0.1:38948->10.0.0.3:2380: i/o timeout")");
}

std::string peer_active_line(const std::string& time_of_day, const std::string& peer) {
  return etcd_line(time_of_day, "peer became active", R"(,"peer-id":")" + peer + "\"");
}

// Returns the incident titles, oldest first.
Titles titles(const std::vector<LogFile>& files) {
  Titles titles;
  for (const viz::timeline::Incident& incident : analyze_logs(files).timeline.incidents) {
    titles.insert(titles.begin(), viz::timeline::to_text(incident.title));
  }
  return titles;
}

bool contains_text(const std::string& text, const std::string& needle) {
  return text.find(needle) != std::string::npos;
}

// Returns the summary and the invariant report for a single log.
std::string summarize_log(const std::string& log) {
  LogAnalyzer analyzer({.now_us = log_now_us});
  analyzer.open_file("a.log");
  analyzer.feed(log);
  analyzer.finish();
  analyzer.for_each_observation([](const viz::timeline::Observation&) {});
  return format_summary(analyzer) + format_checks(analyzer);
}

}  // namespace

// With "election = 5000ms" (etcd-io/etcd#8780, #10594), members campaign after 5 to 10 s, whereas
// an idle stream times out after 5 s.
TEST_CASE("members with a long election timeout are not reported as paused") {
  const std::string a = etcd_line("09:50:00.000", "raft.node: aa elected leader cc at term 7") +
                        stream_timeout_line("10:00:05.000", "cc") +
                        etcd_line("10:00:07.300", "aa became candidate at term 8") +
                        etcd_line("10:00:07.301", "raft.node: aa lost leader cc at term 8") +
                        etcd_line("10:00:07.310", "aa received MsgVoteResp from bb at term 8") +
                        etcd_line("10:00:07.311", "aa became leader at term 8") +
                        etcd_line("10:00:07.312", "raft.node: aa elected leader aa at term 8");
  const std::string b = etcd_line("09:50:00.000", "raft.node: bb elected leader cc at term 7") +
                        stream_timeout_line("10:00:05.100", "cc") +
                        etcd_line("10:00:07.306", "raft.node: bb lost leader cc at term 8") +
                        etcd_line("10:00:07.314", "raft.node: bb elected leader aa at term 8");
  const Analysis analysis = analyze_logs({{"a.log", a}, {"b.log", b}});
  REQUIRE(analysis.timeline.incidents.size() == 1);
  const viz::timeline::Incident& incident = analysis.timeline.incidents.front();
  CHECK_FALSE(contains_text(viz::timeline::to_text(incident), "paused"));
  CHECK(incident.leader == "a");
  CHECK(incident.no_writes_us.value_or(0) > 7'000'000);
}

// Two of three members were paused with SIGSTOP. The leader resumes first, receives the queued vote
// requests, and logs the timeouts of its peers one by one.
TEST_CASE("pausing the leader and one follower is reported as a loss of quorum") {
  const std::string late_fields =
      R"(,"to":"aa","heartbeat-interval":"100ms","exceeded-duration":"4.88s")";
  const std::string a =
      etcd_line("09:49:59.000", "aa switched to configuration voters=(170 187 204)") +
      etcd_line("09:50:00.000", "raft.node: aa elected leader cc at term 3") +
      peer_active_line("09:50:00.001", "bb") + peer_active_line("09:50:00.002", "cc") +
      etcd_line("10:00:01.250", "aa became candidate at term 4") +
      etcd_line("10:00:01.251", "raft.node: aa lost leader cc at term 4") +
      etcd_line("10:00:03.160", "aa became candidate at term 5") +
      stream_timeout_line("10:00:04.639", "bb") + stream_timeout_line("10:00:04.746", "cc") +
      peer_active_line("10:00:04.828", "cc") + peer_active_line("10:00:04.859", "bb") +
      etcd_line("10:00:05.455", "aa became candidate at term 6") +
      etcd_line("10:00:05.467", "aa received MsgVoteResp from cc at term 6") +
      etcd_line("10:00:05.468", "aa became leader at term 6") +
      etcd_line("10:00:05.469", "raft.node: aa elected leader aa at term 6");
  const std::string b =
      etcd_line("09:50:00.000", "raft.node: bb elected leader cc at term 3") +
      etcd_line("10:00:05.468", "bb became follower at term 6") +
      etcd_line("10:00:05.469", "raft.node: bb changed leader from cc to aa at term 6");
  const std::string c = etcd_line("09:50:00.001", "raft.node: cc elected leader cc at term 3") +
                        stream_timeout_line("10:00:04.820", "bb") +
                        peer_active_line("10:00:04.821", "aa") +
                        etcd_line("10:00:04.828",
                                  "leader failed to send out heartbeat on time; took too long, "
                                  "leader is overloaded likely from slow disk",
                                  late_fields) +
                        etcd_line("10:00:04.842", "cc became follower at term 5") +
                        etcd_line("10:00:04.842", "raft.node: cc lost leader cc at term 5") +
                        peer_active_line("10:00:04.860", "bb") +
                        etcd_line("10:00:05.468", "raft.node: cc elected leader aa at term 6");
  const Analysis analysis = analyze_logs({{"a.log", a}, {"b.log", b}, {"c.log", c}});
  REQUIRE(analysis.timeline.incidents.size() == 1);
  const viz::timeline::Incident& incident = analysis.timeline.incidents.front();
  CHECK(incident.kind == "quorum-lost");
  CHECK(incident.members == std::vector<std::string>{"c", "b"});
  CHECK(incident.no_writes_us.value_or(0) > 5'000'000);
}

// patroni/patroni#1347
TEST_CASE("a write timeout or one silent peer does not imply that the member was paused") {
  const std::string follower_line =
      etcd_line("10:00:00.000", "raft.node: aa elected leader bb at term 3");
  const std::string stuck_fields =
      R"(,"peer-id":"bb","error":"failed to write bb on stream Message (write tcp )"
      "10.0.0.1:2380->10.0.0.2:44198: i/o timeout)\"";
  CHECK(titles({{"a.log",
                 follower_line +
                     etcd_line("10:05:00.000",
                               "peer became inactive (message send to peer failed)",
                               stuck_fields) +
                     peer_active_line("10:05:00.100", "bb")}})
            .empty());
  for (const std::string& title :
       titles({{"a.log",
                follower_line + stream_timeout_line("10:05:00.000", "cc") +
                    peer_active_line("10:05:00.100", "cc")}})) {
    CHECK_FALSE(contains_text(title, "a was paused"));
  }
}

// etcd-io/etcd#5550
TEST_CASE("a removed member's exit is reported with its reason") {
  const Titles expected_titles = {
      "a exited: the member has been permanently removed from the cluster."};
  CHECK(titles({{"a.log",
                 etcd_line(
                     "09:58:00.926",
                     "server error",
                     R"(,"error":"the member has been permanently removed from the cluster")")}}) ==
        expected_titles);
  CHECK(
      titles({{"a.log",
               "2016-06-02 18:45:52.144672 E | etcdserver: the member has been permanently removed "
               "from the cluster\n"}}) == expected_titles);
}

// etcd-io/etcd#10817
TEST_CASE("a fatal error is recognized in journald output, which has no log level") {
  const std::string prefix = "Jun 13 01:31:30 node-1 etcd[16743]: ";
  const std::string message =
      "tocommit(5588980) is out of range [lastIndex(3)]. Was the raft log corrupted, truncated, or "
      "lost?\n";
  CHECK(titles({{"journal.txt", prefix + message + prefix + "panic: " + message}}) ==
        Titles{"node-1 exited: tocommit(5588980) is out of range [lastIndex(3)]."});
}

// etcd-io/etcd#12610
TEST_CASE("the timestamps of a single log are not corrected") {
  const std::string log =
      "2021-01-08 11:38:38.185483 W | rafthttp: the clock difference against peer bb is too high "
      "[11.05122708s > 1s] (prober \"ROUND_TRIPPER_RAFT_MESSAGE\")\n"
      "2021-01-08 11:38:38.893010 I | raft: aa became candidate at term 22\n";
  const std::vector<std::string> lines = describe_observations(analyze_logs({{"a.log", log}}));
  REQUIRE(lines.size() == 1);
  CHECK(lines.front().starts_with("2021-01-08T11:38:38.893Z a "));
  CHECK(contains_text(summarize_log(log), " 11 s ahead; no timestamps were corrected.\n") !=
        contains_text(summarize_log(log), " 11 s behind; no timestamps were corrected.\n"));
}

// etcd-io/etcd#10000
TEST_CASE("the invariant report names the violated invariants separately") {
  const std::string checks =
      summarize_log(etcd_line("10:00:00.000", "aa became candidate at term 5") +
                    etcd_line("13:00:00.000", "aa became candidate at term 4"));
  CHECK(contains_text(
      checks,
      "Invariants violated (see the incidents): terms never decrease. Invariants that hold: "
      "one vote per term. Not checked"));
}
