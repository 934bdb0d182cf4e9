#include "core/replica/snapshots/snapshot_sender.hpp"

#include "core/base/to_size.hpp"
#include "core/kv/snapshot.hpp"
#include "core/replica/snapshots/snapshot_manager.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

namespace {

// Session and lease records are at most 2 KiB, so this many go into a chunk whatever its size limit
// is.
constexpr std::size_t records_per_chunk_min = 32;
// A follower that has been silent for this long no longer pins the log or the history.
constexpr Duration follower_silence_timeout = std::chrono::seconds(10);
// Each extension is shorter than the one before, unless the follower is slower than the writes.
constexpr int extensions_max = 8;
// Limits the window if single keys make the chunks larger than usual.
constexpr std::size_t in_flight_bytes_max = 8 << 20;
// The window shrinks if a chunk takes longer than this, because all other messages wait behind it.
constexpr Duration chunk_delay_max = std::chrono::seconds(2);
// The receiver of a snapshot of this size first checks that it has room.
constexpr std::uint64_t announced_bytes_min = 1 << 20;
// The longest delay after a failed transfer, in election timeouts.
constexpr int backoff_timeouts_max = 64;

}  // namespace

// The follower keeps the chunks after a gap, so its next reply shows which of them it lacks.
bool SnapshotSender::Transfer::must_resend() const {
  return !unacknowledged.empty() && unacknowledged.front().may_be_lost;
}

bool SnapshotSender::Transfer::can_send() const {
  const bool has_sent_all = !unacknowledged.empty() && unacknowledged.back().request.done;
  std::size_t bytes = 0;
  for (const SentChunk& chunk : unacknowledged) {
    bytes += chunk.request.data.size();
  }
  return must_resend() || (unacknowledged.size() < window && bytes < in_flight_bytes_max &&
                           !has_sent_all && load == nullptr && !awaits_confirmation);
}

void SnapshotSender::Transfer::on_progress(Instant now) {
  waiting_since = now;
  check_round = 0;
}

void SnapshotSender::advance(StepContext& ctx, bool may_start) {
  const std::vector<NodeId> awaiting = integrity_.snapshot_receivers();
  const auto is_awaiting = [&](const NodeId& peer) {
    return std::ranges::contains(awaiting, peer);
  };
  for (auto next = transfers_.begin(); next != transfers_.end();) {
    const auto& [peer, transfer] = *next++;
    if (raft_.state().progress_of(peer) == nullptr) {
      // A transfer must not outlive the leader's replication state for its receiver.
      fail(ctx,
           peer,
           raft_.state().is_leader() ? "the member was removed" : "the leader stepped down");
    } else if (integrity_.condition() != Condition::intact) {
      fail(ctx, peer, "this member's state is damaged");
    } else if (!is_awaiting(peer)) {
      succeed(ctx, peer);
    } else if (transfer.reader.is_lost(state_.store())) {
      const NodeId receiver = peer;
      fail(ctx,
           receiver,
           "the history was compacted before the member had received it; if this repeats, the "
           "member or its network is slower than the writes");
      backoffs_.erase(receiver);  // Right after a compaction, there is the least to send.
    }
  }
  std::erase_if(backoffs_, [&](const auto& backoff) { return !is_awaiting(backoff.first); });
  for (const NodeId& peer : awaiting) {
    if (may_start && !transfers_.contains(peer) && ctx.now.mono >= backoffs_[peer].until &&
        raft_.state().is_recently_active(peer, ctx.now.mono) &&
        can_take_snapshot(raft_.state(), state_)) {
      start(ctx, peer);
    }
  }
  for (auto& [peer, transfer] : transfers_) {
    transfer.awaits_confirmation =
        transfer.awaits_confirmation && !is_vouched_for(transfer, ctx.now.mono);
    detect_loss(ctx, peer, transfer);
    if (transfer.must_resend()) {
      send_chunk(ctx, peer, transfer, transfer.unacknowledged.front());
    } else if (transfer.can_send()) {
      prepare_chunk(ctx, peer, transfer);
    }
  }
}

