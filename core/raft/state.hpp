#pragma once

#include "core/base/ensure.hpp"
#include "core/cluster/configuration.hpp"
#include "core/cluster/server_state.hpp"
#include "core/raft/disk_state.hpp"
#include "core/raft/effects.hpp"
#include "core/raft/leader_commit.hpp"
#include "core/raft/log.hpp"
#include "core/raft/options.hpp"
#include "core/raft/progress.hpp"
#include "core/raft/roles.hpp"
#include "core/raft/rollback_records.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::raft {

// A configuration and the index of the entry that introduced it.
struct ConfigurationEntry {
  Index index;
  Configuration configuration;
  std::string_view kind;  // The label of the change in events; empty if unknown.
};

// Confirms all reads up to an ID: a quorum has acknowledged the leader since they arrived.
struct ConfirmedReads {
  std::uint64_t last_read = 0;  // An ID that Raft::request_read() returned.
  Index index;  // The reads may be served once the entry at this index has been applied.
};

// The Raft state of one server, with its queries. Only Raft (raft.hpp) changes it. All other
// code gets the read-only view Raft::state(), and keeps no pointer into it across a call of Raft.
struct State {
  NodeId self;
  const Options& options;
  RollbackRecords rollbacks;
  DiskState disk;

  // The state of Figure 2. lastApplied is in core/replica.
  HardState hard_state;  // currentTerm and votedFor
  Log log;
  Index commit_index;
  std::variant<Follower, PreCandidate, Candidate, Leader> role_state{};

  // The latest committed configuration, followed by the uncommitted ones. Never empty.
  std::vector<ConfigurationEntry> configurations;
  Index persisted_index{};              // The log is durable up to this index.
  Position snapshot_position;           // The last entry that the snapshot on disk includes.
  std::uint64_t uncommitted_bytes = 0;  // The approximate size of the entries after commit_index.

  // The leader of the current term, once known. It may have failed since; see live_leader().
  std::optional<NodeId> leader{};
  // When the last message from that leader arrived. It is nullopt on the leader itself, and if the
  // connection has broken since.
  std::optional<Instant> last_leader_contact{};
  LeaderCommitTracker leader_commit{};
  // When the election timer was last restarted, and when it expires. A leader does not use it.
  Instant election_timer_start{};
  Instant election_due{};
  ConfirmedReads last_confirmed{};      // The latest confirmation since the start.
  std::uint64_t rejected_messages = 0;  // The messages dropped as invalid since the start.

  // ---- Terms and roles ----

  Term term() const { return hard_state.term; }

  RaftRole role() const;

  bool is_leader() const { return std::holds_alternative<Leader>(role_state); }

  // Requires: is_leader().
  const Leader& leader_state() const { return std::get<Leader>(role_state); }

  // Returns true if this server is the leader and has committed an entry of its own term. Only then
  // is its commit index known to be up to date (thesis §6.4).
  bool has_committed_in_term() const;
  // Returns true if this server is the leader and a leadership transfer is in progress. The caller
  // should propose nothing meanwhile, so that the successor can catch up.
  bool is_transferring() const;
  // Returns `leader` if that is this server, or if it has sent a message within two election
  // timeouts and this server is not running a pre-vote. Otherwise returns nullopt.
  std::optional<NodeId> live_leader(Instant now) const;
  // Returns the servers that have granted this candidate or pre-candidate their vote or pre-vote,
  // including itself. The result is empty in any other role.
  std::set<NodeId> votes_granted() const;
  // Returns the time at which Raft::tick() must be called next. Any input can change it.
  Instant deadline() const;

  // Returns the index of the latest confirmation of reads since the start.
  std::optional<Index> latest_read_index() const {
    return last_confirmed.last_read == 0 ? std::nullopt : std::optional(last_confirmed.index);
  }

  // ---- Configurations and snapshots ----

  // Returns the current cluster configuration: the latest one in the log or the snapshot, whether
  // or not it is committed (thesis §4.1). Empty on a server that has not joined a cluster.
  const Configuration& configuration() const { return configurations.back().configuration; }

  // Returns the index of the log entry that introduced the current configuration, or 0 if there is
  // none.
  Index configuration_index() const { return configurations.back().index; }

  // Returns the latest configuration that this server knows to be committed.
  const Configuration& committed_configuration() const {
    return configurations.front().configuration;
  }

  // Returns the servers to keep connections to: the current members and, while the current
  // configuration is uncommitted, those of the previous one. A leader that removes itself needs
  // those connections to receive acknowledgments and to announce the commit.
  Configuration peers_to_connect() const;

  // Returns the metadata for a snapshot of the state after entry `applied`. Requires: `applied` is
  // in the log or is its base, and is not before the latest committed configuration entry.
  SnapshotMetadata snapshot_metadata_at(Index applied) const;

  // Returns false if a configuration after the entry at `applied` is committed, in which case
  // snapshot_metadata_at(applied) must not be called.
  bool knows_configuration_at(Index applied) const {
    return !configurations.empty() && configurations.front().index <= applied;
  }

  // Returns true if this server's log has a committed entry at `position.index` with a different
  // term or hash. Returns false if that index is uncommitted or before the base of the log.
  bool conflicts_with_committed(const Position& position) const;

