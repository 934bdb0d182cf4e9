#pragma once

#include "core/configuration.hpp"
#include "core/entry.hpp"
#include "core/event/event.hpp"
#include "core/event/recorder.hpp"
#include "core/raft/message.hpp"
#include "core/types.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::raft {

// A message came from a peer whose cluster, name and directory the link has checked.
struct ReceivedMessage {
  Message message;
  // The one that sent it, whatever the configuration says of the name; 0 = not known.
  StorageId storage_id = {};
};

// A Write is on the disk: its last entry, if it had any, and its term, if it had one. Entries are
// reported by (index, term), so that a late report of an overwritten entry counts for nothing.
struct Persisted {
  Index last_index;
  Term last_term;
  Term hard_state_term;
  bool without_vote = false;  // that term was written without a vote
};

// The stream from this peer was opened or has broken: a hint, no more.
struct PeerLinkChange {
  NodeId peer;
  bool up = false;
};

// So many of its last starts a directory knows and tells: who remembers an older one asks nothing.
constexpr std::size_t incarnation_history_max = 64;

// Whether a directory that tells of these starts, the newest first, is one that was started then.
bool includes_incarnation(const std::vector<Incarnation>& incarnations, Incarnation incarnation);

// A stream to this peer came about, in either direction, and its greeting told who that is.
struct PeerHandshake {
  NodeId id;
  StorageId storage_id;
  std::vector<Incarnation> incarnations;  // of its directory, the newest first: this one
  std::optional<Incarnation>
      our_last_incarnation;                 // the last start of this server that it knows of
  std::uint8_t max_version = wire_version;  // the newest version that it supports
};

// What a server must never forget (thesis figure 3.1).
struct HardState {
  Term term;
  std::optional<NodeId> vote;
  bool operator==(const HardState&) const = default;
};

// Of another server, remembered on our disk.
struct PeerIncarnation {
  StorageId storage_id;
  Incarnation incarnation;
  std::uint8_t max_version = wire_version;  // the newest version that it knew then
  bool operator==(const PeerIncarnation&) const = default;
};

using PeerIncarnations = std::map<NodeId, PeerIncarnation>;

// Names of which the last start is remembered: members first.
constexpr std::size_t tracked_peers_max = 64;

// Why a server does not count: it does not know this start of its own.
struct Rollback {
  StorageId storage_id{};
  Incarnation lost_incarnation{};
  bool lost_entries = false;  // it knows its starts, and not what it has acknowledged since
  Term reported_in_term{};    // to us, the leader of this term: from then on it votes for nobody
};

// One transaction: first reset or truncate, then append, then compact, then term and vote.
struct LogWrite {
  // All entries go; the log begins after this one, which is in the state on the disk.
  std::optional<Position> reset;
  std::optional<Index> truncate_from;  // this entry and all after it go
  std::vector<Entry> entries;
  // This entry and all before it go: the state on the disk has them.
  std::optional<Position> compact_to;
  std::optional<HardState> hard_state;
  // All that are remembered from now on; nothing: as before. They do not wait for other news: a
  // server may end before it has any, and has to know them when it comes back (catalogue M20).
  std::optional<PeerIncarnations> peer_incarnations{};

  // Anything for the log and its hard state.
  bool changes_log() const {
    return reset || truncate_from || !entries.empty() || compact_to || hard_state;
  }

  bool empty() const { return !changes_log() && !peer_incarnations; }

  // Several steps make one batch: what a later one cuts off is not written at all.
  void truncate(Index from);
  void reset_to(Position base);
};

// What the replica is told when it is on the disk.
Persisted to_persisted(const LogWrite& write);

// The output of Raft for one batch of inputs. The caller keeps Raft safe by observing this order:
//
// * `write` is one transaction on the disk.
// * `speak` (votes and acknowledgments) and `events` wait until this write and all earlier ones are
//   durable, so that they never report something that a crash could undo.
// * `early` promises nothing about this server's disk and may be sent during the write. A leader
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
  StepContext(Timestamps time, Effects& effects)
      : event::Context{time, effects.events}, out(effects) {}

  Effects& out;
};

// Who this server is; does not change while it runs.
struct Identity {
  ClusterId cluster;
  NodeId node;
  StorageId storage_id;
  Incarnation incarnation;  // of this start, already on the disk
  // Those of its directory, the newest first: this one. At most starts_told_max.
  std::vector<Incarnation> incarnations{};
  // As the others reach it now, whatever the configuration says; may be empty.
  std::string raft_address{};
  std::string http_address{};
};

// The persistent Raft state that a server reads from its disk at startup.
struct RecoveredLog {
  HardState hard_state;
  Position base;  // The position just before the first entry.
  std::vector<Entry> entries;
  PeerIncarnations peer_incarnations{};  // The last known incarnations of the other servers.
};

// All that Raft knows about a snapshot (thesis §5.1). The contents belong to the state machine.
struct SnapshotMetadata {
  Position position;  // The last entry that the snapshot includes. It is always committed.
  // The configuration as of `position`, and the index of the entry that introduced it.
  Index configuration_index;
  Configuration configuration;
};

}  // namespace graftd::raft