// The timeout runs once before the heartbeat round and once after its reply, because the follower
// may still be writing the chunks.
void SnapshotSender::detect_loss(StepContext& ctx, const NodeId& peer, Transfer& transfer) {
  if (raft_.state().progress_of(peer)->acked_round < transfer.check_round) {
    transfer.waiting_since = ctx.now.mono;
  }
  if (ctx.now.mono - transfer.waiting_since < options_.election_timeout) {
    return;
  }
  if (transfer.check_round == 0) {
    transfer.check_round = raft_.start_heartbeat_round(ctx);
    transfer.waiting_since = ctx.now.mono;
  } else {
    for (SentChunk& chunk : transfer.unacknowledged) {
      chunk.may_be_lost = true;
    }
    transfer.window = 1;
  }
}

bool SnapshotSender::has_work() const {
  return std::ranges::any_of(transfers_,
                             [](const auto& transfer) { return transfer.second.can_send(); });
}

void SnapshotSender::start(StepContext& ctx, const NodeId& peer) {
  recorder_.record(ctx, snapshot_log_line("info", "sending snapshot", peer));
  Transfer started{.id = ++last_transfer_id_,
                   .peer = peer,
                   .reader = {state_.store(), peer},
                   .extensions_left = extensions_max,
                   .waiting_since = ctx.now.mono};
  set_target(transfers_.emplace(peer, std::move(started)).first->second, ctx.now.mono);
}

void SnapshotSender::close(StepContext& ctx, const NodeId& peer, event::LogLine line) {
  line.fields.emplace_back("bytes", std::to_string(transfers_.at(peer).sent_bytes));
  recorder_.record(ctx, std::move(line));
  state_.store().close_view(peer);
  transfers_.erase(peer);
}

void SnapshotSender::succeed(StepContext& ctx, NodeId peer) {
  close(ctx, peer, snapshot_log_line("info", "sent snapshot", peer));
  integrity_.on_snapshot_sent(peer);
  catching_up_.insert(std::move(peer));
}

void SnapshotSender::fail(StepContext& ctx, NodeId peer, const std::string& error) {
  close(ctx, peer, snapshot_log_line("warn", "sending snapshot failed", peer, error));
  Backoff& backoff = backoffs_[std::move(peer)];
  backoff.until = ctx.now.mono + backoff.next_delay;
  backoff.next_delay = std::clamp(4 * backoff.next_delay,
                                  4 * options_.election_timeout,
                                  backoff_timeouts_max * options_.election_timeout);
}

bool SnapshotSender::is_vouched_for(const Transfer& transfer, Instant now) {
  return integrity_.vouch_for(
      transfer.peer, transfer.metadata.position.index, transfer.targeted_at, now);
}

void SnapshotSender::set_target(Transfer& transfer, Instant now) {
  integrity_.compare_now(now);
  transfer.targeted_at = now;
  transfer.history_digest = state_.store().history().digest();
  transfer.metadata = make_snapshot_metadata(raft_.state(), state_);
  transfer.records = kv::collect_records(state_.store(), state_.sessions());
}

// Raft::compact() keeps the log for a follower up to a limit. Half of that limit is left for the
// time in which the follower catches up.
bool SnapshotSender::needs_extension(const Transfer& transfer) const {
  const Index target = transfer.metadata.position.index;
  return transfer.extensions_left > 0 && state_.index() > target &&
         (raft_.state().log.base().index > target ||
          raft_.state().log.bytes() > options_.follower_log_bytes_max() / 2);
}

