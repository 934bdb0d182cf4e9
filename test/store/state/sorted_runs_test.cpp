#include "store/state/sorted_runs.hpp"

#include "core/random.hpp"
#include "store/sqlite.hpp"
#include "test/store/scratch.hpp"
#include "test/store/state/source_state.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <optional>
#include <string>

// Tests how the state store saves keys in sorted runs and when it merges them.

using namespace graftd::store::state;

namespace graftd::test {

namespace {

const std::string large_value(5000, 'l');

std::uint64_t query_count(const std::string& path, const std::string& sql) {
  store::Database database(path + "/state.db");
  return static_cast<std::uint64_t>(database.query_integer(sql));
}

// A state store and the state machine that it saves, for tests of saves, merges and restarts.
struct StoreHarness {
  explicit StoreHarness(const std::string& directory_path)
      : path(directory_path), node(std::in_place, path), store(node->open_state()) {}

  // Reopens the store and checks that it recovers `source`, which must have no unsaved changes.
  void restart() {
    store.reset();
    node.reset();
    node.emplace(path);
    store.emplace(node->open_state());
    if (source.index > 0) {
      check_matches(store->release_recovered(), source);
    }
  }

  void save() { store->write(source.drain_delta()); }

  // Closes the store, runs a query that returns one integer, and restarts the store.
  std::uint64_t query(const std::string& sql) {
    store.reset();
    const std::uint64_t number = query_count(path, sql);
    restart();
    return number;
  }

  std::string path;
  SourceState source;
  std::optional<NodeDirectory> node;
  std::optional<StateStore> store;
};

constexpr const char* count_runs_sql = "SELECT count(DISTINCT number) FROM run";
constexpr const char* count_large_values_sql = "SELECT count(*) FROM large_value";
constexpr const char* count_writes_sql = "SELECT coalesce(sum(writes), 0) FROM run";

void write_randomly(SourceState& source, Random& random, bool with_history = false) {
  for (std::uint64_t remaining = random.below(41); remaining > 0; --remaining) {
    const std::string key = "key" + std::to_string(random.below(100));
    if (with_history && random.below(4) == 0) {
      kv::Txn txn;
      txn.then_ops = {
          kv::PutOp{key, random.below(2) == 0 ? large_value : "small"},
          kv::DeleteRangeOp{kv::prefix_range("key" + std::to_string(random.below(10)))}};
      source.apply(txn);
      if (random.below(9) == 0) {
        source.apply(kv::CompactHistory{
            Revision{source.state.revisions().current.value - random.below(50)}});
      }
      continue;
    }
    switch (random.below(6)) {
      case 0:
        source.apply(kv::Delete{key});
        break;
      case 1:
        source.put(key, large_value + std::to_string(remaining));
        break;
      default:
        source.put(key, "v" + std::to_string(remaining));
    }
  }
}

}  // namespace

TEST_CASE("D10: the recovered state is the same before, during and after a merge") {
  const ScratchDirectory scratch;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    Random random(seed);
    StoreHarness harness(scratch / std::to_string(seed));
    for (int round = 0; round < 60; ++round) {
      const std::uint64_t before = harness.source.index;
      write_randomly(harness.source, random, seed % 2 == 0);
      if (harness.source.index > before) {
        harness.save();
      }
      for (std::uint64_t steps = random.below(4); steps > 0; --steps) {
        harness.store->run_maintenance(1 + random.below(6));
      }
      if (random.below(4) == 0) {
        harness.restart();
      }
    }
    harness.restart();
    while (harness.store->run_maintenance(1)) {
    }
    CHECK(harness.query(count_runs_sql) == 1);
    const std::uint64_t run_writes = harness.query(count_writes_sql);
    CHECK(run_writes > 0);
    // Large values are stored in the large_value table, but their keys and metadata are in the run.
    CHECK(run_writes <= harness.source.state.size());
    CHECK(run_writes + harness.query(count_large_values_sql) >= harness.source.state.size());
  }
}

