#pragma once

#include "core/kv/command.hpp"
#include "core/kv/read_view.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/work_budget.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::kv {

// Applies one committed transaction to a store, in slices of bounded work. The resulting state does
// not depend on the size of the slices.
//
// The phases are: evaluate the comparisons, including nested ones; validate the selected
// operations; write. Writing cannot fail, so a transaction is atomic without rollback.
//
// The write phase visits the affected keys in key order and applies to each key the operations that
// cover it, in their order. The outcome is the same as that of running the operations one after the
// other, but the changes enter the history already sorted. Between two slices the history can
// therefore undo them for a reader, and the store stays at its previous revision until the last
// slice (see StateMachine::is_revision_open()).
//
// Reads do not affect the state. Small reads of single keys are served during the write phase, and
// all others are returned as DeferredReads (deferred_reads.hpp).
class TxnExecution {
 public:
  // A transaction fails before it writes if it exceeds one of these limits, which must be the same
  // on all members. Deletes need none, since each key that they remove took a put to create.
  //
  // Visits of keys, in the units of WorkBudget, in addition to `passes_max` passes over the store.
  static constexpr std::uint64_t visits_max = 10'000'000;
  static constexpr std::uint64_t passes_max = 4;
  // The values that are stored again although the request does not contain them (ignore_value).
  static constexpr std::uint64_t copied_bytes_max = 256 << 20;
  // The large values that comparisons read, which may all have to come from the disk.
  static constexpr std::uint64_t compared_bytes_max = 64 << 20;

  // Prepares the transaction in `command`, from the log entry at `index`. With `wants_reads` false,
  // the results of its reads stay empty. Requires: find_txn(command) is not null.
  TxnExecution(Index index, Command command, AuthGuard guard, bool wants_reads);
  TxnExecution(const TxnExecution&) = delete;
  TxnExecution& operator=(const TxnExecution&) = delete;

  // Continues until the transaction is complete or `budget` is spent. Returns the result in the
  // first case, after which it must not be called again. Requires: every call gets the same store,
  // to which nothing else is applied in between, and an awaited load of `budget` is complete.
  std::optional<StateMachine::ApplyResult> run(StateMachine& store, WorkBudget& budget);

 private:
  // A transaction whose comparisons or nested transactions are being evaluated.
  struct Frame {
    const Txn* txn = nullptr;
    TxnResult* result = nullptr;
    std::size_t next_comparison = 0;
  };

  // A selected operation as the write phase sees it.
  struct Step {
    std::string_view first_key;
    std::uint32_t position = 0;  // The index in operations_.
    const Operation* operation = nullptr;
    OperationResult* result = nullptr;
  };

  // Functions that take a budget and return a bool return true once their work is complete.
  bool select_operations(const StateMachine& store, WorkBudget& budget);
  // Returns nullopt if the budget was spent first.
  std::optional<bool> evaluate(const StateMachine& store,
                               const Comparison& comparison,
                               WorkBudget& budget);
  bool has_work_limits() const;
  bool has_too_many_visits(const StateMachine& store) const;
  // Adds the visits that the write phase will make beyond one for each key.
  void count_repeated_visits(const StateMachine& store);
  TxnError validate(const StateMachine& store);
  // Grants the transaction's lease, defers its large reads, and sorts the other steps by key.
  void prepare_writes(StateMachine& store);
  bool write(StateMachine& store, WorkBudget& budget);
  bool revoke_lease(StateMachine& store, LeaseId id, WorkBudget& budget);
  // Advances key_ to the next key that an operation may cover, and activates the steps that start
  // there. Returns false if there is none.
  bool advance_key(const KeyMap& keys);
  // Applies `step` to key_. Returns true if the step may cover later keys too.
  bool apply_to_key(StateMachine& store, const Step& step, WorkBudget& budget);
  void put_key(
      StateMachine& store, const Step& step, Value value, LeaseId lease, WorkBudget& budget);
  void delete_key(StateMachine& store, const Step& step, WorkBudget& budget);
  void read_key(const StateMachine& store, const Step& step);
  StateMachine::ApplyResult finish(StateMachine& store);

  const Index index_;
  const Command command_;
  const AuthGuard guard_;
  const bool wants_reads_;

  TxnResult result_;
  Frame frame_;
  std::vector<Frame> outer_frames_;
  std::optional<ComparisonRead> comparison_;  // Set while a comparison is interrupted.
  std::vector<const Operation*> operations_;  // In execution order, with nesting flattened.
  std::uint64_t visits_ = 0;                  // The same on all members, whatever their slices.
  std::uint64_t loadable_bytes_ = compared_bytes_max;

  bool is_writing_ = false;
  bool has_changes_ = false;
  std::uint64_t size_before_ = 0;  // The number of keys before the first write.
  std::vector<Step> steps_;        // Sorted by first_key and position in the write phase.
  std::size_t next_step_ = 0;      // The first step that has not been activated.
  std::string key_;                // The key that is being written.
  // The steps that have started and may cover key_ or a later key, by position.
  std::vector<const Step*> active_;
  std::size_t next_active_ = 0;       // The next one to apply to key_.
  bool has_single_key_step_ = false;  // A put, an update or a read started at key_.
  std::uint64_t bytes_read_ = 0;
  std::vector<DeferredRead> deferred_reads_;
  LeaseId granted_lease_{};
  LeaseId revoked_lease_{};
};

}  // namespace graftd::kv
