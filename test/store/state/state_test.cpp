#include "store/state/state.hpp"

#include "core/kv/snapshot.hpp"
#include "store/data_directory.hpp"
#include "store/log/log.hpp"
#include "store/sqlite.hpp"
#include "test/store/scratch.hpp"
#include "test/store/state/source_state.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <filesystem>
#include <string>

// Tests the state store: incremental saves, snapshot installation and corruption detection.

using namespace graftd::store::state;

namespace graftd::test {

namespace {

// Saves two blocks: one with 500 keys, and one with a single key.
void make_state(const std::string& path, SourceState& source) {
  NodeDirectory node(path);
  StateStore store = node.open_state();
  for (int i = 0; i < 500; ++i) {
    source.put("key" + std::to_string(i), std::string(i == 9 ? 2000 : 100, 'v'));
  }
  store.write(source.drain_delta());
  source.put("last", "1");
  store.write(source.drain_delta());
}

std::string open_error_at(const std::string& path, Position base = {}) {
  return store_error_of([&] {
    NodeDirectory node(path);
    StateStore store = node.open_state(base);
  });
}

void execute_sql(const std::string& path, const std::string& sql) {
  store::Database database(path + "/state.db", store::Journal::rollback);
  database.execute(sql);
  database.checkpoint_and_truncate_wal();
}

}  // namespace

TEST_CASE("a new state is empty, and a saved state is recovered") {
  const ScratchDirectory scratch;
  SourceState source;
  {
    NodeDirectory node(scratch / "data");
    StateStore store = node.open_state();
    CHECK(store.release_recovered().metadata == kv::SnapshotMetadata{});
    source.put("a", "1");
    source.put(std::string("\0b", 2), "");
    source.put("gone", "1");
    store.write(source.drain_delta());
    source.apply(kv::Delete{"gone"});
    source.put("a", "2");
    store.write(source.drain_delta());
  }
  NodeDirectory node(scratch / "data");
  StateStore store = node.open_state();
  check_matches(store.release_recovered(), source);
}

TEST_CASE("K4: sessions are saved with the keys, in the same transaction") {
  const ScratchDirectory scratch;
  SourceState source;
  {
    NodeDirectory node(scratch / "data");
    StateStore store = node.open_state();
    source.put("a", "1");
    CHECK(std::holds_alternative<kv::Sessions::NewWrite>(source.put_in_session(1)));
    store.write(source.drain_delta());
  }
  NodeDirectory node(scratch / "data");
  StateStore store = node.open_state();
  const kv::Snapshot found = store.release_recovered();
  check_matches(found, source);
  source.sessions = found.sessions;
  const kv::Sessions::CheckResult retry = source.put_in_session(1);
  REQUIRE(std::holds_alternative<kv::Sessions::Duplicate>(retry));
  CHECK(std::get<kv::Sessions::Duplicate>(retry).index == Index{3});
}

TEST_CASE("the size of a save depends on the changed keys, not on the size of the state") {
  const ScratchDirectory scratch;
  SourceState source;
  make_state(scratch / "data", source);
  NodeDirectory node(scratch / "data");
  StateStore store = node.open_state();
  source.put("key7", "x");
  CHECK(store.write(source.drain_delta()) < 300);
}

TEST_CASE("the size of a save depends on the changed sessions, not on their total number") {
  constexpr std::uint64_t sessions_max = 4000;
  const ScratchDirectory scratch;
  SourceState source;
  {
    NodeDirectory node(scratch / "data");
    StateStore store = node.open_state();
    for (std::uint64_t i = 0; i < sessions_max + 5; ++i) {
      source.put_in_session(1, "client" + std::to_string(i), sessions_max);
    }
    CHECK(store.write(source.drain_delta()) > 300'000);
    for (std::uint64_t i = 100; i < 110; ++i) {
      source.put_in_session(2, "client" + std::to_string(i), sessions_max);
    }
    CHECK(store.write(source.drain_delta()) < 2000);
    source.put_in_session(1, "one more", sessions_max);
    CHECK(store.write(source.drain_delta()) < 1000);  // Includes the eviction of one session.
  }
  NodeDirectory node(scratch / "data");
  StateStore store = node.open_state();
  check_matches(store.release_recovered(), source);
}

TEST_CASE("S5, S9: a received snapshot replaces the stored state completely or not at all") {
  const ScratchDirectory scratch;
  SourceState old;
  make_state(scratch / "data", old);
  SourceState sent;
  sent.index = 10'000;
  for (int i = 0; i < 300; ++i) {
    sent.put("other" + std::to_string(i), "x");
  }
  for (int i = 0; i < 7; ++i) {
    sent.put_in_session(1, "client" + std::to_string(i), 4);
  }
  const std::vector<kv::SnapshotChunk> chunks = sent.snapshot_chunks(2000);
  REQUIRE(chunks.size() > 5);
  {
    NodeDirectory node(scratch / "data");
    StateStore store = node.open_state();
    for (std::size_t i = 0; i + 1 < chunks.size(); ++i) {
      store.write(chunks[i]);
    }
  }
  {
    NodeDirectory node(scratch / "data");
    StateStore store = node.open_state();
    check_matches(store.release_recovered(), old);
    while (store.run_maintenance()) {
    }
    for (const kv::SnapshotChunk& chunk : chunks) {
      store.write(chunk);
    }
    while (store.run_maintenance()) {
    }
    sent.put("other7", "y");
    sent.put_in_session(2, "client6", 4);
    store.write(sent.drain_delta());
  }
  NodeDirectory node(scratch / "data");
  StateStore store = node.open_state();
  check_matches(store.release_recovered(), sent);
}

TEST_CASE("a snapshot from the leader replaces the files only after it has been verified") {
  const ScratchDirectory scratch;
  SourceState old;
  old.put("old", std::string(5000, 'o'));
  SourceState sent;
  sent.index = 10;
  sent.put("new", std::string(5000, 'n'));
  std::vector<kv::SnapshotChunk> chunks = sent.snapshot_chunks(2000);
  const auto load = std::make_shared<kv::SnapshotLoad>(kv::SnapshotLoad{sent.metadata()});
  bool is_intact = false;
  SUBCASE("intact") { is_intact = true; }
  SUBCASE("wrong state hash") { ++chunks.back().metadata->state_hash.value; }
  SUBCASE("wrong history") { load->history_digest = {1}; }
  {
    NodeDirectory node(scratch / "data");
    StateStore store = node.open_state();
    store.write(old.drain_delta());
    for (kv::SnapshotChunk& chunk : chunks) {
      chunk.source = kv::SnapshotChunk::Source::leader;
      store.write(chunk);
    }
    store.write(load);
    CHECK(load->result.value().has_value() == is_intact);
    while (store.run_maintenance(0)) {
    }
    CHECK(store.value_usage().values == 1);
  }
  NodeDirectory node(scratch / "data");
  StateStore store = node.open_state();
  CHECK(store.value_damage().empty());
  check_matches(store.release_recovered(), is_intact ? sent : old);
}

TEST_CASE("S10: a restarted snapshot transfer leaves nothing of the first attempt") {
  const ScratchDirectory scratch;
  SourceState first;
  first.put("only in the first", "x");
  SourceState second;
  second.index = 5;
  second.put("only in the second", "x");
  {
    NodeDirectory node(scratch / "data");
    StateStore store = node.open_state();
    kv::SnapshotChunk first_chunk = first.snapshot_chunks(1'000'000).front();
    first_chunk.metadata.reset();
    store.write(first_chunk);
    for (const kv::SnapshotChunk& chunk : second.snapshot_chunks(1'000'000)) {
      store.write(chunk);
    }
  }
  NodeDirectory node(scratch / "data");
  StateStore store = node.open_state();
  check_matches(store.release_recovered(), second);
}

TEST_CASE("interrupted snapshot transfers reuse the same disk space") {
  const ScratchDirectory scratch;
  SourceState source;
  source.put("key", std::string(1'000'000, 'x'));
  kv::SnapshotChunk chunk = source.snapshot_chunks(2'000'000).front();
  chunk.metadata.reset();
  NodeDirectory node(scratch / "data");
  StateStore store = node.open_state();
  for (int attempt = 0; attempt < 5; ++attempt) {
    store.write(chunk);
  }
  CHECK(std::filesystem::file_size(scratch / "data/state.db") < 1'900'000);
}

TEST_CASE("D10: a kill between saves leaves exactly the state of the last save") {
  const ScratchDirectory scratch;
  for (int round = 0; round < 5; ++round) {
    const std::string path = scratch / ("data" + std::to_string(round));
    const ChildResult child = run_in_child([&] {
      NodeDirectory node(path);
      StateStore store = node.open_state();
      SourceState source;
      for (int save = 0;; ++save) {
        for (int i = 0; i < 100; ++i) {
          source.put("key" + std::to_string((save * 37 + i) % 300), std::to_string(save));
        }
        store.write(source.drain_delta());
        if (save == 10 + 7 * round) {
          raise(SIGKILL);
        }
      }
    });
    CHECK(child.signal == SIGKILL);
    NodeDirectory node(path);
    StateStore store = node.open_state();
    const kv::Snapshot found = store.release_recovered();
    CHECK(found.metadata.position.index ==
          Index{static_cast<std::uint64_t>(100 * (11 + 7 * round))});
    CHECK(kv::compute_state_hash(found.state_machine, found.sessions) == found.metadata.state_hash);
  }
}

TEST_CASE("the disk space of deleted keys is released") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  NodeDirectory node(path);
  StateStore store = node.open_state();
  SourceState source;
  for (int i = 0; i < 20'000; ++i) {
    source.put("key" + std::to_string(i), std::string(2000, 'v'));
  }
  store.write(source.drain_delta());
  for (int i = 0; i < 20'000; ++i) {
    source.apply(kv::Delete{"key" + std::to_string(i)});
  }
  source.apply(kv::CompactHistory{});
  store.write(source.drain_delta());
  while (store.run_maintenance()) {
  }
  CHECK(std::filesystem::file_size(path + "/state.db") < 10'000'000);
  CHECK(std::filesystem::file_size(path + "/state.db-journal") == 0);
}

TEST_CASE("D14: a corrupt, unrelated, old or missing state.db is rejected and left unchanged") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  SourceState source;
  source.put_in_session(1, "ended", 1);
  source.put_in_session(1, "client", 1);
  make_state(path, source);
  const auto intact = read_files(path);
  const auto check_rejected = [&](const std::string& expected_text, Position base = {}) {
    const auto before = read_file_bytes(path + "/state.db");
    const std::string message = open_error_at(path, base);
    CAPTURE(message);
    CHECK(message.find("state.db") != std::string::npos);
    CHECK(message.find(expected_text) != std::string::npos);
    CHECK(read_file_bytes(path + "/state.db") == before);
    std::filesystem::remove_all(path);
    std::filesystem::create_directory(path);
    replace_files(path, intact);
  };
  execute_sql(path, "UPDATE metadata SET bytes = x'00' WHERE name = CAST('sclient-3' AS BLOB)");
  check_rejected("metadata row 2 does not match its checksum");
  execute_sql(path, "DELETE FROM metadata WHERE name = CAST('sclient-3' AS BLOB)");
  check_rejected("do not match the stored digest");
  execute_sql(path, "UPDATE metadata SET generation = 0 WHERE name = CAST('c' AS BLOB)");
  check_rejected("do not match the stored digest");
  execute_sql(path, "UPDATE block SET vals = x'00' WHERE number = 1");
  check_rejected("block 1 has values that do not match their checksum");
  execute_sql(path, "UPDATE block SET keys = x'00'");
  check_rejected("block 0 does not match its checksum");
  execute_sql(path, "UPDATE block SET number = 9 WHERE number = 1");
  check_rejected("block 9 does not match its checksum");
  execute_sql(path, "UPDATE block SET oldest = 9999 WHERE number = 1");
  check_rejected("block 1 does not match its checksum");
  execute_sql(path, "DELETE FROM block WHERE number = 0");
  check_rejected("has a gap");
  execute_sql(path, "DELETE FROM block WHERE number = 1");
  check_rejected("has a gap");
  execute_sql(path, "UPDATE snapshot SET generation = 2");
  check_rejected("snapshot row does not match");
  execute_sql(path, "DELETE FROM snapshot");
  check_rejected("snapshot row is missing");
  execute_sql(path, "CREATE TABLE more(a)");
  check_rejected("schema is not that of");
  execute_sql(path, "PRAGMA user_version=99");
  check_rejected("schema is not that of");  // Only `identity` tells a later format from a bit flip.
  write_file_bytes(path + "/state.db", "");
  check_rejected("header");
  check_rejected("is an old copy", {{506}, {2}, {1}});
  {
    NodeDirectory other(scratch / "other");
    StateStore store = other.open_state();
  }
  std::filesystem::copy_file(scratch / "other/state.db",
                             path + "/state.db",
                             std::filesystem::copy_options::overwrite_existing);
  check_rejected("comes from another data directory");
  std::filesystem::remove(path + "/state.db");
  const std::string message = open_error_at(path, {{5}, {1}, {1}});
  CHECK(message.find("state.db is missing") != std::string::npos);
}