TEST_CASE("D10: a merge of several steps survives saves and restarts between the steps") {
  const ScratchDirectory scratch;
  StoreHarness harness(scratch / "data");
  const std::uint64_t keys = 22'000;
  for (std::uint64_t i = 0; i < keys; ++i) {
    harness.source.put("key" + std::to_string(i), "first");
  }
  harness.save();
  for (std::uint64_t i = 0; i < keys; i += 3) {
    harness.source.apply(kv::Delete{"key" + std::to_string(i)});
    harness.source.put("key" + std::to_string(i + 1), "second");
  }
  harness.save();
  Random random(1);
  for (int steps = 0; steps < 4; ++steps) {
    REQUIRE(harness.store->run_maintenance(2));
    write_randomly(harness.source, random);
    harness.save();
    harness.store->run_maintenance(2);
    harness.restart();
  }
  while (harness.store->run_maintenance(1)) {
  }
  CHECK(harness.query(count_runs_sql) == 1);
  CHECK(harness.query(count_writes_sql) ==
        harness.source.state.size());  // Keys with large values have their metadata in the run.
}

TEST_CASE("a merge that runs out of space resumes where it stopped") {
  const ScratchDirectory scratch;
  store::DataDirectory directory(scratch / "data");
  store::Database database = create_empty_state(directory);
  PreparedStatements statements{database};
  SortedRuns runs(database, statements, 1);
  kv::StateMachine expected;
  const auto save = [&](std::uint64_t index, std::uint64_t stride, std::string_view value) {
    std::vector<std::string> keys;
    for (std::uint64_t i = 0; i < 30'000; i += stride) {
      keys.push_back("key" + std::to_string(100'000 + i));
    }
    std::vector<kv::KeyWrite> writes;
    for (const std::string& key : keys) {
      writes.push_back({.key = key, .value = value, .revision = {index}});
      expected.update(writes.back());
    }
    store::Transaction transaction(database);
    const std::optional<Run> run = runs.write(writes);
    transaction.commit();
    runs.add(*run);
  };
  const std::string long_value(120, 'v');
  save(1, 1, long_value);
  save(2, 2, long_value);
  CHECK(runs.merge_step(2));
  database.query_integer("PRAGMA max_page_count=1");  // SQLite raises this to the current size.
  int failed = 0;
  for (int steps = 0; steps < 100 && failed < 3; ++steps) {
    try {
      runs.merge_step(2);
    } catch (const store::SqliteError& error) {
      CHECK(error.is_no_space());
      ++failed;
    }
  }
  CHECK(failed == 3);
  CHECK(runs.size() == 3);  // The two inputs and the output.
  database.query_integer("PRAGMA max_page_count=1000000");
  while (runs.merge_step(2)) {
  }
  CHECK(runs.size() == 1);
  CHECK(database.query_integer(count_writes_sql) == 30'000);
  kv::StateMachine found;
  store::Statement& read = statements.read_blocks.bind(std::uint64_t{1});
  while (read.step()) {
    BlockReader block(read_run_block(read, 1).bytes);
    while (const std::optional<kv::KeyWrite> write = block.next()) {
      found.update(*write);
    }
  }
  CHECK(found.digest() == expected.digest());
}

TEST_CASE("a large run is not merged until the newer runs are as large, in bytes or in writes") {
  const ScratchDirectory scratch;
  StoreHarness harness(scratch / "data");
  for (int i = 0; i < 2000; ++i) {
    harness.source.put("key" + std::to_string(i), "value");
  }
  harness.save();
  const auto merge = [&] {
    for (int i = 0; i < 3; ++i) {
      while (harness.store->run_maintenance(3)) {
      }
      harness.restart();
    }
  };
  harness.source.apply(kv::Delete{"key0"});
  harness.save();
  harness.source.put("another", "value");
  harness.save();
  merge();
  CHECK(harness.query(count_runs_sql) == 2);
  CHECK(harness.query(count_writes_sql) == 2002);  // One of the writes is a tombstone.
  for (int i = 1; i < 1100; ++i) {
    harness.source.apply(kv::Delete{"key" + std::to_string(i)});
  }
  harness.save();
  merge();
  CHECK(harness.query(count_runs_sql) == 2);
  for (int i = 1100; i < 2000; ++i) {
    harness.source.apply(kv::Delete{"key" + std::to_string(i)});
  }
  harness.save();
  merge();
  CHECK(harness.query(count_runs_sql) == 1);
  CHECK(harness.query(count_writes_sql) == 1);
}

TEST_CASE("small runs are merged only when there are 64 of them") {
  const ScratchDirectory scratch;
  StoreHarness harness(scratch / "data");
  for (int i = 0; i < 63; ++i) {
    harness.source.put("key" + std::to_string(i), "v");
    harness.save();
    CHECK_FALSE(harness.store->run_maintenance());
  }
  CHECK(harness.query(count_runs_sql) == 63);
  CHECK(harness.query(count_large_values_sql) == 0);
  harness.source.put("one more", "v");
  harness.save();
  CHECK(harness.store->run_maintenance());
  while (harness.store->run_maintenance()) {
  }
  CHECK(harness.query(count_runs_sql) == 1);
  CHECK(harness.query(count_writes_sql) == 64);
}

TEST_CASE("newer runs are merged with the oldest run once they are large enough") {
  const ScratchDirectory scratch;
  StoreHarness harness(scratch / "data");
  const std::string value(900, 'v');
  int saves = 0;
  for (; !harness.store->run_maintenance(); ++saves) {
    for (int i = 0; i < 4000; ++i) {
      harness.source.put("key" + std::to_string(i), value);
    }
    harness.save();
  }
  // Each run has 3.7 MB, and the runs after the first must add up to 32 MiB.
  CHECK(saves == 11);
  while (harness.store->run_maintenance()) {
  }
  CHECK(harness.query(count_runs_sql) == 1);
  CHECK(harness.query(count_writes_sql) == 4000);
}

TEST_CASE("there are never more than 128 runs, even without maintenance") {
  const ScratchDirectory scratch;
  StoreHarness harness(scratch / "data");
  for (int i = 0; i < 300; ++i) {
    harness.source.put("key" + std::to_string(i % 40), "v" + std::to_string(i));
    harness.save();
  }
  const std::uint64_t runs = harness.query(count_runs_sql);
  CHECK(runs > 0);
  CHECK(runs <= SortedRuns::runs_max);
}

TEST_CASE("a large value is saved in the large_value table and overrides older runs") {
  const ScratchDirectory scratch;
  StoreHarness harness(scratch / "data");
  harness.source.put("key", "small");
  harness.source.put("other", "small");
  harness.save();
  harness.source.put("key", large_value);
  harness.save();
  CHECK(harness.query(count_runs_sql) == 2);
  CHECK(harness.query(count_large_values_sql) == 1);
  while (harness.store->run_maintenance(1)) {
  }
  CHECK(harness.query(count_writes_sql) == 2);  // "other" and the metadata of "key"
  CHECK(harness.query(count_large_values_sql) == 1);
  harness.source.put("key", "small again");
  harness.save();
  CHECK(harness.query(count_large_values_sql) == 0);
}

TEST_CASE("S5: a deleted key leaves the large_value table at once and does not reappear") {
  const ScratchDirectory scratch;
  StoreHarness harness(scratch / "data");
  harness.source.put("large", large_value);
  harness.save();
  harness.source.put("small", "1");
  harness.save();
  harness.source.apply(kv::Delete{"large"});
  harness.source.apply(kv::Delete{"small"});
  harness.save();
  CHECK(harness.query(count_large_values_sql) == 0);
  while (harness.store->run_maintenance(1)) {
  }
  CHECK(harness.query(count_runs_sql) <= 1);
  CHECK(harness.query(count_writes_sql) == 0);
}

TEST_CASE("installing a snapshot removes the runs of the replaced state") {
  const ScratchDirectory scratch;
  StoreHarness harness(scratch / "data");
  harness.source.put("old", "1");
  harness.save();
  SourceState sent;
  sent.index = 10;
  sent.put("new", "1");
  for (const kv::SnapshotChunk& chunk : sent.snapshot_chunks(1'000'000)) {
    harness.store->write(chunk);
  }
  harness.source = std::move(sent);
  harness.source.drain_delta();
  harness.source.put("newer", "1");
  harness.save();
  while (harness.store->run_maintenance()) {
  }
  CHECK(harness.query(count_runs_sql) == 2);
  CHECK(harness.query("SELECT count(DISTINCT generation) FROM run") == 1);
}

}  // namespace graftd::test
