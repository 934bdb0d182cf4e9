#pragma once

#include "core/base/types.hpp"
#include "core/event/event.hpp"
#include "core/kv/request.hpp"
#include "core/kv/snapshot.hpp"
#include "core/raft/effects.hpp"
#include "core/replica/base/client_response.hpp"
#include "core/replica/base/damage_found.hpp"
#include "core/time/stage_times.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

// The inputs and outputs of Replica::step(). They extend Raft's (core/raft/effects.hpp) with client
// requests and with the state machine's snapshots.

namespace graftd::replica {

// The input that makes the replica run its timers. It must be given no later than
// Replica::deadline().
struct Tick {};

// The input that submits a request from a client of this member. Exactly one ClientResponse with
// the same `id` follows, at the latest when the deadline passes.
struct ClientRequest {
  kv::RequestId id;
  kv::Request request;
  Instant deadline;
  std::string op_id;  // The client's own ID for the operation, reported in events; may be empty.
  // The revision of the users and roles under which the request was authorized, and the leases that
  // it may use. Both are checked again when the request takes effect. nullopt skips that check.
  std::optional<kv::AuthGuard> guard{};
  SharedAuthor author{};  // Recorded in the history if the request makes a revision.
  // Optional. Returns true if the client still waits at the given time. Once a read is executed in
  // slices, this function takes the place of `deadline`.
  std::function<bool(Instant)> is_awaited{};
  event::Client client{};  // Only for the full trace.
};

// The input that reports that the Effects::snapshot_write in flight is durable.
struct SnapshotWritten {
  Duration elapsed{};       // How long the write took. Only reported in events.
  std::uint64_t bytes = 0;  // The size of the write. Only reported in events.
  // Nothing was written, because the disk is full. Only a write that can be given up may end so:
  // a chunk that has `state_bytes`, or a chunk other than the first.
  bool lacks_space = false;
  // Nothing was written because of the damage that a preceding DamageFound has reported.
  bool has_failed = false;
};

// The input that reports the end of a load. If it has failed, a value is damaged, and its cell
// says so.
struct ValuesLoaded {
  kv::SharedValueLoad load;
  bool has_failed = false;
};

// The input into which the Loop turns a failed load. The replica tries to fetch the values, and
// later returns the load in Effects::loads or in Effects::abandoned_loads.
struct LoadFailed {
  kv::SharedValueLoad load;
};

// The input that reports that all of the memory and the files has been verified since `started_at`.
struct ScrubFinished {
  WallInstant started_at;
};

// The input that reports a change in the free space of the data directory's disk. Safety does not
// depend on this hint, because raft::Persisted alone determines what is durable.
struct DiskSpaceChange {
  DiskSpace space = DiskSpace::enough;
  std::uint64_t free_bytes = 0;  // For reporting only.
};

// The input that reports that the process has begun to stop. It affects only Replica::service().
struct Stopping {};

// The input that reports whether two processes run as one of the other members. It affects only
// Replica::service().
struct DuplicatePeer {
  bool is_seen = false;
};

// The input that ends a batch, after all inputs that were ready have been processed. The leader
// then sends the batch's proposals and read confirmations to its peers together, and the replica
// runs the work that its requests have left pending.
struct BatchEnd {};

// The input that records an event from outside the replica, such as a log line, so that it is
// numbered and ordered with the replica's own events.
struct ExternalEvent {
  event::Body body;
};

// One input to Replica::step(): a timer tick, a peer message, a client request, or a notification
// from the disk or the network.
using Input = std::variant<Tick,
                           raft::ReceivedMessage,
                           ClientRequest,
                           raft::Persisted,
                           SnapshotWritten,
                           ValuesLoaded,
                           LoadFailed,
                           DamageFound,
                           ScrubFinished,
                           DiskSpaceChange,
                           Stopping,
                           DuplicatePeer,
                           raft::PeerLinkChange,
                           raft::MessageArriving,
                           raft::PeerHandshake,
                           BatchEnd,
                           ExternalEvent>;

// The output of the replica for one batch of inputs: Raft's effects, plus client responses and a
// snapshot write. raft::Effects specifies the order in which its part must be executed.
struct Effects : raft::Effects {
  // Responses may be sent during the write, because they report only what a quorum has stored.
  std::vector<ClientResponse> responses;
  // Waits for the log writes of this batch and all earlier ones, so that the snapshot on disk is
  // never ahead of the log and the term. A snapshot from the leader is the exception, because it
  // replaces the log. At most one runs at a time, in the background; SnapshotWritten reports its
  // end.
  std::optional<kv::SnapshotWrite> snapshot_write;
  // Each needs no log write, and ends with a ValuesLoaded, in any order.
  std::vector<kv::SharedValueLoad> loads;
  // Each ends with a failed ValuesLoaded at once, because no member has supplied one of its values.
  std::vector<kv::SharedValueLoad> abandoned_loads;
  // A disputed state to keep as a backup. It takes the place of a snapshot write, and ends with a
  // SnapshotWritten even if it fails.
  std::shared_ptr<const kv::Snapshot> backup;
  // After the log write, the owner must replace the replica with one that it loads from the disk.
  bool must_reload = false;

  bool empty() const {
    return raft::Effects::empty() && responses.empty() && !snapshot_write && loads.empty() &&
           abandoned_loads.empty() && !backup && !must_reload;
  }
};

// The context of one call of Replica::step(): the current time, and the batch that receives the
// output.
struct StepContext : raft::StepContext {
  // Creates the context for a step at time `time`. The step appends its output to `effects`, which
  // is not cleared and must outlive this object.
  // NOLINTNEXTLINE(clang-analyzer-optin.cplusplus.UninitializedObject): the base sets `events`.
  StepContext(Timestamps time, Effects& effects) : raft::StepContext(time, effects), out(effects) {}

  Effects& out;  // Refers to raft::StepContext::out, with the derived type.
};

// Everything that a replica reads from its disk at startup. The snapshot ends at `base` or at one
// of the entries.
struct RecoveredState : raft::RecoveredLog {
  kv::Snapshot snapshot{};
  // With Fault::unreadable, `snapshot` has only a position and a configuration.
  std::optional<DamageFound> damage{};
};

// Returns the part of a snapshot's metadata that concerns Raft: its position and configuration.
inline raft::SnapshotMetadata to_raft_metadata(const kv::SnapshotMetadata& metadata) {
  return {.position = metadata.position,
          .configuration_index = metadata.configuration_index,
          .configuration = metadata.configuration};
}

}  // namespace graftd::replica
