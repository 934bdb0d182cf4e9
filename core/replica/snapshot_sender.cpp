#include "core/replica/snapshot_sender.hpp"

#include "core/kv/snapshot.hpp"
#include "core/replica/snapshot_manager.hpp"

#include <algorithm>
#include <utility>

namespace graftd {

namespace {

// Records are at most 2 KiB, so this many go into a chunk whatever its size limit is.
constexpr std::size_t records_per_chunk_min = 32;
// A follower that has been silent for this long no longer pins the log or the history.
constexpr Duration silence_max = std::chrono::seconds(10);

}  // namespace

void SnapshotSender::advance(Turn& turn) {
  const std::vector<NodeId> awaiting = raft_.peers_awaiting_snapshot();
  if (awaiting.empty() && transfers_.empty()) {
    return;
  }
  for (auto transfer = transfers_.begin(); transfer != transfers_.end();) {
    const NodeId& peer = transfer->first;
    const std::optional<History::Reader>& reader = transfer->second.history;
    const bool lost_history =
        reader && !state_.store().history().needed_by(*reader);  // Restarted below.
    if (lost_history || std::ranges::find(awaiting, peer) == awaiting.end()) {
      // The follower may have caught up or been removed (catalogue S12), or the leader has changed.
      state_.store().close_view(peer);
      transfer = transfers_.erase(transfer);
    } else {
      ++transfer;
    }
  }
  for (const NodeId& peer : awaiting) {
    Transfer& transfer = transfers_[peer];
    if (transfer.id == 0) {
      start(turn, peer, transfer);
    } else if (turn.now.mono - transfer.sent_at >= options_.election_timeout) {
      send_chunk(turn, peer, transfer);
    }
  }
}

void SnapshotSender::start(Turn& turn, const NodeId& peer, Transfer& transfer) {
  transfer.id = ++last_transfer_id_;
  transfer.head = make_snapshot_head(raft_, state_);
  transfer.records = records_of(state_.store(), state_.sessions());
  transfer.history = state_.store().history().read_from_here(transfer.head.revisions.revision);
  state_.store().open_view(peer);
  transfer.in_flight = {.transfer = transfer.id, .part = 0, .position = transfer.head.position};
  set_chunk(transfer.in_flight, next_chunk(peer, transfer));
  send_chunk(turn, peer, transfer);
}

// The records go first, because they take memory until they are sent. Then comes the history, which
// is pinned until it has been read, and then the keys.
SnapshotChunk SnapshotSender::next_chunk(const NodeId& peer, Transfer& transfer) {
  const std::uint64_t bytes_max = options_.snapshot_part_bytes_max;
  SnapshotChunk chunk;
  std::uint64_t bytes = 0;
  for (; transfer.records_sent < transfer.records.size(); ++transfer.records_sent) {
    Record& record = transfer.records[transfer.records_sent];
    const std::uint64_t weight = weight_of_record(record.name, record.bytes);
    if (chunk.records.size() >= records_per_chunk_min && bytes + weight > bytes_max) {
      return chunk;
    }
    bytes += weight;
    chunk.records.push_back(std::move(record));
  }
  transfer.records = {};
  transfer.records_sent = 0;
  if (bytes >= bytes_max) {
    return chunk;
  }
  // The end of the history shares a part with the first keys, so a small state takes one round
  // trip.
  for (std::uint64_t with_history = bytes; transfer.history;) {
    if (state_.store().history().needed_by(*transfer.history) > transfer.history->up_to) {
      transfer.history.reset();
    } else if (with_history >= bytes_max) {
      return chunk;
    } else {
      History::Page page = state_.store().history().read(*transfer.history).value();
      with_history += page.bytes.size();
      chunk.records.push_back(record_of(std::move(page)));
    }
  }
  for (auto& [key, version] : state_.store().read_view(peer, bytes_max - bytes)) {
    chunk.cells.push_back({key, std::move(*version)});
  }
  if (state_.store().view_is_read(peer)) {
    chunk.head = transfer.head;
  }
  return chunk;
}

void SnapshotSender::send_chunk(Turn& turn, const NodeId& peer, Transfer& transfer) {
  transfer.sent_at = turn.now.mono;
  raft_.send_install(turn, peer, transfer.in_flight);
}

void SnapshotSender::on_install_reply(Turn& turn,
                                      const Message& message,
                                      const InstallReply& reply) {
  const auto found = transfers_.find(message.from);
  if (message.term != raft_.term() || !raft_.leads() || found == transfers_.end() ||
      found->second.id != reply.transfer) {
    return;
  }
  Transfer& transfer = found->second;
  if (reply.match.value > 0) {
    state_.store().close_view(message.from);
    transfers_.erase(found);
    catching_up_.insert(message.from);
  } else if (reply.part == transfer.in_flight.part + 1 && !transfer.in_flight.done) {
    ++transfer.in_flight.part;
    set_chunk(transfer.in_flight, next_chunk(message.from, transfer));
    send_chunk(turn, message.from, transfer);
  } else if (reply.part == 0 && transfer.in_flight.part > 0) {
    // The follower has lost its chunks. advance() starts over with a fresh view (catalogue S10).
    state_.store().close_view(message.from);
    transfers_.erase(found);
  }
}

void SnapshotSender::on_connected(Turn& turn, const NodeId& peer) {
  if (const auto found = transfers_.find(peer); found != transfers_.end()) {
    send_chunk(turn, peer, found->second);
  }
}

std::optional<Index> SnapshotSender::log_needed_after(Instant now) {
  std::optional<Index> needed;
  const auto keep = [&](Index index) { needed = needed ? std::min(*needed, index) : index; };
  for (const auto& [peer, transfer] : transfers_) {
    keep(transfer.head.position.index);
  }
  std::erase_if(catching_up_, [&](const NodeId& peer) {
    const Progress* progress = raft_.progress_of(peer);
    return progress == nullptr || progress->state() == Progress::State::snapshot ||
           progress->next() > raft_.log().last_index() ||
           now - progress->heard.value_or(now) > silence_max;
  });
  for (const NodeId& peer : catching_up_) {
    keep(raft_.progress_of(peer)->match());
  }
  return needed;
}

Revision SnapshotSender::oldest_pinned(Instant now) const {
  Revision needed{json_safe_limit};
  for (const auto& [peer, transfer] : transfers_) {
    const Progress* progress = raft_.progress_of(peer);
    if (transfer.history && progress != nullptr && progress->heard &&
        now - *progress->heard <= silence_max) {
      needed =
          std::min(needed, state_.store().history().needed_by(*transfer.history).value_or(needed));
    }
  }
  return needed;
}

}  // namespace graftd
