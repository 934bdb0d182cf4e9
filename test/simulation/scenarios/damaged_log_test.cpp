#include "core/formation/formation.hpp"
#include "store/log/log.hpp"
#include "store/log/repair.hpp"
#include "test/core/replica/server.hpp"
#include "test/simulation/simulator/store/memory_disk.hpp"
#include "test/simulation/simulator/store/memory_vfs.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the repair of a damaged log: the decision, the files and the votes.

namespace graftd::damaged_log_test {

namespace {

using std::chrono::seconds;
using store::log::LogStore;

Configuration three_voters() {
  Configuration members;
  for (const std::string name : {"n0", "n1", "n2"}) {
    members.members[{name}] = replica::voter_at(name + ":1");
  }
  return members;
}

// A stopped member whose log has one entry.
struct StoppedMember {
  explicit StoppedMember(std::uint64_t seed) : disk(seed) {
    LogStore log = LogStore::create(directory, replica::make_identity("n0"), {});
    log.write({.integrity_record = "a dispute"});
    log.write(formation::append_first_entries(content, three_voters()));
  }

  LogStore open() { return LogStore::open(directory, {"n0"}); }

  void repair_if_damaged() {
    try {
      open();
    } catch (const store::DamagedFileError&) {
      const Incarnation lost{100};
      const raft::HardState hard_state{.term = {9}, .vote = std::nullopt};
      store::log::repair(directory, store::log::read_remains(directory).value(), lost, hard_state);
    }
  }

  // Returns true if a scheduled crash has occurred.
  bool reboot() {
    const bool has_crashed = disk.has_crashed();
    disk.crash();
    disk.restart();
    return has_crashed;
  }

  sim::MemoryDisk disk;
  sim::MountedDisk mounted{disk};
  sim::MemoryDirectory directory{disk, mounted};
  raft::RecoveredLog content;
};

bool grants_vote_after_repair(Incarnation readmitted) {
  Configuration members = three_voters();
  members.members[{"n0"}].min_incarnation = readmitted;
  replica::RecoveredState stored;
  formation::append_first_entries(stored, members);
  stored.lost_incarnation = {9};
  stored.damaged_incarnation = {9};
  replica::TestServer server(std::move(stored));
  const raft::VoteRequest request{.last_index = {5}, .last_term = {2}};
  const raft::Message message{{"n1"}, {"n0"}, {{1}, 1}, {}, {3}, request};
  const replica::Effects out =
      server.step(replica::start_time, raft::ReceivedMessage{message, {42}});
  return std::get<raft::VoteReply>(out.messages_after_persist.at(0).body).granted;
}

}  // namespace

TEST_CASE("D18: a member with a repaired log abstains until it is readmitted") {
  CHECK_FALSE(grants_vote_after_repair({}));
  CHECK_FALSE(grants_vote_after_repair({9}));
  CHECK(grants_vote_after_repair({10}));
}

TEST_CASE("D18: a damaged log is given up only for a leader with a quorum of the other voters") {
  formation::Settings settings{
      .name = {"n0"}, .peer_address = "n0:1", .listen_addresses = {"n0:1"}};
  formation::View view{.cluster = {"c"},
                       .storage_id = {42},
                       .configuration = three_voters(),
                       .has_data = true,
                       .last_term = {2},
                       .is_damaged = true};
  formation::Report follower{.node = {"n2"},
                             .cluster = {"c"},
                             .configuration = three_voters(),
                             .is_committed = true,
                             .is_current = true,
                             .is_established = true,
                             .last_term = {2},
                             .endpoint = {"n2:1"}};
  formation::Report leader = follower;
  leader.node = {"n1"};
  leader.is_leader = true;
  const auto repairs = [&] {
    formation::Formation machine(settings, {});
    machine.begin_survey(Instant(seconds(1)), view);
    machine.decide(Instant(seconds(1)), view, {leader, follower});
    return machine.decide(Instant(seconds(3)), view, {leader, follower}).rule ==
           formation::Rule::repair;
  };
  CHECK(repairs());
  SUBCASE("no leader") { leader.is_leader = false; }
  SUBCASE("a lagging follower") { follower.is_current = false; }
  SUBCASE("the follower of another leader") { follower.last_term = {3}; }
  SUBCASE("the leader at a second address") { follower = leader; }
  SUBCASE("a namesake") { follower.node = {"n0"}; }
  SUBCASE("a leader that is behind the readable entries") { view.last_term = {3}; }
  SUBCASE("another directory") { view.storage_id = {43}; }
  SUBCASE("a copy at another address") { settings.listen_addresses.clear(); }
  SUBCASE("a force") { settings.force = true; }
  CHECK_FALSE(repairs());
}

TEST_CASE("D18: no power cut during a repair hides the loss or destroys the damaged log") {
  sim::install_memory_vfs(1);
  for (const std::string name : {"raft.db", "identity", "incarnations"}) {
    bool was_cut = true;
    for (std::uint64_t call = 1; was_cut; ++call) {
      INFO(name, " ", call);
      StoppedMember member(call);
      member.directory.replace(name, "damaged");
      member.disk.crash_at(call);
      member.repair_if_damaged();
      was_cut = member.reboot();
      member.repair_if_damaged();
      const raft::RecoveredLog log = member.open().release_recovered();
      CHECK(log.lost_incarnation == Incarnation{100});
      CHECK(log.damaged_incarnation == Incarnation{100});
      CHECK(log.integrity_record.empty() == (name == "incarnations"));
      if (name == "raft.db") {
        CHECK(member.directory.read("raft.db.damaged", 100) == "damaged");
        CHECK(log.hard_state.term == Term{9});
      } else {
        CHECK(log.entries.size() == 1);
      }
    }
  }
}

TEST_CASE("D18: no power cut or full disk during a rewrite of the log loses an entry") {
  sim::install_memory_vfs(1);
  bool was_cut = true;
  for (std::uint64_t call = 1; was_cut; ++call) {
    INFO(call);
    StoppedMember member(call);
    {
      LogStore log = member.open();
      log.write(formation::append_first_entries(member.content, three_voters()));
      log.run_maintenance(1);  // The second entry stays in the WAL of the previous segment.
      REQUIRE(member.directory.contains("raft2.db"));
      log.write(formation::append_first_entries(member.content, three_voters()));
      const raft::LogWrite rewrite{
          .reset = Position{}, .entries = member.content.entries, .replaces_files = true};
      member.disk.set_full(true);
      CHECK_FALSE(log.try_write(rewrite));
      member.disk.set_full(false);
      CHECK(log.scrub(1 << 20).damage.empty());
      member.disk.crash_at(call);
      log.write(rewrite);
    }
    was_cut = member.reboot();
    CHECK(member.open().recovered().entries.size() == 3);
  }
}

}  // namespace graftd::damaged_log_test
