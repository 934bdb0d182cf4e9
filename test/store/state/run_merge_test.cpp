#include "store/log/recovery.hpp"
#include "store/state/sorted_runs.hpp"
#include "test/store/scratch.hpp"
#include "test/store/state/source_state.hpp"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

// Tests reading and merging the blocks of sorted runs.

using namespace graftd::store::state;

namespace graftd::test {

namespace {

using WriteList = std::vector<std::pair<std::string, std::optional<std::string>>>;

// The tables of state.db, accessed directly without a StateStore.
struct RunTables {
  void write_block(std::uint64_t run,
                   std::uint64_t block,
                   std::uint64_t index,
                   const WriteList& writes) {
    std::string bytes;
    for (const auto& [key, value] : writes) {
      append_to_block(bytes, {.key = key, .value = value, .revision = {index}});
    }
    write_run_block(
        statements, 1, {.run = run, .number = block, .writes = writes.size(), .bytes = bytes});
  }

  // Merges `runs` and formats each write as "key=value@revision", or "key-@revision" for a
  // tombstone.
  std::vector<std::string> merged(const std::vector<std::uint64_t>& runs) {
    MergingIterator merge(statements, 1, runs);
    std::vector<std::string> lines;
    while (const std::optional<kv::KeyWrite> write = merge.next()) {
      lines.push_back(std::string(write->key) +
                      (write->value ? "=" + std::string(*write->value) : "-") + "@" +
                      std::to_string(write->revision.value));
    }
    return lines;
  }

  ScratchDirectory scratch;
  store::DataDirectory directory{scratch / "data"};
  store::Database database = create_empty_state(directory);
  PreparedStatements statements{database};
};

}  // namespace

TEST_CASE("runs are merged in key order, and the newest run wins for each key") {
  RunTables tables;
  tables.write_block(3, 0, 10, {{"a", "1"}, {"b", "1"}});
  tables.write_block(3, 1, 10, {{"d", "1"}, {"z", "1"}});
  tables.write_block(4, 0, 20, {{"b", std::nullopt}, {"c", ""}, {"d", "2"}});
  tables.write_block(9, 0, 30, {{"d", "3"}});
  CHECK(tables.merged({3, 4, 9}) ==
        std::vector<std::string>{"a=1@10", "b-@20", "c=@20", "d=3@30", "z=1@10"});
  CHECK(tables.merged({3}) == std::vector<std::string>{"a=1@10", "b=1@10", "d=1@10", "z=1@10"});
  CHECK(tables.merged({}).empty());
}

TEST_CASE("D14: a block that was corrupted after startup fails the merge") {
  RunTables tables;
  tables.write_block(1, 0, 10, {{"a", "1"}});
  tables.write_block(1, 1, 10, {{"b", "1"}});
  tables.database.execute("UPDATE run SET bytes = x'0162' WHERE part = 1");
  MergingIterator merge(tables.statements, 1, {1});
  CHECK(merge.next()->key == "a");
  CHECK_THROWS_AS(merge.next(), store::CorruptionError);
}

TEST_CASE("a block that is truncated or has invalid flags is rejected") {
  std::string bytes;
  append_to_block(bytes, {.key = "key", .value = "value", .revision = {300}});
  for (std::size_t size = 1; size < bytes.size(); ++size) {
    const std::string truncated = bytes.substr(0, size);
    BlockReader reader(truncated);
    CHECK_THROWS_AS(reader.next(), store::CorruptionError);
  }
  std::string invalid_tag = bytes;
  invalid_tag[6] = 4;  // An undefined flag bit.
  BlockReader reader(invalid_tag);
  CHECK_THROWS_AS(reader.next(), store::CorruptionError);
}

}  // namespace graftd::test
