#include "cmd/sim/check/key_model.hpp"

#include "cmd/sim/violation.hpp"
#include "core/overloaded.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace graftd::sim {

namespace {

bool agrees(int order, Relation relation) {
  return relation == Relation::equal     ? order == 0
         : relation == Relation::unequal ? order != 0
         : relation == Relation::greater ? order > 0
                                         : order < 0;
}

int order_of(std::uint64_t a, std::uint64_t b) { return a == b ? 0 : a < b ? -1 : 1; }

bool is_in(const KeyRange& keys, const std::string& key) {
  return key >= keys.from && (!keys.to || key < *keys.to);
}

bool holds(const KeyModel::Keys& keys, const Comparison& it) {
  bool any = false;
  bool all = true;
  const auto look = [&](const Versioned& version, bool is_there) {
    const std::uint64_t number = it.field == KeyField::version   ? version.counts.version
                                 : it.field == KeyField::created ? version.counts.created.value
                                                                 : version.revision.value;
    const int order =
        it.field == KeyField::value ? version.value.compare(it.value) : order_of(number, it.number);
    all = all && (is_there || it.field != KeyField::value) && agrees(order, it.relation);
  };
  for (const auto& [key, version] : keys) {
    if (is_in(it.keys, key)) {
      any = true;
      look(version, true);
    }
  }
  if (!any) {
    look({}, false);
  }
  return all;
}

}  // namespace

void KeyModel::put(Keys& keys, const KeyValue& pair, Revision at) {
  const auto [found, added] = keys.try_emplace(pair.key);
  const Versioned before = found->second;
  found->second = {
      pair.value, at, {added ? at : before.counts.created, before.counts.version + 1, pair.lease}};
}

namespace {

Listing listing_of(const KeyModel::Keys& keys, const ReadKeys& read) {
  Listing listing;
  for (const auto& [key, version] : keys) {
    if (is_in(read.keys, key)) {
      listing.cells.push_back({key, version});
    }
  }
  const std::size_t count = listing.cells.size();
  if (read.extent == Extent::count) {
    listing.cells.clear();
  } else if (read.keys_max > 0 && count > read.keys_max) {
    listing.cells.resize(read.keys_max);
    listing.more = true;
  }
  listing.count = read.extent == Extent::keys ? 0 : count;
  return listing;
}

}  // namespace

// A transaction inside another is asked about the keys as they were before all of it.
Decision KeyModel::carry_out(const KeyTransaction& transaction, Doing& doing) const {
  Decision decision;
  decision.held = std::ranges::all_of(transaction.comparisons, [&](const Comparison& comparison) {
    return holds(doing.before, comparison);
  });
  for (const Operation& operation : decision.held ? transaction.then : transaction.otherwise) {
    decision.results.push_back(carry_out(operation, doing));
  }
  return decision;
}

OperationResult KeyModel::carry_out(const Operation& operation, Doing& doing) const {
  const auto erase = [&](const auto& is_meant) {
    return KeysErased{std::erase_if(doing.keys, [&](const auto& item) {
      const bool is_erased = is_meant(item);
      if (is_erased) {
        doing.changed.push_back(item.first);
      }
      return is_erased;
    })};
  };
  const auto expect = [&](bool is_so, Flaw flaw) { doing.flaw = is_so ? doing.flaw : flaw; };
  return std::visit(
      overloaded{
          [&](const KeyValue& it) -> OperationResult {
            KeyValue tied = it;
            tied.lease = it.lease == lease_granted_here ? doing.granted : it.lease;
            expect(tied.lease == LeaseId{} || doing.leases.contains(tied.lease),
                   Flaw::lease_missing);
            put(doing.keys, tied, doing.at);
            doing.changed.push_back(it.key);
            return std::monostate{};
          },
          [&](const ChangeKey& it) -> OperationResult {
            expect(doing.keys.contains(it.key), Flaw::key_missing);
            const Versioned old = doing.keys[it.key];
            doing.changed.push_back(it.key);
            put(doing.keys,
                {it.key, it.value.value_or(old.value), it.lease.value_or(old.counts.lease)},
                doing.at);
            return std::monostate{};
          },
          [&](const EraseKeys& it) -> OperationResult {
            std::uint64_t left = it.keys_max == 0 ? ~std::uint64_t{0} : it.keys_max;
            return erase([&](const auto& item) {
              return is_in(it.keys, item.first) && left > 0 && left-- > 0;
            });
          },
          [&](const GrantLease& it) -> OperationResult {
            doing.granted = it.id == LeaseId{} ? LeaseId{doing.index.value} : it.id;
            expect(doing.leases.emplace(doing.granted, it.time).second, Flaw::lease_taken);
            return LeaseGranted{doing.granted, it.time};
          },
          [&](const EndLease& it) -> OperationResult {
            expect(doing.leases.erase(it.id) > 0, Flaw::lease_missing);
            return erase([&](const auto& item) { return item.second.counts.lease == it.id; });
          },
          [&](const ReadKeys& it) -> OperationResult {
            expect(it.at <= last_, Flaw::not_yet);
            expect(it.at == Revision{} || it.at >= compacted_, Flaw::compacted);
            return listing_of(it.at == Revision{} ? doing.keys : *at(it.at), it);
          },
          [&](const InnerTransaction& it) -> OperationResult {
            return InnerDecision{{carry_out(it.one.front(), doing)}};
          },
      },
      operation);
}

