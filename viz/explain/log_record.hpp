#pragma once

#include "viz/explain/member_names.hpp"
#include "viz/timeline/observation.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// LogRecord, the product-independent form of the facts in a log line, and ParsedLine, the output of
// the parsers for etcd, hashicorp/raft and graftd.

namespace graftd::viz::explain {

// The kind of fact that a LogRecord states about the logging member, the member that wrote the
// line. Some kinds have a meaning only in the context of other lines; Correlator
// (viz/explain/correlator.hpp) combines them.
//
// The kind determines the meaning of the record's `peer`, `term`, `subtype`, `arg1`, `arg2` and
// `text`. Each enumerator lists the fields that it uses. The other fields have no meaning for that
// kind, and an inferred record may have leftover values in them. Unless stated otherwise, a member,
// term, index, size or duration is 0 if the line does not include it.
enum class RecordKind : std::uint8_t {
  // The log line itself, which precedes the records parsed from it. Created only with
  // Options::keep_lines.
  //   subtype: the line's logformat::Format
  //   arg1:    1 if other records were parsed from the line, otherwise 0
  //   text:    the result of encode_line() (viz/explain/events.hpp)
  line,
  // A structured graftd event, which is passed on without interpretation.
  //   text: the event's JSON, as it appeared in the file
  native,
  // The logging member's process is starting. One start can produce several of these records.
  //   subtype: a PriorData
  //   arg1:    1 for the first line of a new process; 0 for a later line of the same start. 2 is
  //            like 1, but the next `started` record belongs to this start even if its arg1 is 1.
  started,
  // The logging member has loaded its Raft state from disk at startup.
  //   term: the stored term; 0 for an empty data directory
  //   arg1: the last index of the stored Raft log
  state_loaded,
  // The logging member has finished starting: etcd has published the member through Raft, or a
  // graftd node knows a leader. Uses no further fields.
  serving,
  // The logging member's process has failed or has begun to shut down.
  //   subtype: a timeline::Exited::Reason (`requested` or `failed`)
  //   arg1:    for `requested`, a timeline::Exited::Request
  //   text:    the error message of a failure
  exited,
  // The logging member has taken a new Raft role.
  //   term:    the member's term in the new role
  //   subtype: the new timeline::Role
  role_changed,
  // The logging member has received a message with a higher term, which explains its next role
  // change.
  //   peer: the sender
  //   term: the higher term
  //   arg1: the logging member's term until then
  //   arg2: 1 if the line shows that the logging member had no term yet, otherwise 0
  higher_term,
  // The logging member is stepping down as leader, by default because it has lost its quorum.
  //   subtype: 0 for a lost quorum, or the timeline::RoleChanged::Reason that the line gives
  quorum_lost,
  // The logging member has received a request to campaign (TimeoutNow), as part of a leadership
  // transfer.
  //   peer: the leader that transfers its leadership
  transfer_requested,
  // The logging member, a candidate, has received a reply to its vote request.
  //   peer:    the voter
  //   term:    the term of the election
  //   subtype: 0 if the vote was granted, 1 if it was rejected
  vote_reply_received,
  // The logging member, a candidate, has sent a vote request.
  //   peer: the voter
  //   term: the term of the election
  //   arg2: the last index of the candidate's Raft log
  vote_requested,
  // The logging member follows a leader, or has lost its leader.
  //   peer:    the leader, or 0 if there is none
  //   term:    the logging member's term
  //   subtype: a LeaderStatus
  //   arg1:    if `peer` is 0, the MemberKey of the lost leader, which the member followed in
  //            `term` (graftd and hashicorp/raft)
  //   arg2:    the MemberKey of the leader that the member followed before this line (etcd)
  following,
  // An election has taken place in an unknown term, according to a "New leader elected" line of
  // Consul. Created by HashicorpInference.
  //   peer: the new leader
  //   arg1: the MemberKey of the previously announced leader, which may be the same member
  leader_changed,
  // The logging member has granted, rejected or ignored a vote request.
  //   peer:    the candidate
  //   term:    the term of the election; the voter's own term if it ignored the request
  //   subtype: a timeline::VoteCast::RejectReason; `none` (0) means that the vote was granted
  //   arg1:    for the reason `log_behind`, the number of entries that the candidate lacks (0 if
  //            unknown); for a granted vote, 1 if the candidate's log was behind (a Raft violation)
  //   arg2:    the last index of the voter's Raft log
  vote,
  // The logging member has granted, rejected or ignored a pre-vote request (thesis §9.6).
  //   peer:    the pre-candidate
  //   term:    the term in the line
  //   subtype: a timeline::VoteCast::RejectReason; `none` (0) means that the pre-vote was granted
  //   arg1:    for the reason `log_behind`, the number of entries that the pre-candidate lacks
  //            (0 if unknown); for a granted pre-vote, 1 if the pre-candidate's log was behind
  //   arg2:    the last index of the voter's Raft log
  pre_vote,
  // The logging member has lost its connection to a peer, or has failed to connect.
  //   peer:    the unreachable peer
  //   subtype: the cause, a timeline::Connection::Loss
  //   arg1:    1 for hashicorp/raft's "failed to contact", which only a leader logs; otherwise 0
  //   arg2:    1 if the connection is known to have been up until then, otherwise 0
  connection_lost,
  // The logging etcd member has lost one of its streams to a peer. The line gives no cause, so the
  // cause of the preceding `connection_lost` record for that peer applies.
  //   peer: the unreachable peer
  //   arg2: always 1, meaning that the connection was up until then
  stream_lost,
  // The logging member has established or regained a connection to a peer.
  //   peer: the connected peer
  //   arg1: 1 if the peer is a graftd node that responds again, otherwise 0
  connected,
  // A request of the logging member, which is not the leader, has timed out. This explains a failed
  // election but does not show that the peer is down. Created by HashicorpInference.
  //   peer: the voter that was not reached
  vote_request_failed,
  // A health probe of the logging etcd member found its connection refused. The result may be
  // outdated by the time it is logged.
  //   peer: the probed peer
  probe_failed,
  // The logging member has started, completed or failed a transfer of its leadership.
  //   peer:    the intended new leader
  //   term:    the logging member's term
  //   subtype: a timeline::LeadershipTransfer::Phase
  transfer,
  // The voters in the logging member's current configuration.
  //   arg2: 1 if the list results from a change that was just made; 0 if it may be an old
  //         configuration that is loaded or replayed
  //   text: the voters' keys, encoded with encode_keys()
  voters,
  // A member has been added to the cluster.
  //   peer: the added member
  //   arg1: 1 if it was added as a learner (non-voter), 0 if as a voter, 2 if the line omits that
  member_added,
  // A learner has been promoted to voter.
  //   peer: the promoted member, or 0 if the line omits it
  member_promoted,
  // A member has been removed from the cluster.
  //   peer: the removed member
  member_removed,
  // The logging member has truncated conflicting entries from its Raft log.
  //   arg1: the index of the first removed entry
  //   arg2: the number of removed entries
  log_truncated,
  // An fsync of the logging member was slow.
  //   arg1: the duration in microseconds
  slow_disk,
  // The logging member, a leader, has sent a heartbeat late.
  //   peer: the recipient
  //   arg1: the delay in microseconds, beyond the two heartbeat intervals that etcd allows
  late_heartbeat,
  // The logging member has received a snapshot from the leader.
  //   peer: the sender
  //   arg1: the size in bytes
  //   arg2: the duration of the transfer in microseconds
  snapshot_installed,
  // The logging member has rejected a client request.
  //   term: the logging member's term
  //   text: the reason, such as "no leader"
  request_rejected,
  // etcd's NOSPACE alarm has been raised or disarmed.
  //   peer: the member whose database exceeded the quota
  //   arg1: 1 if the alarm was raised, 0 if it was disarmed
  quota_alarm,
  // A fault that the logging member, a graftd node, reports about itself has begun or ended.
  //   text: the message, for timeline::parse_fault_message()
  fault,
  // The logging program itself has detected that the data of two members differ.
  //   text: a description for users
  invariant_violated,
  // The logging member has measured that its clock is ahead of a peer's clock.
  //   peer: the peer whose clock is behind
  //   arg1: the difference in microseconds
  clock_ahead,
  // The logging member's process was paused. Created by HashicorpInference.
  //   arg1: a lower bound on the duration, in microseconds
  paused,
  // The logging member wrote a line that shows only that its process was running. MemberLog creates
  // at most one per second. Uses no further fields.
  running,
};

// Converts an enumerator, such as a timeline::Role, to the integer stored in LogRecord::subtype.
std::uint8_t to_subtype(auto value) { return static_cast<std::uint8_t>(value); }

// The subtype of a RecordKind::following record: how the line relates to the logging member's
// leader.
enum class LeaderStatus : std::uint8_t {
  changed,    // The member follows `peer` (or no leader, if 0) from this moment on.
  unchanged,  // The member has already been following `peer` for some time.
  // The application, not the Raft library, has announced `peer` as leader by its node name ("New
  // leader elected").
  announced,
  // The member's heartbeat timeout has expired, so it has no leader. `arg1` is the lost leader's
  // key, or 0 if the line does not name it.
  timed_out,
  start_unknown,  // The member has no leader, and the line does not say since when.
};

// Whether a starting process found existing Raft state in its data directory; `unknown` if the line
// does not say. This is the subtype of a RecordKind::started record.
enum class PriorData : std::uint8_t { unknown, none, present };

// The fixed-size fields of a LogRecord. The struct is trivially copyable, so that RecordSpool can
// store it as raw bytes. Times are in microseconds since the Unix epoch.
struct RecordHeader {
  RecordKind kind = RecordKind::native;
  // An enumerator or flag whose meaning depends on `kind`; see RecordKind.
  std::uint8_t subtype = 0;
  bool has_exact_time = true;  // False if the line's timestamp has only whole seconds.
  // For a connection timeout: true if the logging member is known to have been running, so that the
  // timeout cannot result from a pause of that member.
  bool source_was_running = false;
  // True if the record comes from hashicorp/raft, whose logs lack facts that HashicorpInference
  // must add.
  bool needs_inference = false;
  MemberKey source = 0;          // The member that wrote the line.
  MemberKey peer = 0;            // The other member that the record is about, or 0; see RecordKind.
  std::uint32_t file_index = 0;  // The index in LogAnalyzer::files().
  std::uint32_t line_number = 0;  // Starts at 1.
  // When the line was written. If the log's timestamps step back slightly, the value is raised so
  // that it never decreases within a run (see RecordSpool::begin_run()).
  std::int64_t logged_us = 0;
  // The earliest and latest time at which the event began, which can be long before the line was
  // written.
  timeline::TimeRange when;
  std::uint64_t term = 0;  // The Raft term, or 0 if the line has none; see RecordKind.
  std::uint64_t arg1 = 0;  // A value whose meaning depends on `kind`; see RecordKind.
  std::uint64_t arg2 = 0;  // A second value whose meaning depends on `kind`; see RecordKind.
};

// One fact parsed from a log line, such as a role change or a lost connection, in a form that is
// the same for all products. A line can produce any number of records. RecordKind documents the
// fields that each kind uses.
struct LogRecord : RecordHeader {
  std::string text;  // Variable-length data whose meaning depends on `kind`; see RecordKind.
};

// Packs `keys` into a binary string (in native byte order) for the text of a RecordKind::voters
// record.
std::string encode_keys(const std::vector<MemberKey>& keys);
// Unpacks the member keys from a result of encode_keys(), such as the text of a RecordKind::voters
// record.
std::vector<MemberKey> decode_keys(std::string_view text);

// The result of parsing one log line: its records, and any details about the member that wrote it.
// Strings are empty if the line does not include them.
//
// The records are incomplete until MemberLog::add() fills in their source, location and time. Until
// then a record's `when` holds offsets from the line's timestamp: `from_us` (0 or negative) is the
// earliest start of the event, and `to_us` is the latest start, or 0 to use `from_us`.
struct ParsedLine {
  std::vector<LogRecord> records;
  MemberKey self = 0;  // The member that wrote the line, or 0 if the line does not name it.
  // True if the line begins a new process, which may belong to a different member than the earlier
  // lines.
  bool is_process_start = false;
  // True if the line comes from a hashicorp/raft program, whose log may never name its writer (see
  // LogAttribution).
  bool needs_inference = false;
  std::vector<MemberKey> peers;  // Other members that the line names without producing a record.
  std::string self_name;         // The configured name of the member that wrote the line.
  std::string cluster_id;        // The ID of that member's cluster.
  std::string program;           // The product name, such as "etcd" or "Consul".
  std::string version;           // The product version.

  // Returns true if the line produced no records and named neither its writer nor any peers.
  bool is_empty() const;
  // Resets every field, so that the object can be reused for the next log line.
  void clear();
  // Appends a record with the given kind, peer and term, and returns it so that the caller can set
  // further fields. The reference is valid until `records` is modified again.
  LogRecord& add(RecordKind kind, MemberKey peer = 0, std::uint64_t term = 0);
};

// Returns the cause of a lost connection from the text of a Go network error, such as "connection
// refused" or "i/o timeout". Returns nullopt for unrecognized errors, which include those of a
// connection that the logging member closed itself.
std::optional<timeline::Connection::Loss> classify_connection_error(std::string_view error);

}  // namespace graftd::viz::explain
