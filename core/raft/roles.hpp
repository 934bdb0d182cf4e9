#pragma once

#include "core/base/types.hpp"
#include "core/raft/progress.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

// The state of each role. A server discards that state when it leaves the role.

namespace graftd::raft {

// The voters that have granted and rejected a vote or a pre-vote so far.
struct Votes {
  std::set<NodeId> granted{};  // Includes a candidate itself only once its own vote is durable.
  std::set<NodeId> rejected{};
};

struct Follower {};

struct PreCandidate : Votes {};

struct Candidate : Votes {};

// A leadership transfer in progress.
struct LeadershipTransfer {
  NodeId to;
  Instant deadline;               // When the transfer is aborted.
  bool timeout_now_sent = false;  // Cleared at each heartbeat, so that TimeoutNow is repeated.
};

// The newest ReadIndexRequest of each peer, as its incarnation and last read ID.
using PeerReads = std::map<NodeId, std::pair<Incarnation, std::uint64_t>>;

// A group of linearizable reads that one heartbeat round confirms.
struct ReadRound {
  std::uint64_t number = 0;     // The heartbeat round that a quorum must acknowledge.
  Index index;                  // The commit index when the round started.
  std::uint64_t last_read = 0;  // This server's newest read when the round started.
  PeerReads peer_reads;
};

// The state that exists only while this server is the leader.
struct Leader {
  // nextIndex and matchIndex of all other members, including learners.
  std::map<NodeId, Progress> peers;
  Index noop_index;  // The index of the no-op entry that began this term.
  Instant elected_at;
  // The interval of the quorum check, and how long a follower may be silent and still count. It
  // is the election timeout, or longer if the election was slow.
  Duration quorum_timeout{};
  Instant heartbeat_due, quorum_check_due;
  // The last log index at the latest two quorum checks; see State::is_caught_up().
  Index last_index_at_check, last_index_at_previous_check;
  bool has_unsent_proposals = false;  // Entries were proposed since the last end_batch().
  std::uint64_t round = 0;            // The current heartbeat round; see AppendRequest::round.
  PeerReads queued_peer_reads;        // The requests that wait for the next round.
  std::optional<ReadRound> active_read_round;
  bool next_read_asks_all = false;  // See Raft::send_heartbeats_to_quorum().
  std::optional<LeadershipTransfer> transfer;
  // When a leader that is short of disk space may next try to transfer leadership.
  Instant successor_search_due;
  std::set<NodeId> tried_successors;  // The voters that such transfers have already tried.
};

}  // namespace graftd::raft
