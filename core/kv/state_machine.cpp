#include "core/kv/state_machine.hpp"

#include "core/ensure.hpp"
#include "core/kv/auth_key.hpp"
#include "core/kv/command.hpp"

#include <utility>

namespace graftd {

// Plain puts and deletes are applied straight from the payload, without a copy.
StateMachine::Done StateMachine::apply(Index index, const Payload& payload) {
  if (needs_decoding(payload)) {
    return apply_decoded(index, payload);
  }
  const Revision at = revision_.next();
  bool changed = false;
  const bool whole = read_writes(
      payload,
      [&](std::string_view key, std::string_view value) {
        put(at, key, value);
        changed = true;
      },
      [&](std::string_view key) { changed = erase(at, key) || changed; });
  ensure(whole, "a committed entry can be read");
  if (changed) {
    save_later(at, payload);
    history_.end_revision();
  }
  return {.revision = revision_};
}

StateMachine::Done StateMachine::apply_decoded(Index index, std::string_view payload) {
  const std::optional<Command> command = decode_command(payload);
  ensure(command.has_value(), "a committed entry can be read");
  if (const KeyTransaction* transaction = transaction_in(*command)) {
    return decide(index, *transaction, guard_of(payload).value_or(AuthGuard{}));
  }
  if (const auto* compaction = std::get_if<CompactHistory>(&*command)) {
    return {.revision = revision_, .flaw = compact(*compaction)};
  }
  if (const auto* bump = std::get_if<BumpRevision>(&*command)) {
    revision_ = bumped_revision(revision_, *bump);
    history_.restart_at(revision_);
  } else {
    leases_.apply(std::get<LeaseCheckpoint>(*command));
  }
  return {.revision = revision_};
}

Flaw StateMachine::compact(const CompactHistory& compaction) {
  const Revision to = compaction.to.value_or(revision_);
  if (to > revision_) {
    return Flaw::not_yet;
  }
  if (compaction.to && history_.compacted() != Revision{} && to <= history_.compacted()) {
    return Flaw::compacted;
  }
  history_.compact(to);
  return Flaw::none;
}

bool StateMachine::is_stale(const AuthGuard& guard) const {
  const Versioned* roster = values_.find(roster_key);
  return roster != nullptr && roster->revision > guard.auth_revision;
}

void StateMachine::save_later(Revision at, const Payload& payload) {
  revision_ = at;
  unsaved_.commands.push_back({.revision = at, .payload = payload});
}

Digest StateMachine::digest_of_key(std::string_view key, const Versioned& version) {
  constexpr std::uint64_t odd[] = {0x9e3779b97f4a7c15U, 0xd1342543de82ef95U, 0xbf58476d1ce4e5b9U};
  return graftd::digest_of(
      version.value,
      graftd::digest_of(key,
                        {version.revision.value + version.counts.created.value * odd[0] +
                         version.counts.version * odd[1] + version.counts.lease.value * odd[2]}));
}

// A new store has the digest 0, like a default SnapshotHead.
Digest StateMachine::digest_of(const Revisions& revisions) {
  return revisions.revision == Revision{1}
             ? Digest{}
             : graftd::digest_of("revision", {revisions.revision.value});
}

// The value that is overwritten moves into the history.
void StateMachine::put(Revision at, std::string_view key, std::string_view value, LeaseId lease) {
  const auto [version, added] = values_.find_or_add(key);
  keep_for_views(key, added ? nullptr : &version);
  KeyChange change{.key = std::string(key), .at = at};
  Counts counts{.created = at, .version = 1, .lease = lease};
  if (!added) {
    digest_ -= digest_of_key(key, version).value;
    counts.created = version.counts.created;
    counts.version = version.counts.version + 1;
    leases_.untie(version.counts.lease, key);
    change.before = std::move(version);
  }
  history_.add(std::move(change));
  leases_.tie(lease, key);
  unsaved_.counts.push_back(counts);
  version = {.value = std::string(value), .revision = at, .counts = counts};
  digest_ += digest_of_key(key, version).value;
}

bool StateMachine::erase(Revision at, std::string_view key) {
  const Versioned* found = values_.find(key);
  if (found == nullptr) {
    return false;
  }
  keep_for_views(key, found);
  digest_ -= digest_of_key(key, *found).value;
  std::optional<Versioned> before = values_.take(key);
  leases_.untie(before->counts.lease, key);
  KeyChange change{.key = std::string(key), .at = at};
  change.before = std::move(before);
  change.erased = true;
  history_.add(std::move(change));
  return true;
}

void StateMachine::keep_for_views(std::string_view key, const Versioned* old) {
  for (auto& [reader, view] : views_) {
    if (view.wants(key)) {
      view.note(key, old == nullptr ? std::nullopt : std::optional(*old));
    }
  }
}

void StateMachine::load(std::string_view key, Versioned versioned) {
  const auto [version, added] = values_.find_or_add(key);
  if (added) {
    digest_ += digest_of_key(key, versioned).value;
    version = std::move(versioned);
  }
}

void StateMachine::set(std::string_view key, Versioned versioned) {
  const auto [version, added] = values_.find_or_add(key);
  if (!added) {
    digest_ -= digest_of_key(key, version).value;
  }
  digest_ += digest_of_key(key, versioned).value;
  version = std::move(versioned);
}

void StateMachine::update(const KeyWrite& write) {
  if (write.value || write.counts.version > 0) {
    set(write.key, {std::string(write.value.value_or("")), write.revision, write.counts});
  } else if (const std::optional<Versioned> erased = values_.take(write.key)) {
    digest_ -= digest_of_key(write.key, *erased).value;
  }
}

void StateMachine::update_value(std::string_view key, Revision revision, std::string_view value) {
  const Versioned* known = values_.find(key);
  set(key, {std::string(value), revision, known != nullptr ? known->counts : Counts{}});
}

bool StateMachine::continue_history(const Revisions& revisions, History history, Leases leases) {
  revision_ = revisions.revision;
  leases_ = std::move(leases);
  for (auto place = values_.first(); place.cell() != nullptr; place.advance()) {
    const LeaseId lease = place.cell()->version.counts.lease;
    if (lease != LeaseId{} && leases_.find(lease) == nullptr) {
      return false;
    }
    leases_.tie(lease, place.cell()->key);
  }
  history_ = std::move(history);
  return history_.complete(revisions.compacted, revisions.revision);
}

Changes StateMachine::read_view(const NodeId& reader, std::uint64_t bytes_max) {
  const auto view = views_.find(reader);
  ensure(view != views_.end(), "only an open view is read");
  return view->second.next(values_, bytes_max);
}

bool StateMachine::discard_some(std::uint64_t keys) {
  if (!history_.discard_some(keys)) {
    return false;
  }
  for (; keys > 0 && values_.size() > 0; --keys) {
    values_.erase_last();
  }
  return values_.size() == 0;
}

bool StateView::wants(std::string_view key) const {
  return !finished_ && !is_past(key) && !kept_.contains(key);
}

void StateView::note(std::string_view key, const std::optional<Versioned>& old) {
  if (wants(key)) {
    kept_bytes_ += weight_of(key, old);
    kept_.emplace(std::string(key), old);
  }
}

// Where a key was kept, that is what it was; and one that was kept as missing came later.
Changes StateView::next(const KeyMap& values, std::uint64_t bytes_max) {
  Changes part;
  std::uint64_t bytes = 0;
  auto place = passed_ ? values.after(*passed_) : values.first();
  const KeyMap::Cell* now = place.cell();
  while (!kept_.empty() || now != nullptr) {
    const bool from_kept = !kept_.empty() && (now == nullptr || kept_.begin()->first <= now->key);
    const std::string& key = from_kept ? kept_.begin()->first : now->key;
    const std::uint64_t weight =
        from_kept ? weight_of(key, kept_.begin()->second) : weight_of(key, now->version);
    if (bytes > 0 && bytes + weight > bytes_max) {
      return part;
    }
    bytes += weight;
    passed_ = key;
    if (now != nullptr && now->key == *passed_) {
      if (!from_kept) {
        part.emplace_hint(part.end(), now->key, now->version);
      }
      place.advance();
      now = place.cell();
    }
    if (from_kept) {
      kept_bytes_ -= weight;
      auto kept = kept_.extract(kept_.begin());
      if (kept.mapped()) {
        part.insert(part.end(), std::move(kept));
      }
    }
  }
  finished_ = true;
  return part;
}

}  // namespace graftd
