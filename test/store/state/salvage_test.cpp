#include "store/state/salvage.hpp"

#include "core/base/random.hpp"
#include "store/log/repair.hpp"
#include "test/store/scratch.hpp"
#include "test/store/state/source_state.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

// Tests reading the final state of a stopped node, from intact and from damaged files.

namespace graftd::test {

namespace {

using Losses = std::vector<std::string>;
using Values = std::map<std::string, std::string>;

Values values_of(const kv::StateMachine& store) {
  Values values;
  for (kv::KeyValue kv : store.range({.range = kv::prefix_range("")}).kvs) {
    kv.versioned.value.load();
    values[kv.key] = kv.versioned.value.view();
  }
  return values;
}

// The files of a node that has saved two blocks and has further entries in its log. Each key and
// value occurs once in the files, so that a test can find it.
class StoppedNode {
 public:
  explicit StoppedNode(bool compacts_log = true) {
    {
      NodeDirectory node(path);
      store::log::LogStore log = store::log::LogStore::open(node.directory, node0);
      store::state::StateStore state = node.open_state();
      const auto save = [&] {
        kv::SnapshotDelta delta = source.drain_delta();
        delta.metadata.position = last;
        log.write(
            {.entries = std::exchange(entries_, {}), .hard_state = raft::HardState{{2}, node0}});
        state.write(std::move(delta));
      };
      append(kv::Txn{{}, {kv::GrantLeaseOp{{7}, std::chrono::seconds(60)}}, {}});
      append(kv::Txn{{}, {kv::PutOp{"leased", "leased value", {7}}}, {}});
      append(kv::SetAuth{{{1}, "the users"}});
      for (const std::string key : {"kept", "replaced", "deleted", "rewritten"}) {
        put(key, "first value of " + key);
      }
      save();
      put("replaced", "second value");
      append(kv::Delete{"deleted"});
      put("second block", std::string(9000, 'x'));
      save();
      if (compacts_log) {
        log.write({.compact_to = last});
      }
      put("rewritten", "value in the log");
      put("logged", "another value in the log");
      append(kv::Txn{{{.range = kv::single_key_range("logged"), .value = "none"}},
                     {kv::PutOp{"then", ""}},
                     {kv::PutOp{"else", ""}}});
      put("large", std::string(9000, 'y'));
      put("last", "last value");
      log.write({.entries = entries_});
    }
    files = read_files(path);
  }

  // Flips a bit in each occurrence of `text` in `file`.
  void damage(const std::string& file, const std::string& text) {
    std::string& bytes = files.at(file);
    REQUIRE(bytes.find(text) != std::string::npos);
    for (std::size_t at = 0; (at = bytes.find(text, at)) != std::string::npos;) {
      bytes[at] ^= 1;
    }
  }

  // Sets the log aside, as the repair of a damaged one does, and returns the new, empty log.
  store::log::LogStore replace_log(store::DataDirectory& directory) const {
    store::log::Remains remains = store::log::read_remains(directory).value();
    remains.is_log_intact = false;
    store::log::repair(directory, remains, {9}, {{3}, node0});
    return store::log::LogStore::open(directory, node0);
  }

  store::state::FinalState read() const {
    replace_files(path, files);
    store::DataDirectory directory(path);
    return store::state::read_final_state(directory);
  }

  store::state::FinalState salvage() {
    replace_files(path, files);
    store::DataDirectory directory(path);
    losses.clear();
    return store::state::salvage_final_state(
        directory, [&](const std::string& loss) { losses.push_back(loss); });
  }

  bool reports(const std::string& text) const {
    return std::ranges::any_of(
        losses, [&](const std::string& loss) { return loss.find(text) != std::string::npos; });
  }

  std::string report() const {
    std::string text;
    for (const std::string& loss : losses) {
      text += loss + "\n";
    }
    return text;
  }

