#include "test/simulation/simulator/search/key_model.hpp"

#include "core/base/overloaded.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace graftd::sim {

namespace {

bool satisfies(int order, kv::Relation relation) {
  return relation == kv::Relation::equal       ? order == 0
         : relation == kv::Relation::not_equal ? order != 0
         : relation == kv::Relation::greater   ? order > 0
                                               : order < 0;
}

int compare_numbers(std::uint64_t a, std::uint64_t b) { return a == b ? 0 : a < b ? -1 : 1; }

bool range_contains(const kv::KeyRange& range, const std::string& key) {
  return key >= range.from && (!range.to || key < *range.to);
}

bool evaluate_comparison(const KeyModel::Keys& keys, const kv::Comparison& comparison) {
  bool any_key = false;
  bool all_match = true;
  const auto compare_key = [&](const kv::VersionedValue& versioned, bool exists) {
    const std::uint64_t number = comparison.target == kv::CompareTarget::version
                                     ? versioned.metadata.version
                                 : comparison.target == kv::CompareTarget::create_revision
                                     ? versioned.metadata.create_revision.value
                                     : versioned.mod_revision.value;
    const int order = comparison.target == kv::CompareTarget::value
                          ? versioned.value.view().compare(comparison.value)
                          : compare_numbers(number, comparison.number);
    all_match = all_match && (exists || comparison.target != kv::CompareTarget::value) &&
                satisfies(order, comparison.relation);
  };
  for (const auto& [key, versioned] : keys) {
    if (range_contains(comparison.range, key)) {
      any_key = true;
      compare_key(versioned, true);
    }
  }
  if (!any_key) {
    compare_key({}, false);
  }
  return all_match;
}

}  // namespace

void KeyModel::put(Keys& keys, const kv::PutOp& pair, Revision revision) {
  const auto [found, inserted] = keys.try_emplace(pair.key);
  const kv::VersionedValue previous = found->second;
  found->second = {pair.value,
                   revision,
                   {inserted ? revision : previous.metadata.create_revision,
                    previous.metadata.version + 1,
                    pair.lease}};
}

namespace {

kv::RangeResult range_over(const KeyModel::Keys& keys, const kv::RangeOp& op) {
  kv::RangeResult result;
  for (const auto& [key, versioned] : keys) {
    if (range_contains(op.range, key)) {
      result.kvs.push_back({key, versioned});
    }
  }
  const std::size_t count = result.kvs.size();
  if (op.mode == kv::RangeMode::count) {
    result.kvs.clear();
  } else if (op.limit > 0 && count > op.limit) {
    result.kvs.resize(op.limit);
    result.more = true;
  }
  result.count = op.mode == kv::RangeMode::keys ? 0 : count;
  return result;
}

}  // namespace

// The comparisons of a nested transaction see the keys as they were before the outermost
// transaction.
kv::TxnResult KeyModel::apply(const kv::Txn& txn, TxnContext& ctx) const {
  kv::TxnResult txn_result;
  txn_result.succeeded =
      std::ranges::all_of(txn.comparisons, [&](const kv::Comparison& comparison) {
        return evaluate_comparison(ctx.before, comparison);
      });
  for (const kv::Operation& operation : txn_result.succeeded ? txn.then_ops : txn.else_ops) {
    txn_result.results.push_back(apply(operation, ctx));
  }
  return txn_result;
}

