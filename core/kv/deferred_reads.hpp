#pragma once

#include "core/kv/state_machine.hpp"
#include "core/kv/transaction.hpp"
#include "core/kv/work_budget.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::kv {

// Executes the deferred reads of an applied transaction from the MVCC history, in slices, while
// later entries are applied. The results share their values with the store. Only the member that
// responds to the client does this work.
class DeferredReads {
 public:
  // `result` has an empty RangeResult for each of `reads`. Once the reads have returned `bytes_max`
  // in total, they are truncated and have `more` set.
  DeferredReads(TxnResult result, std::vector<DeferredRead> reads, std::uint64_t bytes_max);

  // Returns false if `reads` refers to anything but range results of `result`. The constructor
  // requires true.
  static bool is_valid(const TxnResult& result, const std::vector<DeferredRead>& reads);

  // Returns true if the history of `store` still has all that the remaining reads need.
  bool is_available(const StateMachine& store) const;

  // Continues until all reads are done or `budget` is spent, and returns the complete result in the
  // first case. Requires: `store` has applied the transaction, and is_available(store).
  std::optional<TxnResult> run(const StateMachine& store, WorkBudget& budget);

 private:
  // Returns true once `read` is done.
  bool scan(const StateMachine& store,
            const DeferredRead& read,
            RangeResult& result,
            WorkBudget& budget);
  // Adds a key to `result`. Returns false if the read needs no further keys.
  bool collect(const RangeOp& op,
               std::string_view key,
               const VersionedValue& value,
               RangeResult& result);

  TxnResult result_;
  std::vector<DeferredRead> reads_;
  std::size_t next_read_ = 0;
  std::optional<std::string> next_key_;  // Set while a read is interrupted.
  std::uint64_t bytes_left_;
};

}  // namespace graftd::kv