// The records go last, because an extension replaces them.
ChunkPayload SnapshotSender::next_chunk(Transfer& transfer, Instant now) {
  const std::uint64_t bytes_max = options_.snapshot_chunk_bytes_max;
  ChunkPayload chunk;
  std::uint64_t bytes = 0;
  if (!transfer.reader.finished()) {
    bytes = transfer.reader.read(state_.store(), bytes_max, chunk.kvs, chunk.changes);
  }
  if (!transfer.reader.finished()) {
    return chunk;
  }
  if (needs_extension(transfer) && !can_take_snapshot(raft_.state(), state_)) {
    return chunk;  // The next chunk tries again.
  }
  if (needs_extension(transfer) && transfer.reader.extend(state_.store())) {
    --transfer.extensions_left;
    set_target(transfer, now);
    return chunk;
  }
  transfer.extensions_left = 0;
  for (; transfer.records_sent < transfer.records.size(); ++transfer.records_sent) {
    kv::StateRecord& record = transfer.records[transfer.records_sent];
    const std::uint64_t record_bytes = kv::approximate_record_bytes(record.name, record.bytes);
    const bool can_wait = record.name == kv::auth_record_name
                              ? bytes > 0
                              : chunk.records.size() >= records_per_chunk_min;
    if (can_wait && bytes + record_bytes > bytes_max) {
      return chunk;
    }
    bytes += record_bytes;
    chunk.records.push_back(std::move(record));
  }
  transfer.awaits_confirmation = !is_vouched_for(transfer, now);
  if (!transfer.awaits_confirmation) {
    chunk.metadata = transfer.metadata;
    chunk.history_digest = transfer.history_digest;
  }
  return chunk;
}

void SnapshotSender::prepare_chunk(StepContext& ctx, const NodeId& peer, Transfer& transfer) {
  transfer.next = next_chunk(transfer, ctx.now.mono);
  if (!state_.store().memory_damage().empty()) {
    return;
  }
  const std::vector<kv::Value*> values = values_of(transfer.next);
  if (std::ranges::all_of(values, &kv::Value::load_if_resident)) {
    return send_new_chunk(ctx, peer, transfer);
  }
  transfer.load = ctx.out.loads.emplace_back(std::make_shared<kv::ValueLoad>());
  for (kv::Value* value : values) {
    transfer.load->values.push_back(std::move(*value));
  }
}

void SnapshotSender::on_loaded(StepContext& ctx, const ValuesLoaded& loaded) {
  const auto found = std::ranges::find(
      transfers_, loaded.load, [](const auto& entry) { return entry.second.load; });
  if (found == transfers_.end() || raft_.state().progress_of(found->first) == nullptr) {
    return;
  }
  auto& [peer, transfer] = *found;
  if (loaded.has_failed || integrity_.condition() != Condition::intact) {
    return fail(ctx, peer, "this member's state is damaged");
  }
  auto next = loaded.load->values.begin();
  for (kv::Value* value : values_of(transfer.next)) {
    *value = std::move(*next++);
  }
  transfer.load.reset();
  send_new_chunk(ctx, peer, transfer);
}

void SnapshotSender::send_new_chunk(StepContext& ctx, const NodeId& peer, Transfer& transfer) {
  raft::InstallSnapshotRequest request{
      .transfer_id = transfer.id,
      .chunk = transfer.acknowledged + transfer.unacknowledged.size(),
      .position = transfer.metadata.position};
  const std::uint64_t state_bytes = estimate_stored_bytes(state_.store());
  if (request.chunk == 0 && state_bytes >= announced_bytes_min) {
    transfer.next.state_bytes = state_bytes;
  }
  set_chunk(request, std::exchange(transfer.next, {}));
  transfer.unacknowledged.push_back({std::move(request), ctx.now.mono});
  send_chunk(ctx, peer, transfer, transfer.unacknowledged.back());
}

void SnapshotSender::send_chunk(StepContext& ctx,
                                const NodeId& peer,
                                Transfer& transfer,
                                SentChunk& chunk) {
  chunk.may_be_lost = false;
  chunk.request.acknowledged = transfer.acknowledged;
  transfer.sent_bytes += chunk.request.data.size();
  transfer.on_progress(ctx.now.mono);
  // A snapshot holds only committed entries, so a chunk need not wait for this server's disk.
  raft_.send_message(ctx, peer, chunk.request);
}

