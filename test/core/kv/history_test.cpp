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
    then[store.counting()->revision.value] = store.read({all});
  }

  void compact() {
    const Counting now = *store.counting();
    const std::uint64_t kept = random.below(now.revision.value - now.compacted.value + 1);
    store.apply({++index}, encode_command(CompactHistory{{now.revision.value - kept}}));
  }

  KeyRange all = beginning_with("");
};

// What is told of one key is what is told of all, and only that.
void check_events(const StateMachine& store, Revision from) {
  std::map<std::string, std::vector<KeyEvent>> by_key;
  for (const KeyEvent& event : store.events_of(beginning_with(""), from, true).events) {
    by_key[event.key].push_back(event);
  }
  for (int number = 0; number < 12; ++number) {
    const std::string key = "k" + std::to_string(number);
    const std::vector<KeyEvent>& wanted = by_key[key];
    // Here one transaction may write and erase a key, which no client can ask for.
    if (std::ranges::adjacent_find(wanted, {}, &KeyEvent::at) == wanted.end()) {
      CHECK(store.events_of(only(key), from, true).events == wanted);
    }
  }
}

void check_past(const StateMachine& store, const std::map<std::uint64_t, Listing>& then) {
  const Counting now = *store.counting();
  for (auto at = then.lower_bound(now.compacted.value); at != then.end(); ++at) {
    if (at->first <= now.revision.value) {
      CHECK(store.read({beginning_with(""), 0, {at->first}}) == at->second);
    }
  }
  check_events(store, now.compacted.next());
  check_events(store, {(now.compacted.value + now.revision.value) / 2 + 1});
}

// What is stored or sent of a store makes the same one.
StateMachine again(const StateMachine& store, History pages) {
  StateMachine loaded;
  for (const Cell& cell : store.read({beginning_with("")}).cells) {
    loaded.load(cell.key, cell.versioned);
  }
  CHECK(loaded.continue_history(*store.counting(), std::move(pages), {}));
  CHECK(loaded.digest() == store.digest());
  CHECK(*loaded.history() == *store.history());
  return loaded;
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
      if (life.store.counting() && life.random.below(3) == 0) {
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
      if (!life.store.counting()) {
        continue;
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

TEST_CASE("H5: a history that is sent is compacted meanwhile, and has no gap") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Life life(seed);
    for (int i = 0; i < 2000; ++i) {
      life.write();
    }
    const StateMachine::Unsaved unsaved = life.store.take_unsaved();
    const Listing keys = life.store.read({life.all});
    const Revision sent = life.store.counting()->revision;
    History::Reader reader = life.store.history()->read_from_here(sent);
    History pages;
    while (std::optional<History::Page> page = life.store.history()->read(reader)) {
      CHECK(pages.load(page->number, page->bytes));
      life.write();
      life.compact();
    }
    const Revision compacted = std::min(life.store.counting()->compacted, sent);
    StateMachine taken;
    for (const Cell& cell : keys.cells) {
      taken.load(cell.key, cell.versioned);
    }
    CHECK(taken.continue_history({sent, compacted}, std::move(pages), {}));
    check_past(taken, life.then);
  }
}

TEST_CASE("a history with a gap is told from a whole one") {
  Life life(1);
  for (int i = 0; i < 8000; ++i) {
    life.write();
  }
  const Counting now = *life.store.counting();
  History::Reader reader = life.store.history()->read_from_here(now.revision);
  std::vector<History::Page> pages;
  while (std::optional<History::Page> page = life.store.history()->read(reader)) {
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

TEST_CASE("an old version goes on with what was written before there was a history") {
  StateMachine store;
  store.apply({3}, encode_command(Put{{{"a", "1"}}}));
  CHECK(!store.counting().has_value());
  KeyTransaction it;
  it.comparisons.push_back(
      {.keys = only("a"), .field = KeyField::revision, .value = {}, .number = 3});
  it.then.push_back(KeyValue{"a", "2"});
  const StateMachine::Done done = store.apply({9}, encode_command(it));
  CHECK(done.decision->held);
  CHECK(done.revision == Revision{9});
  CHECK(created_of(*store.find("a")) == Revision{3});
  CHECK(number_of(*store.find("a")) == 2);
  CHECK(store.apply({17}, encode_command(Noop{})).revision == Revision{9});
  CHECK(store.apply({18}, encode_command(Put{{{"b", ""}, {"c", ""}}})).revision == Revision{10});
}

}  // namespace graftd::test
