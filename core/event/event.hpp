#pragma once

#include "core/base/large_variant.hpp"
#include "core/base/types.hpp"
#include "core/cluster/configuration.hpp"
#include "core/cluster/dial_error.hpp"
#include "core/cluster/entry.hpp"
#include "core/cluster/server_state.hpp"
#include "core/event/process_events.hpp"
#include "core/event/reasons.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// The event stream: structured records of what a node does. Every view of vizor (the web UI) and
// every invariant check is computed from this stream. docs/reference/events.md documents the
// format.
//
// An Event is an envelope (node, sequence number, clocks, term, cause) and a Body, which is one of
// the structs below. Events are plain values. The core appends them to the output of a step, and
// code outside the core serializes and delivers them, so Raft never waits for a consumer.
//
//   event.hpp           Event, and the bodies for Raft, client requests and faults
//   process_events.hpp  TraceLevel, and the bodies for the node process
//   recorder.hpp        filters events by trace level, numbers them and timestamps them
//   json_line.hpp       serializes an event as one line of JSON of bounded size
//   field_writer.hpp    writes and truncates the JSON fields of a body
//
// Invariants:
//  * (node, incarnation, seq) identifies an event. `seq` increases by 1, so a gap reveals a loss.
//  * Events and peer messages share a hybrid logical clock, so sorting by `hlc` respects causality
//    across nodes, unless a clock is ahead by more than Recorder::clock_skew_max.
//  * An event outlives the step that created it, so its string_view fields must refer to static
//    strings.
//  * A Digest in a body is serialized only as an ExportedHash (core/hash/keyed_hash.hpp).
//
// To add an event type, define its struct, add the struct to Body, and implement describe() and
// write_fields() for it in event.cpp. Delivering events is the job of net/sinks, and parsing them
// that of viz/server/ingest.

