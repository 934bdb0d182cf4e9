#pragma once

#include "core/entry.hpp"
#include "core/event/event.hpp"
#include "core/event/recorder.hpp"
#include "core/kv/request.hpp"
#include "core/kv/snapshot.hpp"
#include "core/raft/message.hpp"
#include "core/types.hpp"

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace graftd {

// Time has passed: no later than Replica::deadline().
struct Tick {};

// A message came from a peer whose cluster, name and directory the link has checked.
struct Received {
  Message message;
  // The one that sent it, whatever the configuration says of the name; 0 = not known.
  DirectoryId directory = {};
};

// A client asks; exactly one Answer with this id will follow, by the deadline at the latest.
struct ClientRequest {
  RequestId id;
  Request request;
  Instant deadline;
  std::string trace;  // the client's own id of the operation, or empty
  std::optional<AuthGuard> guard{};
};

// A Write is on the disk: its last entry, if it had any, and its term, if it had one. Entries are
// reported by (index, term), so that a late report of an overwritten entry counts for nothing.
struct Persisted {
  Index last;
  Term last_term;
  Term hard_state_term;
  bool without_vote = false;  // that term was written without a vote
};

// The StateWrite under way is on the disk.
struct StateWritten {
  Duration took{};
  std::uint64_t bytes = 0;
};

// How much room the disk has for writes has changed, as far as can be seen from outside. No promise
// rests on it: what is durable is known from Persisted alone.
struct SpaceLeft {
  DiskSpace space = DiskSpace::enough;
  std::uint64_t free_bytes = 0;
};

// The stream from this peer was opened or has broken: a hint, no more.
struct PeerLink {
  NodeId peer;
  bool up = false;
};

// So many of its last starts a directory knows and tells: who remembers an older one asks nothing.
constexpr std::size_t starts_told_max = 64;

// Whether a directory that tells of these starts, the newest first, is one that was started then.
bool knows(const std::vector<Incarnation>& starts, Incarnation start);

// A stream to this peer came about, in either direction, and its greeting told who that is.
struct Introduction {
  NodeId id;
  DirectoryId directory;
  std::vector<Incarnation> starts;       // of its directory, the newest first: this one
  std::optional<Incarnation> remembers;  // the last start of this server that it knows of
  std::uint8_t speaks = wire_version;    // the newest version that it supports
};

// All inputs that were there have been taken: what they ask of the peers can leave together.
struct BatchEnd {};

// Something the outside world wants on record, in this server's order of events.
struct Report {
  EventBody body;
};

// One thing that happened.
using Input = std::variant<Tick,
                           Received,
                           ClientRequest,
                           Persisted,
                           StateWritten,
                           SpaceLeft,
                           PeerLink,
                           Introduction,
                           BatchEnd,
                           Report>;

// What a server must never forget (thesis figure 3.1).
struct HardState {
  Term term;
  std::optional<NodeId> vote;
  bool operator==(const HardState&) const = default;
};

// Of another server, remembered on our disk.
struct KnownStart {
  DirectoryId directory;
  Incarnation last;
  std::uint8_t speaks = wire_version;  // the newest version that it knew then
  bool operator==(const KnownStart&) const = default;
};

using KnownStarts = std::map<NodeId, KnownStart>;

// Names of which the last start is remembered: members first.
constexpr std::size_t servers_remembered_max = 64;

// Why a server does not count: it does not know this start of its own.
struct Forgotten {
  DirectoryId directory{};
  Incarnation start{};
  bool denies = false;  // it knows its starts, and not what it has acknowledged since
  Term admitted{};      // to us, the leader of this term: from then on it votes for nobody
};

// One transaction: first reset or truncate, then append, then compact, then term and vote.
struct Write {
  // All entries go; the log begins after this one, which is in the state on the disk.
  std::optional<Position> reset;
  std::optional<Index> truncate_from;  // this entry and all after it go
  std::vector<Entry> entries;
  // This entry and all before it go: the state on the disk has them.
  std::optional<Position> compact_to;
  std::optional<HardState> hard_state;
  // All that are remembered from now on; nothing: as before. They do not wait for other news: a
  // server may end before it has any, and has to know them when it comes back (catalogue M20).
  std::optional<KnownStarts> starts{};

  // Anything for the log and its hard state.
  bool concerns_log() const {
    return reset || truncate_from || !entries.empty() || compact_to || hard_state;
  }

  bool empty() const { return !concerns_log() && !starts; }

  // Several steps make one batch: what a later one cuts off is not written at all.
  void truncate(Index from);
  void reset_to(Position base);
};

// What the replica is told when it is on the disk.
Persisted persisted_by(const Write& write);

struct Answer {
  RequestId id;
  Outcome outcome;
  // As this server knew them when it answered.
  Term term;
  Index applied;
  std::optional<NodeId> leader;
  // Of this member's state. A forwarded request is answered after the member has applied the state
  // that produced the outcome, unless it has lost the leader or is receiving a snapshot.
  Revisions revisions{};
  Digest cluster{};  // the hash of the cluster ID
};

// Whether a member is in contact with a leader. Clients can ask to be rejected if it is not.
enum class LeaderContact : std::uint8_t {
  present,
  absent,  // as during an ordinary election
  lost,    // absent for three election timeouts
};

// What to do about the inputs of one batch. The order that keeps Raft safe:
//
//   write    one transaction on the disk;
//   speak    after it: messages that promise what was written (votes, acknowledgements);
//   answer   to clients;
//   tell     the events, which therefore never report what a crash could undo.
//
// `early` and `answers` promise nothing about this server's own disk and may leave at once, while
// the write is under way: AppendEntries of a leader (thesis §10.2.1), which counts itself only
// when Persisted comes back, and answers, which speak of what a quorum has made durable. `speak`
// and `events` of a batch wait for its write, and for those of all batches before it.
//
// `state` waits for them too, so that the state on the disk is never ahead of the log and the term
// there; except for one that a leader sent, which replaces the log. It is written beside all else,
// and StateWritten comes back; there is one at a time.
struct Effects {
  Write write;
  std::vector<Message> early;
  std::vector<Message> speak;
  std::vector<Answer> answers;
  std::vector<Event> events;
  std::optional<StateWrite> state;

  bool empty() const {
    return write.empty() && early.empty() && speak.empty() && answers.empty() && events.empty() &&
           !state;
  }
};

// One call of Replica::step: the time at which something happened, and what to do about it.
struct Turn : Occasion {
  Turn(Moment at, Effects& effects) : Occasion{at, effects.events}, out(effects) {}

  Effects& out;
};

// Who this server is; does not change while it runs.
struct Identity {
  ClusterId cluster;
  NodeId node;
  DirectoryId directory;
  Incarnation incarnation;  // of this start, already on the disk
  // Those of its directory, the newest first: this one. At most starts_told_max.
  std::vector<Incarnation> starts{};
  // As the others reach it now, whatever the configuration says; may be empty.
  std::string raft_address{};
  std::string http_address{};
};

// What the disk held. `base` is the position just before the first entry; the snapshot's is there,
// or one of the entries.
struct Recovered {
  HardState hard_state;
  Position base;
  std::vector<Entry> entries;
  Snapshot snapshot;
  KnownStarts starts{};  // of the others
};

}  // namespace graftd
