#include "core/kv/command.hpp"
#include "core/kv/state_machine.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace graftd::test {

namespace {

class Store {
 public:
  Decision decide(const KeyTransaction& transaction) {
    return *state.apply({++index_}, encode_command(transaction)).decision;
  }

  Decision decide(std::vector<Operation> operations) {
    return decide(
        KeyTransaction{.comparisons = {}, .then = std::move(operations), .otherwise = {}});
  }

  void compact(Revision to) { state.apply({++index_}, encode_command(CompactHistory{to})); }

  Revision now() const { return state.revisions().revision; }

  std::string value_of(const std::string& key) const {
    const Versioned* found = state.find(key);
    return found != nullptr ? found->value : "(none)";
  }

  StateMachine state;

 private:
  std::uint64_t index_ = 0;
};

Comparison has_value(const std::string& key, const std::string& value) {
  return {.keys = only(key), .value = value};
}

}  // namespace

TEST_CASE("H2: the comparisons of an inner transaction are decided before anything is written") {
  Store store;
  store.decide({KeyValue{"a", "1"}});
  const KeyTransaction inner{.comparisons = {has_value("a", "1")},
                             .then = {KeyValue{"saw", "old"}, ReadKeys{only("a")}},
                             .otherwise = {KeyValue{"saw", "new"}}};
  const Decision told = store.decide({KeyValue{"a", "2"}, InnerTransaction{{inner}}});
  CHECK(store.value_of("saw") == "old");
  const Decision& within = std::get<InnerDecision>(told.results.at(1)).one.at(0);
  CHECK(within.held);
  CHECK(std::get<Listing>(within.results.at(1)).cells.at(0).versioned.value == "2");
}

TEST_CASE("the reads of a transaction share their limit, and its writes are done all the same") {
  Store store;
  store.decide({KeyValue{"a", std::string(StateMachine::listing_bytes_max / 2, 'v')}});
  const ReadKeys read{.keys = only("a"), .extent = Extent::keys_and_count};
  const KeyTransaction inner{.comparisons = {}, .then = {read}, .otherwise = {}};
  const Decision told = store.decide(
      {read, InnerTransaction{{inner}}, read, ReadKeys{only("b")}, KeyValue{"c", "1"}});
  CHECK(std::get<Listing>(told.results.at(0)).cells.size() == 1);
  const Decision& within = std::get<InnerDecision>(told.results.at(1)).one.at(0);
  CHECK(std::get<Listing>(within.results.at(0)).cells.size() == 1);
  CHECK(std::get<Listing>(told.results.at(2)) == Listing{.cells = {}, .more = true, .count = 1});
  CHECK(std::get<Listing>(told.results.at(3)) == Listing{});  // there is none to be left out
  CHECK(store.value_of("c") == "1");

  const KeyTransaction thrice{.comparisons = {}, .then = {read, read, read}, .otherwise = {}};
  const Decision first = store.decide(thrice);
  CHECK(store.state.decide_again(thrice, {.revision = store.now(), .held = true}) == first);
}

TEST_CASE("a key that is changed keeps what is not given, and must be there") {
  Store store;
  store.decide({GrantLease{{7}, std::chrono::seconds(60)}, KeyValue{"a", "1", {7}}});
  store.decide({ChangeKey{.key = "a", .value = "2", .lease = {}}});
  CHECK(store.state.find("a")->counts.lease == LeaseId{7});
  store.decide({ChangeKey{.key = "a", .value = {}, .lease = LeaseId{}}});
  CHECK(store.value_of("a") == "2");
  CHECK(store.state.find("a")->counts == Counts{.created = {2}, .version = 3, .lease = {}});
  const Decision refused =
      store.decide({KeyValue{"b", "1"}, ChangeKey{.key = "none", .value = "x", .lease = {}}});
  CHECK(refused.flaw == Flaw::key_missing);
  CHECK(store.value_of("b") == "(none)");
}