kv::OperationResult KeyModel::apply(const kv::Operation& operation, TxnContext& ctx) const {
  const auto delete_if = [&](const auto& matches) {
    return kv::DeleteResult{std::erase_if(ctx.keys, [&](const auto& item) {
      const bool is_deleted = matches(item);
      if (is_deleted) {
        ctx.changed.push_back(item.first);
      }
      return is_deleted;
    })};
  };
  const auto expect = [&](bool condition, kv::TxnError error) {
    ctx.error = condition ? ctx.error : error;
  };
  return std::visit(
      Overloaded{
          [&](const kv::PutOp& op) -> kv::OperationResult {
            kv::PutOp resolved = op;
            resolved.lease = op.lease == kv::lease_granted_in_txn ? ctx.granted : op.lease;
            expect(resolved.lease == LeaseId{} || ctx.leases.contains(resolved.lease),
                   kv::TxnError::lease_not_found);
            put(ctx.keys, resolved, ctx.revision);
            ctx.changed.push_back(op.key);
            return std::monostate{};
          },
          [&](const kv::UpdateOp& op) -> kv::OperationResult {
            expect(ctx.keys.contains(op.key), kv::TxnError::key_not_found);
            const kv::VersionedValue old = ctx.keys[op.key];
            ctx.changed.push_back(op.key);
            put(ctx.keys,
                {op.key,
                 op.value.value_or(old.value.bytes().str()),
                 op.lease.value_or(old.metadata.lease)},
                ctx.revision);
            return std::monostate{};
          },
          [&](const kv::DeleteRangeOp& op) -> kv::OperationResult {
            std::uint64_t remaining = op.limit == 0 ? ~std::uint64_t{0} : op.limit;
            return delete_if([&](const auto& item) {
              return range_contains(op.range, item.first) && remaining > 0 && remaining-- > 0;
            });
          },
          [&](const kv::GrantLeaseOp& op) -> kv::OperationResult {
            ctx.granted = op.id == LeaseId{} ? LeaseId{ctx.index.value} : op.id;
            expect(ctx.leases.emplace(ctx.granted, op.ttl).second, kv::TxnError::lease_exists);
            return kv::GrantLeaseResult{ctx.granted, op.ttl};
          },
          [&](const kv::RevokeLeaseOp& op) -> kv::OperationResult {
            expect(ctx.leases.erase(op.id) > 0, kv::TxnError::lease_not_found);
            return delete_if([&](const auto& item) { return item.second.metadata.lease == op.id; });
          },
          [&](const kv::RangeOp& op) -> kv::OperationResult {
            expect(op.revision <= current_revision_, kv::TxnError::future_revision);
            expect(op.revision == Revision{} || op.revision >= compacted_revision_,
                   kv::TxnError::compacted);
            return range_over(op.revision == Revision{} ? ctx.keys : *keys_at(op.revision), op);
          },
          [&](const kv::NestedTxn& op) -> kv::OperationResult {
            return kv::NestedTxnResult{{apply(op.nested.front(), ctx)}};
          },
      },
      operation);
}

kv::TxnResult KeyModel::apply_txn(Keys& keys,
                                  LeaseTtls& leases,
                                  const kv::Txn& txn,
                                  Revision revision,
                                  Index index,
                                  std::vector<std::string>& changed) const {
  const Keys keys_before = keys;
  const LeaseTtls leases_before = leases;
  TxnContext ctx{
      .before = keys_before, .keys = keys, .leases = leases, .revision = revision, .index = index};
  kv::TxnResult txn_result = apply(txn, ctx);
  txn_result.error = ctx.error;
  if (txn_result.error != kv::TxnError::none) {
    keys = keys_before;
    leases = leases_before;
    txn_result.results.clear();
  } else {
    changed = std::move(ctx.changed);
  }
  return txn_result;
}

KeyModel::ApplyResult KeyModel::apply(const Entry& entry,
                                      const kv::Command& command,
                                      bool is_applied) {
  if (!is_applied) {
    return {.revision = current_revision_, .txn_result = {}};
  }
  const Revision revision = current_revision_.next();
  Keys keys = *this->keys_at(current_revision_);
  std::vector<std::string> changed;
  ApplyResult result;
  if (const auto* put_command = std::get_if<kv::Put>(&command)) {
    for (const kv::PutOp& pair : put_command->pairs) {
      put(keys, pair, revision);
      changed.push_back(pair.key);
    }
  } else if (const auto* del = std::get_if<kv::Delete>(&command);
             del != nullptr && keys.erase(del->key) > 0) {
    changed.push_back(del->key);
  } else if (const auto* txn = std::get_if<kv::Txn>(&command)) {
    result.txn_result = apply_txn(keys, leases_, *txn, revision, entry.index, changed);
  } else if (const auto* compaction = std::get_if<kv::CompactHistory>(&command);
             compaction != nullptr && compaction->to <= current_revision_) {
    compacted_revision_ = std::max(compacted_revision_, compaction->to.value_or(current_revision_));
  }
  if (!changed.empty()) {
    current_revision_ = revision;
    states_.insert_or_assign(revision,
                             RevisionState{entry.index, std::move(keys), std::move(changed)});
  }
  result.revision = current_revision_;
  return result;
}

