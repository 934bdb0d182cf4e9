#pragma once

#include <cstdint>
#include <string_view>

// Why Raft has changed a role or a term, or has rejected a vote. The names in events are public
// (docs/reference/events.md).

namespace graftd::event {

// Why a server has changed its role or its term.
enum class RoleChangeReason : std::uint8_t {
  // The rules of the paper's Figure 2.
  higher_term,       // A message had a higher term.
  leader_seen,       // A candidate has had a message from the leader of its term.
  election_timeout,  // The election timer has expired.
  election_won,
  // graftd's extensions.
  election_lost,  // So many voters have refused that the candidate cannot win.
  pre_vote_won,
  pre_vote_lost,
  transfer,      // The leader has asked this server to campaign.
  quorum_lost,   // No majority has replied to the leader for an election timeout.
  removed,       // The leader's own removal is committed.
  disk_stalled,  // The leader's disk hangs, and a quorum of the other voters is faster.
  disk_full,
  rolled_back,  // This server has learned that its data directory is an older copy.
};

// Why a server has rejected a request for a vote or a pre-vote.
enum class VoteRejection : std::uint8_t {
  none,  // The server has granted the request.
  // The rules of the paper's Figure 2.
  stale_term,     // The candidate's term is older than this server's.
  already_voted,  // This server has voted for another candidate in this term. Never for a pre-vote.
  log_behind,     // The candidate's log is less up to date than this server's.
  // This server is the leader, or has recently had a message from it (thesis §4.2.3). A leadership
  // transfer and the leader's own requests are exempt.
  leader_alive,
  leader,       // This server is the leader, and the request was exempt from `leader_alive`.
  disk_full,    // This server could not persist a vote. Only for a pre-vote.
  disk_busy,    // This server is still writing an earlier term or vote. Only for a pre-vote.
  rolled_back,  // This server's disk may have lost a vote or an entry.
};

// Returns the name in events, for example "election-timeout".
std::string_view name_of(RoleChangeReason reason);
// Returns the name in events, for example "log-behind". It is empty for `none`.
std::string_view name_of(VoteRejection rejection);

}  // namespace graftd::event
