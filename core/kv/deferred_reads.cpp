#include "core/kv/deferred_reads.hpp"

#include <algorithm>
#include <utility>

namespace graftd::kv {

namespace {

// Appends the results of the operations in `txn_result` to `out`, with nesting flattened.
template <class Result, class Pointer>
void flatten_results(Result& txn_result, std::vector<Pointer>& out) {
  for (auto& result : txn_result.results) {
    if (auto* nested = std::get_if<NestedTxnResult>(&result)) {
      flatten_results(nested->result.front(), out);
    } else {
      out.push_back(&result);
    }
  }
}

}  // namespace

DeferredReads::DeferredReads(TxnResult result,
                             std::vector<DeferredRead> reads,
                             std::uint64_t bytes_max)
    : result_(std::move(result)), reads_(std::move(reads)), bytes_left_(bytes_max) {}

bool DeferredReads::is_valid(const TxnResult& result, const std::vector<DeferredRead>& reads) {
  std::vector<const OperationResult*> results;
  flatten_results(result, results);
  return std::ranges::all_of(reads, [&](const DeferredRead& read) {
    return read.position < results.size() && read.op.revision != Revision{} &&
           std::holds_alternative<RangeResult>(*results[read.position]);
  });
}

bool DeferredReads::is_available(const StateMachine& store) const {
  return std::all_of(
      reads_.begin() + static_cast<std::ptrdiff_t>(next_read_),
      reads_.end(),
      [&](const DeferredRead& read) { return read.op.revision >= store.history().retained(); });
}

std::optional<TxnResult> DeferredReads::run(const StateMachine& store, WorkBudget& budget) {
  std::vector<OperationResult*> results;
  flatten_results(result_, results);
  for (; next_read_ < reads_.size(); ++next_read_) {
    const DeferredRead& read = reads_[next_read_];
    if (budget.is_spent() ||
        !scan(store, read, std::get<RangeResult>(*results[read.position]), budget)) {
      return std::nullopt;
    }
  }
  return std::move(result_);
}

// A key that existed at any retained revision either exists now or has a tombstone, so this merges
// those two lists.
bool DeferredReads::scan(const StateMachine& store,
                         const DeferredRead& read,
                         RangeResult& result,
                         WorkBudget& budget) {
  const History& history = store.history();
  const RangeOp& op = read.op;
  const std::string from = std::exchange(next_key_, std::nullopt).value_or(op.range.from);
  auto cursor = store.keys_.lower_bound(from);
  auto tombstone = history.tombstones().lower_bound(from);
  for (;;) {
    const KeyMap::Item* item = cursor.item();
    const bool has_item = item != nullptr && op.range.contains(item->key);
    const bool is_deleted = tombstone != history.tombstones().end() &&
                            op.range.contains(tombstone->first) &&
                            (!has_item || tombstone->first < item->key);
    if (!has_item && !is_deleted) {
      budget.charge_lookup();
      return true;
    }
    const std::string_view key =
        is_deleted ? std::string_view(tombstone->first) : std::string_view(item->key);
    if (budget.is_spent()) {
      next_key_ = key;
      return false;
    }
    budget.charge_lookup();
    const VersionedValue* current = is_deleted ? nullptr : &item->versioned;
    const VersionedValue* value =
        read.is_within_revision ? history.find_before(key, current, op.revision, read.position)
                                : history.find(key, current, op.revision);
    if (value != nullptr && !collect(op, key, *value, result)) {
      return true;
    }
    if (is_deleted) {
      ++tombstone;
    } else {
      cursor.advance();
    }
  }
}

bool DeferredReads::collect(const RangeOp& op,
                            std::string_view key,
                            const VersionedValue& value,
                            RangeResult& result) {
  if (op.mode != RangeMode::count) {
    result.more = (op.limit != 0 && result.kvs.size() >= op.limit) || bytes_left_ == 0;
    if (!result.more) {
      bytes_left_ -= std::min<std::uint64_t>(bytes_left_, approximate_bytes(key, value));
      result.kvs.push_back({std::string(key), value});
    }
  }
  if (op.mode == RangeMode::keys) {
    return !result.more;
  }
  ++result.count;
  return true;
}

}  // namespace graftd::kv
