#pragma once

#include "core/cluster/entry.hpp"
#include "core/kv/auth_record.hpp"
#include "core/kv/command.hpp"
#include "core/kv/leases.hpp"
#include "core/kv/mvcc/history.hpp"
#include "core/kv/mvcc/key_map.hpp"
#include "core/kv/mvcc/key_version.hpp"
#include "core/kv/quota/quota.hpp"
#include "core/kv/transaction.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

// core/kv is the replicated state machine: a key-value store with etcd's data model.
// Every member applies the same committed commands (command.hpp) in log order and reaches the same
// state, which a hash verifies. The module does no I/O and reads no clock. core/replica drives it
// and turns client requests (request.hpp) into commands and reads.
//
// Revisions. A new store is at revision 1. Each command that changes at least one key adds 1, and
// all its changes share that revision. Revisions are not log indexes: a no-op or a lease grant uses
// an index but no revision. Each key has a value, a create revision, a modification revision, a
// version (its number of puts) and an optional lease. KeyMap (mvcc/key_map.hpp) holds the current
// keys. Keys are in memory, and large values on disk (mvcc/value.hpp).
//
// History (mvcc/history.hpp). The MVCC history is an undo log, in which each change holds the value
// that it replaced. A key's value at revision R is in its first change after R, or in the KeyMap if
// there is none. Below, reading `a` at revision 2 finds the change at 3 and returns "x". A watch is
// a cursor into the same list.
//
//   revision   2: put a=x    3: put a=y    4: put b=z    5: delete a
//   old value  none          x             none          y               KeyMap: b=z
//
// Each revision also has a time and an author (mvcc/stamp.hpp), which last as long as its changes.
// inspection.hpp lists these changes for operators, and adds up the size of the data by prefix.
//
// Reads (read_view.hpp). Range reads and read-only transactions see one revision and run in slices,
// between which the store may change.
//
// Compaction. A CompactHistory command advances the compacted revision on all members, after which
// new reads and watches of older revisions fail. Each member frees the memory later, in batches.
// This is unrelated to compaction of the Raft log.
//
// Quota (quota/quota.hpp). Applying an entry rejects a write that would take the live data beyond
// the cluster's quota, and compacts the history if it no longer fits beside the live data.
//
// Transactions (transaction.hpp). A Txn is "if all comparisons are true, run these operations, else
// those". Every member executes it when its entry is applied. It can compare or delete all
// keys, so TxnExecution (txn_apply.hpp) applies it in slices, between which reads see the
// previous revision. Put and Delete are fast paths.
//
// Leases (leases.hpp). A lease has a TTL and a set of attached keys. Transactions grant and revoke
// leases, and revoking deletes the keys in one revision. Only the leader counts down
// (core/replica/leases/lessor.hpp). It proposes a revocation when a lease expires, and checkpoints
// so that the next leader can continue the countdown. A keep-alive normally writes nothing to the
// log.
//
// Users and roles (auth_record.hpp). They are one opaque record beside the keys, with a revision
// counter of its own. A SetAuth command replaces the record.
//
// Sessions (sessions.hpp). A client that times out cannot know whether its write was applied. It
// can tag writes with its name and a sequence number, and Sessions then detects a retry and returns
// the original result (thesis §6.3). The caller consults Sessions before StateMachine::apply().
// These sessions are unrelated to leases and to the sessions of etcd's concurrency package.
//
// Snapshots (snapshot.hpp). A snapshot holds each put and delete as a KeyVersion, plus opaque
// records for the leases, sessions and users. Loading replays the versions, which rebuilds the keys
// and the history. Local saves are incremental: a SnapshotDelta has only the changes since the last
// save. A lagging follower gets a full snapshot in SnapshotChunks, which the leader reads with a
// SnapshotReader while writes continue. The state hash is a sum over keys and records, so writes
// update it cheaply, and loading a snapshot verifies it. A backup has etcd's format instead
// (store/etcd).
//
// Invariants:
//  * The state depends only on the log. Times and random IDs are chosen before a command is
//    proposed.
//  * Every revision after the compacted one has at least one change in the history.
//  * A key's lease exists and lists that key.
//
// Storing snapshots is left to store/state, and waiting for watch events to core/replica.

