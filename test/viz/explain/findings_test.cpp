#include "viz/explain/findings.hpp"

#include "test/viz/explain/fixture.hpp"
#include "test/viz/fixture.hpp"
#include "viz/explain/catalog.hpp"
#include "viz/explain/followed_logs.hpp"
#include "viz/explain/line_classifier.hpp"
#include "viz/ingest/ingest.hpp"
#include "viz/timeline/timeline.hpp"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <set>
#include <sstream>
#include <string>
#include <vector>

// Tests the catalog of log messages and the findings that are derived from it.

namespace graftd::test {
namespace {

// Returns an etcd text line, `at_s` seconds into the log. `text` begins with the level.
std::string logged(int at_s, const std::string& text) {
  return fmt::format("2026-05-06 07:{:02}:{:02}.000001 {}\n", at_s / 60, at_s % 60, text);
}

// Repeats a line every 5 s.
std::string logged(int from_s, int to_s, const std::string& text) {
  std::string lines;
  for (int at_s = from_s; at_s <= to_s; at_s += 5) {
    lines += logged(at_s, text);
  }
  return lines;
}

// Returns the log of a member with the ID and name `id`, which started and found a leader.
LogFile started_member(const std::string& id, const std::string& later_lines) {
  return {id + ".log",
          logged(0, "I | etcdmain: etcd Version: 3.3.9") +
              logged(1, "I | raft: raft.node: " + id + " elected leader a1 at term 2") +
              later_lines};
}

std::string probe_error(const std::string& peer, const std::string& error) {
  return "W | rafthttp: health check for peer " + peer + " could not connect: " + error;
}

// Returns the findings in a form such as "slow-disk a1;dns b2;".
std::string causes_in(const std::vector<LogFile>& files) {
  const Analysis analysis = analyze_logs(files);
  std::string text;
  for (const diagnosis::Finding& finding : analysis.found.findings) {
    text += name_of(finding.cause);
    for (const std::string& member : finding.members) {
      text += " " + member;
    }
    text += ";";
  }
  return text;
}

// Returns the title, impact and explanation of every incident.
std::string incidents_in(const std::vector<LogFile>& files) {
  const Analysis analysis = analyze_logs(files);
  std::string text;
  for (const viz::timeline::Incident& incident : analysis.timeline.incidents) {
    text += to_text(incident.title) + to_text(incident.impact) + to_text(incident.explanation);
  }
  return text;
}

diagnosis::Finding first_finding_in(const std::string& log) {
  return analyze_logs({{"x", log}}).found.findings.at(0);
}

}  // namespace

TEST_CASE("every row of the catalog has a test line, which yields the expected cause") {
  std::istringstream lines(read_fixture("catalog.txt"));
  std::set<const viz::explain::CatalogRow*> matched;
  viz::logformat::LineParser parser(log_now_us);
  for (std::string cause, text; lines >> cause && std::getline(lines, text);) {
    if (cause == "#") {
      continue;
    }
    CAPTURE(text);
    viz::logformat::Line line;
    std::string_view rest;
    parser.parse(text, line, rest);
    const auto match = viz::explain::classify_line(line).value_or(viz::explain::Classification{});
    const viz::explain::Problem* problem = problem_of(match.signal);
    CHECK(std::string(problem == nullptr ? "none" : name_of(problem->cause)) == cause);
    matched.insert(match.row);
  }
  for (const viz::explain::CatalogRow& row : viz::explain::catalog_rows()) {
    CHECK_MESSAGE(matched.contains(&row), std::string(row.pattern));
  }
}

TEST_CASE("a single line yields a finding, whatever its prefix and without a timestamp") {
  CHECK(causes_in({{"x", "db-1  | panic: page 7 already freed"}}) == "data-corrupt db-1;");
  CHECK(causes_in({{"x", "[pod/db-2/etcd] fatal error: out of memory"}}) == "out-of-memory db-2;");
  CHECK(causes_in({{"x", "2026-05-06T07:00:00Z fatal error: out of memory"}}) ==
        "out-of-memory x;");
  CHECK(causes_in({{"x", "etcd-1 exited with code 137"}}) == "process-stopped etcd-1;");
  CHECK(causes_in({{"x", R"({"level":"warn","msg":"slow fdatasync","to)"}}) == "slow-disk x;");
  CHECK(causes_in({{"x",
                    "2026-05-06T07:00:00Z\twarn\trafthttp/p.go:6\tprober detected unhealthy "
                    "status\t{\"remote-peer-id\": \"b2\", \"error\": \"no such host\"}"}}) ==
        "dns b2;");
  CHECK(causes_in({{"x", "May 06 07:00:00 h kernel: Out of memory: Killed process 9 (java)"}})
            .empty());
}

TEST_CASE("slow requests are a finding only if nothing else explains them") {
  const std::string slow =
      logged(100, 150, "W | etcdserver: request took too long (1s) to execute");
  CHECK(causes_in({started_member("a1", slow)}) == "slow-requests a1;");
  CHECK(
      causes_in(
          {started_member("a1", slow),
           started_member(
               "b2", logged(100, 150, "W | wal: sync duration of 1.5s, expected less than 1s"))}) ==
      "slow-disk b2;");
}

TEST_CASE("timeouts are a partition only if the peer's log continues") {
  const std::string timeout = "dial tcp 10.1.0.2:2380: i/o timeout";
  const LogFile reporter = started_member("a1", logged(100, 130, probe_error("b2", timeout)));
  CHECK(causes_in({reporter, started_member("b2", "")}) == "peer-unreachable b2;");
  CHECK(causes_in({reporter,
                   started_member("c3", logged(100, 130, probe_error("b2", timeout))),
                   started_member("b2", logged(100, 130, probe_error("a1", timeout)))}) ==
        "network-partition b2;");
}

TEST_CASE("a member that is silent while its streams time out, and then continues, was paused") {
  const std::string timeout =
      logged(105, "E | rafthttp: failed to read b2 on stream Message (read tcp: i/o timeout)") +
      logged(120, "I | rafthttp: peer b2 became active");
  const std::string resumed =
      logged(120, "W | wal: sync duration of 20s, expected less than 1s") +
      logged(120, "E | rafthttp: failed to read a1 on stream Message (EOF)");
  CHECK(causes_in({started_member("a1", timeout), started_member("b2", resumed)}) ==
        "process-paused b2;");
  const std::string replaced =
      logged(120, "W | rafthttp: closed an existing TCP streaming connection with peer a1");
  CHECK(causes_in({started_member("a1", timeout), started_member("b2", replaced)}) ==
        "process-paused b2;");
}

TEST_CASE("failed lookups are no DNS problem during a start or for a stopped container") {
  const std::string lookup = probe_error("b2", "dial tcp: lookup b: no such host");
  CHECK(causes_in({started_member("a1", logged(5, 90, lookup))}) == "dns b2;");
  CHECK(causes_in(
            {started_member(
                "a1", logged(5, 15, lookup) + logged(17, "I | rafthttp: peer b2 became active"))})
            .empty());
  CHECK(causes_in(
            {started_member("a1",
                            logged(99, "E | rafthttp: failed to read b2 on stream Message (EOF)") +
                                logged(100, 200, lookup))}) == "peer-unreachable b2;");
}

TEST_CASE("refused connections are attributed to what the peer's own log shows") {
  const LogFile reporter =
      started_member("a1", logged(100, 140, probe_error("b2", "connection refused")));
  const std::string stop = logged(99, "N | osutil: received terminated signal, shutting down...");
  const std::string start = "I | etcdmain: etcd Version: 3.3.9";
  CHECK(causes_in({reporter, started_member("b2", stop + logged(141, start))}).empty());
  CHECK(
      causes_in({reporter, started_member("b2", logged(99, "C | wal: no space left on device"))}) ==
      "disk-full b2;");
  CHECK(
      causes_in({reporter,
                 started_member(
                     "b2",
                     stop + logged(101, start) +
                         logged(105, 140, "I | raft: b2 is starting a new election at term 2"))}) ==
      "wrong-address b2;");
}

TEST_CASE("a certificate problem belongs to the member that presents the certificate") {
  const std::string inbound =
      logged(100, 120, "I | embed: rejected connection (error \"x509: unknown authority\")");
  CHECK(causes_in({started_member("a1", inbound)}) == "client-certificate a1;");
  CHECK(
      causes_in(
          {started_member("a1", inbound),
           started_member(
               "b2", logged(100, 120, probe_error("a1", "remote error: tls: bad certificate")))}) ==
      "peer-certificate b2;");
}

TEST_CASE("clock drift belongs to the outlier, and a slow probe is not clock drift") {
  const auto drift = [](const char* peer, const char* rtt) {
    return logged(100,
                  fmt::format(R"({{"level":"warn","msg":"prober found high clock drift",)"
                              R"("remote-peer-id":"{}","clock-drift":"3s","rtt":"{}"}})",
                              peer,
                              rtt));
  };
  CHECK(causes_in({started_member("a1", drift("b2", "1ms") + drift("c3", "1ms"))}) ==
        "clock-skew a1;");
  CHECK(causes_in({started_member("a1", drift("b2", "900ms"))}).empty());
}

TEST_CASE("a member that returns with another cluster ID is a finding under its own name") {
  const auto start = [](int at_s, const std::string& identity) {
    return logged(at_s, "I | etcdmain: etcd Version: 3.3.9") +
           logged(at_s, "I | etcdserver: name = db") +
           logged(at_s, "I | etcdserver: starting member " + identity);
  };
  CHECK(causes_in(
            {{"x",
              start(0, "a1 in cluster c1") + start(100, "f9 in cluster c2") +
                  logged(101, "E | rafthttp: request cluster ID mismatch (got c1 want c2)")}}) ==
        "cluster-id-mismatch db;");
}

TEST_CASE("the kernel's lines in an old journal get the year of the lines around them") {
  const Analysis analysis = analyze_logs(
      {{"x",
        "May 06 07:00:00 h etcd[9]: 2020-05-06 07:00:00.000000 I | etcdmain: etcd Version: 3.3.9\n"
        "May 06 07:00:09 h kernel: Out of memory: Killed process 9 (etcd)\n"}});
  CHECK(analysis.found.findings.at(0).first_us == analysis.stats.first_us + 9'000'000);
}

TEST_CASE("Vault is reported as sealed only if it stays sealed") {
  const std::string start = logged(0, "[INFO] core: Initializing version history cache for core");
  CHECK(causes_in({{"v", start + logged(20, "[INFO] core: vault is unsealed")}}).empty());
  CHECK(causes_in({{"v", start + logged(600, "[INFO] core: vault is unsealed")}}) == "sealed v;");
}

TEST_CASE("a flood of distinct warnings is counted and does not hide a later problem") {
  std::string log;
  for (int i = 0; i < 2000; ++i) {
    log += logged(
        i, fmt::format("[WARN] odd {:c}{:c}{:c}", 'a' + i % 26, 'a' + i / 26 % 26, 'a' + i / 676));
  }
  const Analysis analysis =
      analyze_logs({{"a", log + logged(2000, "[ERROR] no space left on device")}});
  CHECK(analysis.found.findings.size() == 1);
  CHECK(analysis.found.other_warnings.size() == viz::explain::LogFindings::other_warnings_max);
  CHECK(analysis.found.other_warnings.size() + analysis.found.unlisted_lines == 2000);
}

TEST_CASE(
    "followed text and JSON logs yield findings that are ongoing while their lines are recent") {
  viz::ingest::Ingester ingester;
  const viz::ingest::IngestResult result = ingester.ingest_body(
      R"({"message":"[ERROR] raft: no space left on device"})"
      R"({"message":"{\"level\":\"warn\",\"msg\":\"slow fdatasync\",\"took\":\"2s\"}"})",
      "",
      "n1",
      log_now_us);
  viz::explain::FollowedLogs logs;
  for (const viz::ingest::StoredEvent& event : result.events) {
    logs.add(event, 7);
  }
  std::vector<diagnosis::Finding> findings;
  logs.append_findings(log_now_us, findings);
  logs.append_findings(log_now_us + 90'000'000, findings);
  REQUIRE(findings.size() == 4);
  CHECK(findings[1].explanation == "The disk of n1 was slow to fsync (up to 2.0 s).");
  CHECK(findings[1].ongoing);
  CHECK_FALSE(findings[3].ongoing);
}

TEST_CASE("a member that agrees with a peer is not blamed for a cluster ID mismatch") {
  const std::string mismatches = logged(9, "E | rafthttp: cluster ID mismatch: peer[c3]=1") +
                                 logged(9, "E | rafthttp: cluster ID mismatch: peer[d4]=1");
  CHECK(causes_in({started_member("a1", mismatches)}) == "cluster-id-mismatch a1;");
  CHECK(causes_in({started_member(
            "a1", logged(2, "I | rafthttp: peer b2 became active") + mismatches)}) ==
        "cluster-id-mismatch c3;cluster-id-mismatch d4;");
}

TEST_CASE("graftd's logs show a bootstrap, and a partition that ends when the follower responds") {
  const LogFile leader{
      "a",
      "2026-05-06T07:00:00.000Z a info: started graftd version=1 mode=bootstrap\n"
      "2026-05-06T07:00:00.100Z a info: elected leader term=2 voted_by=a\n"
      "2026-05-06T07:00:01.000Z a info: member promoted member=b voters=a,b,c\n"
      "2026-05-06T07:00:23.000Z a warning: peer is connected but not responding peer=b\n"
      "2026-05-06T07:00:35.000Z a info: peer is reachable again peer=b\n"};
  const LogFile follower{"b",
                         "2026-05-06T07:00:02.000Z b info: following leader leader=a term=2\n"
                         "2026-05-06T07:00:24.000Z b warning: no leader; writes are unavailable on "
                         "this node duration=3.0s\n"};
  CHECK(causes_in({leader}) == "peer-unreachable b;");
  CHECK(causes_in({leader, follower}) == "network-partition b;");
  const std::string text = incidents_in({leader, follower});
  CAPTURE(text);
  CHECK(text.find("a bootstrapped") != std::string::npos);
  CHECK(text.find("b was unreachable for 1") != std::string::npos);
}

TEST_CASE("an isolated member is one finding, even if a peer logs only one timeout") {
  const std::string timeout = "dial tcp 10.1.0.2:2380: i/o timeout";
  CHECK(causes_in({started_member("a1", logged(100, 130, probe_error("b2", timeout))),
                   started_member("b2",
                                  logged(100, 130, probe_error("a1", timeout)) +
                                      logged(130, probe_error("c3", timeout))),
                   started_member("c3",
                                  logged(125,
                                         "E | rafthttp: failed to read b2 on stream Message (read "
                                         "tcp: i/o timeout)"))}) == "network-partition b2;");
}

TEST_CASE("one follower's log proves neither a peer's exit nor a quorum") {
  const std::string refused = incidents_in({started_member(
      "b2",
      logged(100,
             "E | rafthttp: failed to dial a1 on stream Message (dial tcp: connection refused)"))});
  CHECK_MESSAGE(refused.find("a1 was unavailable") != std::string::npos, refused);
  const std::string silent = incidents_in({started_member(
      "b2",
      logged(105, "E | rafthttp: failed to read c3 on stream Message (read tcp: i/o timeout)") +
          logged(120, "I | rafthttp: peer c3 became active"))});
  CAPTURE(silent);
  CHECK(silent.find("c3 was unreachable") != std::string::npos);
  CHECK(silent.find("quorum") == std::string::npos);
  CHECK(silent.find("remained") == std::string::npos);
}

TEST_CASE("a loopback peer is a wrong address only in a cluster on a network") {
  const auto campaign = [](const std::string& host) {
    return logged(0,
                  "[INFO] raft: entering candidate state: node=\"Node at " + host +
                      ":1 [Candidate]\"") +
           logged(1,
                  "[ERROR] raft: failed to heartbeat to: peer=127.0.0.1:2 error=\"connection "
                  "refused\"");
  };
  CHECK(causes_in({{"x", campaign("10.1.0.1")}}).starts_with("wrong-address"));
  CHECK(causes_in({{"x", campaign("127.0.0.1")}}).starts_with("peer-unreachable"));
}

TEST_CASE("an error of the remote side belongs to that side") {
  CHECK(causes_in({{"x",
                    logged(0,
                           "[ERROR] agent: RPC failed to server: server=s:1 error=\"rpc error "
                           "making call: no space left on device\"")}}) == "disk-full s:1;");
  CHECK(causes_in(
            {{"x",
              logged(0, "[ERROR] memberlist: Failed fallback: dial tcp a:0->b:1: i/o timeout")}}) ==
        "peer-unreachable b:1;");
}

TEST_CASE("a shutdown and a cleared alarm are not critical") {
  CHECK(causes_in(
            {{"v", "==> Vault shutdown triggered\n" + logged(0, "[INFO] core: marked as sealed")}})
            .empty());
  CHECK(first_finding_in(logged(0, "[WARN] alarm NOSPACE raised") +
                         logged(60, "[WARN] alarm disarmed NOSPACE"))
            .severity == diagnosis::Severity::warning);
}

TEST_CASE("findings and other warnings keep what the error says") {
  CHECK(first_finding_in("[ERROR] too many open files").advice.starts_with("Raise the limit"));
  CHECK(first_finding_in("[ERROR] NOSPACE alarm raised;").advice.starts_with("Delete keys"));
  CHECK(first_finding_in("[WARN] rejected connection: x509: certificate has expired")
            .explanation.ends_with("expired or was not yet valid."));
  CHECK(analyze_logs({{"x", logged(0, "[ERROR] core: odd: error=\"code: 503\"")}})
            .found.other_warnings.at(0)
            .message == "odd: code: 503");
}

TEST_CASE("a leader that disconnects just after a sudden election likely transferred leadership") {
  const std::string text = incidents_in({started_member(
      "b2",
      logged(60, "I | raft: b2 became follower at term 3") +
          logged(60,
                 "I | raft: b2 [logterm: 2, index: 9, vote: 0] cast MsgVote for c3 [logterm: 2, "
                 "index: 9] at term 3") +
          logged(60, "I | raft: raft.node: b2 elected leader c3 at term 3") +
          "2026-05-06 07:01:00.200000 E | rafthttp: failed to read a1 on stream Message (EOF)\n")});
  CHECK_MESSAGE(text.find("a1 transferred leadership to c3") != std::string::npos, text);
}

TEST_CASE("an election that a rival wins has not failed") {
  const std::string text = incidents_in(
      {started_member("b2",
                      logged(60, "I | raft: b2 became candidate at term 3") +
                          logged(61, "I | raft: raft.node: b2 elected leader c3 at term 3"))});
  CAPTURE(text);
  CHECK(text.find("c3 took over") != std::string::npos);
  CHECK(text.find("failed") == std::string::npos);
}

TEST_CASE("a running member that refuses connections has not exited") {
  const std::string refused =
      "E | rafthttp: failed to dial b2 on stream Message (dial tcp: connection refused)";
  const LogFile reporter = started_member("a1", logged(2, 40, refused));
  const std::string follows =
      "2026-05-06 07:00:02.200000 I | raft: b2 became follower at term 3\n"
      "2026-05-06 07:00:02.200000 I | raft: raft.node: b2 elected leader a1 "
      "at term 3\n";
  for (const std::string& later_lines : {std::string(), follows}) {
    const std::string text = incidents_in({reporter, started_member("b2", later_lines)});
    CAPTURE(text);
    CHECK(text.find("exited") == std::string::npos);
    CHECK(text.find("down") == std::string::npos);
  }
}

TEST_CASE("a stated step-down is planned, whether or not the logs show the successor") {
  const auto elected = [](int at_s, const std::string& node, int term) {
    return logged(at_s,
                  fmt::format("[INFO] raft: entering candidate state: node=\"Node at {}:1 "
                              "[Candidate]\" term={}",
                              node,
                              term)) +
           logged(at_s,
                  "[INFO] raft: entering leader state: leader=\"Node at " + node + ":1 [Leader]\"");
  };
  const LogFile leader{
      "a",
      elected(0, "a", 2) +
          logged(60, "[WARN] core: stepping down from active operation to standby") +
          logged(61, "[INFO] raft: entering follower state: follower=\"Node at a:1 [Follower]\"")};
  const std::string alone = incidents_in({leader});
  CHECK_MESSAGE(alone.find("a stepped down on request.") != std::string::npos, alone);
  const std::string both = incidents_in({leader, {"b", elected(61, "b", 3)}});
  CHECK_MESSAGE(both.find("a transferred leadership to b on request.") != std::string::npos, both);
}

TEST_CASE("a slow disk hides a partition only if it can explain the silence") {
  const auto causes = [](const std::string& member, const std::string& slowest) {
    return causes_in(
        {{"x",
          logged(21, member + " warning: slow disk writes slowest=" + slowest) +
              logged(23, "a warning: peer is connected but not responding peer=b") +
              logged(24, "b warning: no leader; writes are unavailable on this node")}});
  };
  CHECK(causes("c", "5s") == "network-partition b;slow-disk c;");
  CHECK(causes("a", "400ms") == "network-partition b;slow-disk a;");
  CHECK(causes("b", "5s").find("partition") == std::string::npos);
}

TEST_CASE("a running follower that keeps losing a stable leader has a lossy link") {
  const auto outage = [](int at_s) {
    return logged(at_s, "I | raft: b2 is starting a new election at term 2") +
           logged(at_s + 3, "I | raft: b2 is starting a new election at term 2") +
           logged(at_s + 4, "I | raft: raft.node: b2 elected leader a1 at term 2");
  };
  const LogFile leader = started_member(
      "a1", logged(100, 115, "E | rafthttp: failed to write b2 on stream Message (i/o timeout)"));
  CHECK(causes_in({leader, started_member("b2", outage(101) + outage(111))}) == "lossy-link b2;");
  CHECK(causes_in({leader, started_member("b2", outage(111))}) == "peer-unreachable b2;");
}

TEST_CASE("an error that a member only relays is not its own") {
  const auto relayed = [](const std::string& prefix, const std::string& error) {
    return LogFile{"b",
                   logged(1, "[ERROR] http: failed: from=c:1 error=\"" + prefix + error + '"')};
  };
  const std::string full = "write raft.db: no space left on device";
  for (const char* prefix : {"rpc error: ",
                             "rpc error making call: ",
                             "rpc error: code = Unknown desc = ",
                             "Unexpected response code: 500 (",
                             "Error making API request. Code: 500. "}) {
    CAPTURE(prefix);
    CHECK(causes_in({relayed(prefix, full)}) == "disk-full;");
    CHECK(causes_in({relayed(prefix, full), {"a", logged(1, "[ERROR] raft: " + full)}}) ==
          "disk-full a;");
    for (const char* error : {"input/output error", "too many open files", "wal is corrupt"}) {
      CHECK(causes_in({relayed(prefix, error)}).empty());
    }
  }
  CHECK(causes_in({relayed("rpc error getting client: ", "socket: too many open files")}) ==
        "unknown b;");
}

TEST_CASE("a stated reason for an exit is used, and only a kill suggests an OOM kill") {
  const std::string failed =
      logged(9, "consul.service: Main process exited, code=exited, status=1");
  for (const std::string& log :
       {logged(9, "C | etcdmain: open ca.pem: permission denied") + failed,
        logged(9, R"({"level":"fatal","msg":"failed","error":"open ca.pem: permission denied"})"),
        logged(9, "[ERROR] agent: startup: error=\"open ca.pem: permission denied\"") + failed,
        logged(9, "n1 error: cannot run node detail=\"open ca.pem: permission denied\""),
        logged(9, "graftd node: open ca.pem: permission denied") + failed,
        std::string("==> Error loading configuration: open ca.pem: permission denied"),
        std::string("panic: open ca.pem: permission denied")}) {
    CAPTURE(log);
    const Analysis analysis = analyze_logs({{"x", log}});
    CHECK(analysis.found.findings.size() == 1);
    for (const diagnosis::Finding& finding : analysis.found.findings) {
      CHECK(finding.explanation.ends_with("open ca.pem: permission denied."));
      CHECK(finding.advice.find("OOM") == std::string::npos);
    }
    for (const viz::timeline::Incident& incident : analysis.timeline.incidents) {
      CHECK(incident.cause != diagnosis::CauseCode::process_stopped);
    }
  }
  CHECK(first_finding_in(failed).advice.find("OOM") == std::string::npos);
  CHECK(first_finding_in("panic: runtime error: nil map").advice.find("OOM") == std::string::npos);
  CHECK(first_finding_in(logged(9, "[ERROR] agent: unrelated") +
                         logged(9, "consul.service: Main process exited, code=killed, status=9"))
            .advice.find("OOM") != std::string::npos);
}

TEST_CASE("an exit with a stated reason explains the connections that its peers lose") {
  CHECK(causes_in({started_member("a1", logged(100, 140, probe_error("b2", "connection refused"))),
                   started_member("b2", logged(99, "C | wal: permission denied"))}) ==
        "unknown b2;");
}

TEST_CASE("a removed server that was added back keeps its data") {
  const std::string rejected = logged(
      0, 10, "[WARN] raft: rejecting vote request since node is not in configuration: from=h:1");
  const auto change = [](int at_s, const std::string& command) {
    return logged(at_s,
                  "[INFO] raft: updating configuration: command=" + command +
                      " server-id=s1 server-addr=h:1");
  };
  const std::string added = rejected + change(11, "AddNonvoter");
  CHECK(first_finding_in(added).explanation.ends_with("was added later."));
  CHECK(first_finding_in(added).advice.find("aside") == std::string::npos);
  CHECK(first_finding_in(added + change(20, "RemoveServer")).advice.find("aside") !=
        std::string::npos);
}

TEST_CASE("a long snapshot restore is reported, and many short ones are not") {
  const auto restore = [](int from_s, int to_s) {
    return logged(from_s, "[INFO] raft: starting restore from snapshot: id=1") +
           logged(to_s, "[INFO] raft: snapshot restore progress: id=1") +
           logged(to_s, "[INFO] raft: restored from snapshot: id=1");
  };
  CHECK(first_finding_in(restore(0, 50)).explanation ==
        "x took long to restore a snapshot (up to 50 s).");
  CHECK(causes_in({{"x", logged(0, 60, "[INFO] raft: snapshot restore progress: id=1")}}) ==
        "replication-lag x;");
  CHECK(causes_in({{"x",
                    logged(0, R"({"level":"info","msg":"applying snapshot"})") +
                        logged(45, R"({"level":"info","msg":"applied snapshot"})")}}) ==
        "replication-lag x;");
  std::string restarts;
  for (int at_s = 0; at_s < 100; at_s += 5) {
    restarts += restore(at_s, at_s + 1);
  }
  CHECK(causes_in({{"x", restarts + logged(900, "[INFO] raft: snapshot restore progress: id=2")}})
            .empty());
}

TEST_CASE("a slow request is reported with its client and its key") {
  const auto stats = [](const std::string& size) {
    return R"({"level":"warn","msg":"request stats","time spent":"2s","remote":"10.0.0.7:5",)"
           R"("request content":"key:\"/big/\" range_end:\"/big0\" ","response size":)" +
           size + "}";
  };
  CHECK(causes_in({{"x", stats("20")}}).empty());
  CHECK(first_finding_in(stats("30000000")).explanation ==
        "Requests with large results were slow on x (up to 2.0 s). The slowest came from "
        "10.0.0.7:5 and was for /big/.");
  CHECK(first_finding_in(logged(0,
                                "n1 warning: slow request method=Put key=/a user=alice "
                                "client=10.0.0.7 took=2.3s queue=10ms disk=1.9s apply=389ms"))
            .explanation ==
        "Requests were slow on n1 (up to 2.3 s). The slowest came from alice at 10.0.0.7 and was "
        "for /a. Its longest stage was disk.");
  const std::string limit =
      logged(0, "n1 warning: client limit reached detail=\"the largest consumer, h, was refused\"");
  CHECK(causes_in({{"x", limit}}) == "expensive-client n1;");
  CHECK(first_finding_in(limit).explanation.ends_with("largest consumer, h, was refused."));
}

TEST_CASE("an alarm that must be disarmed is not said to clear by itself") {
  CHECK(first_finding_in("[ERROR] NOSPACE alarm raised; puts are rejected until it is disarmed")
            .advice.ends_with("`etcdctl alarm disarm`."));
}

TEST_CASE("Markdown, logger names and redacted host names do not become members") {
  const std::string slow = R"({"level":"warn","ts":"2026-05-06T07:00:00Z","msg":"slow fdatasync"})";
  for (const char* quote : {"`", "```", "> ", "> `", "- ", "* ", "**"}) {
    CAPTURE(quote);
    CHECK(causes_in({{"x", quote + ("May 06 07:00:00 h k3s[8]: " + slow) + "`"}}) ==
          "slow-disk h;");
  }
  for (const char* host : {"", " ", "<redacted> ", "*** "}) {
    CAPTURE(host);
    CHECK(causes_in({{"x", fmt::format("May 06 07:00:00 {}k3s[8]: {}", host, slow)}}) ==
          "slow-disk x;");
  }
  CHECK(causes_in({{"x", "[store] 2026/05/06 07:00:00 no space left on device"}}) ==
        "disk-full x;");
}

TEST_CASE("the lines of one host are one member, although only some name the host") {
  const std::string error = "[ERROR] raft: failed to commit logs: no space left on device";
  CHECK(causes_in({{"x", logged(0, error) + "h | " + logged(1, error)}}) == "disk-full h;");
  CHECK(causes_in({{"x", "Build Date: '2026-01-02 03:04:05 +0000 UTC'\n" + logged(0, error)}}) ==
        "disk-full x;");
}

TEST_CASE("a warning is listed even if its prefix is unknown") {
  for (const char* line : {"<4>odd=1 level=warning msg=odd", "10:00 odd=1 [ERROR] odd"}) {
    CHECK(analyze_logs({{"x", logged(0, "[INFO] up") + line}}).found.other_warnings.size() == 1);
  }
}

}  // namespace graftd::test
