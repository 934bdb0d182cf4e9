#include "cmd/node/log/operator_log.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

// Tests the messages that OperatorLog writes for events, peer connections and disk states.

using namespace graftd::nodelog;
using namespace graftd;
using namespace std::chrono_literals;

namespace {

Configuration make_configuration(const std::vector<std::string>& voters,
                                 const std::vector<std::string>& learners = {}) {
  Configuration configuration;
  for (const std::string& id : voters) {
    configuration.members[{id}] = {.role = MemberRole::voter, .raft_address = id + ":12000"};
  }
  for (const std::string& id : learners) {
    configuration.members[{id}] = {.role = MemberRole::learner, .raft_address = id + ":12000"};
  }
  return configuration;
}

// The OperatorLog of node0 in a three-node cluster, with a manual clock and captured output.
struct LogFixture {
  explicit LogFixture(Index known_index = {3}) {
    operator_log.start(make_configuration({"node0", "node1", "node2"}), known_index, now());
  }

  Instant now() const { return Instant(1h + elapsed); }

  void emit(event::Body body, std::uint64_t term = 1) {
    std::vector<event::Event> events;
    events.push_back({.node = {"node0"},
                      .time = {.mono = now(), .wall = {}},
                      .term = {term},
                      .body = std::move(body)});
    operator_log.on_events(events);
  }

  // Advances the clock by `duration`, and calls on_tick() once per second as a node does.
  void advance(Duration duration, std::int64_t leader_contact_ms = 10) {
    for (const Duration end = elapsed + duration; elapsed < end; elapsed += 1s) {
      kv::StatusResponse status;
      status.leader_contact_ms = leader_contact_ms;
      operator_log.on_tick({.status = status,
                            .members = members,
                            .writing_since = writing_since,
                            .event_stall = sink_stall},
                           now());
    }
  }

  // Returns the lines that were logged since the previous call.
  std::string drain_output() {
    std::string text;
    for (const std::string& line : std::exchange(lines, {})) {
      text += line + "\n";
    }
    return text;
  }

  Duration elapsed{};
  std::vector<kv::MemberStatus> members;  // Reported only by a leader.
  std::optional<Instant> writing_since;
  std::optional<OperatorLog::EventStall> sink_stall;
  std::vector<std::string> lines;
  RateLimiter::Logger logger = [this](logging::Level, const logging::Message& message) {
    lines.push_back(logging::format_message(message));
  };
  OperatorLog operator_log{{"node0"}, {}, logger};
};

using Reason = event::RoleChangeReason;

event::RoleChange role_change(RaftRole from,
                              RaftRole to,
                              Reason reason,
                              std::vector<NodeId> votes = {}) {
  event::RoleChange change;
  change.from = from;
  change.to = to;
  change.reason = reason;
  change.votes = std::move(votes);
  return change;
}

event::ConfigurationChange committed_change(std::uint64_t index, Configuration configuration) {
  event::ConfigurationChange change;
  change.index = {index};
  change.phase = "committed";
  change.configuration = std::move(configuration);
  return change;
}

}  // namespace

TEST_CASE("leadership changes are logged with their reason") {
  LogFixture node;
  node.emit(event::LeaderSeen{.leader = {"node1"}}, 4);
  CHECK(node.drain_output() == "following leader leader=node1 term=4\n");
  node.emit(role_change(RaftRole::follower, RaftRole::pre_candidate, Reason::election_timeout), 4);
  node.emit(role_change(RaftRole::pre_candidate, RaftRole::candidate, Reason::pre_vote_won), 5);
  node.emit(
      role_change(
          RaftRole::candidate, RaftRole::leader, Reason::election_won, {{"node0"}, {"node2"}}),
      5);
  CHECK(node.drain_output() ==
        "elected leader term=5 votes=2/3 voted_by=node0,node2 reason=election "
        "previous_leader=node1\n");
  node.emit(role_change(RaftRole::leader, RaftRole::follower, Reason::quorum_lost), 5);
  CHECK(node.drain_output().starts_with("stepped down as leader reason=quorum-lost"));
}

TEST_CASE("votes are counted against a configuration that is not committed yet") {
  LogFixture node;
  event::ConfigurationChange change =
      committed_change(4, make_configuration({"node0", "node1", "node2", "node3"}));
  change.phase = "appended";
  node.emit(change);
  node.emit(role_change(RaftRole::candidate,
                        RaftRole::leader,
                        Reason::election_won,
                        {{"node0"}, {"node1"}, {"node2"}}),
            5);
  CHECK(node.drain_output().starts_with("elected leader term=5 votes=3/4 "));
}

