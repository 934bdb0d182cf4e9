#pragma once

#include "viz/event.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// Observations are the input of the incident timeline. Each is what one event says about
// availability or leadership. In the comments below, "the member" is the one that reported the
// observation (Observation::member).

namespace graftd::viz::timeline {

// One millisecond in microseconds, the unit of all times in the timeline.
inline constexpr std::int64_t ms = 1000;
// One second in microseconds, the unit of all times in the timeline.
inline constexpr std::int64_t second = 1000 * ms;

// A point in time that is known only to lie between two bounds, in microseconds since the Unix
// epoch. The bounds are equal for an exact timestamp and differ for a periodic measurement.
struct TimeRange {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  bool operator==(const TimeRange&) const = default;
};

// Observation body: the member emitted a routine event, which only proves that it is running.
struct Alive {
  // True if the event shows that the member traces every message and heartbeat, so that even a
  // short gap between its events is significant.
  bool full_trace = false;
};

// Observation body: the member's process started.
struct Started {
  bool had_data = false;            // The member restored state from an earlier run.
  std::vector<std::string> voters;  // The voters in its configuration; empty if not reported.
  bool has_converted = false;       // The member has just created its cluster from etcd's data.
};

// Observation body: the member's process exited. A killed process logs no exit, so its exit can
// only be inferred (Reason::unlogged).
struct Exited {
  // Why the process exited: it was asked to stop, or it failed. `unlogged` means that the exit is
  // inferred from the member's appearance in another cluster.
  enum class Reason : std::uint8_t { requested, failed, unlogged };
  Reason reason = Reason::failed;
  std::string error;  // The error message that the process logged; may be empty.

