#include "core/replica/snapshots/snapshot_receiver.hpp"

#include "core/base/ensure.hpp"

#include <algorithm>
#include <iterator>

namespace graftd::replica {

namespace {

template <class Item>
void append_moved(std::vector<Item>& to, std::vector<Item>& from) {
  std::ranges::move(from, std::back_inserter(to));
}

// Returns about what loading `chunk` adds to the store's kv::Cost::memory.
std::uint64_t estimate_memory(const ChunkPayload& chunk) {
  kv::Cost cost = kv::Quota::lease_cost(chunk.records.size());
  for (const auto& [key, versioned] : chunk.kvs) {
    cost = cost + kv::Quota::key_cost(key.size(), versioned.value.size(), versioned.metadata.lease);
  }
  for (const kv::KeyVersion& change : chunk.changes) {
    const kv::KeyMetadata& metadata = change.versioned.metadata;
    cost = cost + kv::Quota::change_cost(
                      change.key.size(), change.versioned.value.size(), /*is_delete=*/false);
    if (metadata.version == 1) {
      cost = cost + kv::Quota::key_cost(change.key.size(), 0, metadata.lease);
    }
  }
  return cost.memory;
}

}  // namespace

void SnapshotReceiver::advance(StepContext& ctx) {
  // A transfer ends with its leader's term, unless the last chunk has been received (`metadata` is
  // set) and only its installation remains.
  if (incoming_ && incoming_->term < raft_.state().term() && !incoming_->metadata) {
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
}

void SnapshotReceiver::on_snapshot_request(StepContext& ctx,
                                           const raft::Message& message,
                                           const raft::InstallSnapshotRequest& request,
                                           ChunkPayload&& chunk) {
  if (message.term != raft_.state().term()) {
    return;  // Raft has already replied.
  }
  if (!integrity_.may_apply() && !needs_repair()) {
    return;
  }
  if (raft_.state().conflicts_with_committed(request.position)) {
    raft_.reject_message(ctx, message, "snapshot conflicts with a committed log entry");
    return;
  }
  if (incoming_ && incoming_->metadata) {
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
  } else if (request.chunk >= incoming_->accepted_chunks &&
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
  while (incoming_ && !incoming_->metadata &&
         incoming_->early.contains(incoming_->accepted_chunks)) {
    accept_chunk(ctx, std::move(incoming_->early.extract(incoming_->accepted_chunks).mapped()));
  }
  write_queued_chunks(ctx);
}

void SnapshotReceiver::accept_chunk(StepContext& ctx, ChunkPayload&& chunk) {
  incoming_->memory_bytes += estimate_memory(chunk);
  if (incoming_->memory_bytes > options_.store_memory_max) {
    return reject(ctx,
                  "the keys do not fit in this member's memory; raise its memory limit to that of "
                  "the leader");
  }
  if (chunk.metadata &&
      chunk.metadata->position.index < (needs_repair() ? state_.index() : state_.index().next())) {
    return reject(ctx, "the log has caught up with the snapshot");
  }
  incoming_->metadata = chunk.metadata;  // nullopt except in the last chunk.
  incoming_->history_digest = chunk.history_digest;
  if (!incoming_->queued) {
    incoming_->queued.emplace().first = incoming_->accepted_chunks == 0;
    incoming_->queued->source = kv::SnapshotChunk::Source::leader;
    incoming_->queued->state_bytes = chunk.state_bytes;
  }
  ++incoming_->accepted_chunks;
  // A base key never follows a change to the same key, so all base keys can be written first.
  kv::SnapshotChunk& queued = *incoming_->queued;
  append_moved(queued.records, chunk.records);
  append_moved(queued.kvs, chunk.kvs);
  append_moved(queued.changes, chunk.changes);
  queued.metadata = std::move(chunk.metadata);
}

void SnapshotReceiver::write_queued_chunks(StepContext& ctx) {
  if (disk_.is_busy() || !incoming_ || !incoming_->queued) {
    return;
  }
  const auto done = [this, id = incoming_->id, chunks = incoming_->accepted_chunks](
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
  if (incoming_->metadata && chunks == incoming_->accepted_chunks) {  // That was the last one.
    release_store(ctx);
  } else {
    raft_.send_snapshot_reply(
        ctx,
        incoming_->from,
        {.transfer_id = incoming_->transfer_id, .next_chunk = incoming_->durable_chunks});
  }
}

std::optional<Index> SnapshotReceiver::replacement_index() const {
  if (!incoming_ || !incoming_->metadata) {
    return std::nullopt;
  }
  return incoming_->metadata->position.index;
}

void SnapshotReceiver::release_store(StepContext& ctx) {
  recorder_.record(ctx, snapshot_log_line("info", "loading snapshot", incoming_->from));
  const bool may_differ = integrity_.has(integrity::Fault::outvoted) || integrity_.is_disputed();
  if (!may_differ || integrity_.has(integrity::Fault::unreadable)) {
    return load(ctx, state_.release());
  }
  const auto backup = std::make_shared<kv::Snapshot>(
      kv::Snapshot{{.configuration = raft_.state().configuration()}, state_.release(), {}});
  disk_.write_backup(ctx, backup, [this, backup](StepContext& later, const SnapshotWritten&) {
    load(later, std::move(backup->state_machine));
  });
}

void SnapshotReceiver::load(StepContext& ctx, kv::StateMachine old_store) {
  const auto job = std::make_shared<kv::SnapshotLoad>(
      kv::SnapshotLoad{*incoming_->metadata, incoming_->history_digest, std::move(old_store)});
  disk_.write(ctx, job, [this, job](StepContext& later, const SnapshotWritten&) {
    // A writer that finds its own files damaged reports that instead, and sets no result.
    if (auto loaded = std::move(job->result).value_or(std::unexpected(""))) {
      install(later, *std::move(loaded));
    } else {
      on_load_failed(later, loaded.error());
    }
  });
}

// incoming_ stays, so that no other transfer begins before the reload.
void SnapshotReceiver::on_load_failed(StepContext& ctx, const std::string& error) {
  recorder_.record(
      ctx,
      snapshot_log_line("warn",
                        "receiving snapshot failed",
                        incoming_->from,
                        error + "; this member reloads its old data; if this repeats, check its "
                                "disk, and restart the leader, whose memory may be damaged"));
  raft_.send_snapshot_reply(
      ctx, incoming_->from, {.transfer_id = incoming_->transfer_id, .next_chunk = 0});
  ctx.out.must_reload = true;
}

void SnapshotReceiver::install(StepContext& ctx, kv::Snapshot snapshot) {
  const IncomingSnapshot transfer = *std::exchange(incoming_, std::nullopt);
  const kv::SnapshotMetadata& metadata = *transfer.metadata;
  recorder_.record(ctx, snapshot_log_line("info", "received snapshot", transfer.from));
  // The log has the entries after a repair, or if it has caught up meanwhile. It then stays, and
  // only their application is skipped. This call can advance the commit index.
  if (raft_.try_skip_snapshot(ctx, metadata.position)) {
    raft_.on_snapshot_written(metadata.position);
    recorder_.record(ctx,
                     event::SnapshotInstall{.position = metadata.position,
                                            .state_hash = metadata.state_hash,
                                            .from = transfer.from,
                                            .kept_suffix = true});
  } else {
    raft_.on_snapshot_installed(
        ctx, to_raft_metadata(metadata), metadata.state_hash, transfer.from);
  }
  state_.restore(std::move(snapshot), ctx.now.mono);
  integrity_.on_state_replaced(ctx);
  on_replaced_(ctx);
  raft_.send_snapshot_reply(
      ctx, transfer.from, {.transfer_id = transfer.transfer_id, .match = metadata.position.index});
}

}  // namespace graftd::replica