Decision KeyModel::decide(Keys& keys,
                          LeasesGiven& leases,
                          const KeyTransaction& transaction,
                          Revision at,
                          Index index,
                          std::vector<std::string>& changed) const {
  const Keys keys_before = keys;
  const LeasesGiven leases_before = leases;
  Doing doing{.before = keys_before, .keys = keys, .leases = leases, .at = at, .index = index};
  Decision decision = carry_out(transaction, doing);
  decision.flaw = doing.flaw;
  if (decision.flaw != Flaw::none) {
    keys = keys_before;
    leases = leases_before;
    decision.results.clear();
  } else {
    changed = std::move(doing.changed);
  }
  return decision;
}

KeyModel::Told KeyModel::carry_out(const Entry& entry, const Command& command, bool counts) {
  if (!counts) {
    return {.revision = last_, .decision = {}};
  }
  const Revision at = last_.next();
  Keys keys = *this->at(last_);
  std::vector<std::string> changed;
  Told told;
  if (const auto* pairs = std::get_if<Put>(&command)) {
    for (const KeyValue& pair : pairs->pairs) {
      put(keys, pair, at);
      changed.push_back(pair.key);
    }
  } else if (const auto* erased = std::get_if<Delete>(&command);
             erased != nullptr && keys.erase(erased->key) > 0) {
    changed.push_back(erased->key);
  } else if (const auto* transaction = std::get_if<KeyTransaction>(&command)) {
    told.decision = decide(keys, leases_, *transaction, at, entry.index, changed);
  } else if (const auto* compaction = std::get_if<CompactHistory>(&command);
             compaction != nullptr && compaction->to <= last_) {
    compacted_ = std::max(compacted_, compaction->to.value_or(last_));
  }
  if (!changed.empty()) {
    last_ = at;
    steps_.insert_or_assign(at, Step{entry.index, std::move(keys), std::move(changed)});
  }
  told.revision = last_;
  return told;
}

const KeyModel::Keys* KeyModel::at(Revision revision) const {
  static const Keys none;
  const auto after = steps_.upper_bound(revision);
  return after == steps_.begin() ? &none : &std::prev(after)->second.keys;
}

Listing KeyModel::list(const ReadKeys& read) const { return listing_of(*at(read.at), read); }

std::vector<KeyEvent> KeyModel::events(const WatchRequest& watch,
                                       Revision from,
                                       Revision next) const {
  std::vector<KeyEvent> events;
  for (auto step = steps_.lower_bound(from); step != steps_.end() && step->first < next; ++step) {
    const Keys& before = *at(step->first.prev());
    const Keys& now = step->second.keys;
    for (const std::string& key : step->second.changed) {
      const auto was = before.find(key);
      const auto is = now.find(key);
      const bool is_gone = is == now.end();
      if (is_in(watch.keys, key)) {
        events.push_back({.key = key, .at = step->first, .now = {}, .before = {}});
        events.back().now = is_gone ? std::nullopt : std::optional(is->second);
        if (watch.with_before && was != before.end()) {
          events.back().before = was->second;
        }
      }
    }
  }
  return events;
}