TEST_CASE("a leadership transfer is logged as the reason for stepping down") {
  LogFixture node;
  node.emit(event::LeadershipTransfer{.to = {"node2"}, .phase = "started"});
  node.emit(role_change(RaftRole::leader, RaftRole::follower, Reason::higher_term));
  CHECK(node.drain_output() == "stepped down as leader reason=transfer successor=node2\n");
  node.emit(event::LeadershipTransfer{.to = {"node2"}, .phase = "started"});
  node.emit(event::LeadershipTransfer{.to = {"node2"}, .phase = "aborted"});
  node.emit(role_change(RaftRole::leader, RaftRole::follower, Reason::higher_term));
  CHECK(node.drain_output() == "stepped down as leader reason=higher-term\n");
}

TEST_CASE("a missing leader is logged once a minute, with the unreachable members") {
  LogFixture node;
  node.emit(event::LeaderSeen{.leader = {"node1"}});
  node.operator_log.on_link_change({"node1"}, peers::LinkState::up, "", node.now());
  node.advance(10s);
  node.drain_output();
  node.operator_log.on_link_change({"node1"}, peers::LinkState::down, "reset", node.now());
  node.advance(10s, 1010);
  const std::string output = node.drain_output();
  CHECK(output.find("lost connection to peer peer=node1 error=reset\n") != std::string::npos);
  CHECK(output.find("no leader; writes are unavailable on this node duration=4.01s quorum=2/3 "
                    "unreachable=node1,node2\n") != std::string::npos);
  node.advance(10min, 5000);
  CHECK(node.lines.size() == 10);
  node.drain_output();
  node.emit(event::LeaderSeen{.leader = {"node2"}}, 9);
  CHECK(node.drain_output() ==
        "following leader leader=node2 term=9 previous_leader=node1 leaderless_for=10m11s\n");
}

TEST_CASE("added, promoted, moved and removed members are logged") {
  LogFixture node;
  node.emit(committed_change(4, make_configuration({"node0", "node1", "node2"}, {"node3"})));
  CHECK(node.drain_output() ==
        "member added member=node3 address=node3:12000 role=learner voters=node0,node1,node2\n");
  node.emit(committed_change(5, make_configuration({"node0", "node1", "node2", "node3"})));
  CHECK(node.drain_output() == "member promoted member=node3 voters=node0,node1,node2,node3\n");
  Configuration moved = make_configuration({"node0", "node1", "node2", "node3"});
  moved.members[{"node3"}].raft_address = "10.0.0.3:12000";
  node.emit(committed_change(6, moved));
  CHECK(node.drain_output().starts_with(
      "member address changed member=node3 address=10.0.0.3:12000 previous_address=node3:12000 "));
  node.emit(committed_change(7, make_configuration({"node0"})));
  CHECK(node.drain_output().find("member removed member=node3 voters=node0\n") !=
        std::string::npos);
  node.emit(committed_change(8, make_configuration({"node0"})));
  CHECK(node.drain_output().empty());
}

TEST_CASE("a rejoin that is committed with its promotion is logged as two steps") {
  LogFixture node;
  Configuration members = make_configuration({"node0", "node1", "node2"});
  members.members[{"node2"}].storage_id.value = 1;
  node.emit(committed_change(4, members));
  members.members[{"node2"}].storage_id.value = 2;
  node.emit(committed_change(5, members));
  CHECK(node.drain_output() ==
        "member rejoined with an empty data directory member=node2 role=learner "
        "voters=node0,node1\n"
        "member promoted member=node2 voters=node0,node1,node2\n");
}

TEST_CASE("a member's first address is not logged as a change") {
  LogFixture node;
  Configuration restored = make_configuration({"node0"});
  restored.members[{"node0"}].raft_address.clear();
  node.operator_log.start(restored, Index{3}, node.now());
  node.emit(committed_change(4, make_configuration({"node0"})));
  CHECK(node.drain_output() ==
        "member address recorded member=node0 address=node0:12000 voters=node0\n");
}

TEST_CASE("membership changes from before this node's start or join are not logged") {
  const auto output_for = [](Index known_index) {
    LogFixture node(known_index);
    node.emit(committed_change(1, make_configuration({"node1"})));
    node.emit(committed_change(2, make_configuration({"node1", "node2"})));
    node.emit(committed_change(3, make_configuration({"node0", "node1", "node2"})));
    return node.drain_output();
  };
  CHECK(output_for({3}) == "");
  CHECK(output_for({0}) ==
        "member added member=node0 address=node0:12000 role=voter voters=node0,node1,node2\n");
}

