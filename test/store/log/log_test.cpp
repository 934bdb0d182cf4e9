#include "store/log/log.hpp"

#include "core/formation/formation.hpp"
#include "core/kv/command.hpp"
#include "store/data_directory.hpp"
#include "store/database_file.hpp"
#include "store/log/files.hpp"
#include "store/log/tables.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <csignal>
#include <functional>
#include <limits>
#include <optional>
#include <sys/stat.h>

// Tests the log store in normal operation, and forcing a new cluster.

using namespace graftd::store::log;

namespace graftd::test {

namespace {

raft::RecoveredLog reopen(const std::string& path) {
  store::DataDirectory directory(path);
  return LogStore::open(directory, node0).release_recovered();
}

// Appends an entry with a 1 MiB payload to both `log` and `entries`.
void write_mebibyte(LogStore& log, std::vector<Entry>& entries) {
  const Position last = entries.empty() ? Position{} : position_of(entries.back());
  const auto number = static_cast<char>(entries.size());
  entries.push_back(entry_after(last, {1}, std::string(1 << 20, number)));
  log.write({.entries = {entries.back()}});
}

}  // namespace

TEST_CASE("entries, hard state and identity are recovered unchanged") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  raft::LogWrite write;
  write.entries = {entry_after({}, {1}, "")};
  write.entries.push_back(entry_after(position_of(write.entries.back()),
                                      {std::numeric_limits<std::uint64_t>::max() - 1},
                                      std::string("\0\xff'; DROP", 10)));
  write.hard_state = {{std::numeric_limits<std::uint64_t>::max()}, NodeId{"node\xc3\xa9"}};
  raft::Identity identity = new_identity("node0");
  identity.storage_id = {std::numeric_limits<std::uint64_t>::max()};
  {
    store::DataDirectory directory(path);
    CHECK_FALSE(LogStore::exists(directory));
    LogStore log = LogStore::create(directory, identity, raft::RecoveredLog());
    CHECK(log.identity().incarnation == Incarnation{1});
    CHECK(to_model(log.release_recovered()) == LogModel{});
    log.write(write);
  }
  store::DataDirectory directory(path);
  CHECK(LogStore::exists(directory));
  LogStore log = LogStore::open(directory, node0);
  CHECK(log.identity().cluster == identity.cluster);
  CHECK(log.identity().node == node0);
  CHECK(log.identity().storage_id == identity.storage_id);
  CHECK(log.identity().incarnation == Incarnation{2});
  const raft::RecoveredLog recovered = log.release_recovered();
  CHECK(recovered.entries == write.entries);
  CHECK(recovered.hard_state == *write.hard_state);
  CHECK(recovered.base == Position{});
}

TEST_CASE("batches of any size are recovered completely, however they are split into inserts") {
  const ScratchDirectory scratch;
  std::vector<Entry> all;
  {
    store::DataDirectory directory(scratch / "data");
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    for (std::size_t size = 1; size <= 2 * insert_batch_rows + 1; ++size) {
      raft::LogWrite write;
      while (write.entries.size() < size) {
        const Position last = all.empty() ? Position{} : position_of(all.back());
        all.push_back(entry_after(last, {size}, std::to_string(all.size())));
        write.entries.push_back(all.back());
      }
      log.write(write);
    }
  }
  CHECK(reopen(scratch / "data").entries == all);
}

