#include "core/kv/read_view.hpp"

#include "core/kv/command.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

// Tests that a read in slices sees one revision, and that each slice is bounded.

namespace graftd::kv {

namespace {

struct SlicedStore {
  void apply(const Command& command) {
    index = index.next();
    state.apply(index, encode_command(command));
  }

  void put_many(const std::string& prefix, int count) {
    Put put;
    for (int key = 0; key < count; ++key) {
      put.pairs.push_back({prefix + std::to_string(10'000 + key), "v"});
    }
    apply(put);
  }

  std::string random_key() { return "k" + std::to_string(10 + random() % 30); }

  void write_randomly() {
    if (random() % 4 == 0) {
      apply(Txn{.then_ops = {DeleteRangeOp{{random_key(), random_key()}, 1 + random() % 4}}});
    } else {
      apply(Put{{{random_key(), std::to_string(random() % 3)}}});
    }
  }

  std::vector<KeyValue> current_keys(const KeyRange& range) const {
    std::vector<KeyValue> kvs;
    for (auto cursor = state.keys().first(); cursor.item() != nullptr; cursor.advance()) {
      if (range.contains(cursor.item()->key)) {
        kvs.push_back({std::string(cursor.item()->key), cursor.item()->versioned});
      }
    }
    return kvs;
  }

  // Runs `read` to its end in slices of `units`, calls `between` after each, and counts them.
  template <class Read, class Callback>
  int run(Read& read, std::uint64_t units, const Callback& between) {
    ResultBudget budget;
    for (int slices = 1;; ++slices) {
      WorkBudget work(units);
      if (read.advance(state, work, budget)) {
        return slices;
      }
      between();
    }
  }

  Revision current() const { return state.revisions().current; }

  StateMachine state;
  Index index;
  std::mt19937_64 random{49};
};

}  // namespace

TEST_CASE_FIXTURE(SlicedStore, "a range read in slices is unaffected by writes and compactions") {
  for (int round = 0; round < 300; ++round) {
    write_randomly();
    const KeyRange range{random_key(), round % 3 == 0 ? std::optional(random_key()) : std::nullopt};
    const std::uint64_t limit = random() % 2 == 0 ? 0 : random() % 8;
    RangeResult expected{.kvs = current_keys(range)};
    expected.count = expected.kvs.size();
    expected.more = limit != 0 && expected.count > limit;
    expected.kvs.resize(expected.more ? limit : expected.count);
    const Revision revision = current();
    for (std::uint64_t writes = random() % 20; writes > 0; --writes) {
      write_randomly();
    }
    RangeRead read(range, {limit, {revision}, RangeMode::keys_and_count});
    run(read, 1 + random() % 40, [&] {
      random() % 10 == 0 ? apply(CompactHistory{}) : write_randomly();
      state.history().discard_compacted(revision);
    });
    REQUIRE(read.result() == expected);
  }
}

TEST_CASE_FIXTURE(SlicedStore, "a hash in slices matches the state hash of its revision") {
  const KeyRange all = prefix_range("");
  put_many("a", 100);
  for (int round = 0; round < 30; ++round) {
    const Digest expected{state.digest().value - state.leases().digest().value -
                          StateMachine::digest_of(state.revisions()).value};
    RangeRead read(all, {.point = {current()}, .mode = RangeMode::hash});
    CHECK(run(read, 30, [&] { write_randomly(); }) >= 10);
    REQUIRE(read.digest().value().value == expected.value);
  }
}

TEST_CASE_FIXTURE(SlicedStore, "a count at a past revision costs only the changes since then") {
  put_many("k", 5000);
  const Revision revision = current();
  put_many("kk", 10);
  apply(Txn{.then_ops = {DeleteRangeOp{prefix_range("k1"), 25}}});
  const KeyRange all = prefix_range("k");
  RangeRead read(all, {.point = {revision}, .mode = RangeMode::count});
  CHECK(run(read, 100, [] {}) == 1);
  CHECK(read.result().count == 5000);
}

TEST_CASE_FIXTURE(SlicedStore, "tombstones count toward a slice, but newer versions do not") {
  put_many("deleted/", 1000);
  apply(Txn{.then_ops = {DeleteRangeOp{prefix_range("deleted/")}}});
  apply(Put{{{"hot", "first"}}});
  const Revision revision = current();
  for (int write = 0; write < 1000; ++write) {
    apply(Put{{{"hot", "later"}}});
  }
  const KeyRange deleted = prefix_range("deleted/");
  RangeRead over_tombstones(deleted, {.point = {revision}});
  CHECK(run(over_tombstones, 100, [] {}) >= 10);
  CHECK(over_tombstones.result().kvs.empty());
  const KeyRange hot = single_key_range("hot");
  RangeRead through_history(hot, {.point = {revision}});
  CHECK(run(through_history, 100, [] {}) <= 1);
  CHECK(through_history.result().kvs.at(0).versioned.value == "first");
}

TEST_CASE_FIXTURE(SlicedStore, "a read within a revision sees only the earlier operations") {
  put_many("k", 3);
  apply(
      Txn{.then_ops = {PutOp{"k0", "new"}, DeleteRangeOp{prefix_range("k1")}, PutOp{"k2", "new"}}});
  const Revision revision = current();
  apply(Delete{"k0"});
  const KeyRange all = prefix_range("k");
  const std::vector<std::uint64_t> counts = {3, 4, 1, 2};
  for (std::uint32_t operations = 0; operations < counts.size(); ++operations) {
    RangeRead keys(all, {.point = {revision, operations}});
    RangeRead count(all, {.point = {revision, operations}, .mode = RangeMode::count});
    run(keys, 1, [] {});
    run(count, 1, [] {});
    CHECK(keys.result().kvs.size() == counts[operations]);
    CHECK(count.result().count == counts[operations]);
  }
}

TEST_CASE_FIXTURE(SlicedStore, "a read-only transaction in slices sees one revision") {
  for (int round = 0; round < 200; ++round) {
    write_randomly();
    const auto random_txn = [&] {
      return Txn{.comparisons = {{.range = {random_key(), random_key()},
                                  .relation = Relation::not_equal,
                                  .value = "0"}},
                 .then_ops = {RangeOp{{random_key(), {}}, 3, {}, RangeMode::keys_and_count}},
                 .else_ops = {RangeOp{{random_key(), {}}, 0, {}, RangeMode::count}}};
    };
    Txn txn = random_txn();
    txn.then_ops.emplace_back(NestedTxn{{random_txn()}});
    txn.else_ops.insert(txn.else_ops.begin(), NestedTxn{{random_txn()}});
    REQUIRE(is_read_only(txn));
    index = index.next();
    const TxnResult expected = state.apply(index, encode_command(txn)).txn_result.value();
    TxnRead read(txn, state.revisions());
    run(read, 1 + random() % 20, [&] { write_randomly(); });
    REQUIRE(read.result() == expected);
  }
}

}  // namespace graftd::kv
