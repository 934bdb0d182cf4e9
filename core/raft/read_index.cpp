#include "core/ensure.hpp"
#include "core/raft/progress.hpp"
#include "core/raft/raft.hpp"

#include <algorithm>
#include <utility>

// Linearizable reads with the ReadIndex protocol (thesis §6.4).

namespace graftd::raft {

// A read waits for a heartbeat round that starts after the read arrived. All reads of a batch share
// one round. While a round is active, later reads are queued for the next one.
std::uint64_t Raft::request_read(StepContext& ctx, const std::string& op_id) {
  ensure(is_leader(), "only a leader confirms reads");
  const std::uint64_t id = ++last_read_id_;
  leader_state().queued_reads.push_back(id);
  leader_state().batch_cause = recorder_.cause();
  if (recorder_.is_full_trace()) {
    recorder_.record(ctx, event::ReadIndex{.op = op_id, .index = commit_, .acks = {}});
  }
  return id;
}

// Until its no-op entry is committed, a leader's commit index may be outdated. See failure case R2
// (docs/internals/reliability.md).
bool Raft::can_start_read_round() const {
  return has_committed_in_term() && !leader_state().active_read_round &&
         !leader_state().queued_reads.empty();
}

void Raft::start_read_round(StepContext& ctx) {
  if (!can_start_read_round()) {
    return;
  }
  Leader& leader = leader_state();
  leader.active_read_round = ReadRound{
      .number = ++leader.round, .index = commit_, .reads = std::move(leader.queued_reads)};
  leader.queued_reads.clear();
  send_heartbeats_to_quorum(ctx);
  confirm_reads(ctx);
}

// A majority is enough, and waking the other followers would add about a fifth to the cost of a
// read in a cluster of three. If a chosen voter does not reply, the next periodic heartbeat carries
// the round to all peers.
void Raft::send_heartbeats_to_quorum(StepContext& ctx) {
  std::vector<std::pair<const NodeId, Progress>*> others;
  for (auto& peer : leader_state().peers) {
    if (configuration().is_voter(peer.first)) {
      others.push_back(&peer);
    }
  }
  const std::size_t self_votes = configuration().is_voter(self_) ? 1 : 0;
  const std::size_t needed = quorum_size(others.size() + self_votes) - self_votes;
  std::stable_sort(others.begin(), others.end(), [](const auto* a, const auto* b) {
    return a->second.last_contact > b->second.last_contact;
  });
  others.resize(std::min(needed, others.size()));
  for (auto* peer : others) {
    send_heartbeat(ctx, peer->first, peer->second);
  }
}

// A reply counts for a round only if it echoes that round's number or a later one. Replies from
// earlier terms have already been dropped. See failure case R3 (docs/internals/reliability.md).
void Raft::confirm_reads(StepContext& ctx) {
  if (!is_leader() || !leader_state().active_read_round) {
    return;
  }
  Leader& leader = leader_state();
  std::vector<std::uint64_t> rounds;
  rounds.reserve(configuration().members.size());
  for_each_voter([&](const Progress* peer) {
    rounds.push_back(peer == nullptr ? leader.round : peer->quorum_round());
  });
  if (majority_round(std::move(rounds)) < leader.active_read_round->number) {
    return;
  }
  const ReadRound confirmed = std::move(*leader.active_read_round);
  leader.active_read_round.reset();
  for (const std::uint64_t id : confirmed.reads) {
    confirmed_reads_.push_back({id, confirmed.index});
  }
  start_read_round(ctx);
}

std::vector<Raft::ConfirmedRead> Raft::drain_confirmed_reads() {
  return std::exchange(confirmed_reads_, {});
}

}  // namespace graftd::raft
