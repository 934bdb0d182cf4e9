#pragma once

#include "core/kv/read_view.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/transaction.hpp"
#include "core/kv/work_budget.hpp"

#include <cstddef>
#include <optional>
#include <vector>

namespace graftd::kv {

// Executes the deferred reads of an applied transaction from the MVCC history, in slices, while
// later entries are applied. The results share their values with the store. Only the member that
// responds to the client does this work.
class DeferredReads {
 public:
  // `result` has an empty RangeResult for each of `reads`. All reads share `budget`; see
  // RangeRead::advance().
  DeferredReads(TxnResult result, std::vector<DeferredRead> reads, ResultBudget budget);

  // Returns false if `reads` refers to anything but range results of `result`. The constructor
  // requires true.
  static bool is_valid(const TxnResult& result, const std::vector<DeferredRead>& reads);

  // Returns true if the history of `store` still has all that the remaining reads need.
  bool is_available(const StateMachine& store) const;

  // Continues until all reads are done or `budget` is spent, and returns the complete result in the
  // first case. Requires: `store` has applied the transaction, and is_available(store).
  std::optional<TxnResult> run(const StateMachine& store, WorkBudget& budget);

 private:
  TxnResult result_;
  std::vector<DeferredRead> reads_;
  std::size_t next_read_ = 0;
  std::optional<RangeRead> range_;  // Set while a read is interrupted; refers to reads_.
  ResultBudget result_budget_;
};

}  // namespace graftd::kv