namespace graftd::kv {

class StateMachine;

// A sorted map from keys to their values, in which nullopt means that the key does not exist.
using KeyValueMap = std::map<std::string, std::optional<VersionedValue>, std::less<>>;

// Returns an estimate of the size, in memory and in a message, of a key-value pair with these
// lengths. Used for enforcing limits.
inline std::size_t approximate_key_bytes(std::size_t key_bytes, std::size_t value_bytes) {
  return key_bytes + value_bytes + 64;
}

// Returns an estimate of the size of a key and its value, including a fixed overhead, for enforcing
// limits.
inline std::size_t approximate_bytes(std::string_view key, const VersionedValue& versioned) {
  return approximate_key_bytes(key.size(), versioned.value.size());
}

// Returns an estimate of the size of a key and its value, if it has one, including a fixed
// overhead, for enforcing limits.
inline std::size_t approximate_bytes(std::string_view key,
                                     const std::optional<VersionedValue>& versioned) {
  return approximate_key_bytes(key.size(), versioned ? versioned->value.size() : 0);
}

// A copy-on-write view of the keys as they were when the view was opened. The leader reads it in
// key order, chunk by chunk, to send a snapshot while writes continue. Opening a view copies
// nothing. Before a write changes a key that the view has not read yet, the old value is saved in
// the view, so the view holds at most one old value per key.
class SnapshotView {
 public:
  // Creates a view that omits the keys that were last written at or after revision `before`.
  explicit SnapshotView(Revision before) : before_(before) {}

  // Saves the value of `key` in the view; call it before the key changes. `old` is the current
  // value, or nullopt if the key does not exist. Does nothing if the view has already read or saved
  // that key.
  void preserve(const SharedBytes& key, const std::optional<VersionedValue>& old);

  // Returns true if the view still needs the old value of `key`, because it has neither read nor
  // saved that key. Check it before preserve() to avoid a needless copy.
  bool needs(std::string_view key) const;

  // Returns the next keys in order, with the values that they had when the view was opened, up to
  // about `bytes_max`. `store` has the live keys. Each call advances by at least one key. Keys
  // created after the view was opened are omitted. One call omits a limited number of keys, so
  // the result can be empty before finished() is true.
  KeyValueMap next(const StateMachine& store, std::uint64_t bytes_max);

  // Returns true once next() has returned all keys of the view.
  bool finished() const { return finished_; }

 private:
  bool is_already_read(std::string_view key) const {
    return last_read_key_ && key <= *last_read_key_;
  }

  Revision before_;
  std::optional<std::string> last_read_key_;
  // Old values of unread keys that have changed.
  std::map<SharedBytes, std::optional<VersionedValue>, std::less<>> preserved_;
  bool finished_ = false;
};

// The replicated key-value store: the current keys, their MVCC history and the leases. Applying the
// same commands at the same log indexes yields the same state and the same digest() on every
// member. Client sessions are kept separately, in Sessions. Not thread-safe.
class StateMachine {
 public:
  // Gives the large values of later puts their cells. If it is null, they stay in memory.
  ValueCell::Factory make_cell = nullptr;

  // The outcome of applying one log entry.
  struct ApplyResult {
    Revision revision;                           // The store's revision afterward.
    std::optional<TxnResult> txn_result{};       // Set if the command was a transaction.
    TxnError error = TxnError::none;             // Why the command had no effect.
    LeaseId granted_lease{};                     // The lease that was granted, or 0.
    LeaseId revoked_lease{};                     // The lease that was revoked or expired, or 0.
    std::vector<DeferredRead> deferred_reads{};  // The reads that txn_result still lacks.
  };

  // Applies the command in the committed log entry at `index`. Entries must be applied in log
  // order, and `payload` must be decodable. The caller must first filter out commands whose
  // authorization is outdated (is_stale()) and retried writes (Sessions::register_write()). A
  // transaction runs to its end, including its reads; TxnExecution applies one in slices.
  ApplyResult apply(Index index, const Payload& payload);

  // Sets the stamp of the next revision. apply() does this itself; call it before a TxnExecution.
  void set_stamp(Stamp stamp) { stamp_ = std::move(stamp); }

