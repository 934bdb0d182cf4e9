#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// What a story is made of: one thing that a member said, or that was done to it. Events of graftd's
// nodes and the log lines of other programs both become these, so that the story is told once.

namespace graftd::viz::timeline {

// In microseconds, as all times of a story.
inline constexpr std::int64_t ms = 1000;
inline constexpr std::int64_t second = 1000 * ms;

// When it began, in microseconds since 1970. A clock that tells whole seconds knows a span only.
struct TimeRange {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  bool operator==(const TimeRange&) const = default;
};

// It speaks, so it is alive. Nothing else follows from it.
struct Alive {
  // It tells each message and heartbeat, so a pause between its words means something.
  bool full_trace = false;
};

struct Started {
  bool had_data = false;
  std::vector<std::string> voters;  // as it knows them; empty: not told
};

// A farewell: a process that was killed says none.
struct Exited {
  // unseen: it said no farewell and nobody lost it; it only began anew.
  enum class Reason : std::uint8_t { requested, removed, failed, unknown, unlogged };
  Reason reason = Reason::unknown;
  std::string error;  // in its own words
};

enum class Role : std::uint8_t { follower, learner, pre_candidate, candidate, leader };

struct RoleChanged {
  enum class Reason : std::uint8_t {
    unknown,
    higher_term,  // another was in a later term
    quorum_lost,  // a leader heard too few
    transferred,
    transfer_requested,  // to stand for election, by the leader that hands over
    disk_stalled,        // its own did not answer
    removed,             // from the cluster
    leader_seen,         // the one that it had missed
  };
  Role role = Role::follower;
  Reason reason = Reason::unknown;
  std::vector<std::string> votes;  // of a leader: who elected it
  std::string term_source;         // higher_term: who brought it
};

// Whom it follows now. Empty: nobody.
struct Following {
  std::string leader;
  bool start_unknown =
      false;  // nobody: it has been so for some time, and it does not say since when
  std::int64_t duration_us = 0;       // it has done so
  std::vector<std::string> voters{};  // as it knows them; empty: not told
};

// Another one leads, or the same one anew. Nobody says in which term, and since when not.
struct LeaderChanged {
  std::string leader;
  std::string previous_leader;
};

// A leader told it something, and it does not say which.
struct LeaderContact {};

struct VoteCast {
  enum class RejectReason : std::uint8_t {
    none,
    log_behind,
    already_voted,
    leader_alive,
    stale_term
  };
  std::string candidate;
  bool granted = false;
  bool pre_vote = false;  // only asked whether it could win
  RejectReason reject_reason = RejectReason::none;
  std::uint64_t missing_entries = 0;  // log_behind: entries that the candidate lacked; 0: not told
};

// A candidate got a no. The voter's own words say more, where they are there.
struct VoteRejected {
  std::string from;
};

// A candidate did not reach one of the others.
struct VoteRequestFailed {
  std::string peer;
};

// Whom it asked for a vote has answered: that one was alive after it was asked.
struct VoteReplyReceived {
  std::string from;
};

struct Connection {
  enum class Loss : std::uint8_t {
    other,
    refused,  // the machine answers and nobody listens: the process is gone
    reset,    // in the middle: its process ended at this moment
    closed,   // in good order
    timeout,  // frozen, cut off, or the machine is gone
  };
  std::string peer;
  bool up = false;
  Loss loss = Loss::other;
  bool was_up = false;  // there was one until now, so the peer was there
};

struct LeadershipTransfer {
  enum class Phase : std::uint8_t { started, done, failed };
  std::string to;
  Phase phase = Phase::started;
};

// A change that was really made, not one that is read again at a start.
struct MembershipChanged {
  std::vector<std::string> added;
  std::vector<std::string> promoted;
  std::vector<std::string> removed;
  std::vector<std::string> voters;  // from now on; empty: not told
  // All from now on, also who does not vote yet. Then it need not say what has changed.
  std::vector<std::string> members;
  std::uint64_t index = 0;  // of the entry that says so: a later one counts more; 0: not told
  bool is_add = false;      // somebody is new among them
};

// Entries that a member had and that were not confirmed.
struct LogTruncated {
  std::uint64_t first_index = 0;
  std::uint64_t count = 0;
};

struct SlowDisk {
  std::int64_t duration_us = 0;
};

// A leader finds that its heartbeats are late. Why, it does not know.
struct LateHeartbeat {
  std::string to;
  std::int64_t delay_us = 0;
};

// It did nothing for so long, and then went on: a process that was stopped, or got no time.
struct Paused {
  std::int64_t duration_us = 0;
  bool is_lower_bound = false;  // nobody knows when it began
};

// A follower took over everything at once, because it was far behind.
struct SnapshotInstalled {
  std::string from;
  std::uint64_t bytes = 0;  // 0: not told
  std::int64_t duration_us = 0;
};

// A member answered requests with no: too many, no leader, no space.
struct RequestsRejected {
  std::uint64_t requests = 1;
  std::string reason;
};

// The database of a member is as large as it may be. No member takes new data until that is lifted.
struct QuotaAlarm {
  bool active = false;
  std::string member;
};

// What a client saw of its own write.
struct ClientWrite {
  enum class Outcome : std::uint8_t { committed, rejected, unknown };
  Outcome outcome = Outcome::committed;
  std::int64_t duration_us = 0;
};

// Somebody broke something on purpose, and says so.
struct Fault {
  bool active = false;
  std::string id;
  std::string kind;    // kill, pause, partition, isolate, delay, ...
  std::string detail;  // disk-full: "none" when nothing can be stored any more
  std::vector<std::string> members;
};

// Events of this member are missing.
struct EventGap {
  std::uint64_t events = 0;
};

struct ClockJump {
  std::int64_t offset_us = 0;
  bool likely_time_zone = false;  // a multiple of a quarter of an hour
};

// A rule of Raft did not hold.
struct InvariantViolated {
  std::string invariant;
  std::string message;
};

using Body = std::variant<Alive,
                          Started,
                          Exited,
                          RoleChanged,
                          Following,
                          LeaderChanged,
                          LeaderContact,
                          VoteCast,
                          VoteRejected,
                          VoteReplyReceived,
                          VoteRequestFailed,
                          Connection,
                          LeadershipTransfer,
                          MembershipChanged,
                          LogTruncated,
                          SlowDisk,
                          LateHeartbeat,
                          Paused,
                          SnapshotInstalled,
                          RequestsRejected,
                          ClientWrite,
                          Fault,
                          EventGap,
                          ClockJump,
                          InvariantViolated,
                          QuotaAlarm>;

struct Observation {
  TimeRange when;
  std::string member;        // who says it; empty: nobody of the cluster
  std::string cluster_id{};  // the id of its cluster; empty: not told
  std::uint64_t term = 0;    // that it is in from now on; 0: not told
  // Where the proof is: the event's id, "node0/2/165", or the place in a file, "node0.log:17".
  std::string evidence;
  bool inferred = false;  // read out of text for people
  Body body;
};

// By the words of graftd's events; "unknown" and "none" for others.
std::optional<Role> parse_role(std::string_view name);
RoleChanged::Reason parse_role_reason(std::string_view name);
VoteCast::RejectReason parse_reject_reason(std::string_view name);

}  // namespace graftd::viz::timeline
