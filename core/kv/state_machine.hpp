#pragma once

#include "core/entry.hpp"
#include "core/kv/command.hpp"
#include "core/kv/history.hpp"
#include "core/kv/key_map.hpp"
#include "core/kv/leases.hpp"
#include "core/kv/transaction.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::kv {

// What became of keys; nothing: erased.
using KeyValueMap = std::map<std::string, std::optional<VersionedValue>, std::less<>>;

// Bytes a key takes in memory and in a message, near enough for limits.
inline std::size_t approximate_key_bytes(std::size_t key_bytes, std::size_t value_bytes) {
  return key_bytes + value_bytes + 64;
}

inline std::size_t approximate_bytes(std::string_view key, const VersionedValue& versioned) {
  return approximate_key_bytes(key.size(), versioned.value.size());
}

inline std::size_t approximate_bytes(std::string_view key,
                                     const std::optional<VersionedValue>& versioned) {
  return approximate_key_bytes(key.size(), versioned ? versioned->value.size() : 0);
}

// The keys as they were when it was opened, read in order and a part at a time while writes go on.
// Opening costs nothing, and a write keeps its key's old version for a view that has yet to pass
// it; so a view takes at most as much memory as the state it shows.
class SnapshotView {
 public:
  // `key` is about to change and is `old` now.
  void preserve(std::string_view key, const std::optional<VersionedValue>& old);

  // Whether note() would keep it: nobody should copy a version for nothing.
  bool needs(std::string_view key) const;

  // The next keys, in order: as many as fit, but at least one is passed. A part may be empty: keys
  // that came after the view was opened take their share of the limit, so that it bounds the work.
  KeyValueMap next(const KeyMap& keys, std::uint64_t bytes_max);

  bool finished() const { return finished_; }

 private:
  bool is_already_read(std::string_view key) const {
    return last_read_key_ && key <= *last_read_key_;
  }

  std::optional<std::string> last_read_key_;
  KeyValueMap preserved_;
  std::uint64_t preserved_bytes_ = 0;
  bool finished_ = false;
};

// The state machine: what the committed commands add up to. The same commands at the same indexes
// give the same state and the same digest on every server.
class StateMachine {
 public:
  struct ApplyResult {
    Revision revision;                      // of the store afterwards
    std::optional<TxnResult> txn_result{};  // of a transaction
    TxnError error = TxnError::none;        // why a transaction or a compaction had no effect
    LeaseId granted_lease{};                // the lease that was granted, if any
    LeaseId revoked_lease{};                // the lease that was revoked or has expired, if any
  };

  // What an entry's payload says. Whether a write in a session is carried out at all, Sessions has
  // decided.
  ApplyResult apply(Index index, const Payload& payload);

  const VersionedValue* find(std::string_view key) const { return keys_.find(key); }

  Revisions revisions() const { return {revision_, history_.compacted()}; }

  // Returns true if the users and roles have changed since the guard was made.
  bool is_stale(const AuthGuard& guard) const;

  // What was carried out since the last call, for the state on the disk, and the counts of all
  // puts.
  struct Unsaved {
    AppliedCommands commands;
    std::deque<KeyMetadata> put_metadata;
  };

  Unsaved drain_unsaved() { return std::exchange(unsaved_, {}); }

  // Listings end behind so many bytes, whatever was asked for. Those of one transaction have them
  // together: every server carries it out, and a few bytes can ask for the same megabytes 100
  // times.
  static constexpr std::uint64_t range_bytes_max = std::uint64_t{4} << 20;

  // Of a revision that is neither compacted nor yet to come.
  RangeResult range(const RangeOp& op) const;
  // Returns the events in a range from revision `from` on, ordered by revision and then by the
  // order of the operations. Stops after about 1 MiB, but never within a revision. Requires from >=
  // history().retained() and from > 0.
  WatchBatch watch_events(const KeyRange& range, Revision from, bool prev_kv) const;
  // What a transaction was told when it was carried out, though it was not remembered what it read
  // and erased: that is read as it was then. Nothing: it is compacted, or lay between its writes.
  std::optional<TxnResult> replay_txn(const Txn& txn, const CachedResult& cached) const;

  std::uint64_t size() const { return keys_.size(); }

  // Of the state alone, however it came about: the sum over all keys, so that a write costs what it
  // changes. Of the history it tells how far that goes.
  Digest digest() const {
    return {digest_ + leases_.digest().value + digest_of(revisions()).value};
  }

  static Digest digest_of(const Revisions& revisions);

