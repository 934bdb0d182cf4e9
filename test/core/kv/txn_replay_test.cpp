#include "core/kv/command.hpp"
#include "core/kv/state_machine.hpp"
#include "core/random.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace graftd::test {
namespace {

// A transaction, and what came of it the first time.
struct First {
  KeyTransaction transaction;
  Decision decision;
  FirstDecision kept;
};

class RepeatingStore {
 public:
  First decide(const KeyTransaction& transaction) {
    const Revision before = state.revisions().revision;
    const StateMachine::Done done = state.apply({++index_}, encode_command(transaction));
    const bool changed = done.revision > before;
    return {transaction,
            *done.decision,
            {.revision = done.revision, .held = done.decision->held, .changed = changed}};
  }

  void put(const std::string& key, const std::string& value) {
    state.apply({++index_}, encode_command(Put{{{key, value}}}));
  }

  void forget_all() {
    state.apply({++index_}, encode_command(CompactHistory{state.revisions().revision}));
  }

  std::optional<Decision> again(const First& first) const {
    return state.decide_again(first.transaction, first.kept);
  }

  StateMachine state;

 private:
  std::uint64_t index_ = 0;
};

KeyTransaction doing(std::vector<Operation> operations) {
  return {.comparisons = {}, .then = std::move(operations), .otherwise = {}};
}

}  // namespace

TEST_CASE("K7: what a transaction read is read again as it was, before or behind its writes") {
  RepeatingStore store;
  store.put("a", "1");
  const First before = store.decide(doing({ReadKeys{only("a")}, KeyValue{"a", "2"}}));
  const First behind = store.decide(doing({KeyValue{"a", "3"}, ReadKeys{only("a")}}));
  const First between =
      store.decide(doing({KeyValue{"a", "4"}, ReadKeys{only("a")}, KeyValue{"a", "5"}}));
  const First erased = store.decide(doing({EraseKeys{beginning_with("a")}}));
  store.put("a", "6");
  CHECK(store.again(before) == before.decision);
  CHECK(store.again(behind) == behind.decision);
  CHECK(store.again(erased) == erased.decision);
  CHECK(store.again(between) == std::nullopt);
}

TEST_CASE("K7: what is compacted is not made up, and a put needs no past") {
  RepeatingStore store;
  const First put = store.decide(doing({KeyValue{"a", "1"}}));
  const First read = store.decide(doing({ReadKeys{only("a")}, KeyValue{"b", "1"}}));
  store.put("a", "2");
  store.forget_all();
  CHECK(store.again(put) == put.decision);
  CHECK(store.again(read) == std::nullopt);
}

TEST_CASE("K7: no transaction is told anything else than the first time") {
  Random random(11);
  RepeatingStore store;
  std::vector<First> all;
  const auto key = [&] { return std::string(1, static_cast<char>('a' + random.below(5))); };
  const auto draw = [&]() -> Operation {
    const KeyRange keys = random.below(2) == 0 ? only(key()) : KeyRange{key(), {}};
    switch (random.below(3)) {
      case 0:
        return KeyValue{key(), std::to_string(random.below(100))};
      case 1:
        return ReadKeys{keys, random.below(3)};
      default:
        return EraseKeys{keys, random.below(3)};
    }
  };
  for (int i = 0; i < 2000; ++i) {
    KeyTransaction it;
    it.comparisons.push_back({.keys = only(key()), .field = KeyField::version, .value = {}});
    for (std::uint64_t left = random.below(4); left > 0; --left) {
      it.then.push_back(draw());
      it.otherwise.push_back(draw());
    }
    all.push_back(store.decide(it));
  }
  const auto told = std::ranges::count_if(all, [&](const First& first) {
    const std::optional<Decision> again = store.again(first);
    CHECK((!again || *again == first.decision));
    return again.has_value();
  });
  CHECK(told > 1000);
}

}  // namespace graftd::test