Index KeyModel::index_of(Revision revision) const {
  const auto step = steps_.find(revision);
  return step == steps_.end() ? Index{} : step->second.index;
}

namespace {

// Returns the store revision that a write or a linearizable read reports, if it reports one.
std::optional<Revision> revision_told(const AskedOfKeys& it) {
  if (const auto* applied = std::get_if<Applied>(it.outcome)) {
    return applied->revision == Revision{} ? std::nullopt : std::optional(applied->revision);
  }
  if (const auto* decided = std::get_if<Decided>(it.outcome)) {
    return decided->revision;
  }
  const auto* listed = std::get_if<Listed>(it.outcome);
  const auto* list = std::get_if<ListRequest>(it.request);
  const bool is_new = list != nullptr && list->level == ReadLevel::linearizable;
  return listed != nullptr && is_new ? std::optional(listed->current) : std::nullopt;
}

std::string text_of(Revision revision) { return "revision " + std::to_string(revision.value); }

void check_answer(const std::vector<Entry>& log,
                  const KeyModel& model,
                  const std::vector<KeyModel::Told>& told,
                  const AskedOfKeys& it) {
  if (const auto* decided = std::get_if<Decided>(it.outcome)) {
    const auto where = [&] { return "index " + std::to_string(decided->index.value); };
    require(decided->index.value >= 1 && decided->index.value <= log.size(),
            "an acknowledged transaction is in the log (D1)",
            where);
    const auto& asked = std::get<TransactionRequest>(*it.request).transaction;
    const std::optional<Command> there = decode_command(log[decided->index.value - 1].payload);
    const KeyTransaction* written = there ? transaction_in(*there) : nullptr;
    require(written != nullptr && *written == asked,
            "an acknowledged transaction is in the log (D1)",
            where);
    const KeyModel::Told& wanted = told[decided->index.value - 1];
    require(wanted.revision == decided->revision, "a write counts once (H1)", where);
    require(wanted.decision == decided->decision,
            "a transaction is decided by the state before its entry (H2)",
            where);
  } else if (const auto* watched = std::get_if<Watched>(it.outcome)) {
    const auto& watch = std::get<WatchRequest>(*it.request);
    const Revision next = watched->told.next;
    const Revision from = watch.from == Revision{} ? next : watch.from;
    require(next >= from && model.events(watch, from, next) == watched->told.events,
            "a watch is told all that happened to its keys, once and in order (H6)",
            [&] { return text_of(from) + " to " + std::to_string(next.value); });
  } else if (const auto* listed = std::get_if<Listed>(it.outcome)) {
    const auto& list = std::get<ListRequest>(*it.request);
    require(
        model.list({list.keys, list.keys_max, listed->revision, list.extent}) == listed->listing,
        "what is listed was there at its revision (H3)",
        [&] { return text_of(listed->revision); });
  }
}

struct CallOrReturn {
  std::uint64_t time = 0;
  std::size_t which = 0;
  bool returns = false;
};

// Whoever asks after an answer has come sees at least what that one showed.
void check_order(const std::vector<AskedOfKeys>& asked) {
  std::vector<CallOrReturn> moments;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    moments.push_back({asked[i].called, i, false});
    moments.push_back({asked[i].returned, i, true});
  }
  std::ranges::sort(moments, {}, &CallOrReturn::time);
  std::vector<Revision> floors(asked.size());
  Revision shown;
  for (const CallOrReturn& moment : moments) {
    if (!moment.returns) {
      floors[moment.which] = shown;
    } else if (const std::optional<Revision> told = revision_told(asked[moment.which])) {
      require(*told >= floors[moment.which],
              "no answer is older than one that came before it was asked for (H4)",
              [&] { return text_of(*told) + " after " + text_of(floors[moment.which]); });
      shown = std::max(shown, *told);
    }
  }
}

}  // namespace

void check_revisions(const std::vector<Entry>& log,
                     const KeyModel& model,
                     const std::vector<KeyModel::Told>& told,
                     const std::vector<AskedOfKeys>& asked) {
  for (const AskedOfKeys& it : asked) {
    check_answer(log, model, told, it);
  }
  check_order(asked);
}

}  // namespace graftd::sim