TEST_CASE("S11: the log is kept if it continues from the snapshot, and is reset otherwise") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  const std::vector<Entry> entries = entries_after({}, {2}, 10);
  store::DataDirectory directory(path);
  const Position at_six = position_of(entries[5]);
  const Position diverged{{6}, {3}, {99}};
  {
    store::log::LogStore log =
        store::log::LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    log.write({.reset = {}, .entries = entries});
  }
  {
    store::log::LogStore log = store::log::LogStore::open(directory, node0);
    log.align_with_snapshot(at_six);
    const raft::RecoveredLog recovered = log.release_recovered();
    CHECK(recovered.base == Position{});
    CHECK(recovered.entries == entries);
    log.write({.compact_to = position_of(entries[3])});
    CHECK(log.base() == position_of(entries[3]));
  }
  {
    store::log::LogStore log = store::log::LogStore::open(directory, node0);
    log.align_with_snapshot(at_six);
    const raft::RecoveredLog recovered = log.release_recovered();
    CHECK(recovered.base == position_of(entries[3]));
    CHECK(recovered.entries.size() == 6);
  }
  store::log::LogStore log = store::log::LogStore::open(directory, node0);
  log.align_with_snapshot(diverged);
  const raft::RecoveredLog recovered = log.release_recovered();
  CHECK(recovered.base == diverged);
  CHECK(recovered.entries.empty());
  log.write({.entries = entries_after(diverged, {4}, 3)});
}

}  // namespace graftd::test