  // What a key adds to it.
  static Digest digest_of_key(std::string_view key, const VersionedValue& versioned);

  // ---- for snapshots ----

  // A key of a state that is put together again from its snapshot.
  void load(std::string_view key, VersionedValue versioned);
  // What became of a key after that. Without a value but with counts: put, and its value follows.
  void update(const KeyWrite& write);
  // The value of such a key, or one that has no counts.
  void update_value(std::string_view key, Revision revision, std::string_view value);
  // Its history, of which all pages are loaded, and its leases. False: some pages are missing.
  bool finish_loading(const Revisions& revisions, History history, Leases leases);

  Leases& leases() { return leases_; }

  const Leases& leases() const { return leases_; }

  History& history() { return history_; }

  const History& history() const { return history_; }

  // The state as it is now, for `reader`; one view a reader. It is read while writes go on.
  void open_view(const NodeId& reader) { views_.insert_or_assign(reader, SnapshotView{}); }

  void close_view(const NodeId& reader) { views_.erase(reader); }

  bool has_view(const NodeId& reader) const { return views_.contains(reader); }

  KeyValueMap read_view(const NodeId& reader, std::uint64_t bytes_max);

  bool is_view_finished(const NodeId& reader) const { return views_.at(reader).finished(); }

  // Erases some keys of a state that nobody needs any more: all at once would take too long. True
  // when none are left.
  bool discard_batch(std::uint64_t count);

 private:
  WatchEvent make_watch_event(std::size_t index, bool prev_kv) const;
  // Returns nullopt if the key has too many changes to follow one by one.
  std::optional<WatchBatch> watch_events_for_key(const std::string& key,
                                                 Revision from,
                                                 bool prev_kv) const;
  void put(Revision revision, std::string_view key, std::string_view value, LeaseId lease = {});
  bool delete_key(Revision revision, std::string_view key);
  void set(std::string_view key, VersionedValue versioned);
  void preserve_for_views(std::string_view key, const VersionedValue* old);
  bool evaluate(const Comparison& comparison) const;
  ApplyResult apply_decoded(Index index, std::string_view payload);
  TxnError compact(const CompactHistory& compaction);

  // Which way a transaction goes, and those inside it, each behind the one around it; and what is
  // done on that way.
  struct TxnPath {
    std::vector<bool> branches;
    std::vector<const Operation*> operations;
    std::uint64_t keys_compared = 0;
  };

  // A transaction that is carried out.
  struct TxnContext {
    Index index;
    Revision revision;
    std::vector<bool>::const_iterator next_branch;
    LeaseId new_lease_id;
    LeaseId granted_lease{};
    LeaseId revoked_lease{};
    std::uint64_t bytes_read = 0;
  };

  // Behind others, which have taken `bytes_listed`; its own are added.
  RangeResult range(const RangeOp& op, std::uint64_t& bytes_read) const;
  template <class Visitor>
  void for_each_current(const KeyRange& range, Visitor visit) const;
  template <class Visitor>
  void for_each_at(const KeyRange& range, Revision revision, Visitor visit) const;
  std::uint64_t count(const RangeOp& op) const;
  void resolve_path(const Txn& txn, TxnPath& path) const;
  TxnError validate(const std::vector<const Operation*>& operations, const AuthGuard& guard) const;
  TxnError validate(LeaseId lease_id, const GrantLeaseOp* grant, const AuthGuard& guard) const;
  TxnError validate(const RevokeLeaseOp& revoke, const AuthGuard& guard) const;
  ApplyResult apply_txn(Index index, const Txn& txn, const AuthGuard& guard);
  TxnResult execute(const Txn& txn, TxnContext& ctx);
  OperationResult execute(const Operation& operation, TxnContext& ctx);
  void update_key(const UpdateOp& op, const TxnContext& ctx);
  void put_in_txn(std::string_view key, std::string value, LeaseId lease, Revision revision);
  LeaseId unused_lease_id(LeaseId preferred) const;
  std::uint64_t revoke_lease(Revision revision, LeaseId id);
  std::uint64_t count(const DeleteRangeOp& op) const;
  std::uint64_t delete_range(Revision revision, const DeleteRangeOp& op);
  void record_applied(Revision revision, const Payload& payload);

  KeyMap keys_;
  std::uint64_t digest_ = 0;
  Revision revision_{1};
  History history_;
  Leases leases_;
  Unsaved unsaved_;
  std::map<NodeId, SnapshotView> views_;
};

}  // namespace graftd::kv
