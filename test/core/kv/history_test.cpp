#include "core/kv/history.hpp"

#include "core/kv/snapshot.hpp"
#include "core/kv/state_machine.hpp"
#include "core/random.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace graftd::test {
namespace {

// A store, and all that it ever was.
struct Life {
  StateMachine store;
  std::map<std::uint64_t, Listing> then;
  std::uint64_t index = 0;
  Random random;

  explicit Life(std::uint64_t seed) : random(seed) {}

  std::string key() { return "k" + std::to_string(random.below(12)); }

  void write() {
    KeyTransaction it;
    it.then.push_back(KeyValue{key(), std::to_string(index)});
    if (random.below(3) == 0) {
      it.then.push_back(EraseKeys{{key(), key()}});
    }
    const bool alone = index > 5 && random.below(3) == 0;
    store.apply({++index}, encode_command(alone ? Command(Delete{key()}) : Command(it)));
    then[store.revisions().revision.value] = store.read({all});
  }

  void compact() {
    const Revisions now = store.revisions();
    const std::uint64_t kept = random.below(now.revision.value - now.compacted.value + 1);
    store.apply({++index}, encode_command(CompactHistory{Revision{now.revision.value - kept}}));
    store.history().discard_compacted(keep_from);
  }

  KeyRange all = beginning_with("");
  Revision keep_from{json_safe_limit};
};

// What is told of one key is what is told of all, and only that.
void check_events(const StateMachine& store, Revision from) {
  std::map<std::string, std::vector<KeyEvent>> by_key;
  for (const KeyEvent& event : store.events_of(beginning_with(""), from, true).events) {
    by_key[event.key].push_back(event);
  }
  for (int number = 0; number < 12; ++number) {
    const std::string key = "k" + std::to_string(number);
    CHECK(store.events_of(only(key), from, true).events == by_key[key]);
  }
}

void check_past(const StateMachine& store, const std::map<std::uint64_t, Listing>& then) {
  const Revisions now = store.revisions();
  for (auto at = then.lower_bound(now.compacted.value); at != then.end(); ++at) {
    if (at->first <= now.revision.value) {
      CHECK(store.read({beginning_with(""), 0, {at->first}}) == at->second);
    }
  }
  check_events(store, std::max(now.compacted, Revision{1}));
  check_events(store, {(now.compacted.value + now.revision.value) / 2 + 1});
}

// What is stored or sent of a store makes the same one.
StateMachine again(const StateMachine& store, History pages) {
  StateMachine loaded;
  for (const Cell& cell : store.read({beginning_with("")}).cells) {
    loaded.load(cell.key, cell.versioned);
  }
  CHECK(loaded.continue_history(store.revisions(), std::move(pages), {}));
  CHECK(loaded.digest() == store.digest());
  CHECK(loaded.history() == store.history());
  return loaded;
}

// Returns the store as a follower has it after a snapshot transfer.
StateMachine sent(const StateMachine& store) {
  History::Reader reader = store.history().read_from_here(store.revisions().revision);
  History pages;
  while (std::optional<History::Page> page = store.history().read(reader)) {
    CHECK(pages.load(page->number, page->bytes));
  }
  return again(store, std::move(pages));
}

// "key=value@revision " for a put, "key@revision " for a delete.
std::string describe(const KeyEvents& batch) {
  std::string text;
  for (const KeyEvent& event : batch.events) {
    text += event.key + (event.now ? "=" + event.now->value : "") + "@" +
            std::to_string(event.at.value) + " ";
  }
  return text;
}

}  // namespace

TEST_CASE("H3: each revision that is not compacted can be read as it was") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Life life(seed);
    for (int i = 0; i < 300; ++i) {
      life.write();
      if (life.random.below(40) == 0) {
        life.compact();
      }
    }
    check_past(life.store, life.then);
  }
}

TEST_CASE("H5: a history that was stored is the same one, whenever it was stored and compacted") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Life life(seed);
    std::map<std::string, std::string> disk;
    for (int save = 0; save < 30; ++save) {
      for (std::uint64_t writes = life.random.below(20); writes > 0; --writes) {
        life.write();
      }
      if (life.random.below(3) == 0) {
        life.compact();
      }
      Sessions sessions;
      for (auto& [name, bytes] : take_record_changes(life.store, sessions)) {
        if (bytes) {
          disk.insert_or_assign(name, *bytes);
        } else {
          disk.erase(name);
        }
      }
      Sessions none;
      Leases leases;
      History pages;
      for (const auto& [name, bytes] : disk) {
        CHECK(load_record({none, pages, leases}, name, bytes));
      }
      StateMachine loaded = again(life.store, std::move(pages));
      check_past(loaded, life.then);
      if (life.random.below(4) == 0) {
        life.store = std::move(loaded);  // a restart
      }
    }
    CHECK(disk.size() < 31);
  }
}

TEST_CASE(
    "H5: a history that is compacted while it is sent arrives as it was when the transfer began") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Life life(seed);
    for (int i = 0; i < 2000; ++i) {
      life.write();
    }
    const StateMachine::Unsaved unsaved = life.store.take_unsaved();
    const Listing keys = life.store.read({life.all});
    life.compact();
    const Revisions sent = life.store.revisions();
    History::Reader reader = life.store.history().read_from_here(sent.revision);
    History pages;
    while (std::optional<History::Page> page = life.store.history().read(reader)) {
      CHECK(pages.load(page->number, page->bytes));
      life.write();
      life.keep_from = life.store.history().needed_by(reader).value();
      life.compact();
    }
    StateMachine taken;
    for (const Cell& cell : keys.cells) {
      taken.load(cell.key, cell.versioned);
    }
    CHECK(taken.continue_history(sent, std::move(pages), {}));
    check_past(taken, life.then);
  }
}