// It stopped the server: what a transaction has written so far was not in its place yet.
TEST_CASE("a transaction reads what was behind several keys that it has written") {
  Store store;
  store.decide({KeyValue{"a", "1"}, KeyValue{"b", "1"}, KeyValue{"c", "1"}});
  const Revision then = store.now();
  const Decision told = store.decide({KeyValue{"c", "2"},
                                      KeyValue{"a", "2"},
                                      KeyValue{"b", "2"},
                                      ReadKeys{.keys = beginning_with(""), .at = then}});
  for (const Cell& cell : std::get<Listing>(told.results.at(3)).cells) {
    CHECK(cell.versioned.value == "1");
  }
  CHECK(store.decide({ReadKeys{.keys = only("a"), .at = store.now().next()}}).flaw ==
        Flaw::not_yet);
  store.compact(store.now());
  CHECK(store.decide({ReadKeys{.keys = only("a"), .at = then}, KeyValue{"a", "3"}}).flaw ==
        Flaw::compacted);
  CHECK(store.value_of("a") == "2");
}

TEST_CASE("keys are counted now and as they were, whatever is told of them") {
  Store store;
  for (int key = 0; key < 1000; ++key) {
    store.decide({KeyValue{"k" + std::to_string(1000 + key), "x"}});
  }
  const Revision full = store.now();
  store.decide({EraseKeys{beginning_with("k11")}});
  const auto read = [&](ReadKeys it) { return store.state.read(it); };
  CHECK(read({.keys = beginning_with("k"), .extent = Extent::count}) == Listing{.count = 900});
  CHECK(read({.keys = beginning_with("k"), .at = full, .extent = Extent::count}).count == 1000);
  const Listing some =
      read({.keys = beginning_with("k1"), .keys_max = 3, .extent = Extent::keys_and_count});
  CHECK(some.cells.size() == 3);
  CHECK(some.more);
  CHECK(some.count == 900);
  CHECK(read({.keys = {"k2", "k1"}, .extent = Extent::count}).count == 0);
}

TEST_CASE("a long past is forgotten at once, and dropped bit by bit") {
  Store store;
  constexpr std::size_t writes = 3 * History::dropped_at_once_max;
  for (std::size_t write = 0; write < writes; ++write) {
    store.decide({KeyValue{"a", std::to_string(write)}});
  }
  store.compact(store.now());
  History& history = store.state.history();
  CHECK(history.compacted() == store.now());
  CHECK_FALSE(history.discard_compacted());
  CHECK(history.size() == writes - History::dropped_at_once_max);
  CHECK(store.state.read({only("a"), 0, store.now()}).cells.size() == 1);
  CHECK_FALSE(history.discard_compacted());
  while (!history.discard_compacted()) {
  }
  CHECK(history.size() == 1);  // a watch may start at the compacted revision
  store.decide({KeyValue{"a", "again"}});
  CHECK(store.state.read({only("a"), 0, store.now().prev()}).cells.at(0).versioned.value ==
        std::to_string(writes - 1));
}

TEST_CASE("transactions inside each other are read back, up to a depth") {
  KeyTransaction transaction{.comparisons = {has_value("a", "1")},
                             .then = {ChangeKey{.key = "a", .value = "2", .lease = LeaseId{7}}},
                             .otherwise = {ReadKeys{only("a"), 2, {3}, Extent::count}}};
  for (int deep = 1; deep <= transactions_deep_max; ++deep) {
    transaction = {.comparisons = {}, .then = {InnerTransaction{{transaction}}}, .otherwise = {}};
  }
  CHECK(decode_command(encode_command(transaction)) == Command(transaction));
  transaction = {.comparisons = {}, .then = {InnerTransaction{{transaction}}}, .otherwise = {}};
  CHECK_FALSE(decode_command(encode_command(transaction)).has_value());
}

}  // namespace graftd::test
