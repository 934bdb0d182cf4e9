#include "core/ensure.hpp"
#include "core/kv/command.hpp"
#include "core/kv/state_machine.hpp"
#include "core/overloaded.hpp"

#include <algorithm>
#include <set>
#include <utility>

// How a store decides a transaction.

namespace graftd {

namespace {

template <class Value>
bool compare(const Value& have, Relation relation, const Value& with) {
  switch (relation) {
    case Relation::equal:
      return have == with;
    case Relation::unequal:
      return have != with;
    case Relation::greater:
      return have > with;
    case Relation::less:
      return have < with;
  }
  return false;
}

// Null: there is no such key.
bool compare(const Versioned* version, const Comparison& it) {
  std::uint64_t have = 0;
  switch (it.field) {
    case KeyField::value:
      return version != nullptr && compare(version->value, it.relation, it.value);
    case KeyField::version:
      have = version != nullptr ? version->counts.version : 0;
      break;
    case KeyField::created:
      have = version != nullptr ? version->counts.created.value : 0;
      break;
    case KeyField::revision:
      have = version != nullptr ? version->revision.value : 0;
      break;
    case KeyField::lease:
      have = version != nullptr ? version->counts.lease.value : 0;
      break;
  }
  return compare(have, it.relation, it.number);
}

}  // namespace

bool StateMachine::holds(const Comparison& comparison) const {
  auto place = values_.from(comparison.keys.from);
  if (place.cell() == nullptr || !comparison.keys.holds(place.cell()->key)) {
    return compare(nullptr, comparison);
  }
  while (place.cell() != nullptr && comparison.keys.holds(place.cell()->key)) {
    if (!compare(&place.cell()->version, comparison)) {
      return false;
    }
    place.advance();
  }
  return true;
}

// As far as it matters.
std::uint64_t StateMachine::count(const EraseKeys& erase) const {
  const std::uint64_t most = erase.keys_max == 0 ? erased_max + 1 : erase.keys_max;
  std::uint64_t keys = 0;
  for (auto place = values_.from(erase.keys.from);
       keys < most && keys <= erased_max && place.cell() != nullptr &&
       erase.keys.holds(place.cell()->key);
       place.advance()) {
    ++keys;
  }
  return keys;
}

namespace {

bool may_use(const Lease& lease, const AuthGuard& guard) {
  return !guard.lease_keys || has_only_keys_in(lease, *guard.lease_keys);
}

}  // namespace

Flaw StateMachine::flaw_in(LeaseId tied_to,
                           const GrantLease* granted,
                           const AuthGuard& guard) const {
  const Lease* lease = leases_.find(tied_to);
  if (lease == nullptr) {
    const bool is_new =
        granted != nullptr && (tied_to == lease_granted_here || tied_to == granted->id);
    return tied_to == LeaseId{} || is_new ? Flaw::none : Flaw::lease_missing;
  }
  if (!may_use(*lease, guard)) {
    return Flaw::forbidden;
  }
  return lease->keys.size() >= erased_max ? Flaw::too_many_keys : Flaw::none;
}

Flaw StateMachine::flaw_in(const EndLease& end, const AuthGuard& guard) const {
  const Lease* lease = leases_.find(end.id);
  if (lease == nullptr || (end.as_of != Index{} && lease->granted > end.as_of)) {
    return Flaw::lease_missing;
  }
  return may_use(*lease, guard) ? Flaw::none : Flaw::forbidden;
}

// What cannot be carried out as a whole is not begun. A lease is granted before all else, and ended
// alone, so that no list contradicts itself, whoever has written it.
Flaw StateMachine::flaw_in(const std::vector<const Operation*>& operations,
                           const AuthGuard& guard) const {
  const auto* grant = operations.empty() ? nullptr : std::get_if<GrantLease>(operations.front());
  if (grant != nullptr && (grant->id == lease_granted_here || leases_.find(grant->id) != nullptr)) {
    return Flaw::lease_taken;
  }
  std::uint64_t erased = 0;
  for (const Operation* operation : operations) {
    const Flaw flaw = std::visit(
        overloaded{
            [&](const KeyValue& it) { return flaw_in(it.lease, grant, guard); },
            [&](const ChangeKey& it) {
              return values_.find(it.key) == nullptr
                         ? Flaw::key_missing
                         : flaw_in(it.lease.value_or(LeaseId{}), grant, guard);
            },
            [&](const ReadKeys& it) {
              const bool is_compacted = it.at != Revision{} && it.at < history_.compacted();
              return it.at > revision_ ? Flaw::not_yet
                     : is_compacted    ? Flaw::compacted
                                       : Flaw::none;
            },
            [&](const EraseKeys& it) {
              erased += count(it);
              return erased > erased_max ? Flaw::too_many_keys : Flaw::none;
            },
            [&](const EndLease& it) {
              return operations.size() > 1 ? Flaw::lease_missing : flaw_in(it, guard);
            },
            [&](const GrantLease& it) { return &it == grant ? Flaw::none : Flaw::lease_taken; },
            [](const InnerTransaction&) { return Flaw::none; },
        },
        *operation);
    if (flaw != Flaw::none) {
      return flaw;
    }
  }
  return Flaw::none;
}

void StateMachine::find_course(const KeyTransaction& transaction, Course& course) const {
  for (const Comparison& comparison : transaction.comparisons) {
    course.keys_compared += count(EraseKeys{.keys = comparison.keys});
  }
  const bool held = course.keys_compared <= erased_max &&
                    std::ranges::all_of(transaction.comparisons,
                                        [this](const Comparison& it) { return holds(it); });
  course.held.push_back(held);
  for (const Operation& operation : held ? transaction.then : transaction.otherwise) {
    if (const auto* inner = std::get_if<InnerTransaction>(&operation)) {
      find_course(inner->one.front(), course);
    } else {
      course.operations.push_back(&operation);
    }
  }
}

StateMachine::Done StateMachine::decide(Index index,
                                        const KeyTransaction& transaction,
                                        const AuthGuard& guard) {
  Course course;
  find_course(transaction, course);
  const Flaw flaw =
      course.keys_compared > erased_max ? Flaw::too_many_keys : flaw_in(course.operations, guard);
  if (flaw != Flaw::none) {
    const bool held = course.keys_compared <= erased_max && course.held.front();
    return {.revision = revision_,
            .decision = Decision{.held = held, .results = {}, .flaw = flaw},
            .flaw = flaw};
  }
  const LeaseId drawn = transaction.new_lease_id;
  Doing doing{.index = index,
              .at = revision_.next(),
              .held = course.held.begin(),
              .new_lease_id = drawn != LeaseId{} ? drawn : LeaseId{index.value}};
  Decision decision = carry_out(transaction, doing);
  history_.end_revision();
  return {.revision = revision_,
          .decision = std::move(decision),
          .granted = doing.granted,
          .ended = doing.ended};
}

Decision StateMachine::carry_out(const KeyTransaction& transaction, Doing& doing) {
  Decision decision{.held = *doing.held++, .results = {}};
  for (const Operation& operation : decision.held ? transaction.then : transaction.otherwise) {
    decision.results.push_back(carry_out(operation, doing));
  }
  return decision;
}

OperationResult StateMachine::carry_out(const Operation& operation, Doing& doing) {
  return std::visit(overloaded{
                        [&](const KeyValue& it) {
                          put_decided(it.key,
                                      it.value,
                                      it.lease == lease_granted_here ? doing.granted : it.lease,
                                      doing.at);
                          return OperationResult{};
                        },
                        [&](const ChangeKey& it) {
                          change(it, doing);
                          return OperationResult{};
                        },
                        [&](const EraseKeys& it) -> OperationResult {
                          return KeysErased{erase_all(doing.at, it)};
                        },
                        [&](const ReadKeys& it) -> OperationResult {
                          if (it.at != Revision{}) {
                            history_.end_revision();  // what was is found behind what this
                                                      // transaction has done so far
                          }
                          return read(it, doing.bytes_listed);
                        },
                        [&](const GrantLease& it) -> OperationResult {
                          doing.granted =
                              it.id == LeaseId{} ? free_lease(doing.new_lease_id) : it.id;
                          leases_.grant(doing.granted, it.time, doing.index);
                          return LeaseGranted{doing.granted, it.time};
                        },
                        [&](const EndLease& it) -> OperationResult {
                          doing.ended = it.id;
                          return KeysErased{end_lease(doing.at, it.id)};
                        },
                        [&](const InnerTransaction& it) -> OperationResult {
                          return InnerDecision{{carry_out(it.one.front(), doing)}};
                        },
                    },
                    operation);
}

void StateMachine::put_decided(std::string_view key,
                               std::string value,
                               LeaseId lease,
                               Revision at) {
  put(at, key, value, lease);
  save_later(at, encode_command(Put{{{std::string(key), std::move(value)}}}));
}

void StateMachine::change(const ChangeKey& it, const Doing& doing) {
  const Versioned* old = values_.find(it.key);
  const Versioned before = old != nullptr ? *old : Versioned{};
  const LeaseId lease = it.lease.value_or(before.counts.lease);
  put_decided(it.key,
              it.value ? *it.value : before.value,
              lease == lease_granted_here ? doing.granted : lease,
              doing.at);
}

// Returns the first unused ID from `wanted` on. IDs run from 1 to json_safe_limit - 1 and wrap
// around.
LeaseId StateMachine::free_lease(LeaseId wanted) const {
  LeaseId id{wanted.value % json_safe_limit};
  while (id == LeaseId{} || leases_.find(id) != nullptr) {
    id.value = (id.value + 1) % json_safe_limit;
  }
  return id;
}

std::uint64_t StateMachine::end_lease(Revision at, LeaseId id) {
  const std::set<std::string, std::less<>> keys = leases_.find(id)->keys;
  for (const std::string& key : keys) {
    erase(at, key);
    save_later(at, encode_command(Delete{key}));
  }
  leases_.end(id);
  return keys.size();
}

std::uint64_t StateMachine::erase_all(Revision at, const EraseKeys& it) {
  std::uint64_t erased = 0;
  const KeyMap::Cell* cell = values_.from(it.keys.from).cell();
  while (cell != nullptr && it.keys.holds(cell->key) &&
         (it.keys_max == 0 || erased < it.keys_max)) {
    const std::string key = cell->key;
    erase(at, key);
    save_later(at, encode_command(Delete{key}));
    ++erased;
    cell = values_.from(key).cell();
  }
  return erased;
}

}  // namespace graftd
