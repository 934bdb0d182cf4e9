#pragma once

#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"

#include <memory>
#include <span>
#include <vector>

// The replica: one member of the replicated key-value store, without its I/O.
//
// Problem. Raft (core/raft) agrees on a log, and the state machine (core/kv) executes commands.
// This module connects the two and serves clients: it gets each request to the leader, matches it
// with its log entry or read confirmation, and responds exactly once, through leader changes, lost
// messages, restarts and snapshots.
//
// Design. Replica::step() takes one input and appends effects (disk writes, messages, responses and
// events), which Loop (replica_loop.hpp) executes in a safe order. A coordinator in replica.cpp
// routes the input to a component, and then applies committed entries and runs the components'
// pending work (Replica::Impl::advance() defines the order). That *pass* follows every input,
// except that the client requests of a batch share one. The components are:
//
//   AppliedState          the store and the client sessions
//   Applier               applies the entries in slices, and passes on their results
//   PendingRequests       the requests without a response, and what each is waiting for
//   AdmissionControl      rejects invalid requests, and requests under overload
//   RequestRouter         sends each request to a component or to the leader, and expires it
//   Forwarder             sends a follower's writes and lease requests to the leader
//   Proposer              the write path: from request to log entry to response
//   TxnResultReader       executes the large reads of applied write transactions
//   WriteThrottle         delays client writes while commits or snapshots fall behind
//   ReadService           the read path: local reads, ReadIndex and keep-alives
//   ReadViews             executes range reads and read-only transactions in slices
//   WatchHub              serves watches from the MVCC history
//   Lessor                expires and renews leases on the leader
//   MembershipController  joins, removals, promotions and leadership transfers
//   AutoCompactor         compacts the MVCC history by age or by revisions, and frees it
//   QuotaMonitor          logs quota events, and rejects a joining server that is too small
//   SnapshotManager       saves the state and compacts the log
//   SnapshotReceiver      installs the snapshots that a leader sends
//   SnapshotSender        streams the state to followers that lag behind the log
//   integrity::Monitor    compares the state with the others, and decides on repairs
//   DamageHandler         finds damage, and keeps it from entries and requests
//   ValueFetcher          fetches damaged values from other members, whose ValueSupplier responds
//   StateRewriter         writes a damaged state.db again from memory
//   LeaderTracker         detects leader changes and the loss of the leader
//   RecoveryTracker       decides when a leader has brought this member up to date
//   ServiceMonitor        determines what this member can serve
//   Responder             completes a request, locally or toward the follower that forwarded it
//   RequestTracer         records the events that describe requests
//
// A put on a follower passes AdmissionControl, enters PendingRequests and goes through the
// Forwarder to the leader, whose Proposer appends it. When the entry is applied, the leader's
// Responder sends the response back, and the follower responds once it has applied the entry too. A
// read of keys is not forwarded: the follower obtains a read index and serves the read itself.
//
// Components receive their dependencies as constructor references, which must outlive them. The
// dependencies have no cycles, and no component refers to the coordinator. None is thread-safe.
//
// Invariants.
//   * The same inputs produce the same effects in the same order. There are no clocks, threads or
//     unseeded random numbers here.
//   * Each client request gets exactly one response, by its deadline at the latest.
//   * A kv::Error means that the request had no effect and never will. If that is not certain, the
//     response is kv::UnknownOutcome.
//   * The replica retries a request only if it had no effect or is safe to execute twice.
//   * A step applies a bounded amount of work (Options::apply_slice_work), so the applied index can
//     lag behind the commit index, and a transaction can be partly applied. Reads see the state at
//     the applied index. A step that completes a partly applied entry starts no other one, so work
//     that needs the state between two entries, such as a snapshot, never starves.
//   * A member starts from its last snapshot, which is older than what it has served before. It is
//     therefore *recovering* until a leader has brought it up to date (has_recovered()), and holds
//     local reads, watches and reads of the users until then. It still reports its status.
//   * While it loads a received snapshot, a member has no store. Reads and watches wait for it.
//   * A member whose state cannot be trusted is recovering too, and refuses all requests for data.
//   * A member serves a linearizable read only after a quorum has confirmed the leader, and after
//     it has applied the read index. Only such a confirmed leader renews a lease.
//
// Authentication, permission checks, wire protocols and storage are outside this module. The
// replica does enforce a request's kv::AuthGuard (core/kv/auth_guard.hpp) when it applies the write
// or serves the read. It rejects the request if users or roles have changed since the permission
// check, or if the request uses a lease with keys outside the permitted ranges.

