#include "cmd/nodelog/operator_log.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

using namespace graftd;
using namespace std::chrono_literals;

namespace {

Configuration configuration_of(const std::vector<std::string>& voters,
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

// A node0 among three, and what it has told since the last question.
struct Teller {
  explicit Teller(Index known = {3}) {
    news.begin(configuration_of({"node0", "node1", "node2"}), known, now());
  }

  Instant now() const { return Instant(1h + passed); }

  void happens(EventBody body, std::uint64_t term = 1) {
    std::vector<Event> events;
    events.push_back({.node = {"node0"},
                      .at = {.mono = now(), .wall = {}},
                      .term = {term},
                      .body = std::move(body)});
    news.take(events);
  }

  // Looks once a second, as a node does.
  void pass(Duration time, std::int64_t leader_contact_ms = 10) {
    for (const Duration end = passed + time; passed < end; passed += 1s) {
      StatusReport status;
      status.leader_contact_ms = leader_contact_ms;
      news.look(
          {.status = status, .members = members, .writing_since = writing_since, .events = held},
          now());
    }
  }

  std::string told() {
    std::string text;
    for (const std::string& line : std::exchange(lines, {})) {
      text += line + "\n";
    }
    return text;
  }

  Duration passed{};
  std::vector<MemberReport> members;  // as a leader has them
  std::optional<Instant> writing_since;
  std::optional<News::HeldBack> held;
  std::vector<std::string> lines;
  Pace::Say record = [this](LogLevel, const LogMessage& it) {
    lines.push_back(format_message(it));
  };
  News news{{"node0"}, {}, record};
};

event::RoleChange role(std::string_view from,
                       std::string_view to,
                       std::string_view why,
                       std::vector<NodeId> votes = {}) {
  event::RoleChange change;
  change.from = from;
  change.to = to;
  change.why = why;
  change.votes = std::move(votes);
  return change;
}

event::ConfigurationChange committed(std::uint64_t index, Configuration configuration) {
  event::ConfigurationChange change;
  change.index = {index};
  change.phase = "committed";
  change.configuration = std::move(configuration);
  return change;
}

}  // namespace

TEST_CASE("who leads is told with the reason") {
  Teller node;
  node.happens(event::LeaderSeen{.leader = {"node1"}}, 4);
  CHECK(node.told() == "following leader leader=node1 term=4\n");
  node.happens(role("follower", "pre-candidate", "election-timeout"), 4);
  node.happens(role("pre-candidate", "candidate", "pre-vote-won"), 5);
  node.happens(role("candidate", "leader", "election-won", {{"node0"}, {"node2"}}), 5);
  CHECK(node.told() ==
        "elected leader term=5 votes=2/3 voted_by=node0,node2 reason=election "
        "previous_leader=node1\n");
  node.happens(role("leader", "follower", "quorum-lost"), 5);
  CHECK(node.told().starts_with("stepped down as leader reason=quorum-lost"));
}

TEST_CASE("votes are counted against a configuration that is not committed yet") {
  Teller node;
  event::ConfigurationChange change =
      committed(4, configuration_of({"node0", "node1", "node2", "node3"}));
  change.phase = "appended";
  node.happens(change);
  node.happens(role("candidate", "leader", "election-won", {{"node0"}, {"node1"}, {"node2"}}), 5);
  CHECK(node.told().starts_with("elected leader term=5 votes=3/4 "));
}

TEST_CASE("leadership that is handed over is no loss") {
  Teller node;
  node.happens(event::Transfer{.to = {"node2"}, .phase = "started"});
  node.happens(role("leader", "follower", "message"));
  CHECK(node.told() == "stepped down as leader reason=transfer successor=node2\n");
  node.happens(event::Transfer{.to = {"node2"}, .phase = "started"});
  node.happens(event::Transfer{.to = {"node2"}, .phase = "aborted"});
  node.happens(role("leader", "follower", "message"));
  CHECK(node.told() == "stepped down as leader reason=higher-term\n");
}

TEST_CASE("a cluster without a leader is told once a minute, with who is missing") {
  Teller node;
  node.happens(event::LeaderSeen{.leader = {"node1"}});
  node.news.take_link({"node1"}, PeerLinkState::up, "", node.now());
  node.pass(10s);
  node.told();
  node.news.take_link({"node1"}, PeerLinkState::down, "reset", node.now());
  node.pass(10s, 5000);
  const std::string told = node.told();
  CHECK(told.find("lost connection to peer peer=node1 error=reset\n") != std::string::npos);
  CHECK(told.find("no leader; writes are unavailable on this node duration=3.0s quorum=2/3 "
                  "unreachable=node1,node2\n") != std::string::npos);
  node.pass(10min, 5000);
  CHECK(node.lines.size() == 10);
  node.told();
  node.happens(event::LeaderSeen{.leader = {"node2"}}, 9);
  CHECK(node.told() ==
        "following leader leader=node2 term=9 previous_leader=node1 leaderless_for=10m\n");
}

TEST_CASE("members that come, vote, move and go") {
  Teller node;
  node.happens(committed(4, configuration_of({"node0", "node1", "node2"}, {"node3"})));
  CHECK(node.told() ==
        "member added member=node3 address=node3:12000 role=learner voters=node0,node1,node2\n");
  node.happens(committed(5, configuration_of({"node0", "node1", "node2", "node3"})));
  CHECK(node.told() == "member promoted member=node3 voters=node0,node1,node2,node3\n");
  Configuration moved = configuration_of({"node0", "node1", "node2", "node3"});
  moved.members[{"node3"}].raft_address = "10.0.0.3:12000";
  node.happens(committed(6, moved));
  CHECK(node.told().starts_with(
      "member address changed member=node3 address=10.0.0.3:12000 previous_address=node3:12000 "));
  node.happens(committed(7, configuration_of({"node0"})));
  CHECK(node.told().find("member removed member=node3 voters=node0\n") != std::string::npos);
  node.happens(committed(8, configuration_of({"node0"})));
  CHECK(node.told().empty());
}

TEST_CASE("a rejoin that is committed with its promotion is logged as two steps") {
  Teller node;
  Configuration members = configuration_of({"node0", "node1", "node2"});
  members.members[{"node2"}].directory.value = 1;
  node.happens(committed(4, members));
  members.members[{"node2"}].directory.value = 2;
  node.happens(committed(5, members));
  CHECK(node.told() ==
        "member rejoined with an empty data directory member=node2 role=learner "
        "voters=node0,node1\n"
        "member promoted member=node2 voters=node0,node1,node2\n");
}

TEST_CASE("a member's first address is not logged as a change") {
  Teller node;
  Configuration restored = configuration_of({"node0"});
  restored.members[{"node0"}].raft_address.clear();
  node.news.begin(restored, Index{3}, node.now());
  node.happens(committed(4, configuration_of({"node0"})));
  CHECK(node.told() == "member address recorded member=node0 address=node0:12000 voters=node0\n");
}

TEST_CASE("what the log tells of earlier days is no news") {
  const auto told_by = [](Index known) {
    Teller node(known);
    node.happens(committed(1, configuration_of({"node1"})));
    node.happens(committed(2, configuration_of({"node1", "node2"})));
    node.happens(committed(3, configuration_of({"node0", "node1", "node2"})));
    return node.told();
  };
  CHECK(told_by({3}) == "");
  CHECK(told_by({0}) ==
        "member added member=node0 address=node0:12000 role=voter voters=node0,node1,node2\n");
}

TEST_CASE("a peer is lost after a second, and back after so long") {
  Teller node;
  node.news.take_link({"node1"}, PeerLinkState::up, "", node.now());
  node.news.take_link({"node2"}, PeerLinkState::up, "", node.now());
  node.pass(3s);
  node.news.take_link({"node1"}, PeerLinkState::down, "reset", node.now());
  node.news.take_link({"node1"}, PeerLinkState::up, "", node.now());
  node.pass(3s);
  CHECK(node.told().empty());
  node.news.take_link({"node1"}, PeerLinkState::down, "reset", node.now());
  node.pass(30s);
  CHECK(node.told() == "lost connection to peer peer=node1 error=reset\n");
  node.news.take_link({"node1"}, PeerLinkState::up, "", node.now());
  CHECK(node.told() == "peer is reachable again peer=node1 after=30.0s\n");
}

TEST_CASE("a peer that is lost again is told at once, and the third time in a minute not at all") {
  Teller node;
  node.news.take_link({"node1"}, PeerLinkState::up, "", node.now());
  node.news.take_link({"node2"}, PeerLinkState::up, "", node.now());
  const auto lose_for = [&](Duration time) {
    node.news.take_link({"node1"}, PeerLinkState::down, "reset", node.now());
    node.pass(time);
    node.news.take_link({"node1"}, PeerLinkState::up, "", node.now());
    node.pass(5s);
    return node.told();
  };
  CHECK(lose_for(3s) ==
        "lost connection to peer peer=node1 error=reset\npeer is reachable again peer=node1 "
        "after=3.0s\n");
  CHECK(lose_for(4s) ==
        "lost connection to peer peer=node1 error=reset flapping=true\npeer is reachable again "
        "peer=node1 after=4.0s flapping=true\n");
  CHECK(lose_for(3s).empty());
  node.pass(60s);
  CHECK(node.told() ==
        "peer is reachable again peer=node1 after=3.0s flapping=true delayed=52s suppressed=1\n");
  CHECK(lose_for(3s) ==
        "lost connection to peer peer=node1 error=reset\npeer is reachable again peer=node1 "
        "after=3.0s\n");
}

TEST_CASE("a leader tells who is connected and says nothing, and when that is over") {
  Teller node;
  for (const char* id : {"node1", "node2"}) {
    node.news.take_link({id}, PeerLinkState::up, "", node.now());
    node.members.push_back({.id = {id}, .member = {}, .reachable = true});
  }
  node.pass(5s);
  node.members[1].reachable = false;
  node.members[1].last_contact_us = 600'000;
  node.pass(1s);
  CHECK(node.told().empty());
  node.pass(30s);
  CHECK(node.told() == "peer is connected but not responding peer=node2 silent_for=2.6s\n");
  node.members[1].reachable = true;
  node.pass(1s);
  CHECK(node.told() == "peer is reachable again peer=node2 after=31.6s\n");
}

TEST_CASE("silence is no news to who leads no more, and ends with the connection") {
  Teller node;
  node.news.take_link({"node1"}, PeerLinkState::up, "", node.now());
  node.news.take_link({"node2"}, PeerLinkState::up, "", node.now());
  node.members.push_back({.id = {"node2"}, .member = {}});
  node.pass(5s);
  CHECK(node.told().starts_with("peer is connected but not responding peer=node2"));
  node.members.clear();
  node.pass(5s);
  CHECK(node.told().empty());
  node.members.push_back({.id = {"node2"}, .member = {}});
  node.news.take_link({"node2"}, PeerLinkState::down, "reset", node.now());
  node.pass(5s);
  CHECK(node.told() == "lost connection to peer peer=node2 error=reset\n");
}

TEST_CASE("a stranger who is refused takes nobody's place") {
  Teller node;
  node.news.take_link({"node1"}, PeerLinkState::up, "", node.now());
  node.news.take_link({"node2"}, PeerLinkState::up, "", node.now());
  node.news.take_link({"node1"}, PeerLinkState::refused, "the name is taken", node.now());
  node.pass(3s);
  CHECK(node.told().empty());
  node.news.take_link({"node1"}, PeerLinkState::down, "reset", node.now());
  node.pass(3s);
  CHECK(node.told() == "lost connection to peer peer=node1 error=reset\n");
}

TEST_CASE("who joins was connected before it was a member") {
  Teller node;
  for (const char* id : {"node1", "node2", "node3"}) {
    node.news.take_link({id}, PeerLinkState::up, "", node.now());
  }
  node.happens(committed(9, configuration_of({"node0", "node1", "node2", "node3"})));
  node.told();
  node.pass(20s);
  CHECK(node.told().empty());
}

TEST_CASE("a slow disk is told with its measure, once a minute") {
  Teller node;
  node.pass(5s);
  node.told();
  for (int i = 0; i < 240; ++i) {
    node.news.take_write(i == 100 ? 812ms : 300ms);
    node.news.take_write(1ms);
    node.pass(1s);
  }
  REQUIRE(node.lines.size() == 4 + 2);  // and two peers that were never there
  CHECK(node.told().find("slow disk writes count=60 threshold=250ms slowest=812ms ") !=
        std::string::npos);
  node.writing_since = node.now();
  node.pass(5s);
  CHECK(node.told().find("disk write is stalled duration=1.0s") != std::string::npos);
}

TEST_CASE("a vizor that is not there is told once, and when it comes") {
  Teller node(Index{0});
  node.news.begin({}, {}, node.now());
  node.held = {"vizor: cannot reach 127.0.0.1:8090", 3s};
  node.pass(1s);
  CHECK(node.told().empty());
  node.held->lasts = 10s;
  node.pass(10min);
  CHECK(node.told() ==
        "cannot deliver events; buffering the most recent error=\"vizor: cannot reach "
        "127.0.0.1:8090\"\n");
  node.held.reset();
  node.pass(10s);
  CHECK(node.told() == "event delivery resumed\n");
}

TEST_CASE("a write that waited for space says nothing of the disk's speed") {
  Teller node;
  node.news.take_space({.space = DiskSpace::none}, node.now());
  node.news.take_space({.space = DiskSpace::enough, .free_bytes = 5 << 20}, node.now());
  node.news.take_write(20s);
  node.pass(2s);
  CHECK(node.lines.size() == 2);
  CHECK(node.told().find("disk space recovered free=5MiB") != std::string::npos);
}