const KeyModel::Keys* KeyModel::keys_at(Revision revision) const {
  static const Keys none;
  const auto after = states_.upper_bound(revision);
  return after == states_.begin() ? &none : &std::prev(after)->second.keys;
}

std::uint64_t KeyModel::live_bytes() const {
  std::uint64_t bytes = leases_.size() * kv::Quota::bytes_per_lease;
  for (const auto& [key, versioned] : *keys_at(current_revision_)) {
    bytes +=
        kv::Quota::key_cost(key.size(), versioned.value.size(), versioned.metadata.lease).total;
  }
  return bytes;
}

kv::RangeResult KeyModel::range(const kv::RangeOp& op) const {
  return range_over(*keys_at(op.revision), op);
}

kv::TxnResult KeyModel::read(const kv::Txn& txn, Revision revision) const {
  Keys keys = *keys_at(revision);
  LeaseTtls leases;
  TxnContext ctx{.before = keys, .keys = keys, .leases = leases, .revision = revision, .index = {}};
  return apply(txn, ctx);
}

std::vector<kv::WatchEvent> KeyModel::watch_events(const kv::WatchRequest& watch,
                                                   Revision from,
                                                   Revision next) const {
  std::vector<kv::WatchEvent> events;
  for (auto state = states_.lower_bound(from); state != states_.end() && state->first < next;
       ++state) {
    const Keys& before = *keys_at(state->first.prev());
    const Keys& after = state->second.keys;
    for (const std::string& key : state->second.changed) {
      const auto old_item = before.find(key);
      const auto new_item = after.find(key);
      const bool is_deleted = new_item == after.end();
      if (range_contains(watch.range, key)) {
        events.push_back({.key = key, .revision = state->first, .current = {}, .previous = {}});
        events.back().current = is_deleted ? std::nullopt : std::optional(new_item->second);
        if (watch.prev_kv && old_item != before.end()) {
          events.back().previous = old_item->second;
        }
      }
    }
  }
  return events;
}

Index KeyModel::index_of(Revision revision) const {
  const auto state = states_.find(revision);
  return state == states_.end() ? Index{} : state->second.index;
}