TEST_CASE("a lost peer is logged after a second, and its return with the downtime") {
  LogFixture node;
  node.operator_log.on_link_change({"node1"}, peers::LinkState::up, "", node.now());
  node.operator_log.on_link_change({"node2"}, peers::LinkState::up, "", node.now());
  node.advance(3s);
  node.operator_log.on_link_change({"node1"}, peers::LinkState::down, "reset", node.now());
  node.operator_log.on_link_change({"node1"}, peers::LinkState::up, "", node.now());
  node.advance(3s);
  CHECK(node.drain_output().empty());
  node.operator_log.on_link_change({"node1"}, peers::LinkState::down, "reset", node.now());
  node.advance(30s);
  CHECK(node.drain_output() == "lost connection to peer peer=node1 error=reset\n");
  node.operator_log.on_link_change({"node1"}, peers::LinkState::up, "", node.now());
  CHECK(node.drain_output() == "peer is reachable again peer=node1 after=30s\n");
}

TEST_CASE("a second loss of a peer is logged at once, and a third in a minute is suppressed") {
  LogFixture node;
  node.operator_log.on_link_change({"node1"}, peers::LinkState::up, "", node.now());
  node.operator_log.on_link_change({"node2"}, peers::LinkState::up, "", node.now());
  const auto disconnect_for = [&](Duration duration) {
    node.operator_log.on_link_change({"node1"}, peers::LinkState::down, "reset", node.now());
    node.advance(duration);
    node.operator_log.on_link_change({"node1"}, peers::LinkState::up, "", node.now());
    node.advance(5s);
    return node.drain_output();
  };
  CHECK(disconnect_for(3s) ==
        "lost connection to peer peer=node1 error=reset\npeer is reachable again peer=node1 "
        "after=3s\n");
  CHECK(disconnect_for(4s) ==
        "lost connection to peer peer=node1 error=reset flapping=true\npeer is reachable again "
        "peer=node1 after=4s flapping=true\n");
  CHECK(disconnect_for(3s).empty());
  node.advance(60s);
  CHECK(node.drain_output() ==
        "peer is reachable again peer=node1 after=3s flapping=true delayed=52s suppressed=1\n");
  CHECK(disconnect_for(3s) ==
        "lost connection to peer peer=node1 error=reset\npeer is reachable again peer=node1 "
        "after=3s\n");
}

TEST_CASE("a leader logs a connected peer that stops responding, and its recovery") {
  LogFixture node;
  for (const char* id : {"node1", "node2"}) {
    node.operator_log.on_link_change({id}, peers::LinkState::up, "", node.now());
    node.members.push_back({.id = {id}, .member = {}, .reachable = true});
  }
  node.advance(5s);
  node.members[1].reachable = false;
  node.members[1].last_contact_us = 600'000;
  node.advance(1s);
  CHECK(node.drain_output().empty());
  node.advance(30s);
  CHECK(node.drain_output() == "peer is connected but not responding peer=node2 silent_for=2.6s\n");
  node.members[1].reachable = true;
  node.advance(1s);
  CHECK(node.drain_output() == "peer is reachable again peer=node2 after=31.6s\n");
}

TEST_CASE("an unresponsive peer is logged only by a leader and only while it is connected") {
  LogFixture node;
  node.operator_log.on_link_change({"node1"}, peers::LinkState::up, "", node.now());
  node.operator_log.on_link_change({"node2"}, peers::LinkState::up, "", node.now());
  node.members.push_back({.id = {"node2"}, .member = {}});
  node.advance(5s);
  CHECK(node.drain_output().starts_with("peer is connected but not responding peer=node2"));
  node.members.clear();
  node.advance(5s);
  CHECK(node.drain_output().empty());
  node.members.push_back({.id = {"node2"}, .member = {}});
  node.operator_log.on_link_change({"node2"}, peers::LinkState::down, "reset", node.now());
  node.advance(5s);
  CHECK(node.drain_output() == "lost connection to peer peer=node2 error=reset\n");
}

TEST_CASE("a rejected connection under a peer's name does not change that peer's state") {
  LogFixture node;
  node.operator_log.on_link_change({"node1"}, peers::LinkState::up, "", node.now());
  node.operator_log.on_link_change({"node2"}, peers::LinkState::up, "", node.now());
  node.operator_log.on_link_change(
      {"node1"}, peers::LinkState::rejected, "the name is taken", node.now());
  node.advance(3s);
  CHECK(node.drain_output().empty());
  node.operator_log.on_link_change({"node1"}, peers::LinkState::down, "reset", node.now());
  node.advance(3s);
  CHECK(node.drain_output() == "lost connection to peer peer=node1 error=reset\n");
}

