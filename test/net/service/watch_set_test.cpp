#include "net/service/watch_set.hpp"

#include "core/base/random.hpp"
#include "test/net/service/watch_fixture.hpp"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <vector>

// Tests WatchSet together with its WatchFeed, against a single-node replica.

using namespace graftd::service;
using namespace graftd;
using namespace graftd::test;

namespace {

// The client of a stream, which accepts `room` more outputs.
struct WatchReader {
  explicit WatchReader(WatchNode& watched, std::string_view remote = "127.0.0.1:1")
      : node(watched),
        set(std::make_shared<WatchSet>(
            node.feed, node.anonymous_client(), node.connect(remote), [this] {
              std::optional<WatchOutput> output = room > 0 ? set->next() : std::nullopt;
              if (output) {
                --room;
                outputs.push_back(*output);
              }
              return output.has_value();
            })) {}

  void add(std::int64_t id, WatchOptions options) {
    REQUIRE(set->try_add(id, std::move(options), node.state()));
    set->run();
    node.run_pending();
  }

  void read(std::size_t count = std::numeric_limits<std::size_t>::max()) {
    room = count;
    set->run();
    node.run_pending();
  }

  // Returns the revisions of the events that the watch `id` has delivered.
  std::vector<std::uint64_t> revisions(std::int64_t id) const {
    std::vector<std::uint64_t> result;
    for (const WatchOutput& output : outputs) {
      for (std::size_t i = 0; output.id == id && i < output.events.size(); ++i) {
        result.push_back(output.events[i]->revision.value);
      }
    }
    return result;
  }

  WatchNode& node;
  std::size_t room = 0;
  std::vector<WatchOutput> outputs;
  std::shared_ptr<WatchSet> set;
};

// Makes 5,000 changes to other keys, so that earlier events must be read from the replica.
void displace_recent_events(WatchNode& node) {
  for (int round = 0; round < 6; ++round) {
    kv::PutRequest put;
    for (int i = 0; i < 1000; ++i) {
      put.pairs.push_back({"other/" + std::to_string(i), "v"});
    }
    node.execute(put);
  }
}

}  // namespace

TEST_CASE("a write reaches many watches through one request to the replica, as one event") {
  WatchNode node;
  WatchReader reader(node);
  for (std::int64_t id = 0; id < 3000; ++id) {
    reader.add(id, {.range = kv::prefix_range("a")});
  }
  reader.read();
  node.requests.clear();
  node.put("a");
  CHECK(node.requests.size() == 2);  // The put and the feed's next poll.
  REQUIRE(reader.outputs.size() == 3000);
  CHECK(reader.outputs.front().events == reader.outputs.back().events);
}

