#include "core/raft/progress.hpp"
#include "core/raft/raft.hpp"

#include <algorithm>
#include <utility>

// Linearizable reads with the ReadIndex protocol (thesis §6.4).
//
// A read needs a heartbeat round that started after the read arrived. Every round and every
// ReadIndexRequest therefore records the ID of the newest read at that moment, and confirms only
// the reads up to that ID. Lost, duplicated and reordered messages cannot confirm a later read.

namespace graftd::raft {

std::uint64_t Raft::request_read(StepContext& ctx, const std::string& op_id) {
  batch_cause_ = recorder_.cause();
  if (recorder_.is_full_trace() && state_.is_leader()) {
    recorder_.record(ctx, event::ReadIndex{.op = op_id, .index = state_.commit_index, .acks = {}});
  }
  ++last_read_;
  return last_read_;
}

void Raft::add_confirmed_reads(std::uint64_t last_read, Index index) {
  if (last_read > state_.last_confirmed.last_read) {
    state_.last_confirmed = {last_read, index};
    last_requested_read_ = std::max(last_requested_read_, last_read);
    confirmed_reads_.push_back(state_.last_confirmed);
  }
}

std::vector<ConfirmedReads> Raft::drain_confirmed_reads() {
  return std::exchange(confirmed_reads_, {});
}

// ---- On the leader ----

// The reply to a peer's newest request also covers its earlier ones, so only that one is kept.
void Raft::on_read_request(StepContext& ctx,
                           const Message& message,
                           const ReadIndexRequest& request) {
  if (state_.progress_of(message.from) == nullptr) {
    return;
  }
  auto& queued = leader_state().queued_peer_reads[message.from];
  queued = std::max(queued, std::pair(message.id.incarnation, request.last_read));
  batch_cause_ = recorder_.cause();
  if (recorder_.is_full_trace()) {
    recorder_.record(ctx,
                     event::ReadIndex{.op = recorder_.format_message_id(message.from, message.id),
                                      .index = state_.commit_index,
                                      .acks = {}});
  }
}

// Until its no-op entry is committed, a leader's commit index may be outdated. A read at that index
// could miss a write that the previous leader has acknowledged.
bool Raft::can_start_read_round() const {
  return state_.has_committed_in_term() && !state_.leader_state().active_read_round &&
         (last_requested_read_ < last_read_ || !state_.leader_state().queued_peer_reads.empty());
}

void Raft::start_read_round(StepContext& ctx) {
  if (!can_start_read_round()) {
    return;
  }
  Leader& leader = leader_state();
  leader.active_read_round = ReadRound{.number = ++leader.round,
                                       .index = state_.commit_index,
                                       .last_read = last_read_,
                                       .peer_reads = std::exchange(leader.queued_peer_reads, {})};
  last_requested_read_ = last_read_;
  send_heartbeats_to_quorum(ctx);
  confirm_reads(ctx);
}

// A majority is enough, and waking the other followers would add about a fifth to the cost of a
// read in a cluster of three. The first round after each periodic heartbeat therefore goes to all
// voters, and the later ones go to those that replied first. If one of them stops replying, the
// next periodic heartbeat carries the round to all peers.
void Raft::send_heartbeats_to_quorum(StepContext& ctx) {
  std::size_t voters = 0;
  std::size_t nearest = 0;
  state_.for_each_voter([&](const Progress* peer) {
    ++voters;
    nearest += peer == nullptr || (peer->confirmed_last_read && !peer->link_broken) ? 1 : 0;
  });
  const bool asks_all = leader_state().next_read_asks_all || nearest < quorum_size(voters);
  leader_state().next_read_asks_all = false;
  for (auto& [peer, progress] : leader_state().peers) {
    if (state_.configuration().is_voter(peer) && (asks_all || progress.confirmed_last_read)) {
      send_heartbeat(ctx, peer, progress);
    }
  }
}

// A reply counts for a round only if it echoes that round's number or a later one. Replies from
// earlier terms have already been dropped.
void Raft::confirm_reads(StepContext& ctx) {
  if (!state_.is_leader() || !leader_state().active_read_round) {
    return;
  }
  Leader& leader = leader_state();
  const std::uint64_t acknowledged = majority_round(
      state_.quorum_values(state_.configuration(), leader.round, &Progress::acked_round));
  if (!options_.rules->is_read_confirmed(acknowledged, leader.active_read_round->number)) {
    return;
  }
  const ReadRound confirmed = std::move(*leader.active_read_round);
  leader.active_read_round.reset();
  for (auto& [peer, progress] : leader.peers) {
    progress.confirmed_last_read =
        progress.acked_round >= confirmed.number && !state_.is_quarantined(peer);
  }
  add_confirmed_reads(confirmed.last_read, confirmed.index);
  for (const auto& [peer, request] : confirmed.peer_reads) {
    send(ctx,
         peer,
         ReadIndexReply{request.first, request.second, confirmed.index},
         Delivery::immediate);
  }
  start_read_round(ctx);
}

// ---- On a follower or learner ----

bool Raft::can_send_read_request() const {
  return last_requested_read_ < last_read_ && state_.leader && state_.last_leader_contact;
}

// A read does not wait for the reply to an earlier request, which cannot confirm it anyway.
void Raft::send_read_request(StepContext& ctx) {
  if (!can_send_read_request()) {
    return;
  }
  recorder_.begin_step(std::exchange(batch_cause_, 0));
  last_requested_read_ = last_read_;
  read_requested_at_ = ctx.now.mono;
  send(ctx, *state_.leader, ReadIndexRequest{last_read_}, Delivery::immediate);
}

void Raft::repeat_overdue_read_request(Instant now) {
  if (now - read_requested_at_ >= options_.heartbeat_interval) {
    last_requested_read_ = state_.last_confirmed.last_read;
  }
}

void Raft::on_read_reply(StepContext& ctx, const Message& message, const ReadIndexReply& reply) {
  // Read IDs restart with the process, so a reply to an earlier incarnation could give a new read
  // an outdated index.
  if (reply.incarnation != incarnation_) {
    return;
  }
  if (state_.is_leader() || state_.leader != message.from || reply.last_read > last_read_) {
    return;
  }
  // The leader's entries from the read index on have the current term. A server that has committed
  // other entries there has diverged (see disputed_index()), and its state is not the cluster's.
  if (state_.disputed_index() != Index{} ||
      (reply.index <= state_.commit_index &&
       state_.log.term_at(state_.commit_index) != state_.term())) {
    return;
  }
  learn_commit(ctx, reply.index);
  add_confirmed_reads(reply.last_read, reply.index);
}

}  // namespace graftd::raft