TEST_CASE("a peer that connected before it became a member is not logged as unreachable") {
  LogFixture node;
  for (const char* id : {"node1", "node2", "node3"}) {
    node.operator_log.on_link_change({id}, peers::LinkState::up, "", node.now());
  }
  node.emit(committed_change(9, make_configuration({"node0", "node1", "node2", "node3"})));
  node.drain_output();
  node.advance(20s);
  CHECK(node.drain_output().empty());
}

TEST_CASE("slow disk writes are logged once a minute, with their count and maximum") {
  LogFixture node;
  node.advance(5s);
  node.drain_output();
  for (int i = 0; i < 240; ++i) {
    node.operator_log.on_log_written(i == 100 ? 812ms : 300ms);
    node.operator_log.on_log_written(1ms);
    node.advance(1s);
  }
  // Four lines are about the disk, and two are about the peers, which never connected.
  REQUIRE(node.lines.size() == 4 + 2);
  CHECK(node.drain_output().find("slow disk writes count=60 threshold=250ms slowest=812ms ") !=
        std::string::npos);
  node.writing_since = node.now();
  node.advance(5s);
  CHECK(node.drain_output().find("disk write is stalled duration=1s") != std::string::npos);
}

TEST_CASE("an unreachable vizor is logged once, and so is its recovery") {
  LogFixture node(Index{0});
  node.operator_log.start({}, {}, node.now());
  node.sink_stall = {"vizor: cannot reach 127.0.0.1:8090", 3s};
  node.advance(1s);
  CHECK(node.drain_output().empty());
  node.sink_stall->duration = 10s;
  node.advance(10min);
  CHECK(node.drain_output() ==
        "cannot deliver events; buffering the most recent error=\"vizor: cannot reach "
        "127.0.0.1:8090\"\n");
  node.sink_stall.reset();
  node.advance(10s);
  CHECK(node.drain_output() == "event delivery resumed\n");
}

TEST_CASE("a write that waited for disk space is not logged as slow") {
  LogFixture node;
  node.operator_log.on_disk_space_change({.space = DiskSpace::none}, node.now());
  node.operator_log.on_disk_space_change({.space = DiskSpace::enough, .free_bytes = 5 << 20},
                                         node.now());
  node.operator_log.on_log_written(20s);
  node.advance(2s);
  CHECK(node.lines.size() == 2);
  CHECK(node.drain_output().find("disk space recovered free=5MiB") != std::string::npos);
}

TEST_CASE_FIXTURE(LogFixture, "each attempt to send a snapshot is logged") {
  for (int attempt = 0; attempt < 2; ++attempt, elapsed += 1s) {
    emit(event::LogLine{"info", "snap", "sending snapshot", {{"peer", "node1"}}});
    CHECK(drain_output() == "sending snapshot peer=node1\n");
  }
}

TEST_CASE("the time without a leader counts from the last contact or from the step-down") {
  LogFixture follower;
  follower.elapsed += 5s;
  for (std::int64_t contact_ms = 1'700; contact_ms < 5'000; contact_ms += 1'000) {
    follower.advance(1s, contact_ms);
  }
  follower.emit(event::LeaderSeen{.leader = {"node1"}}, 2);
  CHECK(follower.drain_output().ends_with(" leaderless_for=5.7s\n"));

  LogFixture leader;
  leader.advance(5s, 0);
  leader.emit(role_change(RaftRole::leader, RaftRole::follower, Reason::quorum_lost));
  leader.elapsed += 500ms;
  leader.advance(4s, 60'000);  // The last contact with another leader.
  CHECK(leader.drain_output().find(" duration=3.5s ") != std::string::npos);
}

TEST_CASE("the outage of a peer includes its silence before the connection failed") {
  LogFixture node;
  node.operator_log.on_link_change({"node1"}, peers::LinkState::up, "", node.now());
  node.operator_log.on_link_change({"node2"}, peers::LinkState::up, "", node.now());
  node.members.push_back({.id = {"node2"}, .member = {}});
  node.advance(5s);
  node.operator_log.on_link_change({"node2"}, peers::LinkState::down, "silent", node.now());
  node.advance(3s);
  node.operator_log.on_link_change({"node2"}, peers::LinkState::up, "", node.now());
  node.operator_log.flush();
  CHECK(node.drain_output().find("reachable again peer=node2 after=8s") != std::string::npos);
}
