#include "core/integrity/comparison.hpp"
#include "viz/raft/scenarios/commands.hpp"

#include <doctest/doctest.h>

#include <sstream>

// Scenarios for the rules of core/integrity.

namespace graftd::scenarios {
namespace {

using doctest::Contains;

// n0 leads, and all three members have the key "a".
struct CheckedCluster {
  CheckedCluster() {
    cluster.options.state_check_interval = std::chrono::milliseconds(500);
    run("cluster n0 n1 n2; tick n0; stabilize; put n0 a=0; put n0 a=1; tick_and_stabilize n0 20");
  }

  doctest::String run(const std::string& commands) {
    std::istringstream in(commands);
    std::string output = std::exchange(cluster.output, "");
    for (std::string command; std::getline(in, command, ';');) {
      output += interpreter.run(command);
    }
    cluster.output.clear();
    return output.c_str();
  }

  kv::StateMachine& store(const NodeId& id) {
    return const_cast<kv::StateMachine&>(cluster.replica_of(id).store());
  }

  void diverge(const NodeId& id) {
    store(id).apply({}, kv::encode_command(kv::Put{{{"bug", id.text}}}));
  }

  void lose_state(const NodeId& id) {
    cluster.step(id, replica::DamageFound{integrity::Fault::unreadable, "lost"});
  }

  Condition condition(const NodeId& id) { return cluster.replica_of(id).condition(); }

