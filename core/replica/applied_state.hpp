#pragma once

#include "core/entry.hpp"
#include "core/kv/request.hpp"
#include "core/kv/sessions.hpp"
#include "core/kv/snapshot.hpp"
#include "core/kv/state_machine.hpp"

#include <cstdint>

namespace graftd {

// The result of applying the log up to index(): the key-value store and the client sessions. It is
// identical on all members at the same index.
class AppliedState {
 public:
  // What applying one entry did.
  struct Result {
    Outcome outcome;    // For the client that proposed the entry.
    LeaseId granted{};  // The lease that the entry granted, or 0.
    LeaseId ended{};    // The lease that the entry revoked, or 0.
  };

  // Moves the store and the sessions out of `snapshot`, which must match its digest. The head of
  // the snapshot is left unchanged.
  AppliedState(Snapshot& snapshot, Instant now);

  // Applies the committed entry that follows index(). A write that its session has already executed
  // changes nothing and returns the first outcome (thesis §6.3; catalogue K1, K4).
  Result apply(const Entry& entry);

  // Replaces the state with a snapshot at `index`. Returns the old store, which the caller should
  // free incrementally.
  StateMachine restore(Index index, StateMachine store, Sessions sessions, Instant now);

  // Makes the next save relative to an older snapshot that has replaced the one on disk. `store`
  // and `sessions` are the contents of that snapshot. The state itself is unchanged (catalogue S3,
  // S4).
  void rebase_unsaved(const StateMachine& store, const Sessions& sessions);

  // Returns the changes since the previous call, as a disk write for the snapshot `head`.
  SaveChanges take_unsaved(SnapshotHead head);

  // Advances the session clock to the latest timestamp in the applied entries. Call it after
  // applying a batch.
  void sync_session_clock(Instant now) { session_clock_.see(sessions_.time_us(), now); }

  // Returns the timestamp for a new write in a session, in microseconds since 1970.
  std::int64_t session_time_us(const Moment& now) const { return session_clock_.time_us(now); }

  // Returns the index of the last applied entry.
  Index index() const { return index_; }

  // Returns the hash of the store and the sessions, in constant time.
  Digest digest() const { return state_digest(store_, sessions_); }

  const StateMachine& store() const { return store_; }

  // For operations that are not replicated, such as opening a view or freeing compacted history.
  StateMachine& store() { return store_; }

  const Sessions& sessions() const { return sessions_; }

 private:
  Result apply_in_session(const Entry& entry);
  // `session` is null for an entry outside a session.
  Result execute(const Entry& entry, const SessionKey* session);
  // Reconstructs the outcome of a transaction that was executed before.
  Outcome replay(const KeyTransaction& transaction, const Sessions::Repeated& repeated) const;

  StateMachine store_;
  Sessions sessions_;
  SessionClock session_clock_;
  Index index_;
};

}  // namespace graftd
