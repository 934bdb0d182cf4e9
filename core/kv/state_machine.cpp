#include "core/kv/state_machine.hpp"

#include "core/base/ensure.hpp"
#include "core/base/to_size.hpp"
#include "core/kv/command.hpp"
#include "core/kv/deferred_reads.hpp"
#include "core/kv/mvcc/freed_value.hpp"
#include "core/kv/txn_apply.hpp"

#include <utility>

namespace graftd::kv {

StateMachine::ApplyResult StateMachine::apply(Index index, const Payload& payload) {
  set_stamp(stamp_of(payload));
  ApplyResult result = needs_decoding(payload) || is_configuration_entry(payload)
                           ? apply_decoded(index, payload)
                           : apply_plain(payload);
  enforce_quota(result.error);
  return result;
}

// Plain puts and deletes are applied straight from the payload, without a copy.
StateMachine::ApplyResult StateMachine::apply_plain(const Payload& payload) {
  if (has_corrupt_alarm() && decode_command(payload) != Command(Noop{})) {
    return {.revision = revision_, .error = TxnError::corrupt};
  }
  if (!fits_quota(payload)) {
    return {.revision = revision_, .error = TxnError::quota_exceeded};
  }
  const Revision revision = revision_.next();
  bool changed = false;
  std::uint32_t order = 0;
  const bool valid = for_each_write(
      payload,
      [&](std::string_view key, std::string_view value) {
        put(revision, order++, key, value);
        changed = true;
      },
      [&](std::string_view key) {
        if (delete_key(revision, order, key)) {
          changed = true;
        }
        ++order;
      });
  ensure(valid, "a committed entry is decodable");
  if (changed) {
    revision_ = revision;
    history_.end_revision();
  }
  return {.revision = revision_};
}

StateMachine::ApplyResult StateMachine::apply_decoded(Index index, std::string_view payload) {
  std::optional<Command> command = decode_command(payload);
  ensure(command.has_value(), "a committed entry is decodable");
  if (find_txn(*command) != nullptr) {
    auto unlimited = WorkBudget::blocking();
    TxnExecution execution(
        index, *std::move(command), guard_of(payload).value_or(AuthGuard{}), /*wants_reads=*/true);
    ApplyResult result = execution.run(*this, unlimited).value();
    result.txn_result =
        DeferredReads(
            *std::move(result.txn_result), std::exchange(result.deferred_reads, {}), ResultBudget{})
            .run(*this, unlimited);
    return result;
  }
  if (const auto* compaction = std::get_if<CompactHistory>(&*command)) {
    return {.revision = revision_,
            .error = has_corrupt_alarm() ? TxnError::corrupt : compact(*compaction)};
  }
  if (const auto* set = std::get_if<SetAuth>(&*command)) {
    return {.revision = revision_, .error = set_auth(set->record)};
  }
  if (const auto* bump = std::get_if<BumpRevision>(&*command)) {
    revision_ = bumped_revision(revision_, *bump);
    history_.restart_at(revision_);
    quota_.clear_history();
  } else if (const auto* change = std::get_if<ChangeConfiguration>(&*command)) {
    quota_.set_limit(change->configuration);
  } else if (const auto* set_alarm = std::get_if<SetAlarm>(&*command)) {
    if (set_alarm->is_active) {
      quota_.alarms().raise(set_alarm->alarm);
    } else {
      quota_.alarms().disarm(set_alarm->alarm);
    }
  } else if (!std::holds_alternative<OpenSession>(*command)) {
    leases_.apply(std::get<LeaseCheckpoint>(*command));
  }
  return {.revision = revision_};
}

TxnError StateMachine::compact(const CompactHistory& compaction) {
  const Revision to = compaction.to.value_or(revision_);
  if (to > revision_) {
    return TxnError::future_revision;
  }
  if (compaction.to && history_.compacted() != Revision{} && to <= history_.compacted()) {
    return TxnError::compacted;
  }
  history_.compact(to);
  quota_.on_compacted(history_.compacted());
  return TxnError::none;
}

TxnError StateMachine::set_auth(const AuthRecord& record) {
  if (record.revision != auth_.revision.next()) {
    return TxnError::auth_changed;
  }
  auth_ = {.revision = record.revision,
           .bytes = record.bytes,
           .harmless_changes = record.harmless_changes == 0 ? 0 : auth_.harmless_changes + 1};
  auth_digest_ = auth_.digest();
  has_unsaved_auth_ = true;
  return TxnError::none;
}

bool StateMachine::relocate(std::uint64_t part) {
  if (part < keys_.leaf_count()) {
    keys_.relocate(to_size(part));
    return true;
  }
  constexpr std::size_t changes_per_part = 128;
  const std::size_t first = to_size((part - keys_.leaf_count()) * changes_per_part);
  history_.relocate(first, changes_per_part);
  return first < history_.size();
}

const VersionedValue* StateMachine::find(std::string_view key) const {
  const VersionedValue* latest = keys_.find(key);
  return is_revision_open() ? history_.find(key, latest, revision_) : latest;
}

void StateMachine::record_change(KeyChange change, const VersionedValue* written) {
  const std::uint32_t replaced_bytes =
      change.old_value ? stored_bytes(change.key.size(), change.old_value->value.size()) : 0;
  unsaved_.push_back(
      {.key = change.key,
       .versioned = written != nullptr
                        ? *written
                        : VersionedValue{.value = {}, .mod_revision = change.revision},
       .deleted = change.deleted,
       .order = change.order,
       .replaced_bytes = replaced_bytes});
  unsaved_cost_ += approximate_bytes(change.key, unsaved_.back().versioned);
  if (history_.add(std::move(change), stamp_)) {
    unsaved_.back().stamp = history_.stamps().of(unsaved_.back().revision());
  }
}

Digest StateMachine::digest_of_key(std::string_view key, const VersionedValue& versioned) {
  return digest_of_version(hash_content(key), versioned);
}

void StateMachine::add_to_digest(std::string_view key, std::uint64_t amount) {
  digest_ += amount;
  scrub_.digest += !scrub_.last_key.empty() && scrub_.last_key >= key ? amount : 0;
}

// A new store has the digest 0, which matches a default SnapshotMetadata.
Digest StateMachine::digest_of(const Revisions& revisions) {
  return revisions.current == Revision{1}
             ? Digest{}
             : graftd::digest_of("revision", {revisions.current.value});
}

// The overwritten value is moved into the history, not copied.
void StateMachine::put(
    Revision revision, std::uint32_t order, std::string_view key, Value value, LeaseId lease) {
  const auto [stored, inserted] = keys_.find_or_insert(key);
  KeyChange change{.key = key, .revision = revision};
  preserve_for_views(change.key, inserted ? nullptr : &stored);
  change.order = order;
  KeyMetadata metadata{.create_revision = revision, .version = 1, .lease = lease};
  quota_.add_change(revision,
                    Quota::change_cost(key.size(),
                                       inserted ? std::nullopt : std::optional(stored.value.size()),
                                       /*is_delete=*/false));
  quota_.add_key(key.size(), value.size(), lease);
  if (!inserted) {
    add_to_digest(key, -digest_of_version(change.key.content_hash(), stored).value);
    metadata.create_revision = stored.metadata.create_revision;
    metadata.version = stored.metadata.version + 1;
    quota_.remove_key(key.size(), stored.value.size(), stored.metadata.lease);
    leases_.detach(stored.metadata.lease, key);
    change.old_value = std::move(stored);
  }
  leases_.attach(lease, key);
  value.make_evictable(make_cell);
  stored = {.value = std::move(value), .mod_revision = revision, .metadata = metadata};
  add_to_digest(key, digest_of_version(change.key.content_hash(), stored).value);
  record_change(std::move(change), &stored);
}

bool StateMachine::delete_key(Revision revision, std::uint32_t order, std::string_view key) {
  const VersionedValue* found = keys_.find(key);
  if (found == nullptr) {
    return false;
  }
  KeyChange change{.key = key, .revision = revision};
  preserve_for_views(change.key, found);
  quota_.add_change(revision,
                    Quota::change_cost(key.size(), found->value.size(), /*is_delete=*/true));
  quota_.remove_key(key.size(), found->value.size(), found->metadata.lease);
  add_to_digest(key, -digest_of_key(key, *found).value);
  std::optional<VersionedValue> old_value = keys_.extract(key);
  leases_.detach(old_value->metadata.lease, key);
  change.old_value = std::move(old_value);
  change.deleted = true;
  change.order = order;
  record_change(std::move(change), nullptr);
  return true;
}

void StateMachine::preserve_for_views(const SharedBytes& key, const VersionedValue* old) {
  for (auto& [reader, view] : views_) {
    if (view.needs(key)) {
      view.preserve(key, old == nullptr ? std::nullopt : std::optional(*old));
    }
  }
}

void StateMachine::load(std::string_view key, VersionedValue versioned) {
  const auto [stored, inserted] = keys_.find_or_insert(key);
  if (!inserted) {
    digest_ -= digest_of_key(key, stored).value;
    quota_.remove_key(key.size(), stored.value.size(), stored.metadata.lease);
  }
  digest_ += digest_of_key(key, versioned).value;
  quota_.add_key(key.size(), versioned.value.size(), versioned.metadata.lease);
  stored = std::move(versioned);
}

void StateMachine::load_compacted(KeyVersion version) {
  if (!version.deleted) {
    load(version.key, std::move(version.versioned));
  } else if (const std::optional<VersionedValue> deleted = keys_.extract(version.key)) {
    digest_ -= digest_of_key(version.key, *deleted).value;
    quota_.remove_key(version.key.size(), deleted->value.size(), deleted->metadata.lease);
  }
}

// The state hash omits the history, but the version numbers of a key reveal a missing put.
bool StateMachine::load_change(KeyVersion version) {
  KeyChange change{.key = version.key, .revision = version.revision()};
  change.deleted = version.deleted;
  change.order = version.order;
  if (const VersionedValue* old = keys_.find(version.key)) {
    change.old_value = *old;
  }
  const std::uint64_t puts = change.old_value ? change.old_value->metadata.version : 0;
  if (version.deleted ? !change.old_value : version.versioned.metadata.version != puts + 1) {
    return false;
  }
  const auto old_value_bytes = change.old_value
                                   ? std::optional<std::size_t>(original_size(*change.old_value))
                                   : std::nullopt;
  quota_.add_change(change.revision,
                    Quota::change_cost(change.key.size(), old_value_bytes, change.deleted));
  const Stamp stamp = std::move(version.stamp);
  load_compacted(std::move(version));
  return history_.load(std::move(change), stamp);
}

bool StateMachine::load_auth(AuthRecord record) {
  if (auth_.revision != Revision{} || record.revision == Revision{}) {
    return false;
  }
  auth_ = std::move(record);
  auth_digest_ = auth_.digest();
  return true;
}

std::uint64_t StateMachine::detach_missing_leases(const Leases& leases) {
  std::vector<KeyValue> orphans;
  for (auto cursor = keys_.first(); cursor.item() != nullptr; cursor.advance()) {
    const LeaseId lease = cursor.item()->versioned.metadata.lease;
    if (lease != LeaseId{} && leases.find(lease) == nullptr) {
      orphans.push_back({cursor.item()->key.str(), cursor.item()->versioned});
    }
  }
  for (KeyValue& orphan : orphans) {
    orphan.versioned.metadata.lease = {};
    load(orphan.key, std::move(orphan.versioned));
  }
  return orphans.size();
}

bool StateMachine::finish_loading(const Revisions& revisions, Leases leases) {
  revision_ = revisions.current;
  leases_ = std::move(leases);
  for (auto cursor = keys_.first(); cursor.item() != nullptr; cursor.advance()) {
    const LeaseId lease = cursor.item()->versioned.metadata.lease;
    if (lease != LeaseId{} && leases_.find(lease) == nullptr) {
      return false;
    }
    leases_.attach(lease, cursor.item()->key);
  }
  if (!history_.finish_loading(revisions.compacted, revisions.current)) {
    return false;
  }
  quota_.on_compacted(revisions.compacted);
  quota_.update_status(leases_.all().size());
  return true;
}

KeyValueMap StateMachine::read_view(const NodeId& reader, std::uint64_t bytes_max) {
  const auto view = views_.find(reader);
  ensure(view != views_.end(), "read_view() is called only for an open view");
  return view->second.next(*this, bytes_max);
}

StateMachine StateMachine::release_contents() {
  StateMachine contents = std::exchange(*this, {});
  make_cell = contents.make_cell;
  revision_ = contents.revision_;
  history_.compact(contents.history_.compacted());
  auth_ = contents.auth_;
  quota_ = contents.quota_.without_records();
  return contents;
}

bool SnapshotView::needs(std::string_view key) const {
  return !finished_ && !is_already_read(key) && !preserved_.contains(key);
}

void SnapshotView::preserve(const SharedBytes& key, const std::optional<VersionedValue>& old) {
  if (needs(key)) {
    preserved_.emplace(key, old);
  }
}

// Merges the live keys with the preserved ones. A preserved value takes precedence, and a key
// preserved as nullopt was created after the view was opened, so it is skipped.
KeyValueMap SnapshotView::next(const StateMachine& store, std::uint64_t bytes_max) {
  const KeyMap& keys = store.keys();
  constexpr std::size_t omitted_max = 10'000;
  KeyValueMap chunk;
  std::uint64_t bytes = 0;
  std::size_t omitted = 0;
  auto cursor = last_read_key_ ? keys.upper_bound(*last_read_key_) : keys.first();
  const KeyMap::Item* item = cursor.item();
  while (!preserved_.empty() || item != nullptr) {
    const bool from_preserved =
        !preserved_.empty() && (item == nullptr || preserved_.begin()->first <= item->key);
    const SharedBytes& key = from_preserved ? preserved_.begin()->first : item->key;
    const std::optional<VersionedValue> value =
        from_preserved ? preserved_.begin()->second : item->versioned;
    const bool is_omitted = !value || value->mod_revision >= before_;
    const std::uint64_t item_bytes = is_omitted ? 0 : approximate_bytes(key, value);
    if (is_omitted) {
      ++omitted;
      if (omitted > omitted_max) {
        return chunk;
      }
    } else if (bytes > 0 && bytes + item_bytes > bytes_max) {
      return chunk;
    }
    bytes += item_bytes;
    last_read_key_ = key;
    if (!is_omitted) {
      store.verify(key, &*value);
      chunk.emplace_hint(chunk.end(), key, value);
    }
    if (item != nullptr && item->key == key) {
      cursor.advance();
      item = cursor.item();
    }
    if (from_preserved) {
      preserved_.erase(preserved_.begin());
    }
  }
  finished_ = true;
  return chunk;
}

void load_predecessor(StateMachine& store, const KeyVersion& change) {
  const VersionedValue* old = store.find(change.key);
  if (old != nullptr && old->mod_revision == change.revision()) {
    return;
  }
  const std::uint64_t version = change.deleted ? 1 : change.versioned.metadata.version - 1;
  VersionedValue placeholder{{}, change.revision().prev(), {.version = version}};
  replace_with_placeholder(placeholder);
  store.load_compacted({change.key, std::move(placeholder), version == 0});
}

}  // namespace graftd::kv
