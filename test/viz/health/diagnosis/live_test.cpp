#include "net/health/member_report.hpp"
#include "viz/health/diagnosis/monitor.hpp"
#include "viz/health/diagnosis/rules.hpp"

#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

// Tests the health reports, the rules and the Monitor.

namespace graftd::viz::diagnosis {
namespace {

constexpr std::int64_t one_second = 1'000'000;

// Returns, for example, "slow-disk a; clock-skew b".
std::string causes_of(const std::vector<Finding>& findings) {
  std::string text;
  for (const Finding& finding : findings) {
    text.append(text.empty() ? "" : "; ").append(name_of(finding.cause));
    for (const std::string& member : finding.members) {
      text.append(" ").append(member);
    }
  }
  return text;
}

Verdict verdict_of(std::vector<MemberReport> reports, const Standings& witnessed = {}) {
  const std::int64_t now_us = reports.front().cluster_time_us();
  for (MemberReport& report : reports) {
    report.observed_us += now_us;
  }
  return judge(reports, now_us, witnessed);
}

std::vector<Finding> diagnose(const std::vector<MemberReport>& reports) {
  return verdict_of(reports).findings;
}

std::string headline_of(const std::vector<MemberReport>& reports) {
  const Verdict verdict = verdict_of(reports);
  return verdict.headline.at(0) + " " + verdict.headline.at(1);
}

MemberReport healthy_report(const char* id, const char* peer, const char* other_peer) {
  return {.id = id,
          .role = "follower",
          .version = "1",
          .time_us = 1'800'000'000 * one_second,
          .running_us = 600 * one_second,
          .term = 2,
          .leader = "a",
          .uptime_us = 600 * one_second,
          .peers = {{.id = peer, .rtt_us = 100}, {.id = other_peer, .rtt_us = 100}}};
}

// Returns the public report of a member to which only `state` applies.
MemberReport public_report(const char* id, const std::string& state, std::int64_t now_us = 0) {
  const std::string list = state == "serving" ? "[]" : "[\"" + state + "\"]";
  const std::string body = R"({"service":")" + state + R"(","service_states":)" + list + "}";
  return health::report_in_health(body, id, now_us).value();
}

TEST_CASE("a public report stands in for a member only while its full report is not current") {
  Monitor monitor;
  MemberReport full = healthy_report("a", "b", "c");
  full.cluster = "one";
  const auto probe_at = [&](std::int64_t now_us) {
    monitor.add(public_report("a", "starting", now_us), now_us);
    return monitor.verdict(now_us)->members.at("a");
  };
  monitor.add(full, 0);
  CHECK(probe_at(one_second) == Standing::serving);
  CHECK(probe_at(4 * one_second) == Standing::starting);
  full.observed_us = 5 * one_second;
  monitor.add(full, full.observed_us);
  CHECK(probe_at(6 * one_second) == Standing::serving);
}

struct ThreeReports {
  std::string causes() const { return causes_of(diagnose({a, b, c})); }

  Finding worst() const { return diagnose({a, b, c}).at(0); }

  boost::json::object members_json() const {
    return monitor.members_json(monitor.verdict(a.time_us).value(), a.time_us);
  }

  void silence_c(std::int64_t seconds) {
    a.peers[1].silent_us = b.peers[1].silent_us = seconds * one_second;
  }

  // Passes the reports of each of the next `seconds` seconds to the monitor.
  void advance(int seconds, bool c_reports = true) {
    for (int i = 0; i < seconds; ++i) {
      for (MemberReport* report : {&a, &b, &c}) {
        report->time_us += one_second;
        report->pause_age_us += one_second;
        if (c_reports || report != &c) {
          MemberReport copy = *report;
          copy.observed_us = a.time_us;
          monitor.add(copy, a.time_us);
        }
      }
    }
  }