  // The requested action. To reload a damaged state, a member restarts within its process.
  enum class Request : std::uint8_t { stop, reload };
  Request request = Request::stop;
};

// The Raft role that a member reports for itself. A pre-candidate is running a pre-vote.
enum class Role : std::uint8_t { follower, learner, pre_candidate, candidate, leader };

// Observation body: the member changed its Raft role to `role`.
struct RoleChanged {
  // The reason for the role change.
  enum class Reason : std::uint8_t {
    unknown,
    higher_term,         // The member saw a higher term.
    quorum_lost,         // The leader could not reach a quorum.
    transfer_requested,  // The leader asked this member to campaign (TimeoutNow).
    disk_stalled,        // The leader's disk stopped responding.
    removed,             // The member was removed from the cluster.
    leader_seen,         // The member received a message from the current leader.
  };
  Role role = Role::follower;
  Reason reason = Reason::unknown;
  std::vector<std::string> votes;  // For a new leader, the members that voted for it.
};

// Observation body: the member reports its current leader, or that it has none.
struct Following {
  std::string leader;  // Empty if the member has no leader.
  // How long it has had this leader, or how long it waited for one; 0 if not reported.
  std::int64_t duration_us = 0;
  std::vector<std::string> voters{};  // The voters in its configuration; empty if not reported.
};

// Observation body: the member received a message from the leader of its term, but the event does
// not name that leader.
struct LeaderContact {};

// Observation body: the member granted or rejected the vote request of `candidate`.
struct VoteCast {
  // The reason why a voter rejected a vote request.
  enum class RejectReason : std::uint8_t {
    none,           // The vote was granted, or no known reason was given.
    log_behind,     // The candidate's log is less up to date than the voter's.
    already_voted,  // The voter had voted for another candidate in this term.
    leader_alive,   // The voter is the leader or has recently heard from the leader.
    stale_term      // The candidate's term is older than the voter's.
  };
  std::string candidate;
  bool granted = false;
  bool pre_vote = false;  // The request was a pre-vote.
  RejectReason reject_reason = RejectReason::none;
};

// Observation body: the member received a vote or pre-vote reply from `from`, which proves that
// this peer was running after the request was sent.
struct VoteReplyReceived {
  std::string from;
};

// Observation body: the member's connection to `peer` was established (`up`) or lost. Builder also
// creates these with an empty Observation::member, to mark a silence of `peer` that a member has
// confirmed, or with Loss::closed an exit that the peer's restart has revealed.
struct Connection {
  // How a connection was lost, which hints at the state of the peer.
  enum class Loss : std::uint8_t {
    other,
    refused,  // The host is up but nothing listens: the process is gone.
    reset,    // The connection broke abruptly: the process exited at this moment.
    closed,   // The connection was closed in an orderly way.
    timeout,  // The peer is paused or partitioned, or its host is down.
  };
  std::string peer;
  bool up = false;
  Loss loss = Loss::other;  // Meaningful only if `up` is false.
};

// Observation body: the member is the leader and started or aborted a leadership
// transfer to the member `to` (thesis §3.10).
struct LeadershipTransfer {
  enum class Phase : std::uint8_t { started, failed };
  std::string to;
  Phase phase = Phase::started;
};

// Observation body: the cluster configuration changed. Changes that a member merely replays from
// its log at startup are not reported.
struct MembershipChanged {
  std::vector<std::string> added;
  std::vector<std::string> promoted;  // Learners that became voters.
  std::vector<std::string> removed;
  std::vector<std::string> voters;  // The voters after the change; empty if not reported.
  // All members after the change, learners first; empty if not reported. If this is set,
  // Cluster::fill_in() derives `added`, `promoted` and `removed`.
  std::vector<std::string> members;
  std::uint64_t index = 0;  // The log index of the change, used to ignore older ones; 0 if unknown.
  bool is_add = false;      // The change adds a member, even if `added` does not name it.
};

// Observation body: the member discarded `count` uncommitted Raft log entries, starting at
// `first_index`.
struct LogTruncated {
  std::uint64_t first_index = 0;
  std::uint64_t count = 0;
};

// Observation body: a disk write or fsync of the member was slow and took `duration_us`
// microseconds.
struct SlowDisk {
  std::int64_t duration_us = 0;
};

// Observation body: the member's process did not run for `duration_us` microseconds from the time
// of the observation and then resumed. It was suspended or starved of CPU.
struct Paused {
  std::int64_t duration_us = 0;
};

// Observation body: the member was far behind and installed a snapshot from the leader `from`.
struct SnapshotInstalled {
  std::string from;
};

// Observation body: the outcome and latency of one client write. The time of the observation is the
// start of the write.
struct ClientWrite {
  // The result that the client received. After `unknown`, the write may or may not have been
  // applied.
  enum class Outcome : std::uint8_t { committed, unknown };
  Outcome outcome = Outcome::committed;
  std::int64_t duration_us = 0;
};

// Observation body: a fault began or ended. Most faults are injected by `graftd chaos`, but a node
// also reports its own full disk and damaged data in this way.
struct Fault {
  bool active = false;               // True when the fault begins, false when it ends.
  std::string id;                    // Pairs the end of a fault with its beginning.
  std::string kind;                  // kill, pause, partition, isolate, delay, ...
  std::string detail;                // Free text; for disk-full, the space left: "low" or "none".
  std::vector<std::string> members;  // The targets; for a fault on one link, both ends.
};

// Observation body: the member's event stream has a gap, in which `events` events were lost.
struct EventGap {
  std::uint64_t events = 0;
};

// Observation body: a checker found a violation of a Raft safety invariant.
struct InvariantViolated {
  std::string invariant;  // The name of the invariant.
  std::string message;    // A human-readable description of the violation.
};

// The payload of an Observation, with one alternative for each kind of fact that can be reported.
using Body = std::variant<Alive,
                          Started,
                          Exited,
                          RoleChanged,
                          Following,
                          LeaderContact,
                          VoteCast,
                          VoteReplyReceived,
                          Connection,
                          LeadershipTransfer,
                          MembershipChanged,
                          LogTruncated,
                          SlowDisk,
                          Paused,
                          SnapshotInstalled,
                          ClientWrite,
                          Fault,
                          EventGap,
                          InvariantViolated>;

// One fact about a Raft cluster, such as a role change or a lost connection, normalized from a
// graftd event. Observations are the input of the timeline Builder.
struct Observation {
  TimeRange when;            // When the event began, which can be before it was logged.
  std::string member;        // The reporting member; empty if the source is not a member.
  std::string cluster_id{};  // The ID of the member's cluster; empty if not reported.
  std::uint64_t term = 0;    // The member's term after the event; 0 if not reported.
  // The ID of the event, such as "node0/2/165": the node, which run of its process, and the
  // sequence number.
  std::string evidence;
  Body body;
  // The event was pulled and is not a `node.stat`. A member remembers such events for longer than
  // its periodic reports, so a gap between them does not show that it was silent.
  bool outlasts_reports = false;
  std::vector<PeerContact> contacts{};  // From the member's health report.
};

// Parses a role name from a graftd event, such as "leader" or "pre-candidate". Returns nullopt for
// an unknown name.
std::optional<Role> parse_role(std::string_view name);
// Parses the `why` field of a graftd role.change event, such as "quorum-lost". Returns
// Reason::unknown for a name that has no enumerator.
RoleChanged::Reason parse_role_reason(std::string_view name);
// Parses the `why` field of a graftd vote event, such as "log-behind". Returns RejectReason::none
// for a name that has no enumerator.
VoteCast::RejectReason parse_reject_reason(std::string_view name);

}  // namespace graftd::viz::timeline