namespace graftd::raft {
struct State;
}

namespace graftd::replica {

// One member of the key-value store as a deterministic state machine: Raft, the store and the
// pending requests. A Replica does no I/O, never blocks and reads no clock. The owner (cmd/node, or
// a simulated cluster) supplies the inputs and executes the effects, normally through a Loop.
// Not thread-safe.
class Replica {
 public:
  // Starts as a follower with the log and snapshot in `recovered`, which come from the disk or, for
  // a new cluster, from bootstrap().
  Replica(raft::Identity identity, Options options, RecoveredState recovered, Timestamps now);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // Processes one input and appends the resulting disk writes, messages, responses and events to
  // `out`. The caller may collect several steps in one Effects and execute them as a batch.
  void step(Timestamps now, Input&& input, Effects& out);

  // Returns the time by which step() must be called with a Tick. Any step can change it.
  Instant deadline() const;
  // Returns true if proposals or reads are waiting to be sent to the peers, or requests for their
  // pass. The caller must then call step() with BatchEnd as soon as no other input is ready.
  bool needs_batch_end() const;

  // Returns the current cluster configuration, which may be uncommitted. It is empty if this server
  // has not joined a cluster. The reference is valid until the next step.
  const Configuration& configuration() const;
  // Returns true if the log entry of the current cluster configuration is committed, so that a new
  // leader can no longer revert it.
  bool configuration_is_committed() const;
  // Returns the servers to keep peer connections to: the current members, and any member whose
  // removal is not committed yet.
  Configuration peers_to_connect() const;
  // Returns this member's status (role, term, indexes and statistics), as a kv::StatusRequest
  // would, but synchronously.
  kv::StatusResponse status(Instant now) const;
  // Returns what this member can do for its clients, as of the last step.
  Service service() const;
  // Returns the users, roles and tokens in this member's applied state. Valid until the next step.
  const kv::AuthRecord& auth() const;
  // Returns true once this member has applied every entry that its leader had committed when this
  // member started, and its cluster waits for no added voter. It stays true without a leader.
  bool has_recovered() const;
  // Returns this member's applied state, which changes with each step.
  const kv::StateMachine& store() const;
  // Returns this member's Raft state (core/raft/state.hpp), which changes with each step.
  const raft::State& raft() const;

  // Returns the approximate size of what `request` would read from this member's applied state; see
  // kv::estimate_response_bytes().
  std::uint64_t estimate_response_bytes(const kv::Request& request) const;
  // Moves one part of the store to new allocations; see kv::StateMachine::relocate(). Like a step,
  // it invalidates pointers into store().
  bool relocate(std::uint64_t part);
  // Verifies about the next `bytes` of the state and the log in memory, and returns true at the end
  // of a pass. The next step acts on any damage.
  bool scrub(std::uint64_t bytes);
  // Returns the error for a request that needs `values`, some of which this member cannot load. It
  // names their keys and no others.
  kv::Error damaged_value_error(std::span<const kv::Value> values) const;
  // Returns true while one scrub should follow another, because this member has had damage.
  bool is_on_probation() const;
  // Returns whether this member's state can be trusted.
  Condition condition() const;
  // Moves the key-value store out of the replica, which may only be destroyed afterward.
  kv::StateMachine release_store();
  // Returns the term and cumulative hash of the log at `index`. Returns nullopt if `index` is after
  // the last entry or before the last compacted one.
  std::optional<Position> position_at(Index index) const;
  // Returns the member list as this member knows it, without contacting the leader. Only the leader
  // reports the reachability and lag of the other members.
  kv::MembersResponse members(Instant now) const;
  // Returns the index of the log entry that introduced the current configuration, or 0 if there is
  // none. Of two configurations, the one with the higher index is newer.
  Index configuration_index() const;
  // Returns the latest recorded incarnation (process start) of `peer` with the data directory
  // `storage_id`, or nullopt. The handshake sends it to that peer, which can then detect that its
  // directory is an older copy (core/raft/rollback_records.hpp).
  std::optional<Incarnation> last_incarnation_of(const NodeId& peer, StorageId storage_id) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// Returns the initial state of a new cluster whose only member is `node`: term 1 and a log with one
// configuration entry. The caller must persist this state before starting a Replica. `hash_key`
// must be random and secret; a cluster without a key exports no hashes.
RecoveredState bootstrap(const NodeId& node, const Member& member, const HashKey& hash_key = {});

}  // namespace graftd::replica
