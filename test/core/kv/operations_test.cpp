#include "core/kv/command.hpp"
#include "core/kv/state_machine.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

// Tests the operations of transactions: nesting, updates, range reads and limits.

using namespace graftd::kv;

namespace graftd::test {

namespace {

// A state machine with helpers that apply transactions at consecutive log indexes.
class TxnStore {
 public:
  TxnResult execute(const Txn& txn) {
    return *state.apply({++index_}, encode_command(txn)).txn_result;
  }

  TxnResult execute(std::vector<Operation> operations) {
    return execute(Txn{.comparisons = {}, .then_ops = std::move(operations), .else_ops = {}});
  }

  void compact(Revision revision) {
    state.apply({++index_}, encode_command(CompactHistory{revision}));
  }

  Revision current_revision() const { return state.revisions().current; }

  std::string value_of(const std::string& key) const {
    const VersionedValue* found = state.find(key);
    return found != nullptr ? found->value.bytes().str() : "(none)";
  }

  StateMachine state;

 private:
  std::uint64_t index_ = 0;
};

Comparison value_equals(const std::string& key, const std::string& value) {
  return {.range = single_key_range(key), .value = value};
}

}  // namespace

TEST_CASE("H2: the comparisons of a nested transaction are evaluated before any write") {
  TxnStore store;
  store.execute({PutOp{"a", "1"}});
  const Txn inner{.comparisons = {value_equals("a", "1")},
                  .then_ops = {PutOp{"saw", "old"}, RangeOp{single_key_range("a")}},
                  .else_ops = {PutOp{"saw", "new"}}};
  const TxnResult result = store.execute({PutOp{"a", "2"}, NestedTxn{{inner}}});
  CHECK(store.value_of("saw") == "old");
  const TxnResult& nested_result = std::get<NestedTxnResult>(result.results.at(1)).result.at(0);
  CHECK(nested_result.succeeded);
  CHECK(std::get<RangeResult>(nested_result.results.at(1)).kvs.at(0).versioned.value == "2");
}

TEST_CASE("the reads of a transaction share one size limit, which does not affect its writes") {
  TxnStore store;
  store.execute({PutOp{"a", std::string(StateMachine::range_bytes_max / 2, 'v')}});
  const RangeOp read{.range = single_key_range("a"), .mode = RangeMode::keys_and_count};
  const Txn inner{.comparisons = {}, .then_ops = {read}, .else_ops = {}};
  const TxnResult result = store.execute(
      {read, NestedTxn{{inner}}, read, RangeOp{single_key_range("b")}, PutOp{"c", "1"}});
  CHECK(std::get<RangeResult>(result.results.at(0)).kvs.size() == 1);
  const TxnResult& nested_result = std::get<NestedTxnResult>(result.results.at(1)).result.at(0);
  CHECK(std::get<RangeResult>(nested_result.results.at(0)).kvs.size() == 1);
  CHECK(
      std::get<RangeResult>(result.results.at(2)) ==
      RangeResult{
          .kvs = {}, .more = true, .count = 1, .rest_at = ReadPoint{store.current_revision(), 2}});
  CHECK(std::get<RangeResult>(result.results.at(3)) ==
        RangeResult{});  // The range is empty, so `more` is false.
  CHECK(store.value_of("c") == "1");
}

TEST_CASE("an update keeps the omitted value or lease, and requires the key to exist") {
  TxnStore store;
  store.execute({GrantLeaseOp{{7}, std::chrono::seconds(60)}, PutOp{"a", "1", {7}}});
  store.execute({UpdateOp{.key = "a", .value = "2", .lease = {}}});
  CHECK(store.state.find("a")->metadata.lease == LeaseId{7});
  store.execute({UpdateOp{.key = "a", .value = {}, .lease = LeaseId{}}});
  CHECK(store.value_of("a") == "2");
  CHECK(store.state.find("a")->metadata ==
        KeyMetadata{.create_revision = {2}, .version = 3, .lease = {}});
  const TxnResult rejected =
      store.execute({PutOp{"b", "1"}, UpdateOp{.key = "none", .value = "x", .lease = {}}});
  CHECK(rejected.error == TxnError::key_not_found);
  CHECK(store.value_of("b") == "(none)");
}

// Regression test: this read crashed the server, because the transaction's earlier writes were not
// yet in their final place in the history.
TEST_CASE("a transaction can read a past revision of several keys that it has just written") {
  TxnStore store;
  store.execute({PutOp{"a", "1"}, PutOp{"b", "1"}, PutOp{"c", "1"}});
  const Revision old_revision = store.current_revision();
  const TxnResult result =
      store.execute({PutOp{"c", "2"},
                     PutOp{"a", "2"},
                     PutOp{"b", "2"},
                     RangeOp{.range = prefix_range(""), .revision = old_revision}});
  for (const KeyValue& kv : std::get<RangeResult>(result.results.at(3)).kvs) {
    CHECK(kv.versioned.value == "1");
  }
  CHECK(store
            .execute({RangeOp{.range = single_key_range("a"),
                              .revision = store.current_revision().next()}})
            .error == TxnError::future_revision);
  store.compact(store.current_revision());
  CHECK(store
            .execute({RangeOp{.range = single_key_range("a"), .revision = old_revision},
                      PutOp{"a", "3"}})
            .error == TxnError::compacted);
  CHECK(store.value_of("a") == "2");
}

TEST_CASE("a range read counts all keys at the current or a past revision, despite a limit") {
  TxnStore store;
  for (int key = 0; key < 1000; ++key) {
    store.execute({PutOp{"k" + std::to_string(1000 + key), "x"}});
  }
  const Revision before_delete = store.current_revision();
  store.execute({DeleteRangeOp{prefix_range("k11")}});
  const auto read = [&](RangeOp op) { return store.state.range(op); };
  CHECK(read({.range = prefix_range("k"), .mode = RangeMode::count}) == RangeResult{.count = 900});
  CHECK(read({.range = prefix_range("k"), .revision = before_delete, .mode = RangeMode::count})
            .count == 1000);
  const RangeResult limited =
      read({.range = prefix_range("k1"), .limit = 3, .mode = RangeMode::keys_and_count});
  CHECK(limited.kvs.size() == 3);
  CHECK(limited.more);
  CHECK(limited.count == 900);
  CHECK(read({.range = {"k2", "k1"}, .mode = RangeMode::count}).count == 0);
}

TEST_CASE("compaction takes effect immediately and frees the history in batches") {
  TxnStore store;
  constexpr std::size_t writes = 3 * History::discard_batch_max;
  for (std::size_t write = 0; write < writes; ++write) {
    store.execute({PutOp{"a", std::to_string(write)}});
  }
  store.compact(store.current_revision());
  History& history = store.state.history();
  CHECK(history.compacted() == store.current_revision());
  CHECK_FALSE(history.discard_compacted());
  CHECK(history.size() == writes - History::discard_batch_max);
  CHECK(store.state.range({single_key_range("a"), 0, store.current_revision()}).kvs.size() == 1);
  CHECK_FALSE(history.discard_compacted());
  while (!history.discard_compacted()) {
  }
  CHECK(history.size() == 1);  // A watch may start at the compacted revision.
  store.execute({PutOp{"a", "again"}});
  CHECK(store.state.range({single_key_range("a"), 0, store.current_revision().prev()})
            .kvs.at(0)
            .versioned.value == std::to_string(writes - 1));
}

TEST_CASE("nested transactions are decoded only up to the maximum depth") {
  Txn txn{.comparisons = {value_equals("a", "1")},
          .then_ops = {UpdateOp{.key = "a", .value = "2", .lease = LeaseId{7}}},
          .else_ops = {RangeOp{single_key_range("a"), 2, {3}, RangeMode::count}}};
  for (int depth = 1; depth <= txn_depth_max; ++depth) {
    txn = {.comparisons = {}, .then_ops = {NestedTxn{{txn}}}, .else_ops = {}};
  }
  CHECK(decode_command(encode_command(txn)) == Command(txn));
  txn = {.comparisons = {}, .then_ops = {NestedTxn{{txn}}}, .else_ops = {}};
  CHECK_FALSE(decode_command(encode_command(txn)).has_value());
}

}  // namespace graftd::test
