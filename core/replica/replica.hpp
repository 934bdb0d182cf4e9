#pragma once

#include "core/replica/effects.hpp"
#include "core/replica/options.hpp"

#include <memory>
#include <vector>

// The replica: one member of the replicated key-value store, without its I/O.
//
// Problem. Raft (core/raft) agrees on a log, and the state machine (core/kv) executes commands.
// This module connects the two and serves clients: it gets each request to the leader, matches it
// with its log entry or read confirmation, and responds exactly once, through leader changes, lost
// messages, restarts and snapshots.
//
// Design. Replica::step() takes one input and appends effects (disk writes, messages, responses and
// events), which ReplicaLoop executes in a safe order. A coordinator in replica.cpp routes the
// input to a component, and then lets the components catch up in a fixed order:
//
//   AppliedState          the store and the client sessions; applies committed entries
//   PendingRequests       the requests without a response, and what each is waiting for
//   AdmissionControl      rejects invalid requests, and requests under overload
//   Forwarder             sends a follower's requests to the leader; drops duplicates there
//   Proposer              the write path: from request to log entry to response
//   ReadService           the read path: local reads, ReadIndex and keep-alives
//   WatchHub              serves watches from the MVCC history
//   Lessor                expires and renews leases on the leader
//   MembershipController  joins, removals, promotions and leadership transfers
//   AutoCompactor         bounds the MVCC history
//   SnapshotManager       saves the state, compacts the log and installs received snapshots
//   SnapshotSender        streams the state to followers that lag behind the log
//   LeaderTracker         detects leader changes and the loss of the leader
//   Responder             completes a request, locally or toward the follower that forwarded it
//   RequestTracer         records the events that describe requests
//
// A put on a follower passes AdmissionControl, enters PendingRequests and goes through the
// Forwarder to the leader, whose Proposer appends it. When the entry is applied, the leader's
// Responder sends the outcome back, and the follower responds once it has applied the entry too.
//
// Components receive their dependencies as constructor references, which must outlive them. The
// dependencies have no cycles, and no component refers to the coordinator. None is thread-safe.
//
// Invariants.
//   * The same inputs produce the same effects in the same order. There are no clocks, threads or
//     unseeded random numbers here.
//   * Each client request gets exactly one response, by its deadline at the latest.
//   * Refused means that the request had no effect and never will. If that is not certain, the
//     outcome is Unknown.
//   * The replica retries a request only if it had no effect or is safe to execute twice.
//   * At the end of each step, all committed entries are applied.
//   * Only a leader that a quorum has confirmed serves a linearizable read or renews a lease.
//
// Authentication, wire protocols and storage are outside this module. "Catalogue" numbers refer to
// the failures listed in docs/internals/reliability.md.

namespace graftd::replica {

// The whole replica without its outside world: Raft, key-value state, waiting requests. It never
// blocks, never fails, never looks at a clock. One owner calls it, from one thread at a time:
// cmd/node/node in the program, cmd/sim in the simulator.
class Replica {
 public:
  Replica(raft::Identity identity, Options options, RecoveredState recovered, Timestamps now);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // One thing happened; what to do about it is added to `out`. Several steps make one batch.
  void step(Timestamps now, Input&& input, Effects& out);

  // step(Tick{}) no later than this.
  Instant deadline() const;
  // Something waits for a step(BatchEnd{}), which should come soon.
  bool needs_batch_end() const;

  // The configuration in force.
  const Configuration& configuration() const;
  // Then nothing can take it back, and it names all servers to keep peer links with.
  bool configuration_is_committed() const;
  // The servers to keep peer links with: also who is on the way out.
  Configuration peers_to_connect() const;
  // As the answer to a StatusRequest, without a request.
  kv::StatusResponse status(Instant now) const;
  LeaderContact leader_contact() const;
  // A key as this server has applied it, until the next step. Null: there is none.
  const kv::VersionedValue* find(std::string_view key) const;
  // Of the log, as far as it goes back.
  std::optional<Position> position_at(Index index) const;
  // The same for a MembersRequest; only a leader knows more than the configuration.
  kv::MembersResponse members(Instant now) const;
  // The log entry that it came with: of two configurations the one of the later entry is newer.
  Index configuration_index() const;
  // What another server should know of itself (core/raft/incarnations.cpp).
  std::optional<Incarnation> last_incarnation_of(const NodeId& peer, StorageId storage_id) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// The log of a new cluster of one: its first entry, and the term it belongs to.
RecoveredState bootstrap(const NodeId& node, const Member& member);

}  // namespace graftd::replica