TEST_CASE("a stream that is not read holds only cursors, and its watches then take turns") {
  WatchNode node;
  for (int i = 0; i < 3; ++i) {
    node.put("a", std::string(300'000, 'x'));
  }
  WatchReader reader(node);
  for (std::int64_t id = 0; id < 100; ++id) {
    reader.add(id, {.range = kv::single_key_range("a"), .start_revision = {1}});
  }
  CHECK(node.budget->stats().used.memory < 100'000);
  reader.read(100);
  for (std::int64_t id = 0; id < 100; ++id) {
    CHECK(reader.revisions(id) == std::vector<std::uint64_t>{2});
  }
  reader.read();
  CHECK(reader.revisions(99) == std::vector<std::uint64_t>{2, 3, 4});
}

TEST_CASE("watches deliver every event once and in order, however irregularly they are read") {
  WatchNode node;
  WatchReader reader(node);
  Random rng(48);
  std::map<std::int64_t, WatchOptions> watches;
  std::map<std::uint64_t, std::string> written;
  for (std::int64_t round = 0; round < 600; ++round) {
    const std::string key = "k" + std::to_string(rng.below(8));
    node.put(key, std::string(rng.below(10) == 0 ? 200'000 : 1, 'x'));
    const std::uint64_t current = node.state().revisions.current.value;
    written[current] = key;
    if (round % 10 == 0) {
      watches[round] = {.range = {key, "k" + std::to_string(rng.below(10))},
                        .start_revision = {1 + rng.below(current + 20)}};
      reader.add(round, watches[round]);
    }
    reader.read(rng.below(4) == 0 ? rng.below(30) : 0);
  }
  reader.read();
  for (const auto& [id, options] : watches) {
    std::vector<std::uint64_t> expected;
    for (const auto& [revision, key] : written) {
      if (revision >= options.start_revision.value && options.range.contains(key)) {
        expected.push_back(revision);
      }
    }
    CHECK(reader.revisions(id) == expected);
  }
}

TEST_CASE("a watch that has fallen behind searches for its next event although it cannot send") {
  WatchNode node;
  WatchReader reader(node);
  reader.add(1, {.range = kv::single_key_range("a")});
  node.put("a");
  displace_recent_events(node);
  reader.read(1);
  node.requests.clear();
  reader.read();
  CHECK(reader.revisions(1) == std::vector<std::uint64_t>{2});
  CHECK(node.requests.empty());
}

TEST_CASE("watches that resume from old revisions share their reads of the history") {
  WatchNode node;
  constexpr std::uint64_t prefixes = 100;
  const auto prefix = [](std::uint64_t number) { return "p" + std::to_string(number) + "/"; };
  std::map<std::uint64_t, std::vector<std::uint64_t>> expected;
  for (std::uint64_t i = 0; i < 5 * prefixes; ++i) {
    node.put(prefix(i % prefixes));
    expected[i % prefixes].push_back(node.state().revisions.current.value);
    if (i % 30 == 0) {
      displace_recent_events(node);  // The history needs several windows.
    }
  }
  std::size_t stream_count = 1;
  std::size_t room = std::numeric_limits<std::size_t>::max();
  SUBCASE("on one stream") {}
  SUBCASE("on one stream that is read slowly") { room = 7; }
  SUBCASE("on a stream each") { stream_count = prefixes; }
  std::deque<WatchReader> readers;
  while (readers.size() < stream_count) {
    readers.emplace_back(node).room = room;
  }
  const replica::ClientResponse state = node.state();
  node.requests.clear();
  for (std::uint64_t id = 0; id < prefixes; ++id) {
    WatchSet& set = *readers[id % stream_count].set;
    REQUIRE(set.try_add(static_cast<std::int64_t>(id),
                        {.range = kv::prefix_range(prefix(id)), .start_revision = {2}},
                        state));
    set.run();
  }
  node.run_pending();
  for (std::uint64_t turn = 0; turn < prefixes; ++turn) {
    readers.front().read(room);
  }
  CHECK(node.requests.size() < prefixes / 2);
  for (std::uint64_t id = 0; id < prefixes; ++id) {
    CHECK(readers[id % stream_count].revisions(static_cast<std::int64_t>(id)) == expected[id]);
  }
}

TEST_CASE("watches that share the sweep miss nothing around large revisions and filters") {
  WatchNode node;
  Random rng(64);
  std::vector<std::pair<std::uint64_t, std::string>> written;
  std::vector<std::string> live;
  std::set<std::uint64_t> deletes;
  for (int round = 0; round < 400; ++round) {
    const std::uint64_t revision = node.state().revisions.current.next().value;
    kv::PutRequest put;
    for (std::uint64_t i = round % 20 == 7 ? 1000 : 1 + rng.below(3); i > 0; --i) {
      put.pairs.push_back({fmt::format("k{}/{}/{}", rng.below(10), round, i), "v"});
      written.emplace_back(revision, put.pairs.back().key);
      live.push_back(put.pairs.back().key);
    }
    REQUIRE(node.execute(put).revisions.current.value == revision);
    if (round % 150 == 149) {
      node.execute(kv::TxnRequest{{.then_ops = {kv::DeleteRangeOp{kv::prefix_range("k")}}}});
      deletes.insert(revision + 1);
      for (const std::string& key : std::exchange(live, {})) {
        written.emplace_back(revision + 1, key);
      }
    }
  }
  std::deque<WatchReader> readers;
  std::map<std::int64_t, WatchOptions> watches;
  for (std::int64_t id = 0; id < 90; ++id) {
    WatchReader& reader =
        id < 3 ? readers.emplace_back(node) : readers[static_cast<std::size_t>(id % 3)];
    watches[id] = {
        .range = {"k" + std::to_string(rng.below(10)), "k" + std::to_string(rng.below(10))},
        .start_revision = {1 + rng.below(400)},
        .skips_puts = rng.below(10) == 0};
    REQUIRE(reader.set->try_add(id, watches[id], node.state()));
    reader.room = rng.below(5);
    reader.set->run();
    if (rng.below(8) == 0) {
      reader.set->remove(id);
      watches.erase(id);
    }
    node.advance_time(std::chrono::milliseconds(rng.below(200)));
  }
  for (WatchReader& reader : readers) {
    reader.read();
  }
  for (const auto& [id, options] : watches) {
    std::vector<std::uint64_t> expected;
    for (const auto& [revision, key] : written) {
      if (revision >= options.start_revision.value && options.range.contains(key) &&
          (!options.skips_puts || deletes.contains(revision))) {
        expected.push_back(revision);
      }
    }
    CHECK(readers[static_cast<std::size_t>(id % 3)].revisions(id) == expected);
  }
}

TEST_CASE("a barrier waits for a watch that waits for the sweep") {
  WatchNode node;
  for (int i = 0; i < 100; ++i) {
    node.put("a");
  }
  WatchReader reader(node);
  reader.add(0, {.range = kv::prefix_range("b")});
  const replica::ClientResponse state = node.state();
  REQUIRE(reader.set->try_add(1, {.range = kv::prefix_range("a"), .start_revision = {1}}, state));
  reader.set->set_barrier(state.revisions.current);
  reader.set->run();
  CHECK_FALSE(reader.set->try_pass_barrier());
  reader.read();
  CHECK(reader.revisions(1).size() == 100);
  CHECK(reader.set->try_pass_barrier());
}

TEST_CASE("a barrier holds back later events until all watches have reached it") {
  WatchNode node;
  WatchReader reader(node);
  reader.add(1, {.range = kv::single_key_range("a")});
  node.put("a");
  reader.set->set_barrier({2});
  node.put("a");
  CHECK_FALSE(reader.set->try_pass_barrier());
  reader.read();
  CHECK(reader.revisions(1) == std::vector<std::uint64_t>{2});
  CHECK(reader.set->try_pass_barrier());
  reader.read();
  CHECK(reader.revisions(1) == std::vector<std::uint64_t>{2, 3});
}

TEST_CASE("an idle watch reports its progress past the writes to other keys") {
  WatchNode node;
  WatchReader reader(node);
  reader.add(1, {.range = kv::single_key_range("a"), .progress_interval = std::chrono::seconds(1)});
  reader.read();
  node.put("b");
  CHECK(reader.outputs.empty());
  node.advance_time(std::chrono::seconds(1));
  REQUIRE(reader.outputs.size() == 1);
  CHECK(reader.outputs[0].events.empty());
  CHECK(reader.outputs[0].revision == Revision{2});
}

TEST_CASE("a watch is refused alone if its key is too long, too old or beyond the client's share") {
  WatchNode node;
  net::ClientBudgetOptions options;
  options.limits.watches = 10;
  node.budget = std::make_shared<net::ClientBudget>(options);
  WatchReader reader(node);
  const auto refusal = [&](WatchOptions watch) {
    return reader.set->try_add(-5, std::move(watch), node.state()).error().code;
  };
  node.put("b");
  node.execute(kv::CompactRequest{});
  CHECK(refusal({.range = {}, .start_revision = {1}}) == kv::ErrorCode::compacted);
  for (std::int64_t id = 0; id < 10; ++id) {
    reader.add(id, {.range = kv::single_key_range(std::string(100, 'k'))});
  }
  CHECK(refusal({}) == kv::ErrorCode::busy);
  CHECK(reader.set->try_replace(0, {}, node.state()));
  reader.read();
  node.put(std::string(100, 'k'));
  CHECK(reader.outputs.size() == 10);
}

TEST_CASE("canceling a watch or closing its stream releases it at once") {
  WatchNode node;
  WatchReader reader(node);
  reader.add(1, {});
  reader.add(2, {});
  CHECK(reader.set->remove(1));
  CHECK(node.budget->stats().used.watches == 1);
  reader.set.reset();
  CHECK(node.budget->stats().used.watches == 0);
  CHECK(node.budget->stats().used.memory == 0);
  node.put("a");
  node.requests.clear();
  node.put("a");
  CHECK(node.requests.size() == 1);  // The feed has stopped.
}
