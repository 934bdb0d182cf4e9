#pragma once

#include "core/event/event.hpp"
#include "core/kv/request.hpp"
#include "core/kv/snapshot.hpp"
#include "core/raft/effects.hpp"
#include "core/types.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

// The inputs and outputs of Replica::step(). They extend Raft's (core/raft/effects.hpp) with client
// requests and with the state machine's snapshots.

namespace graftd::replica {

// Time has passed: no later than Replica::deadline().
struct Tick {};

// A client asks; exactly one Answer with this id will follow, by the deadline at the latest.
struct ClientRequest {
  kv::RequestId id;
  kv::Request request;
  Instant deadline;
  std::string op_id;  // the client's own id of the operation, or empty
  std::optional<kv::AuthGuard> guard{};
};

// The StateWrite under way is on the disk.
struct SnapshotWritten {
  Duration elapsed{};
  std::uint64_t bytes = 0;
};

// How much room the disk has for writes has changed, as far as can be seen from outside. No promise
// rests on it: what is durable is known from Persisted alone.
struct DiskSpaceChange {
  DiskSpace space = DiskSpace::enough;
  std::uint64_t free_bytes = 0;
};

// All inputs that were there have been taken: what they ask of the peers can leave together.
struct BatchEnd {};

// Something the outside world wants on record, in this server's order of events.
struct ExternalEvent {
  event::Body body;
};

// One thing that happened.
using Input = std::variant<Tick,
                           raft::ReceivedMessage,
                           ClientRequest,
                           raft::Persisted,
                           SnapshotWritten,
                           DiskSpaceChange,
                           raft::PeerLinkChange,
                           raft::PeerHandshake,
                           BatchEnd,
                           ExternalEvent>;

struct ClientResponse {
  kv::RequestId id;
  kv::Response body;
  // As this server knew them when it answered.
  Term term;
  Index applied_index;
  std::optional<NodeId> leader;
  // Of this member's state. A forwarded request is answered after the member has applied the state
  // that produced the outcome, unless it has lost the leader or is receiving a snapshot.
  Revisions revisions{};
  Digest cluster_hash{};  // the hash of the cluster ID
};

// Whether a member is in contact with a leader. Clients can ask to be rejected if it is not.
enum class LeaderContact : std::uint8_t {
  present,
  absent,  // as during an ordinary election
  lost,    // absent for three election timeouts
};

// The output of the replica for one batch of inputs. RaftEffects specifies the order of its part.
struct Effects : raft::Effects {
  // Responses may be sent during the write, because they report only what a quorum has stored.
  std::vector<ClientResponse> responses;
  // Waits for the log writes of this batch and all earlier ones, so that the snapshot on disk is
  // never ahead of the log and the term. A snapshot from the leader is the exception, because it
  // replaces the log. At most one runs at a time, in the background; StateWritten reports its end.
  std::optional<kv::SnapshotWrite> snapshot_write;

  bool empty() const { return raft::Effects::empty() && responses.empty() && !snapshot_write; }
};

// The context of one call of Replica::step().
struct StepContext : raft::StepContext {
  StepContext(Timestamps time, Effects& effects) : raft::StepContext(time, effects), out(effects) {}

  Effects& out;  // The same object as RaftTurn::out, with its full type.
};

// Everything that a replica reads from its disk at startup. The snapshot ends at `base` or at one
// of the entries.
struct RecoveredState : raft::RecoveredLog {
  kv::Snapshot snapshot{};
};

// Returns the part of a snapshot's head that concerns Raft.
inline raft::SnapshotMetadata to_raft_metadata(const kv::SnapshotMetadata& metadata) {
  return {.position = metadata.position,
          .configuration_index = metadata.configuration_index,
          .configuration = metadata.configuration};
}

}  // namespace graftd::replica