  // ---- Rolled-back disks ----

  // Returns true if a peer has reported that this server's data directory was rolled back (replaced
  // by an older copy), and no leader has yet readmitted this server by making it a learner.
  // Meanwhile this server neither votes nor campaigns. See rollback_records.hpp.
  bool is_rolled_back() const;
  // Returns true if this server has found so many peers rolled back that no majority is intact. The
  // evidence of a server that has been absent may be outdated.
  bool is_majority_rolled_back() const;
  // Returns true if the votes and acknowledgments of `peer` do not count, because of a rollback.
  bool is_quarantined(const NodeId& peer) const;
  // Returns the index of an entry that the leader's committed log contradicts, or 0. The entry is
  // committed too, or differs from the leader's although their terms are equal. This can happen
  // after a disk rollback, if servers that lack the entry elect a leader. This server cannot follow
  // that leader and must rejoin with an empty data directory. A later valid AppendEntries clears
  // the condition, because the conflicting request may have been forged. Always 0 on a leader.
  Index disputed_index() const;

  // ---- Followers and quorums (quorum.cpp) ----

  // The voters of the configuration count toward a quorum, unless they are quarantined. A
  // learner does not count, and neither does a leader that is being removed.
  //
  // Returns one value for each voter of `members`: `own` for this server, `value_of(progress)` for
  // a peer that counts, and zero for any other. Commits, reads and membership changes are decided
  // from these values. Leader only.
  template <class Value, class Projection>
  std::vector<Value> quorum_values(const Configuration& members,
                                   Value own,
                                   const Projection& value_of) const {
    std::vector<Value> values;
    values.reserve(members.members.size());
    for (const auto& [id, member] : members.members) {
      if (member.role != MemberRole::voter) {
        continue;
      }
      if (id == self) {
        values.push_back(own);
        continue;
      }
      const Progress* peer = progress_of(id);
      values.push_back(peer != nullptr && !is_quarantined(id) ? std::invoke(value_of, *peer)
                                                              : Value{});
    }
    return values;
  }

  // Returns the replication progress of `peer`, or null if this server is not the leader or `peer`
  // is not another member.
  const Progress* progress_of(const NodeId& peer) const;
  // Returns true if this server is the leader and `peer` has replied within an election timeout.
  bool is_recently_active(const NodeId& peer, Instant now) const;
  // Returns true if this server is the leader, and Progress::is_responsive() holds for `peer`.
  bool is_peer_responsive(const NodeId& peer, Instant now) const;
  // Returns true if `peer` is ready to become a voter: it is replicating, has replied recently, and
  // lacks at most Options::promote_lag_max of the entries that the leader had one to two election
  // timeouts ago. Using that older index lets a learner qualify however fast the log grows. Always
  // false unless this server is the leader.
  bool is_caught_up(const NodeId& peer, Instant now) const;
  // Returns true if a majority of the voters is responsive in the sense of is_peer_responsive().
  // This server counts if it is a voter. Leader only.
  bool has_quorum_contact(Instant now) const;
  // Returns the peers that need a snapshot because the entries that they lack have been compacted.
  // Empty unless this server is the leader.
  std::vector<NodeId> peers_awaiting_snapshot() const;
  // Returns true if a majority of the voters of `proposed` has acknowledged heartbeat round `round`
  // (from Raft::start_heartbeat_round()) or a later one. Leader only.
  bool has_quorum_acked(std::uint64_t round, const Configuration& proposed) const;
  // Returns the reason why no membership change can start now, or nullopt if one can. A change has
  // to wait for a commit in the leader's term, for the previous change to commit, and for free disk
  // space. Leader only.
  std::optional<std::string> membership_obstacle() const;
  // Returns nullopt if a majority of the voters of `proposed` is responsive and not excluded for a
  // disk rollback. Otherwise returns a message that explains why that configuration would have no
  // working quorum. Leader only.
  std::optional<std::string> quorum_obstacle(const Configuration& proposed, Instant now) const;
  // Returns the bytes of entries per second that this server and a quorum of the voters can
  // sustain, or unlimited_rate. A voter that the quorum does not need lowers the result no further
  // than to `minority_rate_min`. Voters that are not being replicated to are ignored.
  std::uint64_t sustainable_write_rate(Instant now, std::uint64_t minority_rate_min) const;
  // Like disk.space(), but at best `low` if a commit needs a voter whose space is low. Once such a
  // voter's disk were full, not even a delete could commit. Leader only.
  DiskSpace quorum_disk_space(Instant now) const;

  // Calls `visit(const Progress*)` for each voter, with null for this server. It includes the
  // quarantined ones, so it serves only estimates of speed and reachability. Leader only.
  template <class Visitor>
  void for_each_voter(Visitor visit) const {
    auto peer = leader_state().peers.begin();  // Both maps are sorted by node ID.
    for (const auto& [id, member] : configuration().members) {
      if (member.role != MemberRole::voter) {
        continue;
      }
      if (id == self) {
        visit(nullptr);
        continue;
      }
      while (peer != leader_state().peers.end() && peer->first != id) {
        ++peer;
      }
      ensure(peer != leader_state().peers.end(), "the leader has a Progress for every other voter");
      visit(&peer->second);
    }
  }
};

}  // namespace graftd::raft
