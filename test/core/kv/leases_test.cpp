#include "core/kv/command.hpp"
#include "core/kv/snapshot.hpp"
#include "core/kv/state_machine.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

using namespace graftd;

namespace {

using std::chrono::seconds;

struct LeasedStore {
  Decision apply(std::vector<Operation> operations) {
    KeyTransaction it;
    it.then = std::move(operations);
    return *keys.apply({++index}, encode_command(it)).decision;
  }

  // Of a lease that the store has chosen.
  LeaseId grant(Duration time = seconds(5)) {
    std::vector<Operation> one;
    one.emplace_back(GrantLease{{}, time});
    return std::get<LeaseGranted>(apply(std::move(one)).results.front()).id;
  }

  Decision put(const std::string& key, LeaseId lease) {
    std::vector<Operation> one;
    one.emplace_back(KeyValue{key, "x", lease});
    return apply(std::move(one));
  }

  Decision end(LeaseId lease) {
    std::vector<Operation> one;
    one.emplace_back(EndLease{lease});
    return apply(std::move(one));
  }

  StateMachine keys;
  std::uint64_t index = 0;
};

}  // namespace

TEST_CASE("L2: keys go with their lease, all in one revision, and those that were taken off stay") {
  LeasedStore store;
  const LeaseId lease = store.grant();
  store.put("a", lease);
  store.put("b", lease);
  store.put("c", lease);
  store.put("c", {});
  const Revision before = store.keys.revisions().revision;
  CHECK(store.end(lease).results == std::vector<OperationResult>{KeysErased{2}});
  CHECK(store.keys.revisions().revision == before.next());
  CHECK(store.keys.find("a") == nullptr);
  CHECK(store.keys.find("c") != nullptr);
  CHECK(store.keys.leases().all().empty());
}

TEST_CASE("a lease alone has no revision, and each has a name of its own") {
  LeasedStore store;
  const LeaseId first = store.grant();
  const Revision before = store.keys.revisions().revision;
  std::vector<Operation> chosen;
  chosen.emplace_back(GrantLease{{first.value + 2}, seconds(1)});
  store.apply(std::move(chosen));
  const LeaseId next = store.grant();  // the entry's own number is taken
  CHECK(next.value == first.value + 3);
  CHECK(store.keys.revisions().revision == before);
}

TEST_CASE("a transaction with a lease that is not there, or there already, does nothing at all") {
  LeasedStore store;
  const LeaseId lease = store.grant();
  std::vector<Operation> both;
  both.emplace_back(KeyValue{"a", "x"});
  both.emplace_back(KeyValue{"b", "x", {777}});
  CHECK(store.apply(std::move(both)).flaw == Flaw::lease_missing);
  CHECK(store.keys.size() == 0);
  std::vector<Operation> again;
  again.emplace_back(KeyValue{"a", "x"});
  again.emplace_back(GrantLease{lease, seconds(1)});
  CHECK(store.apply(std::move(again)).flaw == Flaw::lease_taken);
  CHECK(store.end({777}).flaw == Flaw::lease_missing);
  CHECK(store.keys.size() == 0);
}

TEST_CASE("no list of operations on leases stops a server, whoever has written it") {
  LeasedStore store;
  store.grant();
  const auto apply = [&](auto... operations) {
    std::vector<Operation> all;
    (all.emplace_back(operations), ...);
    return store.apply(std::move(all)).flaw;
  };
  const GrantLease any{{}, seconds(1)};
  CHECK(apply(any, EndLease{}) != Flaw::none);
  CHECK(apply(any, EndLease{lease_granted_here}) != Flaw::none);
  CHECK(apply(any, GrantLease{{store.index + 1}, seconds(1)}) != Flaw::none);
  CHECK(apply(GrantLease{lease_granted_here, seconds(1)}) != Flaw::none);
  CHECK(apply(KeyValue{"a", "x", lease_granted_here}) != Flaw::none);
  CHECK(apply(any, KeyValue{"a", "x", lease_granted_here}) == Flaw::none);
  CHECK(!decode_command(encode_command(KeyTransaction{{}, {GrantLease{}}, {}})));
}

TEST_CASE("leases and what is tied to them come back from their records") {
  LeasedStore store;
  const LeaseId kept = store.grant(seconds(7));
  const LeaseId ended = store.grant();
  store.put("a", kept);
  store.put("b", ended);
  Sessions sessions;
  RecordChanges disk = take_record_changes(store.keys, sessions);
  store.end(ended);
  for (auto& [name, bytes] : take_record_changes(store.keys, sessions)) {
    disk.insert_or_assign(name, std::move(bytes));
  }
  StateMachine loaded;
  History pages;
  Leases leases;
  for (const auto& [name, bytes] : disk) {
    CHECK((!bytes || load_record({sessions, pages, leases}, name, *bytes)));
  }
  for (const Cell& cell : store.keys.read({beginning_with("")}).cells) {
    loaded.load(cell.key, cell.versioned);
  }
  CHECK(loaded.continue_history(store.keys.revisions(), std::move(pages), std::move(leases)));
  CHECK(loaded.leases() == store.keys.leases());
  CHECK(loaded.leases().find(kept)->keys.contains("a"));
  CHECK(loaded.digest() == store.keys.digest());
}

TEST_CASE("a key that is tied to a lease that is not there is no sound state") {
  StateMachine loaded;
  loaded.load("a", {"x", {3}, {{3}, 1, {9}}});
  CHECK(!loaded.continue_history({{3}, {3}}, History(), {}));
}
