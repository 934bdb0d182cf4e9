#pragma once

#include "core/base/types.hpp"
#include "core/cluster/configuration.hpp"
#include "core/cluster/entry.hpp"
#include "core/event/event.hpp"
#include "core/event/recorder.hpp"
#include "core/raft/message.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

// The inputs and outputs of the Raft class, other than the messages themselves (message.hpp), and
// the state from which it starts.

namespace graftd::raft {

// A Raft message as delivered by the transport, which has already verified the sender's cluster ID,
// node ID and storage ID in the connection handshake.
struct ReceivedMessage {
  Message message;
  // The ID of the sender's data directory, from the handshake; 0 if unknown. It may differ from the
  // storage ID that the configuration lists for the sender.
  StorageId storage_id = {};
};

// The input that reports that a LogWrite is durable. The last entry is identified by both index and
// term, so that Raft can ignore a late report about an entry that has since been overwritten.
struct Persisted {
  Index last_index;      // The index of the last entry written; 0 if the write had no entries.
  Term last_term;        // The term of that entry.
  Term hard_state_term;  // The term of the HardState written; 0 if the write had none.
  // True if the write had a HardState without a vote. A vote that was cast later in the same term
  // is then not durable yet.
  bool without_vote = false;
};

// The input that reports that the connection from a peer has opened or broken. It is only a hint
// that speeds up elections and retransmission; safety does not depend on it.
struct PeerLinkChange {
  NodeId peer;
  bool up = false;
};

// The input that reports that a further part of a long message from a peer has arrived. On a slow
// link, such a message can hold up the heartbeats for many election timeouts.
struct MessageArriving {
  static constexpr Duration interval = std::chrono::milliseconds(50);  // Between two reports.
  NodeId peer;
};

// The number of its own most recent incarnations (process starts) that a data directory stores and
// sends to peers in the handshake. Older incarnations cannot be checked for a rollback.
constexpr std::size_t incarnation_history_max = 64;

// Returns true if a data directory remembers the process start `incarnation`. `incarnations` is the
// directory's bounded history of starts, newest first. A start that is older than a full history
// cannot be checked and also yields true. False means that the directory was rolled back to a copy
// from before that start (see rollback_records.hpp).
bool includes_incarnation(const std::vector<Incarnation>& incarnations, Incarnation incarnation);

// The input that reports a completed handshake with a peer, on an inbound or outbound connection.
// Raft uses it to detect that the peer's data directory, or this server's own, was rolled back to
// an older copy (see rollback_records.hpp).
struct PeerHandshake {
  NodeId id;
  StorageId storage_id;
  // The recent incarnations (process starts) of the peer's data directory, newest first. The first
  // one is the running process.
  std::vector<Incarnation> incarnations;
  // The latest incarnation of this server that the peer has recorded, or nullopt if it has none.
  std::optional<Incarnation> our_last_incarnation;
  std::uint8_t max_version = wire_version;  // The newest wire version that the peer supports.
};

// The current term and the vote cast in that term. Both must be durable before the server sends a
// message that depends on them (thesis figure 3.1).
struct HardState {
  Term term;
  std::optional<NodeId> vote;  // nullopt if this server has not voted in `term`.
  bool operator==(const HardState&) const = default;
};

// The latest incarnation (process start) of another server that this server has seen in a
// handshake. It is persisted, so that this server can detect if the peer later returns with an
// older copy of its data directory.
struct PeerIncarnation {
  StorageId storage_id;  // The data directory that the peer was using.
  Incarnation incarnation;
  std::uint8_t max_version = wire_version;  // The newest wire version that it supported.
  bool operator==(const PeerIncarnation&) const = default;
};

// The latest known incarnation (process start) of each peer, by node ID.
using PeerIncarnations = std::map<NodeId, PeerIncarnation>;

// The maximum number of peers for which Raft keeps incarnations and counts of rejected messages. It
// bounds the memory that non-members can use up; their incarnations are evicted first.
constexpr std::size_t tracked_peers_max = 64;

// The changes to the persistent Raft state that the caller must write in one atomic transaction, in
// this order: reset or truncate the log, append entries, compact, and store the term and vote.
struct LogWrite {
  // If set, delete all entries. The log then begins after this position, which the snapshot on disk
  // includes.
  std::optional<Position> reset;
  std::optional<Index> truncate_from;  // If set, delete this entry and all later ones.
  std::vector<Entry> entries;          // The entries to append, in index order.
  // If set, delete this entry and all earlier ones. The snapshot on disk includes them.
  std::optional<Position> compact_to;
  std::optional<HardState> hard_state;  // If set, the new term and vote.
  // If set, replaces all stored peer incarnations. They are written even if nothing else has
  // changed, because the server may crash before its next log write and needs them after the
  // restart.
  std::optional<PeerIncarnations> peer_incarnations{};
  // If set, replaces the record of core/integrity, which is stored with the peer incarnations.
  std::optional<std::string> integrity_record{};
  bool replaces_files = false;  // The write has the whole log, and the old files are damaged.
  // The commit index when the last of `entries` was appended. The store may keep it late, or lose
  // it.
  Index commit{};