  const ScratchDirectory scratch;
  const std::string path = scratch / "member";
  SourceState source;
  Position last;
  std::map<std::string, std::string> files;
  Losses losses;

 private:
  void append(const kv::Command& command) {
    source.apply(command);
    last = position_of(entries_.emplace_back(entry_after(last, {2}, kv::encode_command(command))));
  }

  void put(const std::string& key, const std::string& value) { append(kv::Put{{{key, value}}}); }

  std::vector<Entry> entries_;
};

// Checks that each difference between `found` and the node's real state has been reported.
void check_losses_are_reported(const StoppedNode& node, const kv::StateMachine& found) {
  INFO(node.report());
  if (node.losses.empty()) {
    CHECK(found.digest() == node.source.state.digest());
  }
  const bool has_unnamed_losses =
      node.reports("keys whose names are lost") || node.reports("the log has lost") ||
      node.reports("the latest writes may be lost") || node.reports("the log is not applied") ||
      node.reports("nothing in state.db can be read");
  Values expected = values_of(node.source.state);
  for (const auto& pair : values_of(found)) {
    CAPTURE(pair.first);
    const auto& [key, value] = pair;
    const bool is_earlier = value == "first value of " + key;
    const bool is_current = expected.contains(key) && expected[key] == value;
    CHECK((is_current || (is_earlier && has_unnamed_losses) || node.reports('"' + key + '"')));
    expected.erase(key);
  }
  for (const auto& missing : expected) {
    CAPTURE(missing.first);
    CHECK((has_unnamed_losses || node.reports('"' + missing.first + '"')));
  }
  CHECK((found.auth() == node.source.state.auth() || node.reports("users")));
  CHECK((found.leases().all().size() == 1 || node.reports("lease")));
}

}  // namespace

TEST_CASE("the final state of a stopped node has its whole log and its history") {
  StoppedNode node;
  for (const store::state::FinalState& state : {node.read(), node.salvage()}) {
    CHECK(state.position == node.last);
    CHECK(state.cluster == new_identity("node0").cluster);
    CHECK(state.configuration.contains(node0));
    CHECK(state.store.digest() == node.source.state.digest());
    CHECK((state.store.history() == node.source.state.history()));
  }
  CHECK(node.report() == "");
}

TEST_CASE("a damaged value loses only its key, by name, and revives no earlier value") {
  StoppedNode node;
  Values expected = values_of(node.source.state);
  std::set<std::string> lost;
  SUBCASE("in the first block") {
    node.damage("state.db", "first value of kept");
    lost = {"kept"};
  }
  SUBCASE("in the second block") {
    node.damage("state.db", "second value");
    lost = {"replaced"};
  }
  SUBCASE("in a value file") {
    node.files.at("values-000001")[100] ^= 1;
    lost = {"second block"};
  }
  SUBCASE("in a missing file") {
    node.files.erase("values-000001");
    lost = {"second block"};
  }
  CHECK_THROWS_AS(node.read(), store::StoreError);
  const store::state::FinalState state = node.salvage();
  INFO(node.report());
  for (const std::string& key : lost) {
    CHECK(node.reports("the value that key \"" + key + "\" had at revision 9 is lost"));
    expected.erase(key);
  }
  CHECK((values_of(state.store) == expected));
  CHECK(state.store.revisions().current == node.source.state.revisions().current);
  CHECK(node.reports("a transaction on key \"else\" may have depended on lost data"));
  CHECK_FALSE(node.reports("names are lost"));
}

TEST_CASE("a damaged state.db loses nothing while the log is complete") {
  StoppedNode node(false);
  node.damage("state.db", "second value");
  CHECK(node.salvage().store.digest() == node.source.state.digest());
  CHECK(node.losses.size() == 1);
}

TEST_CASE("a log that a repair has set aside is salvaged") {
  bool compacts_log = true;
  bool has_state = true;
  SUBCASE("beside a snapshot") {}
  SUBCASE("alone") { compacts_log = has_state = false; }
  StoppedNode node(compacts_log);
  {
    store::DataDirectory directory(node.path);
    node.replace_log(directory);
  }
  node.files = read_files(node.path);
  if (!has_state) {
    node.files.erase("state.db");
  }
  CHECK(node.salvage().store.digest() == node.source.state.digest());
  node.files.erase("raft.db");  // The repair was interrupted.
  node.files.erase("raft.db-wal");
  CHECK(node.salvage().store.digest() == node.source.state.digest());
}

TEST_CASE("a log that was set aside does not override that of a later leader") {
  StoppedNode node;
  {
    store::DataDirectory directory(node.path);
    store::state::Stores stores = store::state::open_stores(directory, node.replace_log(directory));
    const kv::Put put{{{"rewritten", "from the leader"}}};
    stores.log.write({.entries = {entry_after(stores.log.base(), {3}, kv::encode_command(put))}});
  }
  node.files = read_files(node.path);
  const Values values = values_of(node.salvage().store);
  CHECK(values.at("rewritten") == "from the leader");
  CHECK_FALSE(values.contains("last"));
}

TEST_CASE("the writes in a kept log are salvaged, and those of the forced cluster prevail") {
  StoppedNode node;
  {
    store::DataDirectory directory(node.path);
    store::state::Stores stores = store::state::open_stores(directory, node.replace_log(directory));
    REQUIRE(store::log::keep_damaged_files(directory));
    std::vector<Entry> entries;
    for (const kv::Command& command :
         std::vector<kv::Command>{kv::Noop{},
                                  kv::BumpRevision{.amount = 1000},
                                  kv::Txn{{{.range = kv::single_key_range("rewritten"),
                                            .value = "first value of rewritten"}},
                                          {kv::PutOp{"rewritten", "after the force"}},
                                          {}},
                                  kv::Delete{"kept"}}) {
      const Position last = entries.empty() ? stores.log.base() : position_of(entries.back());
      entries.push_back(entry_after(last, {3}, kv::encode_command(command)));
    }
    stores.log.write({.entries = entries});
  }
  node.files = read_files(node.path);
  Values expected = values_of(node.source.state);
  expected["rewritten"] = "after the force";
  expected.erase("kept");
  const store::state::FinalState result = node.salvage();
  CHECK(values_of(result.store) == expected);
  CHECK(result.store.revisions().current.value < 1100);
  CHECK(node.reports("lacked 5 writes that are intact in raft*.kept; 4 of them"));
}

TEST_CASE("a damaged log entry is skipped, and the later ones keep their revisions") {
  StoppedNode node;
  node.damage("raft.db", "another value in the log");
  CHECK_THROWS_AS(node.read(), store::StoreError);
  const store::state::FinalState state = node.salvage();
  INFO(node.report());
  CHECK(node.reports("the log has lost entry 12, with the writes that followed revision 10"));
  CHECK(node.reports("a transaction on key \"then\""));
  CHECK(state.store.find("logged") == nullptr);
  REQUIRE(state.store.find("last") != nullptr);
  CHECK(*state.store.find("last") == *node.source.state.find("last"));
  CHECK(state.position == node.last);
}

TEST_CASE("a damaged last entry is reported as lost") {
  StoppedNode node;
  node.damage("raft.db", "last value");
  CHECK(node.salvage().store.size() == node.source.state.size() - 1);
  CHECK(node.reports("the log has lost entry 15,"));
}

TEST_CASE("either database alone is salvaged, and a directory with neither is an error") {
  StoppedNode node;
  const auto intact = node.files;
  for (const auto& [name, key] : {std::pair("raft.db", "kept"), {"state.db", "last"}}) {
    for (const bool is_deleted : {false, true}) {
      node.files = intact;
      is_deleted ? void(node.files.erase(name)) : void(node.files[name].assign(8192, 'x'));
      const store::state::FinalState state = node.salvage();
      CHECK(state.store.find(key) != nullptr);
      check_losses_are_reported(node, state.store);
    }
  }
  node.files.erase("raft.db");
  CHECK(store_error_of([&] { node.salvage(); }).starts_with("no data in"));
}

TEST_CASE("a key whose value was freed does not return if its deletion is lost") {
  const ScratchDirectory scratch;
  NodeDirectory node(scratch / "member");
  {
    store::state::StateStore state = node.open_state();
    SourceState source;
    source.put("kept", "value");
    source.put("deleted", "value");
    state.write(source.drain_delta());
    source.apply(kv::Delete{"deleted"});
    source.apply(kv::CompactHistory{});
    state.write(source.drain_delta());
    while (state.run_maintenance(0)) {
    }
  }
  store::Database(scratch / "member/state.db", store::Journal::rollback)
      .execute("DELETE FROM block WHERE number = 1");
  const auto state = store::state::salvage_final_state(node.directory, [](const std::string&) {});
  CHECK((values_of(state.store) == Values{{"kept", "value"}}));
}

TEST_CASE("any file may be truncated anywhere, and whatever it costs is reported") {
  StoppedNode node;
  for (auto& [name, bytes] : node.files) {
    const std::string intact = bytes;
    for (std::size_t size = 0; size < intact.size(); size += size < 128 ? 64 : 4096 - 128) {
      const std::string file = name;
      INFO(file, " at ", size);
      bytes = intact.substr(0, size);
      check_losses_are_reported(node, node.salvage().store);
    }
    bytes = intact;
  }
}

TEST_CASE("any block of state.db may be lost, and those of the first page cost no key") {
  constexpr std::size_t block_bytes = 4096;
  StoppedNode node;
  std::string& bytes = node.files.at("state.db");
  const std::string intact = bytes;
  for (std::size_t offset = 0; offset < intact.size(); offset += block_bytes) {
    for (const char filler : {'\0', '\xff', 'x'}) {
      INFO("at ", offset, " with ", int{filler});
      bytes = intact;
      bytes.replace(offset, block_bytes, block_bytes, filler);
      const store::state::FinalState state = node.salvage();
      check_losses_are_reported(node, state.store);
      if (offset < store::page_bytes(store::Journal::rollback)) {
        CHECK((values_of(state.store) == values_of(node.source.state)));
        CHECK(state.store.auth() == node.source.state.auth());
        CHECK(!node.reports("may have depended on lost data"));
        CHECK((node.losses.empty() || node.reports("the history before revision")));
      }
    }
  }
}

// Most bytes are padding or part of a large value, and one of many suffices for those.
TEST_CASE("a flipped bit anywhere is salvaged, and whatever it costs is reported" *
          doctest::test_suite("slow")) {
  StoppedNode node;
  Random random(1);
  for (auto& [name, bytes] : node.files) {
    for (std::size_t offset = 0; offset < bytes.size(); ++offset) {
      const std::string_view around =
          std::string_view(bytes).substr(std::max<std::size_t>(offset, 8) - 8, 16);
      if (around.find_first_not_of(bytes[offset]) == std::string_view::npos &&
          random.below(500) != 0) {
        continue;
      }
      const auto mask = static_cast<char>(1U << random.below(8));
      const std::string file = name;
      INFO(file, " at ", offset, " with mask ", int{mask});
      bytes[offset] ^= mask;
      const auto salvage = [&] {
        const store::state::FinalState state = node.salvage();
        check_losses_are_reported(node, state.store);
        if (file == "state.db" && offset < store::page_bytes(store::Journal::rollback)) {
          CHECK((values_of(state.store) == values_of(node.source.state)));
        }
      };
      CHECK(store_error_of(salvage) == "");
      bytes[offset] ^= mask;
    }
  }
}

}  // namespace graftd::test