  MemberReport a = healthy_report("a", "b", "c");
  MemberReport b = healthy_report("b", "a", "c");
  MemberReport c = healthy_report("c", "a", "b");
  Monitor monitor;
};

}  // namespace

TEST_CASE_FIXTURE(ThreeReports, "a report survives encoding, and invalid fields are ignored") {
  a.clock_offset_us = -5;
  a.fsync_p99_us = 7;
  a.limits = {{.name = "watches", .used = 3, .consumer = "x"}};
  a.faults = {{.peer = "*", .is_incoming = true, .rpc = "vote", .delay_us = 5}};
  a.warnings = {{"m", 1, "f"}};
  a.unstarted = {{"d", "http://d:1", true, 5}};
  a.peers[0] = {.id = "b", .lag = 0, .rejected = true, .error = "\"no\"\n"};
  a.peers[0].error_code = DialError::refused;
  CHECK((health::parse_report(boost::json::parse(health::encode_report(a)).as_object()) == a));
  CHECK_FALSE(health::report_in_event(R"({"type":"node.stat","node":"a","d":{"running_us":1}})"));
  monitor.add(health::report_in_event(
                  R"({"term":1,"type":"node.stat","node":"a","d":{"id":"a","time_us":1,)"
                  R"("running_us":"x","peers":[3,{}],)"
                  R"("clock_offset_us":-9223372036854775807}})")
                  .value(),
              0);
  CHECK(causes_of(monitor.final_findings()) == "clock-skew a");
}

TEST_CASE_FIXTURE(ThreeReports, "a disk is slow only if the slowness lasts") {
  b.fsyncs = 50;
  b.fsync_p99_us = b.fsync_slow_us = one_second;
  CHECK(causes() == "");
  b.fsync_p50_us = 200'000;
  CHECK(causes() == "slow-disk b");
  c.fsync_pending_us = 6 * one_second;
  CHECK(worst().explanation == "c has a slow disk: an fsync has not finished after 6.0 s.");
  c.disk_full = true;
  CHECK(causes() == "disk-full c; slow-disk b");
}

TEST_CASE_FIXTURE(ThreeReports, "silence behind a netem delay is not a partition") {
  silence_c(5);
  c.netem_delay_us = 10 * one_second;
  c.peers[0].rtt_us = c.peers[1].rtt_us = std::nullopt;
  CHECK(causes() == "slow-link c");
  CHECK(worst().explanation == "tc netem delays the packets of c by 10 s.");
}

TEST_CASE_FIXTURE(ThreeReports, "silence is a partition only while both sides run") {
  silence_c(5);
  CHECK(causes() == "network-partition c");
  CHECK(worst().explanation ==
        "A one-way network partition blocks messages from c to a and b. Both sides are running.");
  c.peers[0].silent_us = c.peers[1].silent_us = 3'400'000;  // Just below the threshold.
  CHECK(worst().explanation.starts_with("A network partition blocks"));
  CHECK(causes_of(diagnose({a, b})) == "peer-unreachable c");
  c.running_us = one_second;
  c.peers[0].silent_us = 5 * one_second;
  CHECK(causes() == "");
}

TEST_CASE_FIXTURE(ThreeReports,
                  "a member is unreachable only since any member last heard from it") {
  a.peers[1].silent_us = 50 * one_second;
  b.peers[1].silent_us = one_second;
  CHECK(diagnose({a, b}).at(0).first_us == a.time_us - one_second);
}

TEST_CASE_FIXTURE(ThreeReports, "a certificate problem is not blamed on the network") {
  c.cert_expires_us = c.time_us + 31 * 86'400 * one_second;
  c.cert_overdue_us = c.time_us + 86'400 * one_second;
  CHECK(causes() == "");
  c.ca_expires_us = c.time_us + 3 * 86'400 * one_second;
  c.ca_overdue_us = c.time_us;
  CHECK(worst().explanation == "The CA certificate of c expires in 3 days.");
  silence_c(5);
  c.cert_expires_us = c.time_us;
  c.cert_overdue_us = c.time_us;
  CHECK(causes() == "peer-certificate c");
  c.cert_expires_us.reset();
  for (health::PeerMetrics& peer : c.peers) {
    peer.rejected = true;
    peer.error = "the certificate is not trusted";
    peer.error_code = DialError::certificate;
  }
  CHECK(causes() == "peer-certificate c");
}

TEST_CASE_FIXTURE(ThreeReports, "a failed DNS lookup is not blamed on a firewall") {
  silence_c(5);
  for (health::PeerMetrics& peer : c.peers) {
    peer.error = "DNS lookup timeout";
    peer.error_code = DialError::dns;
  }
  CHECK(causes() == "peer-unreachable c");
  CHECK(worst().explanation.ends_with("because a DNS lookup fails: DNS lookup timeout."));
}

TEST_CASE_FIXTURE(ThreeReports,
                  "removal is advised if another node has a silent member's address") {
  silence_c(5);
  const auto advice_for = [&](DialError error) {
    a.peers[1].error_code = b.peers[1].error_code = error;
    return diagnose({a, b}).at(0).advice;
  };
  CHECK(advice_for(DialError::other)
            .ends_with("gone for good, run `graftd client members remove c`."));
  CHECK_FALSE(advice_for(DialError::refused).contains("remove"));
}

TEST_CASE_FIXTURE(ThreeReports, "a member that shut down cleanly has a minute to return") {
  a.peers[1].shut_down = true;
  silence_c(59);
  CHECK(diagnose({a, b}).empty());
  silence_c(60);
  CHECK(causes_of(diagnose({a, b})) == "peer-unreachable c");
}

TEST_CASE_FIXTURE(ThreeReports, "only live data counts toward the quota warning") {
  a.quota_bytes = a.db_bytes = 100;
  a.quota_member = "b";
  CHECK(causes() == "");
  a.live_bytes = 80;
  CHECK(causes() == "quota-exceeded b");
  CHECK(worst().severity == Severity::warning);
  a.alarm = health::SpaceAlarm::automatic;
  CHECK(worst().severity == Severity::critical);
}

TEST_CASE_FIXTURE(ThreeReports, "an alarm that a full store does not explain must be disarmed") {
  a.quota_bytes = a.db_bytes = 100;
  a.quota_member = "b";
  a.alarm = health::SpaceAlarm::manual;
  CHECK(causes() == "quota-exceeded a b c");
  CHECK(worst().explanation == "An operator raised the NOSPACE alarm.");
  a.alarm = health::SpaceAlarm::strict;
  CHECK(causes() == "quota-exceeded b");
  CHECK(worst().advice == "Clear the alarm with `etcdctl alarm disarm`.");
  a.live_bytes = 80;
  CHECK(worst().advice.starts_with("Delete keys"));
}

TEST_CASE_FIXTURE(ThreeReports, "alarms are encoded by the names that recordings contain") {
  using enum health::SpaceAlarm;
  CHECK_FALSE(health::encode_report(a).contains("alarm"));
  for (const auto& [alarm, name] : {std::pair(automatic, "automatic"),
                                    std::pair(strict, "strict"),
                                    std::pair(manual, "manual")}) {
    a.alarm = alarm;
    boost::json::object encoded = boost::json::parse(health::encode_report(a)).as_object();
    CHECK((encoded.at("alarm").as_string() == name));
    CHECK((health::parse_report(encoded) == a));
    encoded["alarm"] = "of a later release";
    CHECK((health::parse_report(encoded)->alarm != none));
  }
}

TEST_CASE_FIXTURE(ThreeReports, "lag, churn and skew are found, also with a clock an hour ahead") {
  c.clock_offset_us = 3600 * one_second;
  c.time_us += c.clock_offset_us;
  a.peers[0].lag_us = 10 * one_second;
  b.elections = 3;
  b.version = "2";
  CHECK(causes() == "clock-skew c; replication-lag b; leader-churn a b c; version-skew a b c");
  advance(2);
  CHECK(causes_of(monitor.live_findings(a.time_us)) == causes());
}

TEST_CASE_FIXTURE(ThreeReports, "a setting that differs between members is a finding") {
  a.settings = "election-timeout=2.5s";
  b.settings = a.settings;
  c.settings = b.settings;
  CHECK(causes().empty());
  c.settings = "election-timeout=2s";
  CHECK(causes() == "settings-skew c");
}

TEST_CASE_FIXTURE(ThreeReports, "a finding that has ended keeps its worst metrics and episodes") {
  for (const int seconds : {4, 3}) {
    a.fsync_pending_us = seconds * one_second;
    advance(2);
    CHECK(monitor.live_findings(a.time_us).at(0).ongoing);
    a.fsync_pending_us = 0;
    advance(40);
  }
  const std::vector<Finding> findings = monitor.live_findings(a.time_us);
  REQUIRE(causes_of(findings) == "slow-disk a");
  CHECK_FALSE(findings[0].ongoing);
  CHECK(findings[0].count == 4);
  CHECK(findings[0].episodes.size() == 2);
  CHECK(findings[0].worst_us == 4 * one_second);
  CHECK(members_json().at("members").at(0).at("at").as_array().size() == Monitor::samples_max);
}

TEST_CASE_FIXTURE(ThreeReports, "a pause replaces the finding that the member was unreachable") {
  advance(1);
  for (int seconds = 1; seconds <= 6; ++seconds) {
    silence_c(seconds);
    advance(1, false);
  }
  CHECK(causes_of(monitor.live_findings(a.time_us)) == "peer-unreachable c");
  silence_c(0);
  c.pause_us = 6 * one_second;
  c.pause_age_us = 0;
  advance(5);
  CHECK(causes_of(monitor.live_findings(a.time_us)) == "process-paused c");
  CHECK(monitor.live_findings(a.time_us).at(0).count == 1);
}

TEST_CASE_FIXTURE(ThreeReports, "short-lived certificates are a finding only when overdue") {
  c.cert_expires_us = c.time_us + 3'600 * one_second;
  c.cert_overdue_us = c.time_us + 60 * one_second;
  c.ca_expires_us = c.time_us + 3 * 86'400 * one_second;
  c.ca_overdue_us = c.cert_overdue_us;
  CHECK(causes() == "");
  c.ca_overdue_us = c.time_us;
  CHECK(worst().explanation == "The CA certificate of c expires in 3 days.");
  c.cert_overdue_us = c.time_us;
  CHECK(worst().explanation.starts_with("The certificate of c expires in"));
}

TEST_CASE_FIXTURE(ThreeReports, "a certificate expires even if no further report arrives") {
  a.cert_expires_us = a.time_us + 5 * one_second;
  a.cert_overdue_us = a.time_us;
  advance(1);
  CHECK(monitor.live_findings(a.time_us).at(0).severity == Severity::warning);
  CHECK(monitor.live_findings(a.time_us + 10 * one_second).at(0).severity == Severity::critical);
}

TEST_CASE_FIXTURE(ThreeReports, "slow links are a finding if both ends measure them") {
  c.peers[0].rtt_us = c.peers[1].rtt_us = 300'000;
  CHECK(causes() == "");
  a.peers[1].rtt_us = b.peers[1].rtt_us = 300'000;
  CHECK(causes() == "slow-link c");
  CHECK(headline_of({a, b, c}) == "c has a network delay. a is the leader.");
  c.peers[0].rtt_min_us = c.peers[1].rtt_min_us = 100;
  CHECK(causes() == "");
}

TEST_CASE_FIXTURE(ThreeReports, "an injected delay explains only symptoms of its own size") {
  c.faults = {{.peer = "*", .is_outgoing = true, .delay_us = 5'000}};
  silence_c(5);
  CHECK(causes() == "network-partition c");
  c.faults[0].delay_us = 10 * one_second;
  CHECK(causes() == "slow-link c");
  CHECK(worst().advice == injected_fault_advice);
  CHECK(causes_of(diagnose({a, b})) == "peer-unreachable c");
  c.faults[0].has_ended = true;
  CHECK(causes() == "");
  silence_c(60);
  CHECK(causes() == "network-partition c");
}

TEST_CASE_FIXTURE(ThreeReports, "a long round trip replaces the partition that it looked like") {
  advance(1);
  silence_c(4);
  advance(1);
  silence_c(0);
  for (health::PeerMetrics* link : {&a.peers[1], &b.peers[1], &c.peers[0], &c.peers[1]}) {
    link->rtt_us = 5 * one_second;
  }
  advance(2);
  CHECK(causes_of(monitor.live_findings(a.time_us)) == "slow-link c");
}

TEST_CASE_FIXTURE(ThreeReports, "a voter may fail only if the others could do without any one") {
  REQUIRE(verdict_of({a, b, c}).details == "3 of 3 voters work normally, and 1 may fail.");
  SUBCASE("a slow link between the followers") { b.peers[1].rtt_us = c.peers[1].rtt_us = 400'000; }
  SUBCASE("a one-way link") { b.peers[1].silent_us = 2 * one_second; }
  SUBCASE("unanswered probes") { b.peers[1].rtt_us.reset(); }
  SUBCASE("lost votes") {
    b.faults = {{.peer = "c", .is_incoming = true, .rpc = "vote", .loss_percent = 100}};
  }
  SUBCASE("a voter that is catching up") { c.service = {ServiceState::recovering}; }
  SUBCASE("a voter that lags") { a.peers[1].lag_us = threshold::lag_us; }
  SUBCASE("a voter whose vote does not count") { c.is_rolled_back = true; }
  CHECK_FALSE(headline_of({a, b, c}).starts_with("All is well."));
  CHECK(verdict_of({a, b, c}).details.ends_with("2 of 3 voters work normally, and none may fail."));
  CHECK(
      verdict_of({a, b}).details.ends_with("unknown whether the cluster would survive a failure."));
}

TEST_CASE_FIXTURE(ThreeReports, "a member that is out of service is called by its state") {
  using enum ServiceState;
  for (const ServiceState state : {excluded, reloading, repairing, verifying, starting, blocked}) {
    const std::string name(graftd::name_of(state));
    c.service = {state, recovering};
    const auto reported = public_report("c", name);
    CHECK(headline_of({a, b, c}) == "c is " + name + ". a is the leader.");
    CHECK(verdict_of({a, b, c}).details == "2 of 3 voters work normally, and none may fail.");
    CHECK(verdict_of({a, b, c}).needs_action);
    CHECK(verdict_of({reported}).headline.at(0) == "c is " + name + ".");
    if (state != blocked) {
      CHECK(headline_of({a, b, reported}) == headline_of({a, b, c}));
    }
  }
}

TEST_CASE_FIXTURE(ThreeReports, "a blocked member is not reported to overwrite keys") {
  c.incident_age_us = one_second;
  c.service = {ServiceState::degraded};
  CHECK(worst().advice.find("overwrite") != std::string::npos);
  c.service.add(ServiceState::blocked);
  CHECK(worst().advice.find("overwrite") == std::string::npos);
}

TEST_CASE_FIXTURE(ThreeReports, "a backlog needs action, and on the leader it stops writes") {
  c.service = {ServiceState::backlog};
  CHECK(headline_of({a, b, c}) == "c is applying a backlog. a is the leader.");
  CHECK(causes() == "apply-backlog c");
  CHECK(verdict_of({a, b, c}).needs_action);
  a.service = c.service;
  CHECK(headline_of({a, b, c}) == "Writes are unavailable. a and c are applying a backlog.");
  CHECK(verdict_of({a, b, c}).level == Level::bad);
}

TEST_CASE_FIXTURE(ThreeReports, "a joining member is routine while it makes progress") {
  c.service = {ServiceState::joining, ServiceState::recovering};
  c.join_stalled_us = one_second;
  a.peers[1].is_learner = true;
  a.peers[1].lag_us = 600 * one_second;
  CHECK(headline_of({a, b, c}) == "c is joining. a is the leader.");
  CHECK(verdict_of({a, b, c}).level == Level::ok);
  CHECK_FALSE(verdict_of({a, b, c}).needs_action);
  SUBCASE("no progress") {
    c.join_stalled_us = 20 * one_second;
    CHECK(headline_of({a, b, c}) == "c is stuck joining. a is the leader.");
    CHECK(causes() == "replication-lag c");
  }
  SUBCASE("the leader does not list it") { a.peers.pop_back(); }
  SUBCASE("writes wait for it") { a.service = {ServiceState::awaiting_voters}; }
  CHECK(verdict_of({a, b, c}).needs_action);
}

TEST_CASE("public reports show a lost quorum unless a member may have a leader") {
  const auto lost = public_report("a", "no_leader");
  const auto serving = public_report("b", "serving");
  CHECK(headline_of({lost}) == "a has no leader. No reachable member can write.");
  CHECK(verdict_of({lost}).level == Level::bad);
  CHECK(verdict_of({lost, serving}).level == Level::warn);
  CHECK_FALSE(health::report_in_health(R"({"health":"true"})", "a", 0));
  CHECK_FALSE(health::report_in_health(R"({"service":"no_leader"})", "a", 0));
  CHECK_FALSE(health::report_in_health(R"({"service":"no_leader","service_states":null})", "a", 0));
  CHECK_FALSE(health::report_in_health(R"({"service":"x","service_states":["x"]})", "a", 0));
}

TEST_CASE_FIXTURE(ThreeReports, "the service survives encoding") {
  using enum ServiceState;
  for (const Service service : {Service{},
                                Service{excluded, recovering},
                                Service{joining, recovering},
                                Service{outside, degraded, corrupt_alarm}}) {
    a.service = service;
    const boost::json::object encoded = boost::json::parse(health::encode_report(a)).as_object();
    CHECK(health::parse_report(encoded).value().service == service);
  }
}

TEST_CASE_FIXTURE(ThreeReports, "a quorum is lost only once an election is overdue") {
  c.leader = "";
  c.leaderless_us = threshold::election_us;
  c.peers[0].lost = c.peers[1].lost = true;
  REQUIRE(verdict_of({c}).headline.at(0) ==
          "c has no quorum: it reaches 1 of 3 voters, so its writes fail.");
  CHECK(verdict_of({c}).level == Level::bad);
  CHECK(verdict_of({c}).writes == Writes::unknown);
  std::vector<MemberReport> reports = {c};
  SUBCASE("slow elections") { reports[0].election_timeout_us = 5 * one_second; }
  SUBCASE("a cluster that is forming") { reports[0].term = 1; }
  SUBCASE("a learner") { reports[0].role = "learner"; }
  SUBCASE("another voter has a leader") { reports.push_back(b); }
  SUBCASE("another voter has just lost its leader") {
    b.leader = "";
    b.leaderless_us = 100'000;
    reports.push_back(b);
    CHECK(headline_of(reports).starts_with("Writes wait for an election."));
  }
  CHECK(verdict_of(reports).level == Level::warn);
  CHECK(diagnose(reports).empty());
}

TEST_CASE_FIXTURE(ThreeReports, "a rolled-back majority is named instead of the network") {
  for (MemberReport* report : {&a, &b, &c}) {
    report->leader = "";
    report->role = "follower";
    report->leaderless_us = threshold::election_us;
  }
  a.is_rolled_back = true;
  REQUIRE(verdict_of({a, b, c}).details.contains("Check the network"));
  MemberReport without_b = c;
  MemberReport older_without_b = a;
  for (MemberReport* report : {&without_b, &older_without_b}) {
    std::ranges::find(report->peers, "b", &health::PeerMetrics::id)->lost = true;
  }
  CHECK(verdict_of({older_without_b, without_b}).details.contains("Start or resume the other"));
  std::vector<MemberReport> reports;
  SUBCASE("only the witness reports") {
    c.is_majority_rolled_back = true;
    reports = {c};
  }
  SUBCASE("each knows only of itself") {
    b.is_rolled_back = true;
    reports = {a, b, c};
  }
  CHECK(headline_of(reports).contains("a majority was rolled back"));
  CHECK(verdict_of(reports).details.contains("Choosing the survivor"));
  CHECK_FALSE(verdict_of(reports).details.contains("network"));
}

TEST_CASE_FIXTURE(ThreeReports, "a starved member is not blamed on its disk or its network") {
  a.starved_seconds = 9;
  a.fsyncs = 10;
  a.fsync_p50_us = a.fsync_p99_us = 380'000;
  a.peers[0].rtt_us = a.peers[1].rtt_us = b.peers[0].rtt_us = c.peers[0].rtt_us = 380'000;
  CHECK(causes() == "cpu-starvation a");
}

TEST_CASE_FIXTURE(ThreeReports, "a client's load counts against the time that its member can run") {
  a.busy_percent = 10;
  a.starved_percent = 50;
  a.starved_seconds = 1;  // One long pause does not make an earlier load expensive.
  CHECK(causes() == "");
  a.starved_seconds = 9;
  CHECK(causes().find("expensive-client a") != std::string::npos);
  a.busy_percent = 4;
  a.starved_percent = 100;
  CHECK(causes() == "cpu-starvation a");
}

TEST_CASE_FIXTURE(ThreeReports, "a silent link is a black hole only if connections keep opening") {
  a.peers[1].silent_us = c.peers[0].silent_us = 4 * one_second;
  a.peers[1].black_holes = 1;
  CHECK(causes() == "network-partition a c");
  a.peers[1].black_holes = 2;
  CHECK(causes() == "lossy-link a c");
  CHECK(worst().explanation.find("MTU") != std::string::npos);
  a.peers[1].error = "c:1: connection timeout";
  CHECK(causes() == "network-partition a c");
  a.peers[1] = {.id = "c",
                .silent_us = 4 * one_second,
                .error = "c:1: TLS handshake timeout",
                .error_code = DialError::tls_timeout};
  CHECK(causes() == "lossy-link a c");
}

TEST_CASE_FIXTURE(ThreeReports, "a disk that fills steadily is reported long before its reserve") {
  b.disk_reserve_bytes = 64 << 20;
  b.disk_free_bytes = std::int64_t{10} << 30;
  b.disk_fill_bytes_per_second = 10 << 20;
  CHECK(causes().empty());
  b.disk_fill_bytes_per_second = 50 << 20;
  CHECK(causes() == "disk-filling b");
  b.disk_free_bytes = 1 << 20;  // No write has noticed this yet.
  CHECK(causes() == "disk-full b");
}

TEST_CASE_FIXTURE(ThreeReports, "missing reports prove neither an outage nor health") {
  CHECK(headline_of({a, b, c}) == "All is well. a is the leader.");
  CHECK(headline_of({a}) == "b and c are not reachable from here. a is the leader.");
  CHECK(verdict_of({a}).writes == Writes::available);
  a.observed_us = -threshold::report_age_us;
  for (const Verdict& verdict : {verdict_of({a, b, c}), verdict_of({a})}) {
    CHECK(verdict.writes == Writes::unknown);
    CHECK(verdict.level == Level::warn);
    CHECK(verdict.needs_action);
  }
}

TEST_CASE_FIXTURE(ThreeReports, "only the voters' own reports rule writes out") {
  c.leader = "";
  c.peers[0].lost = c.peers[1].lost = true;
  CHECK(headline_of({c}) == "a and b are unreachable. c has no leader.");
  CHECK(verdict_of({c}).writes == Writes::unknown);
  b.leader = "";
  CHECK(verdict_of({b, c}).writes == Writes::unavailable);
  CHECK(verdict_of({a, b, c}).writes == Writes::unavailable);
  a.term = 3;
  CHECK(verdict_of({a, b, c}).writes == Writes::available);
  b.role = "learner";
  c.peers[1].is_learner = true;
  b.peers.push_back({.id = "d"});
  c.peers.push_back({.id = "d"});
  CHECK(verdict_of({b, c}).writes == Writes::unknown);
}

TEST_CASE_FIXTURE(ThreeReports, "a leader must have the highest term, have a quorum and commit") {
  SUBCASE("a newer term") {
    b.term = 3;
    b.leader = "c";
    CHECK(verdict_of({a, b}).writes == Writes::unknown);
  }
  SUBCASE("no quorum") {
    a.peers[0].lost = a.peers[1].lost = true;
    CHECK(verdict_of({a}).writes == Writes::unknown);
  }
  SUBCASE("no commits") {
    a.stalled_us = threshold::stalled_us;
    CHECK(headline_of({a, b, c}) == "Writes are unavailable. a is not applying writes.");
  }
  SUBCASE("an alarm") {
    a.service = {ServiceState::corrupt_alarm};
    CHECK(verdict_of({a, b, c}).level == Level::bad);
  }
}

TEST_CASE_FIXTURE(ThreeReports,
                  "refused connections mean an exit unless the member has run since") {
  a.peers[1] = {.id = "c",
                .silent_us = 100'000,
                .error = "c:1: Connection refused",
                .error_code = DialError::refused,
                .lost = true};
  b.peers[1].rtt_us.reset();
  c.observed_us = -500'000;
  CHECK(headline_of({a, b, c}) == "c is down. a is the leader.");
  a.peers[1].silent_us = 3 * one_second;
  CHECK(headline_of({a, b, c}) == "c is unreachable. a is the leader.");
  b.peers[1].rtt_us = 100;
  CHECK(headline_of({a, b}) == "c is unreachable. a is the leader.");
}

TEST_CASE_FIXTURE(ThreeReports,
                  "two clusters are noticed even if their members have the same name") {
  b = a;
  b.cluster = b.address = "other";
  advance(2);
  CHECK(monitor.verdict(a.time_us)->level == Level::bad);
  CHECK(causes() == "cluster-id-mismatch a");
}

TEST_CASE_FIXTURE(ThreeReports,
                  "what a client can cause is a warning, whose names can be withheld") {
  a.limits = {{.name = "watches",
               .used = 9,
               .limit = 10,
               .what = "watches",
               .full_seconds = 9,
               .consumer = "secret"}};
  a.warnings = {{"something new", one_second, "user=secret"}};
  a.failures = {{.code = "new", .count = 9, .client = "secret"}};
  CHECK(causes() == "saturation a; failing-client a; repeated-warning a");
  CHECK(verdict_of({a, b, c}).level == Level::warn);
  CHECK_FALSE(verdict_of({a, b, c}).needs_action);
  a.withhold_names();
  CHECK(health::encode_report(a).find("secret") == std::string::npos);
}

TEST_CASE_FIXTURE(ThreeReports, "a restart loop ends once the process outlives its predecessors") {
  b.restarts = 3;
  b.was_exit_clean = true;
  b.restart_gap_us = 301 * one_second;
  CHECK(causes() == "restart-loop b");
  b.restart_gap_us = 100 * one_second;
  CHECK(causes() == "");
}

TEST_CASE_FIXTURE(ThreeReports, "the member table has no values from an expired report") {
  c.address = "c:1";
  advance(1);
  advance(3, false);
  const boost::json::value member = members_json().at("members").at(2);
  CHECK(member.at("problem") == "not reachable from here");
  CHECK(member.at("address") == "c:1");
  CHECK(member.at("uptime_us").is_null());
  CHECK(member.at("role") == "");
}

TEST_CASE_FIXTURE(ThreeReports, "the code of a dial error counts, and not its text") {
  const auto parsed_code = [&](DialError sent) {
    a.peers[0].error = "b:1: Connection refused";
    a.peers[0].error_code = sent;
    const boost::json::value json = boost::json::parse(health::encode_report(a));
    return health::parse_report(json.as_object()).value().peers.at(0).error_code;
  };
  CHECK(parsed_code(DialError::tls_timeout) == DialError::tls_timeout);
  CHECK(parsed_code(DialError::other) == DialError::other);
  CHECK(parsed_code(DialError::none) == DialError::none);
}

TEST_CASE_FIXTURE(ThreeReports, "a member that all others refuse does not declare them down") {
  c.leader = "";
  for (health::PeerMetrics& peer : c.peers) {
    peer.error = "Connection refused";
    peer.error_code = DialError::refused;
    peer.lost = true;
  }
  CHECK(headline_of({c}) == "a and b are unreachable. c has no leader.");
}

TEST_CASE_FIXTURE(ThreeReports, "a report stays current if it first arrives in an old event") {
  for (const int seconds : {1, 9}) {
    a.observed_us = seconds * one_second;
    monitor.add(a, 9 * one_second);
  }
  CHECK(monitor.verdict(10 * one_second)->writes == Writes::available);
}

TEST_CASE_FIXTURE(ThreeReports, "what the observer has witnessed overrides older reports") {
  struct Row {
    Standings witnessed;
    const char* headline;
    Level level;
    const char* leader;
  };

  const Row rows[] = {
      {{}, "All is well. a is the leader.", Level::ok, "a"},
      {{{"z", Standing::down}}, "All is well. a is the leader.", Level::ok, "a"},
      {{{"c", Standing::down}}, "c is down. a is the leader.", Level::warn, "a"},
      {{{"c", Standing::cut_off}}, "c is cut off. a is the leader.", Level::warn, "a"},
      {{{"a", Standing::paused}}, "a is paused. Writes wait for an election.", Level::warn, ""},
      {{{"a", Standing::cut_off}}, "a is cut off. Writes wait for an election.", Level::warn, ""},
      {{{"b", Standing::down}, {"c", Standing::down}},
       "Writes are unavailable. b and c are down.",
       Level::bad,
       ""},
      {{{"a", Standing::down}, {"b", Standing::down}, {"c", Standing::down}},
       "Writes are unavailable. a, b and c are down.",
       Level::bad,
       ""},
  };
  a.role = "leader";
  for (const Row& row : rows) {
    for (const Verdict& verdict : {verdict_of({a, b, c}, row.witnessed),
                                   judge_without_reports(row.witnessed, {"a", "b", "c"}, "a")}) {
      CAPTURE(verdict.rests_on_reports);
      // Only reports can show that all is well.
      const bool is_unverified = row.level == Level::ok && !verdict.rests_on_reports;
      CHECK(verdict.headline.at(0) + " " + verdict.headline.at(1) ==
            std::string(is_unverified ? "No failure is known. a is the leader." : row.headline));
      CHECK(verdict.level == row.level);
      CHECK(verdict.leader == row.leader);
      CHECK((verdict.writes == Writes::unavailable) == verdict.leader.empty());
      CHECK(verdict.members.size() == 3);
    }
  }
}

TEST_CASE_FIXTURE(ThreeReports,
                  "a member that has just started can report before its leader does") {
  a.peers[1].lost = true;
  CHECK(verdict_of({a, b, c}).members.at("c") == Standing::unreachable);
  c.running_us = one_second / 2;
  CHECK(verdict_of({a, b, c}).members.at("c") == Standing::serving);
}

TEST_CASE_FIXTURE(ThreeReports, "members need client addresses of their own") {
  a.address = a.peers[1].address = "localhost:2379";
  CHECK(causes() == "wrong-address a c");
}

TEST_CASE_FIXTURE(ThreeReports, "failing connections are blamed on the member that they share") {
  c.peers[0].error_us = c.peers[1].error_us = threshold::grace_us;
  CHECK(causes() == "failing-link c");
}

}  // namespace graftd::viz::diagnosis
