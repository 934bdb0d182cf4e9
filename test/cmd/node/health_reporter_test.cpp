#include "cmd/node/monitoring/health_reporter.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <map>

namespace graftd::node {
namespace {

struct ReportingNode {
  health::MemberReport tick() {
    now += std::chrono::seconds(1);
    return reporter.report({.now = {now, {}},
                            .status = status,
                            .members = members,
                            .links = links,
                            .requests = requests,
                            .limits = limits,
                            .warnings = warnings.list(now)});
  }

  Instant now;
  HealthReporter reporter{now};
  kv::StatusResponse status;
  kv::MembersResponse members;
  std::map<NodeId, peers::LinkHealth> links;
  net::Histogram requests{report_bounds_us};
  std::vector<health::LimitUse> limits;
  logging::RecurringWarnings warnings;
};

}  // namespace

TEST_CASE_FIXTURE(ReportingNode, "percentiles are accurate and cover five seconds") {
  for (int ms = 1; ms <= 1000; ++ms) {
    requests.observe(std::chrono::milliseconds(ms));
  }
  CHECK(tick().requests == 1000);
  for (int i = 0; i < 4; ++i) {
    CHECK(std::abs(tick().request_p99_us.value() - 990'000) < 30'000);
  }
  CHECK_FALSE(tick().request_p99_us);
}

TEST_CASE_FIXTURE(ReportingNode,
                  "a write in progress counts as disk latency, but a pause does not") {
  reporter.on_log_write_started(now);
  CHECK(tick().fsync_p99_us.value() == 1'000'000);
  now += std::chrono::seconds(9);
  reporter.on_pause(std::chrono::seconds(9), now);
  reporter.on_log_write_finished(std::chrono::seconds(10), now);
  CHECK(tick().fsync_slow_us == 0);
  CHECK(tick().pause_us == 9'000'000);
}

TEST_CASE_FIXTURE(ReportingNode,
                  "a join progresses only when the member comes closer than before") {
  const auto stalled_after_chunk = [&](std::uint64_t chunk) {
    raft::Message message;
    message.body.emplace<raft::InstallSnapshotRequest>().chunk = chunk;
    reporter.on_message(message);
    return tick().join_stalled_us.value();
  };
  status.service = {ServiceState::joining};
  status.recent_leader_commit = Index{100};
  CHECK(stalled_after_chunk(0) == 0);
  CHECK(stalled_after_chunk(1) == 0);
  CHECK(stalled_after_chunk(0) == 1'000'000);
  CHECK(stalled_after_chunk(1) == 2'000'000);
  status.applied_index = Index{50};
  CHECK(tick().join_stalled_us.value() == 0);
  status.applied_index = Index{60};
  status.recent_leader_commit = Index{120};
  CHECK(tick().join_stalled_us.value() == 1'000'000);
  status.service = {};
  CHECK_FALSE(tick().join_stalled_us);
}

TEST_CASE_FIXTURE(ReportingNode, "a leadership transfer does not count as an election") {
  status.leader = NodeId{"a"};
  status.term = {2};
  CHECK(tick().elections == 0);
  reporter.on_message({.term = {2}, .body = raft::TimeoutNow{}});
  status.term = {3};
  CHECK(tick().elections == 0);
  status.term = {4};
  CHECK(tick().elections == 1);
}

TEST_CASE_FIXTURE(ReportingNode, "lag grows only while the follower is reachable") {
  status.role = RaftRole::leader;
  status.commit_index = {9};
  members.members.push_back({.id = {"b"}, .match_index = {0}});
  members.members.front().member.role = MemberRole::voter;
  peers::LinkHealth& link = links[NodeId{"b"}];
  CHECK_FALSE(tick().peers.at(0).lag.has_value());
  members.members[0].match_index = {4};
  members.members[0].lag = 5;
  CHECK(tick().peers.at(0).lag.value() == 5);
  for (std::int64_t seconds = 0; seconds < 3; ++seconds) {
    link.last_reply = now;
    CHECK(tick().peers.at(0).lag_us == seconds * 1'000'000);
  }
  members.members[0].match_index = {9};
  members.members[0].lag = 0;
  CHECK(tick().peers.at(0).lag_us == 0);
}

TEST_CASE_FIXTURE(ReportingNode,
                  "a limit runs out through steady growth, but not through one burst") {
  limits = {{.name = "watches", .limit = 100'000}};
  for (int second = 0; second < 60; ++second) {
    limits[0].used += second == 35 ? 50'000 : 1;
    CHECK(tick().limits.empty());
  }
  for (int second = 0; second < 30; ++second) {
    limits[0].used += 100;
    tick();
  }
  CHECK(tick().limits.at(0).growth_per_minute == 5400);
}

TEST_CASE_FIXTURE(ReportingNode, "a recurring warning that is explained is not reported") {
  for (int minute = 0; minute < 3; ++minute) {
    warnings.add(logging::explained("never seen before"), now);
    now += std::chrono::minutes(1);
  }
  REQUIRE(warnings.list(now).size() == 1);
  CHECK(tick().warnings.empty());
}

TEST_CASE_FIXTURE(ReportingNode, "any warning is reported while it recurs, but a burst is not") {
  for (int minute = 0; minute < 3; ++minute) {
    CHECK(tick().warnings.empty());
    for (int line = 0; line < 100; ++line) {
      warnings.add({"never seen before", {{"error", "EIO"}}}, now);
    }
    now += std::chrono::minutes(1);
  }
  CHECK(tick().warnings.at(0).fields == "error=EIO");
  now += std::chrono::minutes(2);
  CHECK(tick().warnings.empty());
}

}  // namespace graftd::node