  const NodeId n0{"n0"};
  const NodeId n1{"n1"};
  const NodeId n2{"n2"};
  Interpreter interpreter;
  ScenarioCluster& cluster = interpreter.cluster();
};

}  // namespace

TEST_CASE_FIXTURE(CheckedCluster,
                  "an outvoted member holds the quorum, and serves only once confirmed") {
  diverge(n1);
  CHECK(run("tick_and_stabilize n0 30") == Contains("n1 writes a backup"));
  CHECK(run("local_get n1 a") == Contains("serves no data"));
  CHECK(run("crash n2; put n0 b=2; stabilize; local_get n0 b") == Contains("found 2"));

  const sim::Disk before = cluster.disk_of(n1);
  cluster.step(n1, replica::SnapshotWritten{});
  CHECK(run("tick_and_stabilize n0 5") == Contains("n1 reloads"));
  CHECK(cluster.disk_of(n1).entries() == before.entries());
  CHECK(cluster.disk_of(n1).hard_state() == before.hard_state());
  CHECK(run("crash n1; start n1; get n1 a") == Contains("it is verifying"));
  CHECK(run("tick_and_stabilize n0 30; local_get n1 b") == Contains("found 2"));
}

TEST_CASE_FIXTURE(CheckedCluster, "a difference in the history alone is found") {
  store(n1).history().compact({2});
  run("tick_and_stabilize n0 30");
  CHECK(cluster.status_of(n1).integrity.incident.description.ends_with("its history differed"));
}

TEST_CASE_FIXTURE(CheckedCluster, "an outvoted leader hands over") {
  diverge(n0);
  run("tick_and_stabilize n0 12");
  CHECK(cluster.status_of(n1).role == RaftRole::leader);
}

TEST_CASE_FIXTURE(CheckedCluster, "a voter that is short of space takes over from a wrong leader") {
  cluster.set_disk_space(n1, DiskSpace::low);
  cluster.set_disk_space(n2, DiskSpace::low);
  lose_state(n0);
  run("stabilize");
  CHECK(cluster.status_of(n1).role == RaftRole::leader);
}

TEST_CASE_FIXTURE(CheckedCluster, "a wrong leader that cannot hand over expires no lease") {
  cluster.submit(n0,
                 kv::TxnRequest{{{}, {kv::GrantLeaseOp{.ttl = std::chrono::seconds(2)}}, {}}},
                 std::chrono::seconds(1));
  run("stabilize; crash n2; tick_and_stabilize n0 10");
  cluster.hold_snapshot_writes(n1, true);
  lose_state(n1);
  run("stabilize");
  lose_state(n0);
  const Index last = cluster.status_of(n0).last_index;
  run("tick_and_stabilize n0 100");
  CHECK(cluster.status_of(n0).role == RaftRole::leader);
  CHECK(cluster.status_of(n0).last_index == last);
}

TEST_CASE_FIXTURE(CheckedCluster, "CORRUPT is raised only if the missing voters cannot decide") {
  diverge(n1);
  run("tick_and_stabilize n0 60 n0 n1");
  CHECK(condition(n0) == Condition::intact);
  CHECK(condition(n1) == Condition::intact);
  CHECK(cluster.status_of(n0).integrity.disputed_with == std::vector{n1});
  CHECK_FALSE(store(n0).has_corrupt_alarm());
  diverge(n2);
  run("tick_and_stabilize n0 30");
  CHECK(store(n0).has_corrupt_alarm());
}

TEST_CASE_FIXTURE(CheckedCluster, "a leader that differs from its only witness repairs no member") {
  diverge(n0);
  lose_state(n2);
  run("tick_and_stabilize n0 300; crash n1; tick_and_stabilize n0 300");
  CHECK(condition(n2) == Condition::repairing);
}

TEST_CASE_FIXTURE(CheckedCluster, "a dispute outlasts a restart, and ends with a majority") {
  diverge(n1);
  run("tick_and_stabilize n0 60 n0 n1; crash n1; crash n0; start n0");
  CHECK(cluster.status_of(n0).integrity.disputed_with == std::vector{n1});
  run("tick n2; stabilize; tick n0; stabilize; tick_and_stabilize n0 40; tick_and_stabilize n2 40");
  run("crash n0; start n0");
  CHECK(cluster.status_of(n0).integrity.disputed_with.empty());
}

TEST_CASE_FIXTURE(CheckedCluster, "a repair waits for the voter that could confirm the leader") {
  run("crash n2; crash n1; start n1");
  lose_state(n1);
  run("tick_and_stabilize n0 300");
  CHECK(condition(n1) == Condition::repairing);
  run("start n2; tick_and_stabilize n0 30");
  CHECK(condition(n1) == Condition::intact);
}

TEST_CASE_FIXTURE(CheckedCluster, "a key that is damaged in memory is not reported as absent") {
  char& name = *const_cast<char*>(store(n0).keys().first().item()->key.data());
  SUBCASE("a lower name") { name = 'A'; }
  SUBCASE("a higher name") { name = 'c'; }
  const kv::StateMachine copy = store(n0);
  copy.range({.range = kv::single_key_range("a")});
  CHECK(copy.memory_damage() != "");
  CHECK(run("local_get n0 a") == Contains("serves no data"));
}

TEST_CASE_FIXTURE(CheckedCluster,
                  "a member stays out after five repairs, unless the quorum needs it") {
  for (int repairs = 0; repairs <= 5; ++repairs) {
    CHECK(condition(n1) == Condition::intact);
    lose_state(n1);
    run("tick_and_stabilize n0 20");
  }
  CHECK(condition(n1) == Condition::excluded);
  run("crash n2; tick_and_stabilize n0 40");
  CHECK(condition(n1) == Condition::intact);
}

TEST_CASE_FIXTURE(CheckedCluster, "the scrub finds damage in each part of the memory") {
  const kv::KeyMap::Item& item = *store(n1).keys().first().item();
  const kv::KeyChange& change = store(n1).history().changes().back();
  const void* byte = nullptr;
  SUBCASE("a key") { byte = item.key.data(); }
  SUBCASE("a value") { byte = item.versioned.value.view().data(); }
  SUBCASE("a version") { byte = &item.versioned.metadata.version; }
  SUBCASE("an old value") { byte = change.old_value->value.view().data(); }
  SUBCASE("an old version") { byte = &change.old_value->metadata.version; }
  SUBCASE("an entry") { byte = cluster.disk_of(n1).entries().back().payload.view().data(); }
  *const_cast<char*>(static_cast<const char*>(byte)) ^= 4;
  while (!cluster.replica_of(n1).scrub(1)) {
  }
  CHECK(run("tick_and_stabilize n0 2") == Contains("n1 reloads"));
}

TEST_CASE("digests of different versions prove nothing") {
  const std::vector<NodeId> voters = {{"n0"}, {"n1"}, {"n2"}};
  integrity::Comparison comparison(voters[0]);
  comparison.open({1});
  for (const NodeId& voter : voters) {
    comparison.add({1}, voter, {voter == voters[0] ? std::uint8_t{1} : std::uint8_t{2}}, {});
  }
  CHECK(comparison.evaluate(voters).kind == integrity::Comparison::Verdict::Kind::unknown);
  CHECK(comparison.opponents().empty());
}

}  // namespace graftd::scenarios