TEST_CASE("M16: the incarnation continues from that of the previous data directory") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  raft::Identity identity = new_identity("node0");
  identity.incarnation = {1'700'000'000};
  {
    store::DataDirectory directory(path);
    CHECK(LogStore::create(directory, identity, raft::RecoveredLog()).identity().incarnation ==
          Incarnation{1'700'000'001});
  }
  store::DataDirectory directory(path);
  CHECK(LogStore::open(directory, node0).identity().incarnation == Incarnation{1'700'000'002});
  // A copy of the directory may have been started in the meantime. A minimum taken from the clock
  // is ahead of the copy's incarnations too.
  CHECK(LogStore::open(directory, node0, {1'800'000'000}).identity().incarnation ==
        Incarnation{1'800'000'001});
}

TEST_CASE("a directory records its own recent incarnations and the latest ones of its peers") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  const raft::PeerIncarnations peer_incarnations = {{{"node1"}, {{11}, {5}}},
                                                    {{"node2"}, {{12}, {9}}}};
  {
    store::DataDirectory directory(path);
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    raft::LogWrite write;
    write.hard_state = raft::HardState{{1}, {}};
    write.peer_incarnations = peer_incarnations;
    log.write(write);
  }
  store::DataDirectory directory(path);
  for (std::uint64_t incarnation = 2; incarnation <= raft::incarnation_history_max + 3;
       ++incarnation) {
    LogStore log = LogStore::open(directory, node0);
    const std::vector<Incarnation>& incarnations = log.identity().incarnations;
    CHECK(incarnations.front() == Incarnation{incarnation});
    CHECK(incarnations.size() == std::min<std::size_t>(incarnation, raft::incarnation_history_max));
    CHECK(std::ranges::is_sorted(incarnations, std::ranges::greater{}));
    CHECK(log.release_recovered().peer_incarnations == peer_incarnations);
  }
}

TEST_CASE("a directory that was created but never started starts as a new one") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  {
    store::DataDirectory directory(path);
    store::create_database(directory, "raft.db", store::Journal::wal, [](store::Database& empty) {
      create_tables(empty, new_identity("node0"), {}, {}, {});
    });
  }
  store::DataDirectory directory(path);
  CHECK(LogStore::open(directory, node0, {1'700'000'000}).identity().incarnation ==
        Incarnation{1'700'000'001});
}

TEST_CASE("the bootstrap state of a single-member cluster is stored when the log is created") {
  const ScratchDirectory scratch;
  const raft::RecoveredLog first = replica::bootstrap(node0, Member{.role = MemberRole::voter});
  {
    store::DataDirectory directory(scratch / "data");
    LogStore log = LogStore::create(directory, new_identity("node0"), first);
    CHECK(to_model(log.release_recovered()) == to_model(first));
  }
  CHECK(to_model(reopen(scratch / "data")) == to_model(first));
}

TEST_CASE("a log may begin after a base") {
  const ScratchDirectory scratch;
  const Position base{{41}, {3}, {77}};
  const raft::RecoveredLog first{.hard_state = {{3}, std::nullopt}, .base = base, .entries = {}};
  {
    store::DataDirectory directory(scratch / "data");
    LogStore log = LogStore::create(directory, new_identity("node0"), first);
    log.write({.entries = entries_after(base, {3}, 5)});
    log.write({.truncate_from = Index{42}, .entries = entries_after(base, {4}, 2)});
  }
  const raft::RecoveredLog recovered = reopen(scratch / "data");
  CHECK(recovered.base == base);
  CHECK(recovered.entries == entries_after(base, {4}, 2));
}

TEST_CASE("S18: one batch truncates, appends and votes, in this order") {
  const ScratchDirectory scratch;
  LogModel model;
  {
    store::DataDirectory directory(scratch / "data");
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    const raft::LogWrite first{.entries = entries_after({}, {1}, 10)};
    const raft::LogWrite second{.truncate_from = Index{4},
                                .entries = entries_after(position_of(first.entries[2]), {2}, 3),
                                .hard_state = raft::HardState{{2}, NodeId{"node7"}}};
    for (const raft::LogWrite& write : {first, second}) {
      log.write(write);
      model.apply(write);
    }
  }
  CHECK(model.entries.size() == 6);
  CHECK(to_model(reopen(scratch / "data")) == model);
}

TEST_CASE("truncating after the end removes nothing, and truncating at 1 removes everything") {
  const ScratchDirectory scratch;
  const std::vector<Entry> entries = entries_after({}, {1}, 3);
  {
    store::DataDirectory directory(scratch / "data");
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    log.write({.entries = entries});
    log.write({.truncate_from = Index{9}});
  }
  CHECK(reopen(scratch / "data").entries == entries);
  {
    store::DataDirectory directory(scratch / "data");
    LogStore::open(directory, node0).write({.truncate_from = Index{1}});
  }
  CHECK(reopen(scratch / "data").entries.empty());
}

TEST_CASE("random batches and restarts give the same log as an in-memory model") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  Random random(20240607);
  LogModel model;
  std::uint64_t incarnations = 1;
  std::optional<store::DataDirectory> directory(path);
  std::optional<LogStore> log =
      LogStore::create(*directory, new_identity("node0"), raft::RecoveredLog());
  for (int i = 0; i < 300; ++i) {
    const raft::LogWrite write = random_write(model, random, 300);
    log->write(write);
    log->run_maintenance(1);
    model.apply(write);
    if (random.below(15) == 0) {
      log.reset();
      directory.reset();
      directory.emplace(path);
      log = LogStore::open(*directory, node0);
      REQUIRE(log->identity().incarnation == Incarnation{++incarnations});
      REQUIRE(to_model(log->release_recovered()) == model);
    }
  }
  CHECK(incarnations > 5);
  CHECK(model.entries.size() > 100);
}

TEST_CASE("small commits are checkpointed, so the WAL stays small") {
  const ScratchDirectory scratch;
  store::DataDirectory directory(scratch / "data");
  LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
  Position last;
  for (int i = 0; i < 1000; ++i) {
    const Payload payload = kv::encode_command(kv::Put{{{"key", "value"}}});
    const Entry entry{last.index.next(), {1}, next_log_hash(last.log_hash, {1}, payload), payload};
    log.write({.entries = {entry}});
    log.run_maintenance();
    last = position_of(entry);
  }
  CHECK(directory.file_size("raft.db-wal") < 5 << 19);
}

TEST_CASE("maintenance that falls due is postponed once, by the first delay that it is given") {
  const auto largest_wal_pages = [](int delay_pages) {
    const ScratchDirectory scratch;
    store::DataDirectory directory(scratch / "data");
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    Position last;
    for (int i = 0; i < 200; ++i) {
      const Entry entry = entry_after(last, {1}, kv::encode_command(kv::Put{{{"key", "value"}}}));
      log.write({.entries = {entry}});
      log.run_maintenance(50, delay_pages);
      last = position_of(entry);
    }
    return static_cast<int>(directory.file_size("raft.db-wal") / (4096 + 24));
  };
  const int undelayed = largest_wal_pages(0);
  for (const int delay_pages : {20, 50}) {
    CHECK(std::abs(largest_wal_pages(delay_pages) - undelayed - delay_pages) <= 5);
  }
}

TEST_CASE("large entries that are compacted in time never reach a database file") {
  const ScratchDirectory scratch;
  std::vector<Entry> entries;
  {
    store::DataDirectory directory(scratch / "data");
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    for (std::size_t i = 0; i < 40; ++i) {
      write_mebibyte(log, entries);
      if (i >= 4) {
        log.write({.compact_to = position_of(entries[i - 4])});
      }
      log.run_maintenance();
      REQUIRE(directory.file_size("raft.db") + directory.file_size("raft2.db") < 64 << 10);
      REQUIRE(directory.file_size("raft.db-wal") + directory.file_size("raft2.db-wal") < 12 << 20);
    }
  }
  CHECK(reopen(scratch / "data").entries == std::vector(entries.end() - 4, entries.end()));
}

TEST_CASE("a long WAL that was cut between transactions is detected") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  std::vector<Entry> entries;
  std::map<std::string, std::string> crashed;
  {
    store::DataDirectory directory(path);
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    for (int i = 0; i < 16; ++i) {
      write_mebibyte(log, entries);
      log.run_maintenance();
    }
    crashed = read_files(path);
  }
  std::string& wal = crashed.at("raft2.db-wal");
  wal.resize(wal.size() - (6 << 20));
  replace_files(path, crashed);
  CHECK(store_error_of([&] { reopen(path); }).find("raft2.db-wal is truncated") !=
        std::string::npos);
}

TEST_CASE("a compacted segment frees its disk space in release_space() and at a start") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  std::vector<Entry> entries;
  std::map<std::string, std::string> crashed;
  const auto first_segment_bytes = [&] {
    std::map<std::string, std::string> files = read_files(path);
    return files.at("raft.db").size() + files["raft.db-wal"].size();
  };
  {
    store::DataDirectory directory(path);
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    write_mebibyte(log, entries);
    log.run_maintenance(1);
    write_mebibyte(log, entries);
    log.release_space();
    CHECK(first_segment_bytes() > 1 << 20);
    log.write({.compact_to = position_of(entries[0])});
    crashed = read_files(path);
    log.release_space();
    CHECK(first_segment_bytes() < 64 << 10);  // The file holds the next, empty segment.
  }
  CHECK(reopen(path).entries == std::vector{entries[1]});
  replace_files(path, crashed);
  CHECK(reopen(path).entries == std::vector{entries[1]});
  CHECK(first_segment_bytes() == 0);
}

TEST_CASE("release_space() frees the saved entries before the caller compacts them") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  std::vector<Entry> entries;
  std::map<std::string, std::string> crashed;
  {
    store::DataDirectory directory(path);
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    write_mebibyte(log, entries);
    log.run_maintenance(1);
    write_mebibyte(log, entries);
    log.release_space(entries[1].index);
    for (const auto& [name, bytes] : read_files(path)) {
      CHECK(bytes.size() < 64 << 10);
    }
    log.write({.compact_to = position_of(entries[0])});
    CHECK(log.base() == position_of(entries[1]));
    write_mebibyte(log, entries);
    crashed = read_files(path);
  }
  replace_files(path, crashed);
  CHECK(reopen(path).entries == std::vector{entries[2]});
}

TEST_CASE("a missing, outdated or misplaced segment is detected, unless it is compacted") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  std::vector<Entry> entries;
  std::map<std::string, std::string> old, files;
  {
    store::DataDirectory directory(path);
    LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    for (std::size_t segment = 0; segment < 3; ++segment) {
      write_mebibyte(log, entries);
      if (segment > 0) {
        log.write({.compact_to = position_of(entries[segment - 1])});
      }
      log.run_maintenance(1);
      old = segment == 0 ? read_files(path) : old;
    }
    write_mebibyte(log, entries);  // Segment 3 has this entry, and segment 2 the one before.
    files = read_files(path);
  }
  const auto error_with = [&](const std::map<std::string, std::string>& changes) {
    std::map<std::string, std::string> changed = changes;
    changed.insert(files.begin(), files.end());
    replace_files(path, changed);
    return store_error_of(
        [&] { CHECK(reopen(path).entries == std::vector(entries.end() - 2, entries.end())); });
  };
  CHECK(error_with({}) == "");
  CHECK(error_with({{"identity", old["identity"]}}) == "");
  for (const std::string name : {"raft.db", "raft2.db"}) {
    CAPTURE(name);
    const std::string wal = name + "-wal";
    const std::string other = name == "raft.db" ? "raft2.db" : "raft.db";
    CHECK(error_with({{name, ""}}).starts_with(path + "/" + name));
    CHECK(error_with({{wal, ""}}).starts_with(path + "/" + name));
    CHECK(error_with({{name, old[name]}, {wal, old[wal]}}).starts_with(path + "/" + name));
    CHECK(error_with({{name, files[other]}, {wal, files[other + "-wal"]}})
              .starts_with(path + "/" + name));
  }
  replace_files(path, files);
  {
    store::DataDirectory directory(path);
    LogStore::open(directory, node0).write({.compact_to = position_of(entries[2])});
  }
  write_file_bytes(path + "/raft.db", "compacted");
  CHECK(reopen(path).entries == std::vector{entries.back()});
}

TEST_CASE("M17: another node's directory is rejected with an error that names both nodes") {
  const ScratchDirectory scratch;
  {
    store::DataDirectory directory(scratch / "data");
    LogStore::create(directory, new_identity("node1"), raft::RecoveredLog());
  }
  const auto before = read_files(scratch / "data");
  store::DataDirectory directory(scratch / "data");
  const std::string message = store_error_of([&] { LogStore::open(directory, {"node2"}); });
  CHECK(message == "data directory " + (scratch / "data") +
                       " belongs to node1, not node2: give node2 its own directory, or start this "
                       "node with -id node1");
  CHECK(read_files(scratch / "data") == before);
}

TEST_CASE("entries that do not continue the log abort the process and are not stored") {
  const ScratchDirectory scratch;
  const std::vector<Entry> entries = entries_after({}, {2}, 3);
  {
    store::DataDirectory directory(scratch / "data");
    LogStore::create(directory, new_identity("node0"), raft::RecoveredLog())
        .write({.entries = entries});
  }
  const Position last = position_of(entries.back());
  Entry gap = entry_after({{4}, {2}, last.log_hash}, {2}, "hole");
  Entry bad_hash = entry_after({{3}, {2}, {99}}, {2}, "broken chain");
  Entry older = entry_after(last, {1}, "older term");
  for (const Entry& entry : {gap, bad_hash, older}) {
    const ChildResult child = run_in_child([&] {
      store::DataDirectory directory(scratch / "data");
      LogStore log = LogStore::open(directory, node0);
      log.write({.entries = {entry_after(last, {2}, "good")}});
      log.write({.truncate_from = Index{4}, .entries = {entry}});
    });
    CHECK(child.signal == SIGABRT);
    CHECK(child.stderr_text.find("broken invariant") != std::string::npos);
    const std::vector<Entry> kept = reopen(scratch / "data").entries;
    REQUIRE(kept.size() == 4);
    CHECK(kept.back().payload == "good");
    store::DataDirectory directory(scratch / "data");
    LogStore::open(directory, node0).write({.truncate_from = Index{4}});
  }
}

TEST_CASE("the files are accessible only to their owner") {
  const ScratchDirectory scratch;
  const mode_t old_umask = umask(0);
  store::DataDirectory directory(scratch / "data");
  LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
  log.write({.entries = entries_after({}, {1}, 1)});
  umask(old_umask);

  struct stat file_stat{};

  REQUIRE(stat((scratch / "data").c_str(), &file_stat) == 0);
  CHECK((file_stat.st_mode & 07777) == 0700);
  for (const char* name : {"raft.db", "raft.db-wal", "identity", "incarnations"}) {
    CAPTURE(name);
    REQUIRE(stat((scratch / "data/" + name).c_str(), &file_stat) == 0);
    CHECK((file_stat.st_mode & 07777) == 0600);
  }
  CHECK(read_files(scratch / "data").size() == 5);
}

namespace {

// Creates a directory of cluster "old" with three entries and a vote in a later term.
void make_old_member(const std::string& path) {
  raft::Identity identity = new_identity("node0");
  identity.cluster = {"old"};
  store::DataDirectory directory(path);
  LogStore log = LogStore::create(directory, identity, raft::RecoveredLog());
  raft::LogWrite write;
  write.entries = entries_after({}, {4}, 3);
  write.hard_state = {{7}, NodeId{"node1"}};
  log.write(write);
}

const Member sole_voter{.role = MemberRole::voter, .raft_address = "h:1", .http_address = "h:2"};

void force(LogStore& log) {
  raft::RecoveredLog recovered = log.release_recovered();
  log.force_new_cluster(
      {"new"},
      formation::append_first_entries(recovered,
                                      {.members = {{node0, sole_voter}}, .hash_key = {3, 4}},
                                      kv::BumpRevision{.amount = 7}));
}

}  // namespace

TEST_CASE("a forced new cluster keeps all entries and has one voter, a new ID and a later term") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  make_old_member(path);
  {
    store::DataDirectory directory(path);
    CHECK(LogStore::stored_node_id(directory) == node0);
    LogStore log = LogStore::open(directory, node0);
    force(log);
    CHECK(log.identity().cluster == ClusterId{"new"});
  }
  store::DataDirectory directory(path);
  LogStore log = LogStore::open(directory, node0);
  CHECK(log.identity().cluster == ClusterId{"new"});
  const raft::RecoveredLog recovered = log.release_recovered();
  CHECK(recovered.hard_state == raft::HardState{{8}, std::nullopt});
  REQUIRE(recovered.entries.size() == 5);
  CHECK(recovered.entries.back().term == Term{8});
  Configuration single_voter{.members = {}, .hash_key = {3, 4}};
  single_voter.members[node0] = sole_voter;
  CHECK(kv::decode_command(recovered.entries.at(3).payload) ==
        kv::Command(kv::ChangeConfiguration{single_voter}));
  CHECK(kv::decode_command(recovered.entries.at(4).payload) ==
        kv::Command(kv::BumpRevision{.amount = 7}));
}

TEST_CASE("an empty directory has no stored node ID") {
  const ScratchDirectory empty;
  store::DataDirectory empty_directory(empty / "nobody");
  CHECK_THROWS_AS(LogStore::stored_node_id(empty_directory), store::StoreError);
}

TEST_CASE("a crash while forcing a new cluster leaves a usable directory") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  make_old_member(path);
  const ChildResult last = run_in_child([&] {
    store::DataDirectory directory(path);
    LogStore log = LogStore::open(directory, node0);
    directory.replace(
        "identity",
        encode_identity_file({{{}, node0, log.identity().storage_id, log.identity().incarnation}}));
  });
  CHECK(last.signal == 0);
  store::DataDirectory directory(path);
  LogStore log = LogStore::open(directory, node0);
  CHECK(log.identity().cluster == ClusterId{"old"});
  force(log);
  CHECK(log.identity().cluster == ClusterId{"new"});
}

}  // namespace graftd::test