  // Returns true if the write changes the log, the term or the vote, as opposed to only the peer
  // incarnations.
  bool changes_log() const {
    return reset || truncate_from || !entries.empty() || compact_to || hard_state;
  }

  bool empty() const { return !changes_log() && !peer_incarnations && !integrity_record; }

  // Adds the deletion of entry `from` and all later ones to this write. Affected entries that an
  // earlier step added to `entries` are dropped, so they never reach the disk.
  void truncate(Index from);
  // Adds the deletion of the whole log to this write, so that the log begins after `base`. Drops
  // the entries, truncation and compaction that earlier steps added.
  void reset_to(Position base);
};

// Returns the input that the caller must pass to Raft once `write` is durable.
Persisted to_persisted(const LogWrite& write);

// The output of Raft for one batch of inputs. The caller keeps Raft safe by observing this order:
//
// * `write` is one transaction on the disk.
// * `messages_after_persist` (votes and acknowledgments) and `events` wait until this write and all
//   earlier ones are durable, so that they never report something that a crash could undo.
// * `messages` do not depend on this server's disk and may be sent during the write. A leader
//   replicates in parallel with its own write (thesis §10.2.1), and counts itself toward the quorum
//   only when it receives Persisted.
struct Effects {
  LogWrite write;
  std::vector<Message> messages;
  std::vector<Message> messages_after_persist;
  std::vector<event::Event> events;

  bool empty() const {
    return write.empty() && messages.empty() && messages_after_persist.empty() && events.empty();
  }
};

// The context of one call into Raft: the current time, and the batch that receives the output.
struct StepContext : event::Context {
  // Creates the context for a call at time `time`. Raft appends the call's disk writes, messages
  // and events to `effects`, which is not cleared and must outlive this object.
  StepContext(Timestamps time, Effects& effects)
      : event::Context{time, effects.events}, out(effects) {}

  Effects& out;
};

// The IDs and addresses of the local server. They do not change while the process runs.
struct Identity {
  ClusterId cluster;
  NodeId node;
  StorageId storage_id;     // The random ID of the data directory.
  Incarnation incarnation;  // Identifies this process start. Must already be durable.
  // The recent incarnations of the data directory, newest first, beginning with `incarnation`. At
  // most incarnation_history_max.
  std::vector<Incarnation> incarnations{};
  // The addresses ("host:port") that this server currently advertises. They may be empty, and may
  // differ from those in the configuration.
  std::string raft_address{};
  std::string http_address{};
};

// The persistent Raft state that a server reads from its disk at startup.
struct RecoveredLog {
  HardState hard_state;
  Position base;  // The position just before the first entry.
  std::vector<Entry> entries;
  PeerIncarnations peer_incarnations{};  // The last known incarnations of the other servers.
  // The latest incarnation of which the log is known to have lost fsynced writes, or 0. The server
  // counts as rolled back until a leader has readmitted it.
  Incarnation lost_incarnation{};
  std::string integrity_record{};
  // A recent LogWrite::commit, or 0. It only keeps a leader whose majority was rolled back from
  // overwriting these entries.
  Index commit{};
  // The latest `lost_incarnation` that was due to damaged files, or 0. The whole log may be gone.
  Incarnation damaged_incarnation{};
};

// All that Raft knows about a snapshot (thesis §5.1). The contents belong to the state machine.
struct SnapshotMetadata {
  Position position;  // The last entry that the snapshot includes. It is always committed.
  // The configuration as of `position`, and the index of the entry that introduced it.
  Index configuration_index;
  Configuration configuration;
};

}  // namespace graftd::raft