TEST_CASE("a history with a gap is told from a whole one") {
  Life life(1);
  for (int i = 0; i < 8000; ++i) {
    life.write();
  }
  const Revisions now = life.store.revisions();
  History::Reader reader = life.store.history().read_from_here(now.revision);
  std::vector<History::Page> pages;
  while (std::optional<History::Page> page = life.store.history().read(reader)) {
    pages.push_back(*std::move(page));
  }
  REQUIRE(pages.size() > 3);
  for (std::size_t missing = 0; missing < pages.size(); ++missing) {
    History history;
    for (std::size_t i = 0; i < pages.size(); ++i) {
      CHECK((i == missing || history.load(pages[i].number, pages[i].bytes)));
    }
    CHECK(!history.complete(now.compacted, now.revision));
  }
  CHECK(!History().load(1, pages.front().bytes.substr(1)));
}

TEST_CASE("a new store is at revision 1 and has history from its first write") {
  StateMachine store;
  CHECK(store.revisions() == Revisions{.revision = {1}, .compacted = {0}});
  CHECK(store.apply({3}, encode_command(Put{{{"a", "1"}}})).revision == Revision{2});
  CHECK(store.apply({4}, encode_command(Delete{"missing"})).revision == Revision{2});
  CHECK(store.apply({5}, encode_command(Delete{"a"})).revision == Revision{3});
  CHECK(describe(store.events_of(only("a"), {1}, false)) == "a=1@2 a@3 ");
  CHECK(store.read({only("a"), 0, {1}}).cells.empty());
}

TEST_CASE("the events of a transaction are in the order of its operations, also after a restart") {
  StateMachine store;
  store.apply({1}, encode_command(Put{{{"z", "0"}}}));
  const InnerTransaction put_n{{{.then = {KeyValue{"n", "3"}}}}};
  const InnerTransaction delete_n{{{.then = {EraseKeys{only("n")}}}}};
  store.apply(
      {2},
      encode_command(KeyTransaction{
          .then = {
              EraseKeys{only("z")}, KeyValue{"u", "1"}, put_n, KeyValue{"a", "2"}, delete_n}}));
  const std::string expected = "z@3 u=1@3 n=3@3 a=2@3 n@3 ";
  CHECK(describe(store.events_of(beginning_with(""), {3}, false)) == expected);
  CHECK(describe(store.events_of(only("n"), {3}, false)) == "n=3@3 n@3 ");
  CHECK(describe(sent(store).events_of(beginning_with(""), {3}, false)) == expected);
}

TEST_CASE("a watch that starts at the compacted revision receives its deletes") {
  StateMachine store;
  store.apply({1}, encode_command(Put{{{"a", "1"}}}));
  store.apply({2}, encode_command(Delete{"a"}));
  store.apply({3}, encode_command(CompactHistory{Revision{3}}));
  CHECK(store.history().discard_compacted());
  CHECK(describe(store.events_of(only("a"), {3}, false)) == "a@3 ");
  CHECK(describe(sent(store).events_of(beginning_with(""), {3}, false)) == "a@3 ");
}

TEST_CASE("a compaction is checked against the state in which it is applied") {
  StateMachine store;
  store.apply({1}, encode_command(Put{{{"a", "1"}}}));
  CHECK(store.apply({2}, encode_command(CompactHistory{Revision{3}})).flaw == Flaw::not_yet);
  CHECK(store.apply({3}, encode_command(CompactHistory{Revision{2}})).flaw == Flaw::none);
  CHECK(store.apply({4}, encode_command(CompactHistory{Revision{2}})).flaw == Flaw::compacted);
  CHECK(store.apply({5}, encode_command(CompactHistory{})).flaw == Flaw::none);
}

TEST_CASE("a bumped revision compacts everything before it, and the store goes on from there") {
  StateMachine store;
  store.apply({1}, encode_command(Put{{{"a", "1"}}}));
  store.apply({2}, encode_command(BumpRevision{.by = 1000}));
  CHECK(store.revisions() == Revisions{{1002}, {1002}});
  CHECK(sent(store).read({only("a"), 0, {1002}}).cells.size() == 1);
  store.apply({3}, encode_command(Put{{{"a", "2"}}}));
  CHECK(describe(sent(store).events_of(only("a"), {1002}, false)) == "a=2@1003 ");
}

TEST_CASE("a bump by the clock grows with the clock and stays exact in JSON") {
  constexpr std::int64_t now_us = 1'800'000'000'000'000;
  for (const std::uint64_t from :
       {std::uint64_t{7}, std::uint64_t{now_us} - 5, std::uint64_t{now_us} * 2}) {
    const Revision first = bumped_revision({from}, {.wall_us = now_us});
    CHECK(first.value > from);
    CHECK(bumped_revision({from}, {.wall_us = now_us + 1'000'000}).value ==
          first.value + 1'000'000);
  }
  CHECK(bumped_revision({7}, {.wall_us = -1}).value > 1'000'000'000);
  CHECK(bumped_revision({7}, {.by = ~std::uint64_t{0}}).value < json_safe_limit);
}

}  // namespace graftd::test