  // Returns true while a TxnExecution is interrupted in its write phase. The key map and the
  // history then hold changes of the revision after revisions().current, which every read must undo
  // through the history. The keys of leases and digest() are in an intermediate state, and no
  // snapshot may be saved or view opened.
  bool is_revision_open() const { return size_before_open_revision_.has_value(); }

  // Returns the current value of `key`, or null if the key does not exist. The pointer is valid
  // until the store is modified.
  const VersionedValue* find(std::string_view key) const;

  // Returns the latest keys, including those of an open revision. See read_view.hpp for reads.
  const KeyMap& keys() const { return keys_; }

  // Returns the current revision and the compacted revision.
  Revisions revisions() const { return {revision_, history_.compacted()}; }

  // Returns true if access may have been withdrawn since `guard` was created, in which case the
  // guarded request must be authorized again.
  bool is_stale(const AuthGuard& guard) const {
    return auth_.revision.value - auth_.harmless_changes > guard.auth_revision.value;
  }

  // Returns the users, roles and tokens.
  const AuthRecord& auth() const { return auth_; }

  // Returns true if a command has changed auth() since the last call of mark_auth_saved().
  bool has_unsaved_auth() const { return has_unsaved_auth_; }

  // Records that the snapshot that is being saved includes auth().
  void mark_auth_saved() { has_unsaved_auth_ = false; }

  // Returns the puts and deletes applied since the previous call, in order, and clears that list.
  // Their values are shared with the store. Call it when saving a snapshot.
  std::deque<KeyVersion> drain_unsaved() { return std::exchange(unsaved_, {}); }

  // Returns what the entries since the previous call cost until a snapshot includes them: the bytes
  // of their versions, plus one for each visit of a key that a restart would repeat.
  std::uint64_t drain_unsaved_cost() { return std::exchange(unsaved_cost_, 0); }

  // A range read stops once it has returned this many bytes, whatever its limit.
  static constexpr std::uint64_t range_bytes_max = std::uint64_t{4} << 20;

  // Returns the keys or the count that `op` selects, at op.revision, or at the current revision if
  // that is 0. The result stops at op.limit or after about range_bytes_max. Requires: op.revision
  // is neither compacted nor in the future.
  RangeResult range(const RangeOp& op) const;
  // Returns the changes to keys in `range` from revision `from` on, ordered by revision and then by
  // operation. With `prev_kv`, each event includes the replaced value. Stops after about
  // `bytes_max` of events or 20,000 scanned changes, but never within a revision; continue from the
  // batch's next_revision. Requires: `from` >= history().retained(), `from` > 0, `bytes_max` > 0.
  WatchBatch watch_events(const KeyRange& range,
                          Revision from,
                          bool prev_kv,
                          std::uint64_t bytes_max = watch_batch_bytes_max) const;
  // Returns the part of the events of `revision` that starts at `resume_at`, which is 0 for the
  // first part. Returns nullopt if the revision has at most watch_part_events_max events in
  // `range`. Requires: `revision` is retained and not in the future.
  std::optional<WatchBatch> watch_events_part(const KeyRange& range,
                                              Revision revision,
                                              bool prev_kv,
                                              std::uint64_t resume_at) const;
  // Returns the event for history().changes()[index], with the replaced value if `prev_kv` is set.
  WatchEvent make_watch_event(std::size_t index, bool prev_kv) const;
  // Reconstructs the result of an already applied transaction for a retry in a session, without
  // changing the store. Its reads are deferred. Returns nullopt if a revision that its reads or
  // deletes need is compacted, or if the branch has a nested transaction.
  std::optional<ApplyResult> replay_txn(const Txn& txn, const CachedResult& cached) const;

  // Moves one small part of the keys and the history to new allocations, so that the allocator can
  // release sparsely used pages. Call it with `part` = 0, 1, 2 and so on until it returns false.
  // Writes in between can make it skip or repeat a part. The state does not change, but views of
  // the bytes of keys and values become invalid.
  bool relocate(std::uint64_t part);

  // Returns the number of keys that currently exist.
  std::uint64_t size() const { return size_before_open_revision_.value_or(keys_.size()); }

  // Returns a hash of the current keys, leases, users and revision; the history is not
  // included. It is a sum over the keys, so each write updates it incrementally.
  Digest digest() const {
    return {digest_ + leases_.digest().value + auth_digest_.value + digest_of(revisions()).value};
  }

