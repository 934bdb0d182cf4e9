#include "core/ensure.hpp"
#include "core/kv/command.hpp"
#include "core/kv/state_machine.hpp"
#include "core/overloaded.hpp"

#include <algorithm>
#include <set>
#include <utility>

// The StateMachine methods that evaluate, validate and execute a transaction.

namespace graftd::kv {

namespace {

template <class Value>
bool compare(const Value& actual, Relation relation, const Value& expected) {
  switch (relation) {
    case Relation::equal:
      return actual == expected;
    case Relation::not_equal:
      return actual != expected;
    case Relation::greater:
      return actual > expected;
    case Relation::less:
      return actual < expected;
  }
  return false;
}

// Evaluates a comparison for one key. `versioned` is null if the key does not exist.
bool compare(const VersionedValue* versioned, const Comparison& comparison) {
  std::uint64_t actual = 0;
  switch (comparison.target) {
    case CompareTarget::value:
      return versioned != nullptr &&
             compare<std::string_view>(versioned->value, comparison.relation, comparison.value);
    case CompareTarget::version:
      actual = versioned != nullptr ? versioned->metadata.version : 0;
      break;
    case CompareTarget::create_revision:
      actual = versioned != nullptr ? versioned->metadata.create_revision.value : 0;
      break;
    case CompareTarget::mod_revision:
      actual = versioned != nullptr ? versioned->mod_revision.value : 0;
      break;
    case CompareTarget::lease:
      actual = versioned != nullptr ? versioned->metadata.lease.value : 0;
      break;
  }
  return compare(actual, comparison.relation, comparison.number);
}

}  // namespace

bool StateMachine::evaluate(const Comparison& comparison) const {
  auto cursor = keys_.lower_bound(comparison.range.from);
  if (cursor.item() == nullptr || !comparison.range.contains(cursor.item()->key)) {
    return compare(nullptr, comparison);
  }
  while (cursor.item() != nullptr && comparison.range.contains(cursor.item()->key)) {
    if (!compare(&cursor.item()->versioned, comparison)) {
      return false;
    }
    cursor.advance();
  }
  return true;
}

// Counts the keys that `op` would delete, but stops at txn_keys_max + 1, which is enough to reject
// it.
std::uint64_t StateMachine::count(const DeleteRangeOp& op) const {
  const std::uint64_t limit = op.limit == 0 ? txn_keys_max + 1 : op.limit;
  std::uint64_t keys = 0;
  for (auto cursor = keys_.lower_bound(op.range.from);
       keys < limit && keys <= txn_keys_max && cursor.item() != nullptr &&
       op.range.contains(cursor.item()->key);
       cursor.advance()) {
    ++keys;
  }
  return keys;
}

namespace {

bool may_use(const Lease& lease, const AuthGuard& guard) {
  return !guard.lease_key_ranges || has_only_keys_in(lease, *guard.lease_key_ranges);
}

}  // namespace

// Checks that a key may be attached to `lease_id`. `grant` is the transaction's own grant, or null.
TxnError StateMachine::validate(LeaseId lease_id,
                                const GrantLeaseOp* grant,
                                const AuthGuard& guard) const {
  const Lease* lease = leases_.find(lease_id);
  if (lease == nullptr) {
    const bool is_new =
        grant != nullptr && (lease_id == lease_granted_in_txn || lease_id == grant->id);
    return lease_id == LeaseId{} || is_new ? TxnError::none : TxnError::lease_not_found;
  }
  if (!may_use(*lease, guard)) {
    return TxnError::forbidden;
  }
  return lease->keys.size() >= txn_keys_max ? TxnError::too_many_keys : TxnError::none;
}

TxnError StateMachine::validate(const RevokeLeaseOp& revoke, const AuthGuard& guard) const {
  const Lease* lease = leases_.find(revoke.id);
  if (lease == nullptr || (revoke.as_of != Index{} && lease->grant_index > revoke.as_of)) {
    return TxnError::lease_not_found;
  }
  return may_use(*lease, guard) ? TxnError::none : TxnError::forbidden;
}

// Checks all operations before any is executed, which makes a transaction atomic without rollback.
// A grant must come first and a revocation must be alone, so that no list of operations, whatever
// its source, can invalidate a lease that was checked here.
TxnError StateMachine::validate(const std::vector<const Operation*>& operations,
                                const AuthGuard& guard) const {
  const auto* grant = operations.empty() ? nullptr : std::get_if<GrantLeaseOp>(operations.front());
  if (grant != nullptr &&
      (grant->id == lease_granted_in_txn || leases_.find(grant->id) != nullptr)) {
    return TxnError::lease_exists;
  }
  if (grant != nullptr && !leases_.has_room_for(guard.owner)) {
    return TxnError::too_many_leases;
  }
  std::uint64_t deleted = 0;
  for (const Operation* operation : operations) {
    const TxnError error = std::visit(
        Overloaded{
            [&](const PutOp& op) { return validate(op.lease, grant, guard); },
            [&](const UpdateOp& op) {
              return keys_.find(op.key) == nullptr
                         ? TxnError::key_not_found
                         : validate(op.lease.value_or(LeaseId{}), grant, guard);
            },
            [&](const RangeOp& op) {
              const bool is_compacted =
                  op.revision != Revision{} && op.revision < history_.compacted();
              return op.revision > revision_ ? TxnError::future_revision
                     : is_compacted          ? TxnError::compacted
                                             : TxnError::none;
            },
            [&](const DeleteRangeOp& op) {
              deleted += count(op);
              return deleted > txn_keys_max ? TxnError::too_many_keys : TxnError::none;
            },
            [&](const RevokeLeaseOp& op) {
              return operations.size() > 1 ? TxnError::lease_not_found : validate(op, guard);
            },
            [&](const GrantLeaseOp& op) {
              return &op == grant ? TxnError::none : TxnError::lease_exists;
            },
            [](const NestedTxn&) { return TxnError::none; },
        },
        *operation);
    if (error != TxnError::none) {
      return error;
    }
  }
  return TxnError::none;
}

void StateMachine::resolve_path(const Txn& txn, TxnPath& path) const {
  for (const Comparison& comparison : txn.comparisons) {
    if (path.keys_compared <= txn_keys_max) {
      path.keys_compared += count(DeleteRangeOp{.range = comparison.range});
    }
  }
  const bool succeeded = path.keys_compared <= txn_keys_max &&
                         std::ranges::all_of(txn.comparisons, [this](const Comparison& comparison) {
                           return evaluate(comparison);
                         });
  path.branches.push_back(succeeded);
  for (const Operation& operation : succeeded ? txn.then_ops : txn.else_ops) {
    if (const auto* nested = std::get_if<NestedTxn>(&operation)) {
      resolve_path(nested->nested.front(), path);
    } else {
      path.operations.push_back(&operation);
    }
  }
}

StateMachine::ApplyResult StateMachine::apply_txn(Index index,
                                                  const Txn& txn,
                                                  const AuthGuard& guard) {
  TxnPath path;
  resolve_path(txn, path);
  const TxnError error = path.keys_compared > txn_keys_max ? TxnError::too_many_keys
                                                           : validate(path.operations, guard);
  if (error != TxnError::none) {
    const bool succeeded = path.keys_compared <= txn_keys_max && path.branches.front();
    return {.revision = revision_,
            .txn_result = TxnResult{.succeeded = succeeded, .results = {}, .error = error},
            .error = error};
  }
  const LeaseId proposed_id = txn.new_lease_id;
  TxnContext ctx{.index = index,
                 .revision = revision_.next(),
                 .next_branch = path.branches.begin(),
                 .new_lease_id = proposed_id != LeaseId{} ? proposed_id : LeaseId{index.value},
                 .owner = guard.owner};
  TxnResult result = execute(txn, ctx);
  history_.end_revision();
  return {.revision = revision_,
          .txn_result = std::move(result),
          .granted_lease = ctx.granted_lease,
          .revoked_lease = ctx.revoked_lease};
}

TxnResult StateMachine::execute(const Txn& txn, TxnContext& ctx) {
  TxnResult result{.succeeded = *ctx.next_branch++, .results = {}};
  for (const Operation& operation : result.succeeded ? txn.then_ops : txn.else_ops) {
    result.results.push_back(execute(operation, ctx));
  }
  return result;
}

OperationResult StateMachine::execute(const Operation& operation, TxnContext& ctx) {
  return std::visit(
      Overloaded{
          [&](const PutOp& op) {
            put_in_txn(op.key,
                       op.value,
                       op.lease == lease_granted_in_txn ? ctx.granted_lease : op.lease,
                       ctx.revision);
            return OperationResult{};
          },
          [&](const UpdateOp& op) {
            update_key(op, ctx);
            return OperationResult{};
          },
          [&](const DeleteRangeOp& op) -> OperationResult {
            return DeleteResult{delete_range(ctx.revision, op)};
          },
          [&](const RangeOp& op) -> OperationResult {
            // A read at a past revision searches the history, which must be sorted including the
            // changes that this transaction has made so far.
            if (op.revision != Revision{}) {
              history_.end_revision();
            }
            return range(op, ctx.bytes_read);
          },
          [&](const GrantLeaseOp& op) -> OperationResult {
            ctx.granted_lease = op.id == LeaseId{} ? unused_lease_id(ctx.new_lease_id) : op.id;
            leases_.grant(ctx.granted_lease, op.ttl, ctx.index, ctx.owner);
            return GrantLeaseResult{ctx.granted_lease, op.ttl};
          },
          [&](const RevokeLeaseOp& op) -> OperationResult {
            ctx.revoked_lease = op.id;
            return DeleteResult{revoke_lease(ctx.revision, op.id)};
          },
          [&](const NestedTxn& op) -> OperationResult {
            return NestedTxnResult{vector_of(execute(op.nested.front(), ctx))};
          },
      },
      operation);
}

void StateMachine::put_in_txn(std::string_view key,
                              std::string value,
                              LeaseId lease,
                              Revision revision) {
  put(revision, key, value, lease);
  record_applied(revision, encode_command(Put{{{std::string(key), std::move(value)}}}));
}

void StateMachine::update_key(const UpdateOp& op, const TxnContext& ctx) {
  const VersionedValue* old = keys_.find(op.key);
  const VersionedValue old_value = old != nullptr ? *old : VersionedValue{};
  const LeaseId lease = op.lease.value_or(old_value.metadata.lease);
  put_in_txn(op.key,
             op.value ? *op.value : old_value.value.str(),
             lease == lease_granted_in_txn ? ctx.granted_lease : lease,
             ctx.revision);
}

// Returns the first unused ID at or after `preferred`. IDs run from 1 to json_safe_limit - 1 and
// wrap around.
LeaseId StateMachine::unused_lease_id(LeaseId preferred) const {
  LeaseId id{preferred.value % json_safe_limit};
  while (id == LeaseId{} || leases_.find(id) != nullptr) {
    id.value = (id.value + 1) % json_safe_limit;
  }
  return id;
}

std::uint64_t StateMachine::revoke_lease(Revision revision, LeaseId id) {
  const std::set<std::string, std::less<>> keys = leases_.find(id)->keys;
  for (const std::string& key : keys) {
    delete_key(revision, key);
    record_applied(revision, encode_command(Delete{key}));
  }
  leases_.revoke(id);
  return keys.size();
}

std::uint64_t StateMachine::delete_range(Revision revision, const DeleteRangeOp& op) {
  std::uint64_t deleted = 0;
  const KeyMap::Item* item = keys_.lower_bound(op.range.from).item();
  while (item != nullptr && op.range.contains(item->key) && (op.limit == 0 || deleted < op.limit)) {
    const std::string key = item->key;
    delete_key(revision, key);
    record_applied(revision, encode_command(Delete{key}));
    ++deleted;
    item = keys_.lower_bound(key).item();
  }
  return deleted;
}

}  // namespace graftd::kv
