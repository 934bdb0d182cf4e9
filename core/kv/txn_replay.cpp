#include "core/kv/state_machine.hpp"
#include "core/overloaded.hpp"

#include <algorithm>
#include <span>

// What a transaction that comes again in its session is told: the same as the first time. Of its
// reads nothing was kept, so they are done again in the store as it was before that revision, or
// behind it, and never in a later one.

namespace graftd {

namespace {

using Operations = std::span<const Operation>;

bool overlap(const KeyRange& a, const KeyRange& b) {
  return (!a.to || b.from < *a.to) && (!b.to || a.from < *b.to);
}

bool writes_into(const KeyRange& keys, Operations operations) {
  return std::ranges::any_of(operations, [&](const Operation& operation) {
    const std::string* key = key_put_by(operation);
    const auto* erase = std::get_if<EraseKeys>(&operation);
    return (key != nullptr && keys.holds(*key)) || (erase != nullptr && overlap(keys, erase->keys));
  });
}

// The revision that shows what one operation saw of these keys; nothing: none does, as it stood
// between others that wrote there.
std::optional<Revision> revision_for(const KeyRange& keys,
                                     Operations operations,
                                     std::size_t at,
                                     const FirstDecision& first) {
  if (!first.changed || !writes_into(keys, operations.subspan(at + 1))) {
    return first.revision;
  }
  return writes_into(keys, operations.first(at)) ? std::nullopt
                                                 : std::optional(first.revision.prev());
}

std::uint64_t erased_at(const History& history, Revision at, const KeyRange& keys) {
  std::uint64_t erased = 0;
  for (std::size_t i = history.place_of(at); i < history.size() && history.changes()[i].at == at;
       ++i) {
    const KeyChange& change = history.changes()[i];
    erased += change.erased && keys.holds(change.key) ? 1U : 0U;
  }
  return erased;
}

}  // namespace

std::optional<Decision> StateMachine::decide_again(const KeyTransaction& transaction,
                                                   const FirstDecision& first) const {
  const std::vector<Operation>& operations = first.held ? transaction.then : transaction.otherwise;
  Decision decision{.held = first.held, .results = {}, .flaw = first.flaw};
  std::uint64_t bytes_listed = 0;
  const auto read = [&](const ReadKeys& it, std::size_t at) -> std::optional<OperationResult> {
    const std::optional<Revision> then =
        it.at != Revision{} ? it.at : revision_for(it.keys, operations, at, first);
    return then && *then >= history_.compacted()
               ? std::optional<OperationResult>(
                     this->read({it.keys, it.keys_max, *then, it.extent}, bytes_listed))
               : std::nullopt;
  };
  const auto erase = [&](const KeyRange& keys, std::size_t at) -> std::optional<OperationResult> {
    const Operations all = operations;
    const bool is_alone =
        !writes_into(keys, all.first(at)) && !writes_into(keys, all.subspan(at + 1));
    if (first.changed && (!is_alone || first.revision < history_.compacted())) {
      return std::nullopt;
    }
    return KeysErased{first.changed ? erased_at(history_, first.revision, keys) : 0};
  };
  for (std::size_t at = 0; at < operations.size(); ++at) {
    std::optional<OperationResult> result = std::visit(
        overloaded{
            [&](const KeyValue&) { return std::optional(OperationResult{}); },
            [&](const ChangeKey&) { return std::optional(OperationResult{}); },
            // Which way it went was not kept.
            [](const InnerTransaction&) { return std::optional<OperationResult>(); },
            [&](const GrantLease& it) {
              return std::optional<OperationResult>(LeaseGranted{first.granted, it.time});
            },
            [&](const ReadKeys& it) { return read(it, at); },
            [&](const EraseKeys& it) { return erase(it.keys, at); },
            [&](const EndLease&) { return erase({}, at); },
        },
        operations[at]);
    if (!result) {
      return std::nullopt;
    }
    decision.results.push_back(std::move(*result));
  }
  return decision;
}

}  // namespace graftd