  // Returns the part of the store's hash, digest(), that covers the revision: a hash of
  // revisions.current, or 0 at the initial revision 1. revisions.compacted is not hashed.
  static Digest digest_of(const Revisions& revisions);

  // Returns the amount that one key, with its value and metadata, contributes to digest().
  static Digest digest_of_key(std::string_view key, const VersionedValue& versioned);

  // ---- Damage (scrub.cpp) ----

  // Checks `key` and the loaded bytes of `versioned`, which may be null, against their hashes, and
  // sets memory_damage() if they differ. Reads, comparisons and snapshots call it for what they
  // use.
  void verify(const SharedBytes& key, const VersionedValue* versioned) const;

  // Returns what was found damaged in memory, or an empty string. Once there is damage, no result
  // of this store may be delivered or saved, including that of the operation which has found it.
  const std::string& memory_damage() const {
    if (keys_.is_damaged()) {
      expect_intact(/*is_intact=*/false, "the name of a key");
    }
    return memory_damage_;
  }

  // Verifies about the next `bytes` of the memory. Writes may run in between. Returns true at the
  // end of a pass, after which the next call starts over.
  bool scrub(std::uint64_t bytes);

  // ---- Snapshots ----

  // Sets a key while a snapshot is being loaded, without recording history or advancing the
  // revision.
  void load(std::string_view key, VersionedValue versioned);
  // Replays a put or delete from before the compacted revision while a snapshot is being loaded,
  // without recording history.
  void load_compacted(KeyVersion version);
  // Replays a put or delete while a snapshot is being loaded, and adds it to the history. Returns
  // false if a revision or the version that it replaced is missing; the store is then unusable.
  bool load_change(KeyVersion version);
  // Sets auth() while a snapshot is being loaded. Returns false if it is already set, or if
  // `record` has revision 0.
  bool load_auth(AuthRecord record);
  // Removes the lease of each loaded key whose lease is not among `leases`. Returns the number of
  // such keys. Call it before finish_loading() if the source may be inconsistent.
  std::uint64_t detach_missing_leases(const Leases& leases);
  // Completes loading a snapshot, after all its keys and records: sets the revisions, adopts
  // `leases`, and attaches the keys to them. Returns false if a key's lease or part of the history
  // is missing; the store is then unusable.
  bool finish_loading(const Revisions& revisions, Leases leases);

  // Sets the quota's limit and the alarms from a snapshot, after finish_loading().
  void restore_metadata(const Configuration& configuration, const Alarms& alarms);

  // Returns the quota, with write access for freeing its records of compacted revisions.
  Quota& quota() { return quota_; }

  const Quota& quota() const { return quota_; }

  // Returns true while a CORRUPT alarm is active.
  bool has_corrupt_alarm() const { return quota_.status().alarms.has(AlarmType::corrupt); }

  // Returns the leases, with write access for saving snapshots.
  Leases& leases() { return leases_; }

  // Returns the store's leases, with their TTLs and attached keys.
  const Leases& leases() const { return leases_; }

  // Returns the MVCC history, with write access for freeing compacted changes.
  History& history() { return history_; }

  // Returns the MVCC history, which serves watches and reads at past revisions.
  const History& history() const { return history_; }

  // Opens a copy-on-write view of the current keys, for sending a snapshot to the follower `reader`
  // while writes continue. The view omits keys that were last written at or after revision
  // `before`. Replaces that follower's earlier view, if any.
  void open_view(const NodeId& reader, Revision before = {json_safe_limit}) {
    views_.insert_or_assign(reader, SnapshotView(before));
  }

  // Discards the snapshot view of the follower `reader`, if there is one.
  void close_view(const NodeId& reader) { views_.erase(reader); }

  // Returns true if a snapshot view is open for the follower `reader`.
  bool has_view(const NodeId& reader) const { return views_.contains(reader); }

  // Returns the next keys of the follower's snapshot view in order, up to about `bytes_max`. Every
  // returned key has a value. The result can be empty before is_view_finished() is true. Requires:
  // has_view(reader).
  KeyValueMap read_view(const NodeId& reader, std::uint64_t bytes_max);

