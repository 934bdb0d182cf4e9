#pragma once

#include "core/base/large_variant.hpp"
#include "core/cluster/dial_error.hpp"

#include <boost/json/object.hpp>

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// The typed form of a graftd event (docs/reference/events.md), and its only parser. The checker,
// the cluster view and the incident timeline all work from it. These types are independent of
// core/event, so that vizor works with any program that emits the same format.
//
// The input is untrusted. A missing or malformed field gets its default value, names, texts and
// lists are truncated, and timestamps and durations are clamped so that sums cannot overflow.

namespace graftd::viz {

// A hybrid logical clock timestamp. A message is normally received at a later time than it was
// sent, even if the nodes' wall clocks differ.
struct HlcTime {
  std::int64_t us = 0;        // Microseconds since the Unix epoch.
  std::uint64_t counter = 0;  // Orders events with the same `us`.
  auto operator<=>(const HlcTime&) const = default;
};

// Identifies a log entry and, through the cumulative log hash, all entries before it.
struct EntryId {
  std::uint64_t index = 0;
  std::uint64_t term = 0;  // 0 if the event does not include the term.
  std::uint64_t log_hash = 0;
};

// The identity of a voting member: its name and the random ID of its data directory. A node whose
// directory was wiped is a different voter.
struct Voter {
  std::string name;
  std::uint64_t storage_id = 0;  // 0 if unknown.
  auto operator<=>(const Voter&) const = default;
};

// The body of an event whose details vizor only displays.
struct Other {};

// A `node.start` event: the node has started, with the state that it restored from disk.
struct Start {
  std::optional<bool> full_trace;  // True at trace level `full`; nullopt if the event does not say.
  std::uint64_t storage_id = 0;    // The random ID of the data directory; 0 if unknown.
  // The number of the node's previous run, according to the data directory; 0 if unknown.
  std::uint64_t previous_incarnation = 0;
  std::vector<Voter> voters;             // The voters of the restored configuration, sorted.
  std::vector<std::string> voter_names;  // Their names, in the order of the event.
  std::uint64_t config_index = 0;        // The log index of that configuration.
  std::string http_address;
  std::string raft_address;
  bool has_converted = false;  // The node has just created its cluster from etcd's data.
  bool has_restored = false;   // True if the event reports the fields below.
  std::uint64_t term = 0;
  std::string voted_for;  // Empty if the node has not voted in `term`.
  EntryId last_entry;
  std::optional<EntryId> snapshot;  // The snapshot's last entry; nullopt if there is no snapshot.
};

// A `node.stop` event: the node is exiting.
struct Stop {
  bool requested = false;
  bool reloads = false;  // The node starts again from its disk, within the same process.
  std::string error;
};

// A `log` event: a line of the node's operator log.
struct LogMessage {
  std::string code;  // Empty for most lines.
};

// A `node.stall` event: the process has resumed after a pause.
struct Stall {
  std::int64_t duration_us = 0;
};

// A `trace.gap` event: the node dropped its events with sequence numbers `from` through `to`,
// inclusive.
struct Gap {
  std::uint64_t from = 0;
  std::uint64_t to = 0;
};

// A peer that, according to a health report, announced a shutdown and has not returned.
struct ShutDownPeer {
  std::string id;
  std::int64_t silent_us = 0;
};

// A `node.stat` event: the node's periodic report of its log, state machine and leader.
struct Stat {
  std::optional<std::uint64_t> commit;
  std::optional<std::uint64_t> applied;
  std::optional<std::uint64_t> last_index;
  std::optional<std::uint64_t> state_hash;  // The hash of the state machine at `applied`.
  std::string role;                         // Empty if not reported.
  std::string leader;                       // Empty if the node knows no leader.
  std::int64_t leader_us = 0;               // How long the node has known this leader.
  std::vector<std::string> voters;
  std::vector<ShutDownPeer> shut_down{};
};

// A `role.change` event: the node has changed its Raft role.
struct RoleChange {
  std::string to;  // "follower", "pre-candidate", "candidate" or "leader".
  std::string reason;
  std::optional<std::uint64_t> commit;
  EntryId last_entry;
  std::vector<std::string> votes;             // For a new leader, the nodes that voted for it.
  std::optional<std::uint64_t> config_index;  // The log index of the current configuration.
};

// A `leader.seen` event: the node has learned who leads its term.
struct LeaderSeen {
  std::string leader;
};

// A `timer.fire` event: the election timer or the heartbeat timer has expired.
struct TimerFire {
  bool is_election = false;
  std::int64_t waited_us = 0;
};

// A `transfer` event: a leadership transfer has progressed.
struct Transfer {
  std::string to;
  bool aborted = false;
};

// A `vote` event: the node has granted or rejected a vote or pre-vote, or voted for itself.
struct VoteCast {
  std::string candidate;
  std::uint64_t term = 0;  // The term that the candidate is campaigning for.
  bool granted = false;
  bool pre_vote = false;
  std::string reason;  // Why the vote was rejected.
};

// An `hs.persist` event: the node has written its term and vote to disk.
struct HardState {
  std::uint64_t term = 0;
  std::string voted_for;  // Empty if the node has not voted in `term`.
  std::int64_t duration_us = 0;
};

// A `log.append` event: the node has appended entries to its log. They may not be on disk yet.
struct Append {
  std::uint64_t first = 0;          // The index of the first new entry.
  std::uint64_t prev_log_hash = 0;  // The log hash at index `first` - 1.
  std::vector<EntryId> entries;
  std::uint64_t count = 0;  // The number of new entries, including those that are not listed.
  // False if `entries` is empty or was truncated to fit the event's size limit.
  bool complete = true;
};

// A `log.truncate` event: the node has removed a suffix of its log.
struct Truncate {
  std::uint64_t from = 0;          // The first removed index.
  std::uint64_t to = 0;            // The last removed index.
  std::uint64_t new_log_hash = 0;  // The log hash of the new last entry.
};

// A `log.persist` event: the node's log is on disk through `last_entry`.
struct Persist {
  EntryId last_entry;
  std::int64_t duration_us = 0;
};

// A `commit` event: the node's commit index has advanced. If it advanced because of a snapshot,
// both flags are false.
struct Commit {
  std::uint64_t from = 0;  // The previous commit index.
  EntryId to;              // The entry at the new commit index.
  bool by_quorum = false;  // The node is the leader and counted replicas.
  bool by_leader = false;  // The node learned the commit index from the leader.
};

// An `apply` event: the node has applied the entries `first` through `last`, inclusive, to its
// state machine.
struct Apply {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::vector<std::uint64_t> log_hashes;  // One per entry, starting at `first`.
  bool complete = true;                   // False if `log_hashes` does not cover the whole range.
  std::uint64_t state_hash = 0;           // The hash of the state machine after `last`.
};

// A `config.change` event: a membership change was appended, committed or rolled back on the node.
struct ConfigChange {
  // What happened to the configuration entry. `rolled_back` means that it was truncated from the
  // log, and `other` that the phase was not recognized.
  enum class Phase : std::uint8_t { appended, committed, rolled_back, other };
  std::uint64_t index = 0;  // The log index of the configuration entry.
  std::string kind;         // "add", "remove", "promote", "snapshot" and so on; may be empty.
  Phase phase = Phase::other;
  std::vector<Voter> voters;             // The voters after the event, sorted.
  std::vector<std::string> voter_names;  // Their names, in the order of the event.
  std::vector<std::string> learners;
  std::vector<std::string> old_voters;  // The voters before the event; may be empty.
};

// A `peer.conn` event: the node's connection to `peer` has changed.
struct PeerConnection {
  std::string peer;
  std::string state;  // "up", "down", "refused" or "unreachable".
  DialError error = DialError::none;
};

// A `msg.send` or `msg.recv` event: the node has sent or received a Raft message.
struct MessageEvent {
  enum class Kind : std::uint8_t {
    append,
    append_reply,
    vote,
    vote_reply,
    pre_vote_reply,
    snapshot,
    other
  };
  bool received = false;  // False for `msg.send`.
  // The three parts of the message ID, "sender.incarnation.seq".
  std::string sender;
  std::uint64_t sender_incarnation = 0;
  std::uint64_t seq = 0;  // 0 if the message ID could not be parsed.
  std::string peer;       // The sender of a received message, or the recipient of a sent one.
  Kind kind = Kind::other;
  std::uint64_t term = 0;         // The term in the message. Received messages only.
  std::uint64_t prev_index = 0;   // AppendEntries: the index before the new entries.
  std::uint64_t entry_count = 0;  // AppendEntries: the number of entries.
  std::uint64_t match = 0;        // AppendEntriesReply: the last matching index, if accepted.
  bool accepted = false;          // AppendEntriesReply: whether the request succeeded.
  bool granted = false;           // RequestVoteReply: whether the vote was granted.
  bool pre_vote = false;
  std::string result;  // Received messages only; see event::MessageReceive::result.
};

// A `snap.end` or `snap.install` event: the node has written a snapshot or installed one from the
// leader.
struct Snapshot {
  EntryId last_entry;  // The last entry that the snapshot covers.
  std::optional<std::uint64_t> state_hash;
  bool installed = false;    // True for `snap.install`.
  bool kept_suffix = false;  // The installation kept the log entries after `last_entry`.
  std::string from;          // The leader that sent an installed snapshot.
};

// An `op.invoke` event: a client has started an operation on a key.
struct Invoke {
  std::string clock;  // Identifies the monotonic clock that Event::mono_us was read from.
  std::string op;     // Identifies the operation among those of the same client.
  std::string kind;   // "put", "del" or "get".
  std::string key;
  // The value of a put, as "LENGTH:TEXT". The event may truncate the text, so the full length helps
  // to distinguish values.
  std::string value;
};

// An `op.return` event: a client's operation has completed or failed.
struct Return {
  std::string clock;   // Identifies the monotonic clock that Event::mono_us was read from.
  std::string op;      // Matches Invoke::op.
  std::string status;  // "ok", "missing" (no such key), "refused" (no effect) or "unknown".
  std::string value;   // The value that a get returned, as "LENGTH:TEXT".
};

// A `fault.begin` or `fault.end` event, from `graftd chaos` or from the affected node.
struct FaultEvent {
  bool begins = false;
  std::string id;
  std::string kind;
  std::vector<std::string> nodes;  // The targets; empty if the event names none.
  std::string peer;                // The other end of the affected link; empty for all links.
  std::string rpc;  // "append" or "vote" if only those messages are affected; else "any" or empty.
  std::int64_t delay_us = 0;
};

// A `check.violation` event: an earlier vizor has found that an invariant is violated.
struct CheckViolation {
  std::string property;
  std::string message;
};

// The type-specific part of an event.
using Body = LargeVariant<std::variant<Other,
                                       Start,
                                       Stop,
                                       LogMessage,
                                       Stall,
                                       Gap,
                                       Stat,
                                       RoleChange,
                                       LeaderSeen,
                                       TimerFire,
                                       Transfer,
                                       VoteCast,
                                       HardState,
                                       Append,
                                       Truncate,
                                       Persist,
                                       Commit,
                                       Apply,
                                       ConfigChange,
                                       PeerConnection,
                                       MessageEvent,
                                       Snapshot,
                                       Invoke,
                                       Return,
                                       FaultEvent,
                                       CheckViolation>>;

// One event of a node, client or tool. `node`, `incarnation` and `seq` identify it.
struct Event {
  std::string cluster_id;  // Empty if the emitter does not belong to a cluster.
  std::string node;        // The name of the node or client that emitted the event.
  // Identifies one start of the emitter; increases with each restart.
  std::uint64_t incarnation = 0;
  std::uint64_t seq = 0;  // Consecutive within an incarnation, starting at 1; 0 if unsequenced.
  bool has_id = false;    // True if the event states both `incarnation` and `seq`.
  std::string type;
  std::string module;
  std::string level;
  std::string caller;  // The source location, "file:line".
  // If the hybrid logical clock or the wall clock is missing, the other takes its place.
  HlcTime hlc;
  std::optional<std::int64_t> wall_us;
  // The position ("n") and time ("at") of the event in an ordered recording, such as vizor's.
  std::optional<std::uint64_t> recorded_number;
  std::optional<std::int64_t> recorded_us;
  // Monotonic time in microseconds, comparable only within one machine; nullopt if absent.
  std::optional<std::int64_t> mono_us;
  std::uint64_t term = 0;  // The node's Raft term; 0 if absent.
  // True if this type of event is emitted only at trace level `full`, which proves that the node
  // also reports all of its messages and log writes.
  bool implies_full_trace = false;
  // True if the event was pulled, so that any of the events before it may be missing.
  bool is_excerpt = false;
  // False if the object "d" is missing, so that `body` has only defaults.
  bool has_details = true;
  Body body;
  // The number of this node's events that were lost immediately before this one. Set by
  // check::ReorderBuffer.
  std::uint64_t lost_before = 0;
  // True if two processes, such as a node and a clone of its data directory, were just found to
  // emit events under this node name and incarnation. Set by check::ReorderBuffer.
  bool duplicate_incarnation = false;
};

// Returns the event's ID, "node/incarnation/seq". For example, "node0/1/42" is event 42 of the
// first run of node0.
std::string event_id(const Event& event);

// Returns true for the events that clients emit: `op.invoke` and `op.return`.
bool is_client_event(const Event& event);

// Returns a key that groups the events whose sequence numbers must be put in order together. For a
// server, this is the node name, because its runs follow each other. For a client, it is
// "name/incarnation", because several client processes may use one name at the same time.
std::string stream_key(const Event& event);

// Converts one JSON object of the event stream. An unknown type gets the body `Other`.
Event parse_event(const boost::json::object& line);
// Parses one line of the event stream. Returns nullopt if `text` is not a JSON object.
std::optional<Event> parse_event_text(std::string_view text);

// Returns the strings in the array `field` of an event's details, skipping other elements: at most
// 64 strings, each truncated to 128 bytes.
std::vector<std::string> get_names(const boost::json::object& details, std::string_view field);

}  // namespace graftd::viz

extern template struct graftd::LargeVariant<graftd::viz::Body::Variant>;
