#include "net/service/watch_set.hpp"

#include "core/random.hpp"
#include "test/net/service/watch_fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <limits>
#include <map>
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
    REQUIRE_FALSE(set->add(id, std::move(options), node.state()));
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
    return reader.set->add(-5, std::move(watch), node.state()).value().code;
  };
  node.put("b");
  node.execute(kv::CompactRequest{});
  CHECK(refusal({.range = {}, .start_revision = {1}}) == kv::ErrorCode::compacted);
  for (std::int64_t id = 0; id < 10; ++id) {
    reader.add(id, {.range = kv::single_key_range(std::string(100, 'k'))});
  }
  CHECK(refusal({}) == kv::ErrorCode::busy);
  CHECK_FALSE(reader.set->replace(0, {}, node.state()));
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
