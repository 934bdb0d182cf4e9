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

DeferredReads::DeferredReads(TxnResult result, std::vector<DeferredRead> reads, ResultBudget budget)
    : result_(std::move(result)), reads_(std::move(reads)), result_budget_(budget) {}

bool DeferredReads::is_valid(const TxnResult& result, const std::vector<DeferredRead>& reads) {
  std::vector<const OperationResult*> results;
  flatten_results(result, results);
  return std::ranges::all_of(reads, [&](const DeferredRead& read) {
    return read.position < results.size() && read.op.revision != Revision{} &&
           std::holds_alternative<RangeResult>(*results[read.position]);
  });
}

bool DeferredReads::is_available(const StateMachine& store) const {
  return std::all_of(reads_.begin() + static_cast<std::ptrdiff_t>(next_read_),
                     reads_.end(),
                     [&](const DeferredRead& read) {
                       // The values that the oldest retained revision replaced may be freed.
                       return read.is_within_revision
                                  ? read.op.revision > store.history().retained()
                                  : read.op.revision >= store.history().retained();
                     });
}

std::optional<TxnResult> DeferredReads::run(const StateMachine& store, WorkBudget& budget) {
  std::vector<OperationResult*> results;
  flatten_results(result_, results);
  for (; next_read_ < reads_.size(); ++next_read_) {
    const DeferredRead& read = reads_[next_read_];
    if (!range_) {
      const ReadPoint point{read.op.revision,
                            read.is_within_revision ? read.position : ReadPoint::all_operations};
      range_.emplace(read.op.range, RangeRead::Options{read.op.limit, point, read.op.mode});
    }
    if (budget.is_spent() || !range_->advance(store, budget, result_budget_)) {
      return std::nullopt;
    }
    budget.charge_lookup();
    *results[read.position] = std::move(range_->result());
    range_.reset();
  }
  return std::move(result_);
}

}  // namespace graftd::kv
