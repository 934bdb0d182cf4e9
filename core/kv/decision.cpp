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
      have = version != nullptr ? number_of(*version) : 0;
      break;
    case KeyField::created:
      have = version != nullptr ? created_of(*version).value : 0;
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

bool reads_past(const KeyTransaction& transaction) {
  const auto is_of_past = [](const Operation& operation) {
    const auto* read = std::get_if<ReadKeys>(&operation);
    const auto* inner = std::get_if<InnerTransaction>(&operation);
    return (read != nullptr && read->at != Revision{}) ||
           (inner != nullptr && reads_past(inner->one.front()));
  };
  return std::ranges::any_of(transaction.then, is_of_past) ||
         std::ranges::any_of(transaction.otherwise, is_of_past);
}

}  // namespace

// Most do not read the past, and need not be decided twice for it.
bool StateMachine::reads_forgotten(const KeyTransaction& transaction) const {
  if (!reads_past(transaction)) {
    return false;
  }
  Course course;
  find_course(transaction, course);
  return std::ranges::any_of(course.operations, [this](const Operation* operation) {
    const auto* read = std::get_if<ReadKeys>(operation);
    return read != nullptr && read->at != Revision{} &&
           (!history_ || read->at < history_->compacted());
  });
}

Flaw StateMachine::flaw_in(LeaseId tied_to, const GrantLease* granted) const {
  const Lease* lease = leases_.find(tied_to);
  const bool is_new =
      granted != nullptr && (tied_to == lease_granted_here || tied_to == granted->id);
  if (tied_to != LeaseId{} && lease == nullptr && !is_new) {
    return Flaw::lease_missing;
  }
  return lease != nullptr && lease->keys.size() >= erased_max ? Flaw::too_many_keys : Flaw::none;
}

// What cannot be carried out as a whole is not begun. A lease is granted before all else, and ended
// alone, so that no list contradicts itself, whoever has written it.
Flaw StateMachine::flaw_in(const std::vector<const Operation*>& operations) const {
  const auto* grant = operations.empty() ? nullptr : std::get_if<GrantLease>(operations.front());
  if (grant != nullptr && (grant->id == lease_granted_here || leases_.find(grant->id) != nullptr)) {
    return Flaw::lease_taken;
  }
  std::uint64_t erased = 0;
  for (const Operation* operation : operations) {
    const Flaw flaw = std::visit(
        overloaded{
            [&](const KeyValue& it) { return flaw_in(it.lease, grant); },
            [&](const ChangeKey& it) {
              return values_.find(it.key) == nullptr ? Flaw::key_missing
                                                     : flaw_in(it.lease.value_or(LeaseId{}), grant);
            },
            [&](const ReadKeys& it) { return it.at > revision_ ? Flaw::not_yet : Flaw::none; },
            [&](const EraseKeys& it) {
              erased += count(it);
              return erased > erased_max ? Flaw::too_many_keys : Flaw::none;
            },
            [&](const EndLease& it) {
              return operations.size() > 1 || leases_.find(it.id) == nullptr ? Flaw::lease_missing
                                                                             : Flaw::none;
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

Decision StateMachine::decide(Index index, Revision at, const KeyTransaction& transaction) {
  Course course;
  find_course(transaction, course);
  const Flaw flaw =
      course.keys_compared > erased_max ? Flaw::too_many_keys : flaw_in(course.operations);
  if (flaw != Flaw::none) {
    const bool held = course.keys_compared <= erased_max && course.held.front();
    return {.held = held, .results = {}, .flaw = flaw};
  }
  Doing doing{.index = index, .at = at, .held = course.held.begin()};
  return carry_out(transaction, doing);
}

Decision StateMachine::carry_out(const KeyTransaction& transaction, Doing& doing) {
  Decision decision{.held = *doing.held++, .results = {}};
  for (const Operation& operation : decision.held ? transaction.then : transaction.otherwise) {
    decision.results.push_back(carry_out(operation, doing));
  }
  return decision;
}

OperationResult StateMachine::carry_out(const Operation& operation, Doing& doing) {
  return std::visit(
      overloaded{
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
            if (it.at != Revision{} && it.at < history_->compacted()) {
              return PastForgotten{};
            }
            if (it.at != Revision{}) {
              end_revision();  // what was is found behind what this transaction has done so far
            }
            return read(it, doing.bytes_listed);
          },
          [&](const GrantLease& it) -> OperationResult {
            doing.granted = it.id == LeaseId{} ? free_lease(doing.index) : it.id;
            leases_.grant(doing.granted, it.time);
            return LeaseGranted{doing.granted, it.time};
          },
          [&](const EndLease& it) -> OperationResult {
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

// An entry has a number that no other has, but somebody may have chosen it for a lease.
LeaseId StateMachine::free_lease(Index index) const {
  LeaseId id{index.value};
  while (leases_.find(id) != nullptr) {
    ++id.value;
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