void SnapshotSender::on_snapshot_reply(StepContext& ctx,
                                       const raft::Message& message,
                                       const raft::InstallSnapshotReply& reply) {
  const auto found = transfers_.find(message.from);
  if (message.term != raft_.state().term() || !raft_.state().is_leader() ||
      found == transfers_.end() || found->second.id != reply.transfer_id) {
    return;
  }
  Transfer& transfer = found->second;
  if (reply.match.value > 0) {
    succeed(ctx, message.from);
  } else if (reply.next_chunk == 0) {
    // The member has lost the earlier chunks, so advance() starts over with a fresh view.
    fail(ctx, message.from, "the member restarted or rejected the snapshot; see its log");
  } else {
    // Only a reply with a match index acknowledges the last chunk.
    while (transfer.acknowledged < reply.next_chunk && !transfer.unacknowledged.empty() &&
           !transfer.unacknowledged.front().request.done) {
      const bool is_late = ctx.now.mono - transfer.unacknowledged.front().sent_at > chunk_delay_max;
      transfer.window = std::clamp<std::size_t>(is_late ? transfer.window - 1 : transfer.window + 1,
                                                1,
                                                to_size(options_.snapshot_window_chunks));
      transfer.unacknowledged.pop_front();
      ++transfer.acknowledged;
      transfer.on_progress(ctx.now.mono);
    }
  }
}

void SnapshotSender::on_write_in_progress(const NodeId& peer, Instant now) {
  if (const auto found = transfers_.find(peer); found != transfers_.end()) {
    found->second.on_progress(now);
  }
}

void SnapshotSender::on_connected(const NodeId& peer) {
  backoffs_.erase(peer);
  if (const auto found = transfers_.find(peer);
      found != transfers_.end() && !found->second.unacknowledged.empty()) {
    found->second.unacknowledged.front().may_be_lost = true;
  }
}

std::optional<Index> SnapshotSender::log_needed_after(Instant now) {
  std::optional<Index> needed;
  const auto keep = [&](Index index) { needed = needed ? std::min(*needed, index) : index; };
  for (const auto& [peer, transfer] : transfers_) {
    keep(transfer.metadata.position.index);
  }
  std::erase_if(catching_up_, [&](const NodeId& peer) {
    const raft::Progress* progress = raft_.state().progress_of(peer);
    return progress == nullptr || progress->state() == raft::Progress::State::snapshot ||
           progress->next() > raft_.state().log.last_index() ||
           now - progress->last_contact.value_or(now) > follower_silence_timeout;
  });
  for (const NodeId& peer : catching_up_) {
    keep(raft_.state().progress_of(peer)->match());
  }
  const Index base = raft_.state().log.base().index;
  for (const auto& [peer, member] : raft_.state().configuration().members) {
    const raft::Progress* progress = raft_.state().progress_of(peer);
    if (progress == nullptr) {
      continue;
    }
    // Without a reply in this term, the end of the follower's log is only a guess.
    const bool is_known = progress->match() != Index{};
    const Index end = is_known ? progress->match() : progress->next().prev();
    const bool is_near =
        end.value + 10 * options_.trailing_logs >= raft_.state().snapshot_position.index.value;
    if (end >= base && is_near) {
      keep(is_known ? end : base);
    }
  }
  return needed;
}

Revision SnapshotSender::oldest_pinned(Instant now) const {
  Revision needed{json_safe_limit};
  const kv::Quota& quota = state_.store().quota();
  const auto fits = [&](std::uint64_t bytes, std::uint64_t limit) {
    return bytes <= std::max(limit / 4, options_.follower_log_bytes_max());
  };
  for (const auto& [peer, transfer] : transfers_) {
    const raft::Progress* progress = raft_.state().progress_of(peer);
    const bool needs_history = transfer.reader.has_unread_history() || transfer.extensions_left > 0;
    const kv::Cost pinned = quota.pinned(transfer.reader.revision_needed());
    const bool has_room = fits(pinned.memory, quota.status().memory_limit_bytes) &&
                          fits(pinned.total, quota.status().limit_bytes);
    const bool is_responsive = progress != nullptr && progress->last_contact &&
                               now - *progress->last_contact <= follower_silence_timeout;
    // The reader would not notice if the values that the compacted revision replaced were freed.
    const bool reads_compacted =
        transfer.reader.has_unread_history() &&
        transfer.reader.revision_needed() == state_.store().revisions().compacted;
    if ((needs_history && has_room && is_responsive) || reads_compacted) {
      needed = std::min(needed, transfer.reader.revision_needed());
    }
  }
  return needed;
}

}  // namespace graftd::replica
