#include "core/replica/snapshot_sender.hpp"

#include "core/kv/snapshot.hpp"
#include "core/replica/snapshot_manager.hpp"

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

}  // namespace

bool SnapshotSender::Transfer::can_send() const {
  const bool has_sent_all = in_flight > 0 && unacknowledged[in_flight - 1].done;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < in_flight; ++i) {
    bytes += unacknowledged[i].data.size();
  }
  return in_flight < window && bytes < in_flight_bytes_max && !has_sent_all;
}

void SnapshotSender::Transfer::go_back() {
  in_flight = 0;
  window = 1;
}

void SnapshotSender::advance(StepContext& ctx) {
  const std::vector<NodeId> awaiting = raft_.peers_awaiting_snapshot();
  if (awaiting.empty() && transfers_.empty()) {
    return;
  }
  for (auto transfer = transfers_.begin(); transfer != transfers_.end();) {
    const NodeId& peer = transfer->first;
    const bool lost_history = transfer->second.reader.is_lost(state_.store());  // Restarted below.
    if (lost_history || std::ranges::find(awaiting, peer) == awaiting.end()) {
      // The follower may have caught up or been removed, or the leader has changed. See failure
      // case S12 (docs/internals/reliability.md).
      state_.store().close_view(peer);
      transfer = transfers_.erase(transfer);
    } else {
      ++transfer;
    }
  }
  for (const NodeId& peer : awaiting) {
    if (!transfers_.contains(peer) && can_take_snapshot(raft_, state_)) {
      start(peer, ctx.now.mono);
    }
  }
  for (auto& [peer, transfer] : transfers_) {
    if (ctx.now.mono - transfer.progress_at >= options_.election_timeout) {
      transfer.go_back();
    }
    if (transfer.can_send()) {
      send_chunk(ctx, peer, transfer);
    }
  }
}

bool SnapshotSender::has_work() const {
  return std::ranges::any_of(transfers_,
                             [](const auto& transfer) { return transfer.second.can_send(); });
}

void SnapshotSender::start(const NodeId& peer, Instant now) {
  Transfer started{.id = ++last_transfer_id_,
                   .reader = {state_.store(), peer},
                   .extensions_left = extensions_max,
                   .progress_at = now};
  set_target(transfers_.emplace(peer, std::move(started)).first->second);
}

void SnapshotSender::set_target(Transfer& transfer) {
  transfer.metadata = make_snapshot_metadata(raft_, state_);
  transfer.records = kv::collect_records(state_.store(), state_.sessions());
}

// Raft::compact() keeps the log for a follower up to a limit. Half of that limit is left for the
// time in which the follower catches up.
bool SnapshotSender::needs_extension(const Transfer& transfer) const {
  const Index target = transfer.metadata.position.index;
  return transfer.extensions_left > 0 && state_.index() > target &&
         (raft_.log().base().index > target ||
          raft_.log().bytes() > options_.follower_log_bytes_max() / 2);
}