namespace {

// Returns the store revision that a write or a linearizable read reports, if it reports one.
std::optional<Revision> reported_revision(const CompletedOperation& operation) {
  if (const auto* applied = std::get_if<kv::AppliedResponse>(operation.response)) {
    return applied->revision == Revision{} ? std::nullopt : std::optional(applied->revision);
  }
  if (const auto* txn = std::get_if<kv::TxnResponse>(operation.response)) {
    const bool is_local =
        std::get<kv::TxnRequest>(*operation.request).consistency == kv::ReadConsistency::local;
    return is_local ? std::nullopt : std::optional(txn->revision);
  }
  const auto* range = std::get_if<kv::RangeResponse>(operation.response);
  const auto* request = std::get_if<kv::RangeRequest>(operation.request);
  const bool is_linearizable =
      request != nullptr && request->consistency == kv::ReadConsistency::linearizable;
  return range != nullptr && is_linearizable ? std::optional(range->current_revision)
                                             : std::nullopt;
}

std::string describe_revision(Revision revision) {
  return fmt::format("revision {}", revision.value);
}

// Returns true if a log entry or a quota may have made `revision` the compacted revision.
bool may_be_compaction_target(const std::vector<Entry>& log, Revision revision) {
  return std::ranges::any_of(log, [&](const Entry& entry) {
    const std::optional<kv::Command> command = kv::decode_command(entry.payload);
    if (!command) {
      return false;
    }
    if (const auto* compaction = std::get_if<kv::CompactHistory>(&*command)) {
      return compaction->to.value_or(revision) == revision;
    }
    const auto* change = std::get_if<kv::ChangeConfiguration>(&*command);
    return change != nullptr && kv::find_limiting_member(change->configuration) != nullptr;
  });
}

// Compares one batch of a watch. As in etcd, the events of the compacted revision may lack their
// previous values. A waiting watch skips the changes of other keys, so that revision is the one of
// its first event, which may be later than its start revision.
bool events_match(const std::vector<Entry>& log,
                  std::vector<kv::WatchEvent> expected,
                  const std::vector<kv::WatchEvent>& actual) {
  if (expected.empty() || expected == actual) {
    return expected == actual;
  }
  const Revision first = expected.front().revision;
  for (std::size_t i = 0; i < std::min(expected.size(), actual.size()); ++i) {
    if (expected[i].revision == first && !actual[i].previous) {
      expected[i].previous.reset();
    }
  }
  return expected == actual && may_be_compaction_target(log, first);
}

void check_response(const std::vector<Entry>& log,
                    const KeyModel& model,
                    const std::vector<KeyModel::ApplyResult>& results,
                    const CompletedOperation& operation) {
  const auto* txn = std::get_if<kv::TxnResponse>(operation.response);
  if (txn != nullptr && kv::is_read_only(std::get<kv::TxnRequest>(*operation.request).txn)) {
    require(
        model.read(std::get<kv::TxnRequest>(*operation.request).txn, txn->revision) == txn->result,
        "a read-only transaction sees the keys as they were at its revision (H3)",
        [&] { return describe_revision(txn->revision); });
  } else if (txn != nullptr) {
    const auto detail = [&] { return fmt::format("index {}", txn->index.value); };
    require(txn->index.value >= 1 && txn->index.value <= log.size(),
            "an acknowledged transaction is in the log (D1)",
            detail);
    const auto& requested = std::get<kv::TxnRequest>(*operation.request).txn;
    const std::optional<kv::Command> command =
        kv::decode_command(log[txn->index.value - 1].payload);
    const kv::Txn* written = command ? kv::find_txn(*command) : nullptr;
    require(written != nullptr && *written == requested,
            "an acknowledged transaction is in the log (D1)",
            detail);
    const KeyModel::ApplyResult& expected = results[txn->index.value - 1];
    require(
        expected.revision == txn->revision, "a write increments the revision once (H1)", detail);
    require(expected.txn_result == txn->result,
            "a transaction is evaluated against the state just before its entry (H2)",
            detail);
  } else if (const auto* watch_response = std::get_if<kv::WatchResponse>(operation.response)) {
    const auto& watch = std::get<kv::WatchRequest>(*operation.request);
    const Revision next = watch_response->batch.next_revision;
    const Revision from = watch.start_revision == Revision{} ? next : watch.start_revision;
    require(
        next >= from &&
            events_match(log, model.watch_events(watch, from, next), watch_response->batch.events),
        "a watch receives every change to its keys, once and in order (H6)",
        [&] { return fmt::format("{} to {}", describe_revision(from), next.value); });
  } else if (const auto* range = std::get_if<kv::RangeResponse>(operation.response)) {
    const auto& request = std::get<kv::RangeRequest>(*operation.request);
    require(
        model.range({request.range, request.limit, range->revision, request.mode}) == range->result,
        "a range read returns the keys as they were at its revision (H3)",
        [&] { return describe_revision(range->revision); });
  }
}

struct InvokeOrReturn {
  std::uint64_t time = 0;
  std::size_t operation = 0;
  bool is_return = false;
};

// An operation that is invoked after another has returned must report at least that operation's
// revision.
void check_real_time_order(const std::vector<CompletedOperation>& operations) {
  std::vector<InvokeOrReturn> points;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    points.push_back({operations[i].invoked_at, i, false});
    points.push_back({operations[i].returned_at, i, true});
  }
  std::ranges::sort(points, {}, &InvokeOrReturn::time);
  std::vector<Revision> lower_bounds(operations.size());
  Revision highest;
  for (const InvokeOrReturn& point : points) {
    if (!point.is_return) {
      lower_bounds[point.operation] = highest;
    } else if (const std::optional<Revision> revision =
                   reported_revision(operations[point.operation])) {
      require(*revision >= lower_bounds[point.operation],
              "a response is not older than any response received before its request was sent (H4)",
              [&] {
                return fmt::format("{} after {}",
                                   describe_revision(*revision),
                                   describe_revision(lower_bounds[point.operation]));
              });
      highest = std::max(highest, *revision);
    }
  }
}

}  // namespace

void check_revisions(const std::vector<Entry>& log,
                     const KeyModel& model,
                     const std::vector<KeyModel::ApplyResult>& results,
                     const std::vector<CompletedOperation>& operations) {
  for (const CompletedOperation& operation : operations) {
    check_response(log, model, results, operation);
  }
  check_real_time_order(operations);
}

}  // namespace graftd::sim
