#pragma once

#include "core/configuration.hpp"
#include "core/entry.hpp"
#include "core/event/process_events.hpp"
#include "core/types.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// The events of docs "events.md": every view of vizor and every safety check is a function of this
// stream. Bodies are plain values; core/event/line turns them into lines.

namespace graftd::event {

// ---- Raft ----

struct TimerFire {
  std::string_view timer;  // election, heartbeat, check-quorum
  std::int64_t waited_us = 0;
};

struct TermChange {
  Term from;
  Term to;
  std::string_view reason;
};

struct RoleChange {
  std::string_view from;  // follower, pre-candidate, candidate, leader
  std::string_view to;
  std::string_view reason;
  Position last;
  Index commit;
  std::vector<NodeId> votes;
  Index configuration_index;
};

struct LeaderSeen {
  NodeId leader;
};

struct Vote {
  NodeId candidate;
  Term term;
  bool granted = false;
  bool pre_vote = false;
  std::string_view reason;  // stale-term, already-voted, log-behind, leader-alive, leader,
                            // disk-full, forgot
  Index candidate_last;
  Term candidate_last_term;
};

struct HardStatePersist {
  Term term;
  std::optional<NodeId> voted_for;
  std::int64_t us = 0;  // filled in when the write is done
};

struct QuorumCheck {
  bool ok = false;
  std::vector<NodeId> acks;
};

struct LeadershipTransfer {
  NodeId to;
  std::string_view phase;  // started, ordered, aborted
};

// A message as the stream prints it. Only the fields that its kind has are set.
struct MessageFields {
  std::string_view kind;
  std::optional<Index> prev_index;
  std::optional<Term> prev_term;
  std::optional<std::uint64_t> entries;
  std::optional<Index> last;
  std::optional<Term> last_term;
  std::optional<Index> commit;
  std::optional<bool> heartbeat;
  std::optional<bool> ok;
  std::optional<Index> match;
  std::optional<Index> hint;
  std::optional<bool> pre_vote;
  std::optional<bool> transfer;
  std::optional<bool> granted;
  std::optional<std::uint64_t> chunk;
  std::optional<bool> done;
};

struct MessageSend {
  NodeId from;
  MessageId id;
  NodeId to;
  MessageFields fields;
};

struct MessageReceive {
  NodeId from;
  MessageId id;
  Term message_term;
  MessageFields fields;
  std::string_view result;                // ok, stale-term, mismatch, ...
  std::int64_t election_timeout_us = -1;  // when it resets the election timer: how far
};

struct MessageDrop {
  NodeId from;
  MessageId id;
  NodeId to;
  std::string reason;  // queue-full, closed, partition, loss, down
};

struct PeerConnection {
  NodeId peer;
  std::string state;  // up, down, refused
  std::string error;
};

struct EntrySummary {
  Index index;
  Term term;
  Digest log_hash;
  std::string op;   // noop, put, del, config
  std::string key;  // of the first pair; cut
  std::string value;
  std::uint64_t value_bytes = 0;
  std::string op_id;  // on the leader: which request made it
};

struct LogAppend {
  Index first;
  Digest prev_log_hash;
  std::vector<EntrySummary> entries;
  std::string_view source;  // propose, leader, bootstrap
};

struct LogTruncate {
  Index from;
  Index old_last;
  Position new_last;
};

// Entries up to `to` are gone from the log: they are in the snapshot.
struct LogCompact {
  Index to;
  Index snapshot_index;
};

struct SnapshotBegin {
  Position position;
  Digest state_hash;
};

struct SnapshotEnd {
  Position position;
  Digest state_hash;
  std::uint64_t bytes = 0;
  std::int64_t us = 0;
};

struct SnapshotInstall {
  Position position;
  Digest state_hash;
  NodeId from;
  bool kept_suffix = false;
};

struct LogPersist {
  Position last;
  std::uint64_t bytes = 0;
  std::int64_t us = 0;  // filled in when the write is done
};

struct Progress {
  NodeId peer;
  Index match;
  Index next;
  std::string_view state;  // probe, replicate, snapshot
  std::uint64_t inflight = 0;
};

struct Commit {
  Index from;
  Index to;
  Digest log_hash;
  Term term;                // of the entry `to`
  std::string_view source;  // quorum, leader, snapshot
};

struct Apply {
  Index first;
  Index last;
  std::vector<Digest> log_hashes;
  // Of the store behind each entry; empty before it counts, when they are the indexes.
  std::vector<Revision> revisions;
  Digest state_hash;
};

struct WrittenKey {
  std::string key;
  std::string value;  // cut
  std::uint64_t value_bytes = 0;
  LeaseId lease{};
  bool deleted = false;
};

// What came of a transaction.
struct TxnApply {
  Index index;
  Digest log_hash;
  Revision revision;
  bool succeeded = false;        // all its comparisons did
  std::vector<WrittenKey> keys;  // the first of those that it changed
  std::uint64_t keys_changed = 0;
  std::vector<std::pair<LeaseId, Duration>> granted_leases;
  std::vector<LeaseId> revoked_leases;
};

struct ConfigurationChange {
  Index index;
  std::string_view kind;   // bootstrap, add, remove, promote, replace, update
  std::string_view phase;  // appended, committed, rolled-back
  Configuration configuration;
  std::vector<NodeId> old_voters;
};

// ---- clients ----

struct ClientRequest {
  std::string op;
  std::string_view kind;  // get, put, del, txn, watch, keepalive, join, ...
  std::string key;        // or the first that is watched
  LeaseId lease{};        // that is renewed
  std::string value;
  std::uint64_t value_bytes = 0;
  std::string_view consistency;
};

struct ReadIndex {
  std::string op;
  Index index;
  std::vector<NodeId> acks;
};

struct ClientResponse {
  std::string op;
  std::string_view status;  // ok, missing, refused, unknown
  Index index;
  std::string value;
  std::vector<std::pair<std::string, Revision>> watch_events;  // the first changes that were told
  std::int64_t us = 0;
};

// ---- faults ----

struct FaultBegin {
  std::string id;
  std::string kind;
  std::vector<std::pair<std::string, std::string>> params;
};

struct FaultEnd {
  std::string id;
  std::string kind;
};

using Body = std::variant<NodeStart,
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
                          FaultEnd>;

// What every event carries, and what happened.
struct Event {
  NodeId node;
  Incarnation incarnation;
  std::uint64_t seq = 0;  // dense from 1 per incarnation: a hole is a lost event
  Hlc hlc;
  Timestamps time;
  Term term;                // after the event
  std::uint64_t cause = 0;  // seq of the event on this node that led to it; 0: none
  std::string_view file;    // where it was recorded: "core/raft/log.cpp"
  int line = 0;
  Body body;
};

// What an event is, whatever it says.
struct Descriptor {
  std::string_view type;    // "role.change", "msg.send", ...
  std::string_view module;  // who tells it: raft, store, snap, net, http, node, chaos
  std::string_view level;   // debug, info, warn, error
  TraceLevel trace_level = TraceLevel::core;  // the lowest level at which it is told
};

Descriptor describe(const Body& body);

}  // namespace graftd::event
