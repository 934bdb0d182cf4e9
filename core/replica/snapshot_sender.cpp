#include "core/replica/snapshot_sender.hpp"

#include "core/kv/snapshot.hpp"
#include "core/replica/snapshot_manager.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

namespace {

// Records are at most 2 KiB, so this many go into a chunk whatever its size limit is.
constexpr std::size_t records_per_chunk_min = 32;
// A follower that has been silent for this long no longer pins the log or the history.
constexpr Duration follower_silence_timeout = std::chrono::seconds(10);

}  // namespace

void SnapshotSender::advance(StepContext& ctx) {
  const std::vector<NodeId> awaiting = raft_.peers_awaiting_snapshot();
  if (awaiting.empty() && transfers_.empty()) {
    return;
  }
  for (auto transfer = transfers_.begin(); transfer != transfers_.end();) {
    const NodeId& peer = transfer->first;
    const std::optional<kv::History::Reader>& reader = transfer->second.history;
    const bool lost_history =
        reader && !state_.store().history().revision_needed_by(*reader);  // Restarted below.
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
    if (!transfers_.contains(peer) && !can_take_snapshot(raft_, state_)) {
      continue;
    }
    Transfer& transfer = transfers_[peer];
    if (transfer.id == 0) {
      start(ctx, peer, transfer);
    } else if (ctx.now.mono - transfer.sent_at >= options_.election_timeout) {
      send_chunk(ctx, peer, transfer);
    }
  }
}

void SnapshotSender::start(StepContext& ctx, const NodeId& peer, Transfer& transfer) {
  transfer.id = ++last_transfer_id_;
  transfer.metadata = make_snapshot_metadata(raft_, state_);
  transfer.records = kv::collect_records(state_.store(), state_.sessions());
  transfer.history = state_.store().history().open_reader(transfer.metadata.revisions.current);
  state_.store().open_view(peer);
  transfer.in_flight = {
      .transfer_id = transfer.id, .chunk = 0, .position = transfer.metadata.position};
  set_chunk(transfer.in_flight, next_chunk(peer, transfer));
  send_chunk(ctx, peer, transfer);
}

// The records go first, because they take memory until they are sent. Then comes the history, which
// is pinned until it has been read, and then the keys.
ChunkPayload SnapshotSender::next_chunk(const NodeId& peer, Transfer& transfer) {
  const std::uint64_t bytes_max = options_.snapshot_chunk_bytes_max;
  ChunkPayload chunk;
  std::uint64_t bytes = 0;
  for (; transfer.records_sent < transfer.records.size(); ++transfer.records_sent) {
    kv::StateRecord& record = transfer.records[transfer.records_sent];
    const std::uint64_t record_bytes = kv::approximate_record_bytes(record.name, record.bytes);
    if (chunk.records.size() >= records_per_chunk_min && bytes + record_bytes > bytes_max) {
      return chunk;
    }
    bytes += record_bytes;
    chunk.records.push_back(std::move(record));
  }
  transfer.records = {};
  transfer.records_sent = 0;
  if (bytes >= bytes_max) {
    return chunk;
  }
  // The end of the history shares a chunk with the first keys, so a small snapshot takes one round
  // trip.
  while (transfer.history) {
    if (state_.store().history().revision_needed_by(*transfer.history) > transfer.history->up_to) {
      transfer.history.reset();
    } else if (bytes >= bytes_max) {
      return chunk;
    } else {
      kv::History::Page page = state_.store().history().read_page(*transfer.history).value();
      bytes += page.bytes.size();
      chunk.records.push_back(kv::to_record(std::move(page)));
    }
  }
  // The last page of the history may have exceeded the limit. The view then yields a single key.
  const std::uint64_t bytes_left = bytes_max - std::min(bytes, bytes_max);
  for (auto& [key, versioned] : state_.store().read_view(peer, bytes_left)) {
    chunk.kvs.push_back({key, std::move(*versioned)});
  }
  if (state_.store().is_view_finished(peer)) {
    chunk.metadata = transfer.metadata;
  }
  return chunk;
}

void SnapshotSender::send_chunk(StepContext& ctx, const NodeId& peer, Transfer& transfer) {
  transfer.sent_at = ctx.now.mono;
  raft_.send_snapshot_chunk(ctx, peer, transfer.in_flight);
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
  if (reply.match.value > 0) {
    state_.store().close_view(message.from);
    transfers_.erase(found);
    catching_up_.insert(message.from);
  } else if (reply.next_chunk == transfer.in_flight.chunk + 1 && !transfer.in_flight.done) {
    ++transfer.in_flight.chunk;
    set_chunk(transfer.in_flight, next_chunk(message.from, transfer));
    send_chunk(ctx, message.from, transfer);
  } else if (reply.next_chunk == 0 && transfer.in_flight.chunk > 0) {
    // The follower has lost its chunks. advance() starts over with a fresh view. See failure case
    // S10 (docs/internals/reliability.md).
    state_.store().close_view(message.from);
    transfers_.erase(found);
  }
}

void SnapshotSender::on_connected(StepContext& ctx, const NodeId& peer) {
  if (const auto found = transfers_.find(peer); found != transfers_.end()) {
    send_chunk(ctx, peer, found->second);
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
  for (const auto& [peer, transfer] : transfers_) {
    const raft::Progress* progress = raft_.progress_of(peer);
    if (transfer.history && progress != nullptr && progress->last_contact &&
        now - *progress->last_contact <= follower_silence_timeout) {
      needed = std::min(
          needed, state_.store().history().revision_needed_by(*transfer.history).value_or(needed));
    }
  }
  return needed;
}

}  // namespace graftd::replica