// The records go last, because an extension replaces them.
ChunkPayload SnapshotSender::next_chunk(Transfer& transfer) {
  const std::uint64_t bytes_max = options_.snapshot_chunk_bytes_max;
  ChunkPayload chunk;
  std::uint64_t bytes = 0;
  if (!transfer.reader.finished()) {
    bytes = transfer.reader.read(state_.store(), bytes_max, chunk.kvs, chunk.changes);
  }
  if (!transfer.reader.finished()) {
    return chunk;
  }
  if (needs_extension(transfer) && !can_take_snapshot(raft_, state_)) {
    return chunk;  // The next chunk tries again.
  }
  if (needs_extension(transfer) && transfer.reader.extend(state_.store())) {
    --transfer.extensions_left;
    set_target(transfer);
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
  chunk.metadata = transfer.metadata;
  return chunk;
}

void SnapshotSender::send_chunk(StepContext& ctx, const NodeId& peer, Transfer& transfer) {
  if (transfer.in_flight == transfer.unacknowledged.size()) {
    const ChunkPayload chunk = next_chunk(transfer);  // Can move the position.
    transfer.unacknowledged.push_back({.transfer_id = transfer.id,
                                       .chunk = transfer.acknowledged + transfer.in_flight,
                                       .position = transfer.metadata.position});
    set_chunk(transfer.unacknowledged.back(), chunk);
  }
  raft::InstallSnapshotRequest& request = transfer.unacknowledged[transfer.in_flight++];
  request.acknowledged = transfer.acknowledged;
  transfer.progress_at = ctx.now.mono;
  raft_.send_snapshot_chunk(ctx, peer, request);
}

void SnapshotSender::on_snapshot_reply(StepContext& ctx,
                                       const raft::Message& message,
                                       const raft::InstallSnapshotReply& reply) {
  const auto found = transfers_.find(message.from);
  if (message.term != raft_.term() || !raft_.is_leader() || found == transfers_.end() ||
      found->second.id != reply.transfer_id) {
    return;
  }
  Transfer& transfer = found->second;
  const bool has_lost_chunks = reply.next_chunk == 0 && transfer.acknowledged > 0;
  if (reply.match.value > 0) {
    state_.store().close_view(message.from);
    transfers_.erase(found);
    catching_up_.insert(message.from);
  } else if (has_lost_chunks) {
    // advance() starts over with a fresh view. See failure case S10
    // (docs/internals/reliability.md).
    state_.store().close_view(message.from);
    transfers_.erase(found);
  } else {
    // Only a reply with a match index acknowledges the last chunk.
    while (transfer.acknowledged < reply.next_chunk && !transfer.unacknowledged.empty() &&
           !transfer.unacknowledged.front().done) {
      transfer.unacknowledged.pop_front();
      ++transfer.acknowledged;
      transfer.in_flight -= transfer.in_flight > 0 ? 1 : 0;
      transfer.window = std::min(transfer.window + 1, options_.snapshot_window_chunks);
      transfer.progress_at = ctx.now.mono;
    }
  }
}

void SnapshotSender::on_connected(const NodeId& peer) {
  if (const auto found = transfers_.find(peer); found != transfers_.end()) {
    found->second.go_back();
  }
}

std::optional<Index> SnapshotSender::log_needed_after(Instant now) {
  std::optional<Index> needed;
  const auto keep = [&](Index index) { needed = needed ? std::min(*needed, index) : index; };
  for (const auto& [peer, transfer] : transfers_) {
    keep(transfer.metadata.position.index);
  }
  std::erase_if(catching_up_, [&](const NodeId& peer) {
    const raft::Progress* progress = raft_.progress_of(peer);
    return progress == nullptr || progress->state() == raft::Progress::State::snapshot ||
           progress->next() > raft_.log().last_index() ||
           now - progress->last_contact.value_or(now) > follower_silence_timeout;
  });
  for (const NodeId& peer : catching_up_) {
    keep(raft_.progress_of(peer)->match());
  }
  return needed;
}

Revision SnapshotSender::oldest_pinned(Instant now) const {
  Revision needed{json_safe_limit};
  // An extension is optional, so it keeps only a limited amount of compacted history in memory.
  const kv::Quota& quota = state_.store().quota();
  const bool has_room = quota.pinned_bytes() <= std::max(quota.status().memory_limit_bytes / 4,
                                                         options_.follower_log_bytes_max());
  for (const auto& [peer, transfer] : transfers_) {
    const raft::Progress* progress = raft_.progress_of(peer);
    const bool needs_history =
        transfer.reader.has_unread_history() || (transfer.extensions_left > 0 && has_room);
    const bool is_responsive = progress != nullptr && progress->last_contact &&
                               now - *progress->last_contact <= follower_silence_timeout;
    // The reader would not notice if the values that the compacted revision replaced were freed.
    const bool reads_compacted =
        transfer.reader.has_unread_history() &&
        transfer.reader.revision_needed() == state_.store().revisions().compacted;
    if ((needs_history && is_responsive) || reads_compacted) {
      needed = std::min(needed, transfer.reader.revision_needed());
    }
  }
  return needed;
}

}  // namespace graftd::replica
