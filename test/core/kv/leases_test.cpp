#include "core/kv/command.hpp"
#include "core/kv/snapshot.hpp"
#include "core/kv/state_machine.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

// Tests leases in the state machine: granting, revoking, attaching keys and persistence.

using namespace graftd::kv;
using namespace graftd;

namespace {

using std::chrono::seconds;

// A state machine with helpers that apply lease operations as transactions.
struct LeasedStore {
  TxnResult apply(std::vector<Operation> operations) {
    Txn txn;
    txn.then_ops = std::move(operations);
    return *state.apply({++index}, encode_command(txn)).txn_result;
  }

  // Grants a lease and returns the ID that the store chose for it.
  LeaseId grant(Duration ttl = seconds(5)) {
    std::vector<Operation> operations;
    operations.emplace_back(GrantLeaseOp{{}, ttl});
    return std::get<GrantLeaseResult>(apply(std::move(operations)).results.front()).id;
  }

  TxnResult put(const std::string& key, LeaseId lease) {
    std::vector<Operation> operations;
    operations.emplace_back(PutOp{key, "x", lease});
    return apply(std::move(operations));
  }

  TxnResult revoke(LeaseId lease) {
    std::vector<Operation> operations;
    operations.emplace_back(RevokeLeaseOp{lease});
    return apply(std::move(operations));
  }

  StateMachine state;
  std::uint64_t index = 0;
};

}  // namespace

TEST_CASE("L2: revoking a lease deletes its keys in one revision and keeps detached keys") {
  LeasedStore store;
  const LeaseId lease = store.grant();
  store.put("a", lease);
  store.put("b", lease);
  store.put("c", lease);
  store.put("c", {});
  const Revision before = store.state.revisions().current;
  CHECK(store.revoke(lease).results == std::vector<OperationResult>{DeleteResult{2}});
  CHECK(store.state.revisions().current == before.next());
  CHECK(store.state.find("a") == nullptr);
  CHECK(store.state.find("c") != nullptr);
  CHECK(store.state.leases().all().empty());
}

TEST_CASE("granting a lease does not change the revision, and generated IDs are unique") {
  LeasedStore store;
  const LeaseId first = store.grant();
  const Revision before = store.state.revisions().current;
  std::vector<Operation> with_explicit_id;
  with_explicit_id.emplace_back(GrantLeaseOp{{first.value + 2}, seconds(1)});
  store.apply(std::move(with_explicit_id));
  const LeaseId next = store.grant();  // The ID equal to this entry's index is already in use.
  CHECK(next.value == first.value + 3);
  CHECK(store.state.revisions().current == before);
}

TEST_CASE("a transaction that uses a missing lease or grants an existing one has no effect") {
  LeasedStore store;
  const LeaseId lease = store.grant();
  std::vector<Operation> operations;
  operations.emplace_back(PutOp{"a", "x"});
  operations.emplace_back(PutOp{"b", "x", {777}});
  CHECK(store.apply(std::move(operations)).error == TxnError::lease_not_found);
  CHECK(store.state.size() == 0);
  std::vector<Operation> duplicate_grant;
  duplicate_grant.emplace_back(PutOp{"a", "x"});
  duplicate_grant.emplace_back(GrantLeaseOp{lease, seconds(1)});
  CHECK(store.apply(std::move(duplicate_grant)).error == TxnError::lease_exists);
  CHECK(store.revoke({777}).error == TxnError::lease_not_found);
  CHECK(store.state.size() == 0);
}

TEST_CASE("invalid combinations of lease operations are rejected without crashing the server") {
  LeasedStore store;
  store.grant();
  const auto apply = [&](auto... operations) {
    std::vector<Operation> list;
    (list.emplace_back(operations), ...);
    return store.apply(std::move(list)).error;
  };
  const GrantLeaseOp grant{{}, seconds(1)};
  CHECK(apply(grant, RevokeLeaseOp{}) != TxnError::none);
  CHECK(apply(grant, RevokeLeaseOp{lease_granted_in_txn}) != TxnError::none);
  CHECK(apply(grant, GrantLeaseOp{{store.index + 1}, seconds(1)}) != TxnError::none);
  CHECK(apply(PutOp{"a", "x", lease_granted_in_txn}) != TxnError::none);
  CHECK(apply(grant, PutOp{"a", "x", lease_granted_in_txn}) == TxnError::none);
  CHECK(apply(GrantLeaseOp{lease_granted_in_txn, seconds(1)}) == TxnError::none);
  CHECK(!decode_command(encode_command(Txn{{}, {GrantLeaseOp{}}, {}})));
}

TEST_CASE("leases and their attached keys are restored from saved records") {
  LeasedStore store;
  const LeaseId kept = store.grant(seconds(7));
  const LeaseId revoked = store.grant();
  store.put("a", kept);
  store.put("b", revoked);
  Sessions sessions;
  StateRecordChanges disk = drain_record_changes(store.state, sessions);
  store.revoke(revoked);
  for (auto& [name, bytes] : drain_record_changes(store.state, sessions)) {
    disk.insert_or_assign(name, std::move(bytes));
  }
  StateMachine loaded;
  Leases leases;
  for (const auto& [name, bytes] : disk) {
    CHECK((!bytes || load_record({sessions, leases, loaded}, name, *bytes)));
  }
  for (const KeyVersion& version : store.state.drain_unsaved()) {
    CHECK(loaded.load_change(version));
  }
  CHECK(loaded.finish_loading(store.state.revisions(), std::move(leases)));
  CHECK(loaded.leases() == store.state.leases());
  CHECK(loaded.leases().find(kept)->keys.contains("a"));
  CHECK(loaded.digest() == store.state.digest());
}

TEST_CASE("loading fails if a key is attached to a missing lease") {
  StateMachine loaded;
  loaded.load("a", {"x", {3}, {{3}, 1, {9}}});
  CHECK(!loaded.finish_loading({{3}, {3}}, {}));
}

TEST_CASE("the keys of a lease may lie in overlapping ranges") {
  const std::vector<KeyRange> ranges = {{"a", "c"}, {"a", "f"}, {"b", "d"}, {"e", "h"}, {"x", {}}};
  Lease lease;
  for (const char* key : {"a", "c", "d", "g", "z"}) {
    lease.keys.emplace(key);
    CHECK(has_only_keys_in(lease, ranges));
  }
  lease.keys.emplace("h");
  CHECK_FALSE(has_only_keys_in(lease, ranges));
}

TEST_CASE("checking the keys of a lease does not cost keys times ranges" *
          doctest::test_suite("timing") * doctest::timeout(2)) {
  Lease lease;
  std::vector<KeyRange> ranges;
  for (int number = 100'000; number < 160'000; ++number) {
    lease.keys.emplace(std::to_string(number));
    ranges.push_back(single_key_range(std::to_string(number)));
  }
  CHECK(has_only_keys_in(lease, ranges));
}
