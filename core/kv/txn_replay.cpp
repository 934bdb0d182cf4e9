#include "core/kv/state_machine.hpp"
#include "core/overloaded.hpp"

#include <algorithm>
#include <span>

// Reconstructs the original response for a transaction that is retried in a session. The results of
// its reads were not stored, so the reads are repeated at the revision just before or just after
// the transaction, never at a later one.

namespace graftd::kv {

namespace {

using Operations = std::span<const Operation>;

bool overlaps(const KeyRange& a, const KeyRange& b) {
  return (!a.to || b.from < *a.to) && (!b.to || a.from < *b.to);
}

bool writes_to_range(const KeyRange& range, Operations operations) {
  return std::ranges::any_of(operations, [&](const Operation& operation) {
    const std::string* key = key_written_by(operation);
    const auto* del = std::get_if<DeleteRangeOp>(&operation);
    return (key != nullptr && range.contains(*key)) ||
           (del != nullptr && overlaps(range, del->range));
  });
}

// Returns the revision at which `range` looks as the operation at `position` saw it. Returns
// nullopt if operations both before and after it wrote to the range, because no revision shows that
// state.
std::optional<Revision> revision_seen_by(const KeyRange& range,
                                         Operations operations,
                                         std::size_t position,
                                         const CachedResult& cached) {
  if (!cached.changed || !writes_to_range(range, operations.subspan(position + 1))) {
    return cached.revision;
  }
  return writes_to_range(range, operations.first(position)) ? std::nullopt
                                                            : std::optional(cached.revision.prev());
}

std::uint64_t count_deleted_at(const History& history, Revision revision, const KeyRange& range) {
  std::uint64_t deleted = 0;
  for (std::size_t i = history.index_of(revision);
       i < history.size() && history.changes()[i].revision == revision;
       ++i) {
    const KeyChange& change = history.changes()[i];
    deleted += change.deleted && range.contains(change.key) ? 1U : 0U;
  }
  return deleted;
}

}  // namespace

std::optional<TxnResult> StateMachine::replay_txn(const Txn& txn,
                                                  const CachedResult& cached) const {
  const std::vector<Operation>& operations = cached.succeeded ? txn.then_ops : txn.else_ops;
  TxnResult txn_result{.succeeded = cached.succeeded, .results = {}, .error = cached.error};
  std::uint64_t bytes_read = 0;
  const auto replay_range = [&](const RangeOp& op,
                                std::size_t position) -> std::optional<OperationResult> {
    const std::optional<Revision> revision =
        op.revision != Revision{} ? op.revision
                                  : revision_seen_by(op.range, operations, position, cached);
    return revision && *revision >= history_.compacted()
               ? std::optional<OperationResult>(
                     this->range({op.range, op.limit, *revision, op.mode}, bytes_read))
               : std::nullopt;
  };
  const auto replay_delete = [&](const KeyRange& range,
                                 std::size_t position) -> std::optional<OperationResult> {
    const Operations all = operations;
    const bool is_only_writer = !writes_to_range(range, all.first(position)) &&
                                !writes_to_range(range, all.subspan(position + 1));
    if (cached.changed && (!is_only_writer || cached.revision < history_.compacted())) {
      return std::nullopt;
    }
    return DeleteResult{cached.changed ? count_deleted_at(history_, cached.revision, range) : 0};
  };
  for (std::size_t position = 0; position < operations.size(); ++position) {
    std::optional<OperationResult> result = std::visit(
        Overloaded{
            [&](const PutOp&) { return std::optional(OperationResult{}); },
            [&](const UpdateOp&) { return std::optional(OperationResult{}); },
            // The branch that a nested transaction selected is not cached.
            [](const NestedTxn&) { return std::optional<OperationResult>(); },
            [&](const GrantLeaseOp& op) {
              return std::optional<OperationResult>(GrantLeaseResult{cached.granted_lease, op.ttl});
            },
            [&](const RangeOp& op) { return replay_range(op, position); },
            [&](const DeleteRangeOp& op) { return replay_delete(op.range, position); },
            [&](const RevokeLeaseOp&) { return replay_delete({}, position); },
        },
        operations[position]);
    if (!result) {
      return std::nullopt;
    }
    txn_result.results.push_back(std::move(*result));
  }
  return txn_result;
}

}  // namespace graftd::kv
