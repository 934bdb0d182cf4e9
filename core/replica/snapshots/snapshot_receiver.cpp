#include "core/replica/snapshots/snapshot_receiver.hpp"

#include "core/ensure.hpp"

#include <algorithm>
#include <iterator>

namespace graftd::replica {

namespace {

// The number of keys of a replaced store that one step frees.
constexpr std::uint64_t keys_freed_per_step = 500;

template <class Item>
void append_moved(std::vector<Item>& to, std::vector<Item>& from) {
  std::ranges::move(from, std::back_inserter(to));
}

}  // namespace

void SnapshotReceiver::advance(StepContext& ctx) {
  // A transfer ends with its leader's term, unless the last chunk has been received (`metadata` is
  // set) and only its disk write remains.
  if (incoming_ && incoming_->term < raft_.term() && !incoming_->metadata) {
    abandon(ctx, "the leader changed");
  }
  // A late copy of a first chunk begins a transfer that no leader continues, and that would block
  // the scrub and a rewrite of the state.
  constexpr Duration silence_max = std::chrono::minutes(1);
  if (incoming_ && !is_writing_chunks() &&
      ctx.now.mono - incoming_->last_message_at > silence_max) {
    abandon(ctx, "the leader stopped sending it");
  }
  write_queued_chunks(ctx);
  if (superseded_) {
    adopt_superseded(ctx);
  }
  if (!replaced_stores_.empty() && replaced_stores_.back().discard_batch(keys_freed_per_step)) {
    replaced_stores_.pop_back();
  }
}

void SnapshotReceiver::on_snapshot_request(StepContext& ctx,
                                           const raft::Message& message,
                                           const raft::InstallSnapshotRequest& request,
                                           ChunkPayload&& chunk) {
  if (message.term != raft_.term()) {
    return;  // Raft has already replied.
  }
  if (!integrity_.may_apply() && !needs_repair()) {
    return;
  }
  if (raft_.conflicts_with_committed(request.position)) {
    raft_.reject_message(ctx, message, "snapshot conflicts with a committed log entry");
    return;
  }
  if (superseded_ || (incoming_ && incoming_->metadata)) {
    // The last chunk has been received (`metadata` is set), and its write must not be interrupted,
    // or two snapshots would be mixed on disk.
    return;
  }
  // If the log already has the snapshot's last entry, this advances the commit index to it.
  if (!needs_repair() && raft_.try_skip_snapshot(ctx, request.position)) {
    abandon(ctx, "the log already has the entries");
    raft_.send_snapshot_reply(
        ctx, message.from, {.transfer_id = request.transfer_id, .match = request.position.index});
    return;
  }
  if (incoming_ && incoming_->term == message.term &&
      incoming_->transfer_id > request.transfer_id &&
      ctx.now.mono - incoming_->last_message_at < options_.election_timeout) {
    // A late chunk of an earlier transfer. The timeout covers a later transfer that was forged.
    return;
  }
  if (!incoming_ || incoming_->term != message.term ||
      incoming_->transfer_id != request.transfer_id) {
    if (request.chunk > 0) {
      raft_.send_snapshot_reply(
          ctx, message.from, {.transfer_id = request.transfer_id, .next_chunk = 0});
      return;
    }
    abandon(ctx, "another transfer has begun");
    recorder_.record(ctx, snapshot_log_line("info", "receiving snapshot", message.from));
    incoming_ = IncomingSnapshot{.id = ++last_incoming_id_,
                                 .from = message.from,
                                 .term = message.term,
                                 .transfer_id = request.transfer_id};
  }
  incoming_->last_message_at = ctx.now.mono;
  if (request.acknowledged > incoming_->durable_chunks) {
    // This member restarted, and then received a late copy of the first chunk.
    reject(ctx, "earlier chunks were lost in a restart");
  } else if (request.chunk < incoming_->durable_chunks) {
    raft_.send_snapshot_reply(
        ctx,
        message.from,
        {.transfer_id = request.transfer_id, .next_chunk = incoming_->durable_chunks});
  } else if (request.chunk >= incoming_->loaded_chunks &&
             request.chunk < incoming_->durable_chunks + options_.snapshot_window_chunks) {
    incoming_->early.try_emplace(request.chunk, std::move(chunk));
    accept_chunks_in_order(ctx);
  }
}

void SnapshotReceiver::abandon(StepContext& ctx, const std::string& error) {
  if (incoming_) {
    recorder_.record(
        ctx, snapshot_log_line("warn", "receiving snapshot failed", incoming_->from, error));
    incoming_.reset();
  }
}

void SnapshotReceiver::reject(StepContext& ctx, const std::string& error) {
  if (incoming_) {
    raft_.send_snapshot_reply(
        ctx, incoming_->from, {.transfer_id = incoming_->transfer_id, .next_chunk = 0});
    abandon(ctx, error);
  }
}

// The chunks after a gap share one write and one reply, so that the leader does not resend them.
void SnapshotReceiver::accept_chunks_in_order(StepContext& ctx) {
  while (incoming_ && !incoming_->metadata && incoming_->early.contains(incoming_->loaded_chunks)) {
    accept_chunk(ctx, std::move(incoming_->early.extract(incoming_->loaded_chunks).mapped()));
  }
  write_queued_chunks(ctx);
}

bool SnapshotReceiver::load_chunk(const ChunkPayload& chunk) {
  IncomingSnapshot& snapshot = *incoming_;
  bool valid = true;
  for (const kv::StateRecord& record : chunk.records) {
    valid = kv::load_record(
                {snapshot.sessions, snapshot.leases, snapshot.store}, record.name, record.bytes) &&
            valid;
  }
  for (const kv::KeyValue& kv : chunk.kvs) {
    snapshot.store.load(kv.key, kv.versioned);
  }
  for (const kv::KeyVersion& change : chunk.changes) {
    valid = valid && snapshot.store.load_change(change);
  }
  if (!valid || !chunk.metadata) {
    return valid;
  }
  return snapshot.store.finish_loading(chunk.metadata->revisions, std::move(snapshot.leases)) &&
         kv::compute_state_hash(snapshot.store, snapshot.sessions) == chunk.metadata->state_hash &&
         (chunk.history_digest == Digest{} ||
          chunk.history_digest == snapshot.store.history().digest());
}

void SnapshotReceiver::accept_chunk(StepContext& ctx, ChunkPayload&& chunk) {
  for (kv::Value* value : values_of(chunk)) {
    value->make_evictable(state_.store().make_cell);
  }
  if (incoming_->store.quota().loaded_memory_bytes() > options_.store_memory_max) {
    return reject(ctx,
                  "the keys do not fit in this member's memory; raise its memory limit to that of "
                  "the leader");
  }
  if (chunk.metadata &&
      chunk.metadata->position.index < (needs_repair() ? state_.index() : state_.index().next())) {
    return reject(ctx, "the log has caught up with the snapshot");
  }
  if (!load_chunk(chunk)) {
    reject(ctx,
           "the snapshot failed verification; if this repeats, restart the leader, whose memory "
           "may be damaged");
    return;
  }
  incoming_->metadata = chunk.metadata;  // nullopt except in the last chunk.
  if (!incoming_->queued) {
    incoming_->queued.emplace().first = incoming_->loaded_chunks == 0;
    incoming_->queued->state_bytes = chunk.state_bytes;
  }
  ++incoming_->loaded_chunks;
  // A base key never follows a change to the same key, so all base keys can be written first.
  kv::SnapshotChunk& queued = *incoming_->queued;
  append_moved(queued.records, chunk.records);
  append_moved(queued.kvs, chunk.kvs);
  append_moved(queued.changes, chunk.changes);
  queued.metadata = std::move(chunk.metadata);
}

// The copy shares the bytes of all keys and values, and is freed before the snapshot needs the
// memory.
void SnapshotReceiver::back_up(StepContext& ctx) {
  has_backed_up_ = true;
  disk_.write_backup(ctx,
                     std::make_shared<kv::Snapshot>(kv::Snapshot{
                         {.configuration = raft_.configuration()}, state_.store(), {}}));
}

void SnapshotReceiver::write_queued_chunks(StepContext& ctx) {
  if (disk_.is_busy() || !incoming_ || !incoming_->queued) {
    return;
  }
  const bool may_differ = integrity_.has(integrity::Fault::outvoted) || integrity_.is_disputed();
  if (may_differ && !has_backed_up_ && !integrity_.has(integrity::Fault::unreadable)) {
    return back_up(ctx);
  }
  ensure(!superseded_, "no chunk overwrites a snapshot that is yet to be adopted");
  const auto done = [this, id = incoming_->id, chunks = incoming_->loaded_chunks](
                        StepContext& later, const SnapshotWritten& written) {
    if (incoming_ && incoming_->id == id) {  // Otherwise the transfer was abandoned.
      on_chunks_written(later, chunks, written);
    }
  };
  disk_.write(ctx, *std::exchange(incoming_->queued, std::nullopt), done);
}

void SnapshotReceiver::on_chunks_written(StepContext& ctx,
                                         std::uint64_t chunks,
                                         const SnapshotWritten& written) {
  if (written.has_failed) {
    return reject(ctx, "the snapshot was damaged while it was written");
  }
  if (written.lacks_space) {
    return reject(ctx,
                  "the disk has no room for the snapshot beside the old data; free some space, or "
                  "delete keys and compact the history");
  }
  incoming_->durable_chunks = chunks;
  if (incoming_->metadata && chunks == incoming_->loaded_chunks) {  // That was the last one.
    install(ctx, *std::exchange(incoming_, std::nullopt));
  } else {
    raft_.send_snapshot_reply(
        ctx,
        incoming_->from,
        {.transfer_id = incoming_->transfer_id, .next_chunk = incoming_->durable_chunks});
  }
}

std::optional<Index> SnapshotReceiver::replacement_index() const {
  const std::optional<IncomingSnapshot>& snapshot = superseded_ ? superseded_ : incoming_;
  return snapshot && snapshot->metadata ? std::optional(snapshot->metadata->position.index)
                                        : std::nullopt;
}

void SnapshotReceiver::install(StepContext& ctx, IncomingSnapshot snapshot) {
  const kv::SnapshotMetadata& metadata = *snapshot.metadata;
  recorder_.record(ctx, snapshot_log_line("info", "received snapshot", snapshot.from));
  // The log may have caught up during the write. This call can advance the commit index.
  if (raft_.try_skip_snapshot(ctx, metadata.position)) {
    superseded_ = std::move(snapshot);
    return adopt_superseded(ctx);
  }
  raft_.on_snapshot_installed(ctx, to_raft_metadata(metadata), metadata.state_hash, snapshot.from);
  replace_state(ctx, snapshot);
  raft_.send_snapshot_reply(
      ctx, snapshot.from, {.transfer_id = snapshot.transfer_id, .match = metadata.position.index});
}

void SnapshotReceiver::replace_state(StepContext& ctx, IncomingSnapshot& snapshot) {
  const kv::SnapshotMetadata& metadata = *snapshot.metadata;
  snapshot.store.restore_metadata(metadata.configuration, metadata.alarms);
  replaced_stores_.push_back(state_.restore(metadata.position.index,
                                            std::move(snapshot.store),
                                            std::move(snapshot.sessions),
                                            ctx.now.mono));
  has_backed_up_ = false;
  integrity_.on_state_replaced(ctx);
  on_replaced_(ctx);
}

// Until the log is applied up to the snapshot, those entries must not be compacted, and a save
// would write an older state over the snapshot. The two states are then equal, but the values of
// the applied one are in files that the snapshot has made obsolete. A member that applies
// nothing skips those entries instead. Either way, the log, the term and the vote stay.
void SnapshotReceiver::adopt_superseded(StepContext& ctx) {
  const Position position = superseded_->metadata->position;
  if (!integrity_.may_apply()) {
    recorder_.record(ctx,
                     event::SnapshotInstall{.position = position,
                                            .state_hash = superseded_->metadata->state_hash,
                                            .from = superseded_->from,
                                            .kept_suffix = true});
  } else if (state_.index() < position.index) {
    return;
  }
  raft_.on_snapshot_written(position);
  replace_state(ctx, *superseded_);
  raft_.send_snapshot_reply(
      ctx, superseded_->from, {.transfer_id = superseded_->transfer_id, .match = position.index});
  superseded_.reset();
}

}  // namespace graftd::replica