namespace graftd::event {

// ---- Raft ----

// Event `timer.fire`: a Raft timer expired.
struct TimerFire {
  std::string_view timer;      // "election" or "heartbeat".
  std::int64_t waited_us = 0;  // Time since the election timer was set; 0 for heartbeats.
};

// Event `term.change`: the node's Raft term increased.
struct TermChange {
  Term from;
  Term to;
  RoleChangeReason reason{};  // `higher_term`, `pre_vote_won` or `transfer`.
};

// Event `role.change`: the node's Raft role changed.
struct RoleChange {
  RaftRole from{};
  RaftRole to{};
  RoleChangeReason reason{};
  Position last;              // The node's last log entry.
  Index commit;               // The node's commit index.
  std::vector<NodeId> votes;  // The nodes that voted for a new leader; otherwise empty.
  Index configuration_index;  // The log index of the current configuration.
};

// Event `leader.seen`: the node received a message from a leader that it was not following yet.
struct LeaderSeen {
  NodeId leader;
};

// Event `vote`: the node granted or rejected a vote or a pre-vote, or voted for itself.
struct Vote {
  NodeId candidate;
  Term term;  // The term that the candidate is campaigning for.
  bool granted = false;
  bool pre_vote = false;
  VoteRejection reason = VoteRejection::none;
  Index candidate_last;  // The index of the candidate's last log entry.
  Term candidate_last_term;
};

// Event `hs.persist`: the Raft hard state (term and vote) was written to disk.
struct HardStatePersist {
  Term term;
  std::optional<NodeId> voted_for;
  std::int64_t us = 0;  // Duration of the write; set when the write completes.
};

// Event `quorum.check`: the leader checked whether a quorum of voters has responded recently. If
// not, the leader steps down.
struct QuorumCheck {
  bool ok = false;
  std::vector<NodeId> acks;  // The voters that responded, including the leader.
};

// Event `transfer`: a leadership transfer to the node `to` entered a new phase (thesis §3.10).
struct LeadershipTransfer {
  NodeId to;
  std::string_view phase;  // "started", "ordered" (TimeoutNow was sent) or "aborted".
};

// A summary of a Raft message, for MessageSend and MessageReceive. Only the fields that apply to
// the message's kind are set.
struct MessageFields {
  std::string_view kind;            // For example "AppendEntries" or "PreVoteReply".
  std::optional<Index> prev_index;  // AppendEntries: the entry that precedes the new ones.
  std::optional<Term> prev_term;
  std::optional<std::uint64_t> entries;  // Number of entries, or of keys in a snapshot chunk.
  std::optional<Index> last;             // The last index in a candidate's log or in a snapshot.
  std::optional<Term> last_term;
  std::optional<Index> commit;    // The leader's commit index, or the read index.
  std::optional<bool> heartbeat;  // AppendEntries: true if there are no entries.
  std::optional<bool> ok;         // Replies: true if the request was accepted.
  std::optional<Index> match;     // Replies: the match index, or the rejected prev_index.
  std::optional<Index> hint;      // After a rejection, the last index that may match.
  std::optional<bool> pre_vote;
  std::optional<bool> transfer;  // True for an election of a leadership transfer.
  std::optional<bool> granted;
  std::optional<std::uint64_t> chunk;  // The snapshot chunk that is sent or expected next.
  std::optional<bool> done;            // True for the last chunk of a snapshot.
};

// Event `msg.send`: the node sent a Raft message to a peer.
struct MessageSend {
  NodeId from;
  MessageId id;
  NodeId to;
  MessageFields fields;
};

// Event `msg.recv`: the node received a Raft message from a peer.
struct MessageReceive {
  NodeId from;
  MessageId id;
  Term message_term;  // The term that the message carried.
  MessageFields fields;
  // "ok", "stale-term", "stale-incarnation" (a reply whose sender has restarted since) or
  // "mismatch" (the log consistency check failed).
  std::string_view result;
  // The time until the next election timeout if the message reset the timer, otherwise -1.
  std::int64_t election_timeout_us = -1;
};

// Event `msg.drop`: the peer transport dropped a Raft message.
struct MessageDrop {
  NodeId from;
  MessageId id;
  NodeId to;
  std::string reason;  // For example "down", "closed", "queue-full", "partition" or "loss".
};

// Event `peer.conn`: the state of the connection to a peer changed.
struct PeerConnection {
  NodeId peer;
  std::string state;  // "up", "down", "refused" or "unreachable".
  std::string error;  // The cause of "refused" or "unreachable"; otherwise empty.
  DialError error_code = DialError::none;
};

// A description of one log entry in a LogAppend event.
struct EntrySummary {
  Index index;
  Term term;
  Digest log_hash;
  std::string op;     // The kind of command, for example "noop", "put", "del", "txn" or "config".
  std::string key;    // The key of a delete, or the first key of a put.
  std::string value;  // Up to 128 bytes of the first value of a put.
  std::uint64_t value_bytes = 0;  // The full length of that value.
  std::string op_id;              // On the leader, the ID of the request that created the entry.
};

// Event `log.append`: entries were appended to the node's Raft log. They may not be durable yet.
struct LogAppend {
  Index first;           // The index of the first new entry.
  Digest prev_log_hash;  // The log hash of the entry before `first`.
  std::vector<EntrySummary> entries;
  std::string_view source;  // "propose" (created here), "leader" (replicated) or "bootstrap".
};

// Event `log.truncate`: a follower removed uncommitted entries that conflict with the leader's log.
struct LogTruncate {
  Index from;         // The first removed index.
  Index old_last;     // The last index before the truncation.
  Position new_last;  // The last entry that remains.
};

// Event `log.compact`: the entries up to and including `to` were removed from the Raft log, because
// the snapshot at `snapshot_index` covers them.
struct LogCompact {
  Index to;
  Index snapshot_index;
};

// Event `snap.begin`: the node started to save a snapshot of its state machine.
struct SnapshotBegin {
  Position position;  // The last entry that the snapshot includes.
  Digest state_hash;
};

// Event `snap.end`: the snapshot that the node was saving is durable.
struct SnapshotEnd {
  Position position;  // The last entry that the snapshot includes.
  Digest state_hash;
  std::uint64_t bytes = 0;  // Size of the write.
  std::int64_t us = 0;      // Duration of the write.
};

// Event `snap.install`: the node replaced its state with a snapshot from the leader `from`.
struct SnapshotInstall {
  Position position;  // The last entry that the snapshot includes.
  Digest state_hash;
  NodeId from;
  bool kept_suffix = false;  // The log already had the snapshot's last entry, and was kept.
};

// Event `log.persist`: the Raft log was written to disk up to the entry `last`.
struct LogPersist {
  Position last;
  std::uint64_t bytes = 0;  // Approximate size of the new entries.
  std::int64_t us = 0;      // Duration of the write; set when the write completes.
};

// Event `progress`: the leader updated its record of how much of the log a peer has.
struct Progress {
  NodeId peer;
  Index match;                 // The highest index known to be replicated on the peer.
  Index next;                  // The index of the next entry to send.
  std::string_view state;      // "probe" (searching for `match`), "replicate" or "snapshot".
  std::uint64_t inflight = 0;  // Number of unacknowledged AppendEntries messages.
};

// Event `commit`: the node's commit index advanced from `from` to `to`.
struct Commit {
  Index from;
  Index to;
  Digest log_hash;          // The log hash of the entry at `to`.
  Term term;                // The term of the entry at `to`.
  std::string_view source;  // "quorum" (counted by this leader), "leader" or "snapshot".
};

// Event `apply`: the entries from `first` to `last`, inclusive, were applied to the state machine.
struct Apply {
  Index first;
  Index last;
  std::vector<Digest> log_hashes;  // One for each entry.
  // The store's revision after each entry. Filled in only at TraceLevel::full.
  std::vector<Revision> revisions;
  Digest state_hash;  // The hash of the state machine after the entry at `last`.
};

// A key that a transaction put or deleted, as listed in a TxnApply event.
struct WrittenKey {
  std::string key;
  std::string value;              // Up to 128 bytes of the new value.
  std::uint64_t value_bytes = 0;  // The full length of the new value.
  LeaseId lease{};                // The key's lease, or 0 if it has none.
  bool deleted = false;
};

// Event `txn.apply`: the transaction in the log entry at `index` was applied, with these effects.
struct TxnApply {
  Index index;
  Digest log_hash;
  Revision revision;               // The store's revision after the transaction.
  bool succeeded = false;          // True if all comparisons were true.
  std::vector<WrittenKey> keys;    // The first 16 changed keys.
  std::uint64_t keys_changed = 0;  // The total number of changed keys.
  std::vector<std::pair<LeaseId, Duration>> granted_leases;  // Each with its TTL.
  std::vector<LeaseId> revoked_leases;
  bool is_expiry = false;  // The leader revoked the lease, because its TTL had passed.
};

// Event `config.change`: a membership change was appended to the log, committed or rolled back.
struct ConfigurationChange {
  Index index;                     // The log index of the configuration entry.
  std::string_view kind;           // For example "add", "remove" or "promote"; empty if unknown.
  std::string_view phase;          // "appended", "committed" or "rolled-back".
  Configuration configuration;     // The membership after this event.
  std::vector<NodeId> old_voters;  // The voters before this event; empty for a committed entry.
};

// ---- Client requests ----

// The sender of a request. It is empty for a request that the node makes itself.
struct Client {
  std::string name{};  // For example "alice at 10.0.0.7:51234 (grpc-go/1.60.1)".
  bool uses_etcd_api = false;
};

// Event `client.req`: the node received a request from a client.
struct ClientRequest {
  std::string op;         // The request ID, which links the events of one request.
  std::string_view kind;  // For example "get", "put", "del", "txn", "watch" or "join".
  Client client{};
  std::string key;  // The first key that the request writes or, if it writes none, reads.
  // If `key` begins a range, the first key after that range, or "\0" if it has no end.
  std::string range_end{};
  Revision revision{};            // Where a read or a watch starts, or what a compaction keeps.
  LeaseId lease{};                // The lease that the request renews or revokes.
  std::string value;              // Up to 128 bytes of the first value of a put.
  std::uint64_t value_bytes = 0;  // The full length of that value.
  std::string_view consistency;   // For a read, "linearizable" or "local".
};

// Event `read.index`: the leader began a linearizable read (ReadIndex, thesis §6.4).
struct ReadIndex {
  std::string op;            // The request ID, as in ClientRequest::op.
  Index index;               // The leader's commit index when the read began.
  std::vector<NodeId> acks;  // Part of the event format, but never filled in by graftd.
};

// Event `client.resp`: the node responded to a client's request.
struct ClientResponse {
  std::string op;  // The request ID, as in ClientRequest::op.
  // "ok", "else" (a transaction's comparisons failed), "missing" (not found), "refused" (an error)
  // or "unknown" (the write may or may not take effect).
  std::string_view status;
  Index index;  // The log index of a write, or the mod revision that a get returned; otherwise 0.
  Revision revision{};  // The store's revision after a write, or the one that a range was read at.
  std::string error{};  // Why the status is "refused" or "unknown".
  std::string value;    // Up to 128 bytes of the value that a get returned.
  // The key and revision of the first 16 events that a watch delivered.
  std::vector<std::pair<std::string, Revision>> watch_events;
  std::int64_t us = 0;  // The request's latency inside the node.
};

// ---- Faults ----

// Event `fault.begin`: a fault that was injected for testing, or a shortage of disk space, began.
struct FaultBegin {
  std::string id;    // Matches the FaultEnd event of the same fault.
  std::string kind;  // For example "partition", "delay" or "disk-full".
  std::vector<std::pair<std::string, std::string>> params;  // Details, as names and values.
};

// Event `fault.end`: the fault that a FaultBegin event announced with the same `id` ended.
struct FaultEnd {
  std::string id;
  std::string kind;
};

// Event `fault.hit`: a fault toward clients did something to a request or a stream.
struct FaultHit {
  std::string id;  // As in FaultBegin.
  // "lost" (a reply), "held" and then "released" (a write or the keep-alives of a lease), "broken"
  // (a stream), or for a new watch "waited" (for no write), "delayed" or "compacted".
  std::string_view effect;
  std::string text;  // A sentence with the key and the true outcome, but no value.
  LeaseId lease{};   // The lease whose keep-alives are held or released.
  Duration ttl{};    // Its TTL.
};

// The type-specific content of an Event, with one alternative for each event type.
using Body = LargeVariant<std::variant<NodeStart,
                                       NodeStop,
                                       NodeStat,
                                       NodeStall,
                                       TraceGap,
                                       LogLine,
                                       TimerFire,
                                       TermChange,
                                       RoleChange,
                                       LeaderSeen,
                                       Vote,
                                       HardStatePersist,
                                       QuorumCheck,
                                       LeadershipTransfer,
                                       MessageSend,
                                       MessageReceive,
                                       MessageDrop,
                                       PeerConnection,
                                       LogAppend,
                                       LogTruncate,
                                       LogCompact,
                                       SnapshotBegin,
                                       SnapshotEnd,
                                       SnapshotInstall,
                                       LogPersist,
                                       Progress,
                                       Commit,
                                       Apply,
                                       TxnApply,
                                       ConfigurationChange,
                                       ClientRequest,
                                       ReadIndex,
                                       ClientResponse,
                                       FaultBegin,
                                       FaultEnd,
                                       FaultHit>>;

// One event of a node: the envelope that all event types share, and the type-specific body.
// Recorder::record() creates events.
struct Event {
  NodeId node;
  Incarnation incarnation;
  std::uint64_t seq = 0;  // Counts from 1 in each incarnation; a gap means that events were lost.
  Hlc hlc;                // Orders the events of different nodes.
  Timestamps time;
  Term term;                // The node's Raft term after the event.
  std::uint64_t cause = 0;  // The `seq` of this node's event that caused this one, or 0.
  std::string_view file;    // The source file that recorded the event: "core/raft/log.cpp".
  int line = 0;
  Body body;
  // The key under which the digests in `body` are exported when the event is serialized. Set by
  // Replica::step(), and never serialized itself.
  HashKey hash_key{};
};

// The classification of an event: its type name, origin, severity and trace level.
struct Descriptor {
  std::string_view type;    // For example "role.change" or "msg.send".
  std::string_view module;  // The emitting component: raft, store, snap, net, http, node or chaos.
  std::string_view level;   // The severity: debug, info, warn or error.
  TraceLevel trace_level = TraceLevel::summary;  // The lowest trace level that records the event.
};

// Returns the type name, module, severity and trace level of an event with this body. For a
// LogLine, the result points into `body`.
Descriptor describe(const Body& body);

}  // namespace graftd::event

extern template struct graftd::LargeVariant<graftd::event::Body::Variant>;