  // Returns true once read_view() has returned all keys for `reader`. Requires: has_view(reader).
  bool is_view_finished(const NodeId& reader) const { return views_.at(reader).finished(); }

  // Moves the whole store into the result. This object keeps only what the member reports about
  // itself: the revisions, the users, the version and the quota's status. Its keys, history and
  // leases must not be read afterward.
  StateMachine release_contents();

 private:
  friend class TxnExecution;

  struct ScrubProgress {
    SharedBytes last_key{};
    std::uint64_t digest = 0;  // The sum over the keys up to `last_key`, which writes keep current.
    Revision last_revision{};  // Of the pass; 0 until the keys are done.
    Revision revision{};
    std::size_t changes = 0;           // The verified changes of `revision`,
    std::uint64_t changes_digest = 0;  // and the sum of their digests.
  };

  // These two deduct their work from `bytes`, and return true when they are done.
  bool scrub_keys(std::uint64_t& bytes);
  bool scrub_history(std::uint64_t& bytes);
  void scrub_version(const SharedBytes& key, const VersionedValue* versioned, std::uint64_t& bytes);
  void expect_intact(bool is_intact, const char* part) const;
  void add_to_digest(std::string_view key, std::uint64_t amount);

  // Returns nullopt if the key has too many changes to follow one by one.
  std::optional<WatchBatch> watch_events_for_key(const std::string& key,
                                                 Revision from,
                                                 bool prev_kv,
                                                 std::uint64_t bytes_max) const;
  // `order` is the position of the operation within its command.
  void put(Revision revision,
           std::uint32_t order,
           std::string_view key,
           Value value,
           LeaseId lease = {});
  bool delete_key(Revision revision, std::uint32_t order, std::string_view key);
  void preserve_for_views(const SharedBytes& key, const VersionedValue* old);
  ApplyResult apply_decoded(Index index, std::string_view payload);
  TxnError compact(const CompactHistory& compaction);
  TxnError set_auth(const AuthRecord& record);
  ApplyResult apply_plain(const Payload& payload);

  // Returns a put's growth for Quota::allows(). nullopt stands for the current value or lease.
  Cost growth_of_put(std::string_view key,
                     std::optional<std::size_t> value_bytes,
                     std::optional<LeaseId> lease) const;
  // Return true if the quota allows an encoded Put or Delete, or the operations of a transaction.
  bool fits_quota(std::string_view payload) const;
  bool fits_quota(const std::vector<const Operation*>& operations) const;
  // Updates the usage and the alarm after a command that ended with `error`, and may compact.
  // Calling it twice for one command has no further effect.
  void enforce_quota(TxnError error);

  TxnError validate(const std::vector<const Operation*>& operations, const AuthGuard& guard) const;
  TxnError validate(LeaseId lease_id, const GrantLeaseOp* grant, const AuthGuard& guard) const;
  TxnError validate(const RevokeLeaseOp& revoke, const AuthGuard& guard) const;
  LeaseId unused_lease_id(LeaseId preferred) const;
  // Adds `change` to the history and queues it for the next snapshot. `written` is the key's new
  // value, or null for a delete.
  void record_change(KeyChange change, const VersionedValue* written);

  KeyMap keys_;
  std::uint64_t digest_ = 0;  // The sum of digest_of_key() over all keys.
  Revision revision_{1};
  std::optional<std::uint64_t> size_before_open_revision_;
  History history_;
  Stamp stamp_;  // Of the entry that is being applied.
  Leases leases_;
  AuthRecord auth_;
  Digest auth_digest_;  // Cached, because the record may have megabytes.
  bool has_unsaved_auth_ = false;
  Quota quota_;
  std::deque<KeyVersion> unsaved_;
  std::uint64_t unsaved_cost_ = 0;
  std::map<NodeId, SnapshotView> views_;
  ScrubProgress scrub_;
  mutable std::string memory_damage_;
};

// Returns `key` as an ASCII JSON string, for messages.
std::string quote_key(std::string_view key);

// Loads a placeholder for the value that `change` replaced, for a source that lacks that value.
// Call it before StateMachine::load_change() for a change of the compacted revision.
void load_predecessor(StateMachine& store, const KeyVersion& change);

}  // namespace graftd::kv
