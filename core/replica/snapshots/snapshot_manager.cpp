#include "core/replica/snapshots/snapshot_manager.hpp"

#include "core/ensure.hpp"
#include "core/kv/snapshot.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

namespace graftd::replica {

namespace {

// The number of keys of a replaced store that one step frees.
constexpr std::uint64_t keys_freed_per_step = 500;
// The pause after a rewrite that has failed. It grows with each further failure.
constexpr Duration rewrite_retry_delay = std::chrono::seconds(5);

template <class Item>
void append_moved(std::vector<Item>& to, std::vector<Item>& from) {
  std::ranges::move(from, std::back_inserter(to));
}

}  // namespace

bool can_take_snapshot(const raft::Raft& raft, const AppliedState& state) {
  return !state.is_applying() && raft.knows_configuration_at(state.index());
}

kv::SnapshotMetadata make_snapshot_metadata(const raft::Raft& raft, const AppliedState& state) {
  raft::SnapshotMetadata raft_metadata = raft.snapshot_metadata_at(state.index());
  return {.position = raft_metadata.position,
          .configuration_index = raft_metadata.configuration_index,
          .configuration = std::move(raft_metadata.configuration),
          .state_hash = state.state_hash(),
          .revisions = state.store().revisions(),
          .alarms = state.store().quota().status().alarms};
}

event::LogLine snapshot_log_line(std::string level,
                                 std::string message,
                                 const NodeId& peer,
                                 const std::string& error) {
  event::LogLine line{std::move(level), "snap", std::move(message), {{"peer", peer.text}}};
  if (!error.empty()) {
    line.fields.emplace_back("error", error);
  }
  return line;
}

SnapshotManager::SnapshotManager(const NodeId& self,
                                 const Options& options,
                                 raft::Raft& raft,
                                 AppliedState& state,
                                 integrity::Monitor& integrity,
                                 event::Recorder& recorder,
                                 Timestamps now)
    : self_(self),
      options_(options),
      raft_(raft),
      state_(state),
      integrity_(integrity),
      recorder_(recorder),
      next_check_(next_check_after(now)),
      saved_compacted_(state.store().revisions().compacted) {}

void SnapshotManager::advance(StepContext& ctx, std::optional<Index> keep_log_after) {
  // A transfer ends with its leader's term, unless the last chunk has been received (`metadata` is
  // set) and only its disk write remains.
  if (incoming_ && incoming_->term < raft_.term() && !incoming_->metadata) {
    abandon(ctx, "the leader changed");
  }
  if (!incoming_ && !rewrite_ && !in_flight_ && std::exchange(has_partial_snapshot_, false)) {
    // An empty first chunk frees the abandoned ones.
    in_flight_ = ChunkWrite{};
    ctx.out.snapshot_write =
        kv::SnapshotChunk{.first = true, .records = {}, .kvs = {}, .metadata = {}};
  }
  if (superseded_) {
    adopt_superseded(ctx);
  }
  const bool is_due = !superseded_ && can_take_snapshot(raft_, state_) && check_save_due(ctx.now);
  if (!integrity_.may_apply() || !state_.store().memory_damage().empty()) {
    end_rewrite();
  } else if (integrity_.has(integrity::Fault::state_file)) {
    rewrite_next_chunk(ctx);
  } else if (is_due && !in_flight_) {
    save(ctx);
  }
  // A member that applies nothing cannot compact its log.
  const bool is_log_full =
      !integrity_.may_apply() && raft_.log().bytes() > options_.follower_log_bytes_max();
  raft_.set_write_rate(is_log_full ? 0 : pacer_.write_rate(ctx.now.mono, unsaved_bytes_));
  raft_.compact(ctx, integrity_.is_disputed() ? Index{} : keep_log_after);
  if (!replaced_stores_.empty() && replaced_stores_.back().discard_batch(keys_freed_per_step)) {
    replaced_stores_.pop_back();
  }
}

void SnapshotManager::on_snapshot_written(StepContext& ctx,
                                          const SnapshotWritten& written,
                                          const std::function<void()>& on_restored) {
  ensure(in_flight_.has_value(), "a snapshot write is in flight when its completion is reported");
  const DiskWrite completed = *std::exchange(in_flight_, std::nullopt);
  if (const auto* delta = std::get_if<DeltaWrite>(&completed)) {
    on_delta_written(ctx, *delta, written);
  } else if (std::holds_alternative<RewriteChunk>(completed)) {
    on_rewritten(ctx, written);
  } else if (written.has_failed) {
    has_partial_snapshot_ = true;
    reject(ctx, "the snapshot was damaged while it was written");
  } else if (written.lacks_space) {
    has_partial_snapshot_ = true;
    reject(ctx,
           "the disk has no room for the snapshot beside the old data; free some space, or delete "
           "keys and compact the history");
  } else if (const auto* chunks = std::get_if<ChunkWrite>(&completed)) {
    on_chunk_written(ctx, *chunks, on_restored);
  }
  write_queued_chunks(ctx);
}

// ---- Saving the applied state ----

// The members check once per interval, staggered by wall clock. A write waits for a majority of the
// disks and would be slow if all members saved at once. Clock skew only spoils the staggering.
Instant SnapshotManager::next_check_after(const Timestamps& now) const {
  const std::map<NodeId, Member>& members = raft_.configuration().members;
  const auto rank = std::distance(members.begin(), members.lower_bound(self_));
  const Duration interval = options_.snapshot_interval;
  const Duration offset = interval * rank / std::max<std::ptrdiff_t>(std::ssize(members), 1);
  const Duration into_interval = (now.wall.time_since_epoch() - offset) % interval;
  return now.mono + (into_interval < Duration::zero() ? -into_interval : interval - into_interval);
}

// The entry threshold is checked once per interval, the size limits in every step. A compaction
// frees disk space only once it is saved, so a member that is short of space saves it at once. It
// saves other entries within a second, because each of them keeps a whole segment of the log on
// disk. So does a member with damaged values, which a replay of the entries might need.
bool SnapshotManager::check_save_due(const Timestamps& now) {
  const bool is_urgent = raft_.disk_space() == DiskSpace::low ||
                         integrity_.has(integrity::Fault::values) ||
                         urgent_index_ > raft_.snapshot_position().index;
  if (is_urgent) {
    next_check_ = std::min(next_check_, now.mono + std::chrono::seconds(1));
  }
  const bool is_check_time = now.mono >= next_check_;
  if (is_check_time) {
    next_check_ = next_check_after(now);
  }
  if (state_.index() <= raft_.snapshot_position().index) {
    return false;
  }
  const std::uint64_t entries = state_.index().value - raft_.snapshot_position().index.value;
  const bool has_compacted = state_.store().revisions().compacted > saved_compacted_;
  return (is_check_time && (entries >= options_.snapshot_threshold || has_compacted)) ||
         (is_urgent && (is_check_time || has_compacted)) ||
         unsaved_bytes_ >= options_.snapshot_bytes_max;
}

void SnapshotManager::save(StepContext& ctx) {
  kv::SnapshotMetadata metadata = make_snapshot_metadata(raft_, state_);
  pacer_.on_save_started(ctx.now.mono, std::exchange(unsaved_bytes_, 0));
  saved_compacted_ = metadata.revisions.compacted;
  recorder_.record(
      ctx, event::SnapshotBegin{.position = metadata.position, .state_hash = metadata.state_hash});
  in_flight_ = DeltaWrite{metadata.position, metadata.state_hash};
  ctx.out.snapshot_write = state_.drain_unsaved(std::move(metadata));
}

void SnapshotManager::on_delta_written(StepContext& ctx,
                                       const DeltaWrite& delta,
                                       const SnapshotWritten& written) {
  pacer_.on_save_finished(ctx.now.mono);
  if (written.has_failed) {
    return;
  }
  raft_.on_snapshot_written(delta.position);
  recorder_.record(ctx,
                   event::SnapshotEnd{.position = delta.position,
                                      .state_hash = delta.state_hash,
                                      .bytes = written.bytes,
                                      .us = written.elapsed.count()});
}

// ---- Repairs ----

void SnapshotManager::rewrite_next_chunk(StepContext& ctx) {
  const bool is_first = !rewrite_;
  if (in_flight_ || incoming_ || superseded_ || ctx.now.mono < next_rewrite_ ||
      (is_first && !can_take_snapshot(raft_, state_))) {
    return;
  }
  kv::StateMachine& store = state_.store();
  if (is_first) {
    state_.drain_unsaved({});  // The next delta must be relative to the rewritten state.
    rewrite_ = {{store, self_},
                make_snapshot_metadata(raft_, state_),
                kv::collect_records(store, state_.sessions()),
                unsaved_bytes_};
  } else if (rewrite_->reader.is_lost(store)) {
    return end_rewrite();
  }
  kv::SnapshotChunk chunk{
      .first = is_first, .records = {}, .kvs = {}, .metadata = {}, .is_rewrite = true};
  rewrite_->reader.read(store, 4 * options_.snapshot_chunk_bytes_max, chunk.kvs, chunk.changes);
  if (rewrite_->reader.finished()) {
    chunk.records = std::move(rewrite_->records);
    chunk.metadata = rewrite_->metadata;
  }
  if (store.memory_damage().empty()) {
    in_flight_ = RewriteChunk{};
    ctx.out.snapshot_write = std::move(chunk);
  }
}

void SnapshotManager::on_rewritten(StepContext& ctx, const SnapshotWritten& written) {
  if (written.lacks_space || written.has_failed) {
    has_partial_snapshot_ = true;
    next_rewrite_ = ctx.now.mono + rewrite_retry_delay * std::min(++failed_rewrites_, 12);
    end_rewrite();
  } else if (rewrite_ && rewrite_->reader.finished()) {
    const kv::SnapshotMetadata& metadata = rewrite_->metadata;
    raft_.on_snapshot_written(metadata.position);
    recorder_.record(ctx, event::SnapshotEnd{metadata.position, metadata.state_hash});
    unsaved_bytes_ -= rewrite_->unsaved_bytes;
    failed_rewrites_ = 0;
    integrity_.on_fault_gone(integrity::Fault::state_file);
    end_rewrite();
  }
}

void SnapshotManager::end_rewrite() {
  state_.store().close_view(self_);
  rewrite_.reset();
}

// The files keep the state until its replacement is durable, and the memory is free for that.
void SnapshotManager::back_up(StepContext& ctx) {
  in_flight_ = BackupWrite{};
  ctx.out.backup = std::make_shared<kv::Snapshot>(
      kv::Snapshot{{.configuration = raft_.configuration()},
                   state_.restore(state_.index(), {}, {}, ctx.now.mono),
                   {}});
}

// ---- Installing a snapshot from the leader ----

void SnapshotManager::on_snapshot_request(StepContext& ctx,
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
    end_rewrite();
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

void SnapshotManager::abandon(StepContext& ctx, const std::string& error) {
  if (incoming_) {
    recorder_.record(
        ctx, snapshot_log_line("warn", "receiving snapshot failed", incoming_->from, error));
    incoming_.reset();
  }
}

void SnapshotManager::reject(StepContext& ctx, const std::string& error) {
  if (incoming_) {
    raft_.send_snapshot_reply(
        ctx, incoming_->from, {.transfer_id = incoming_->transfer_id, .next_chunk = 0});
    abandon(ctx, error);
  }
}

// The chunks after a gap share one write and one reply, so that the leader does not resend them.
void SnapshotManager::accept_chunks_in_order(StepContext& ctx) {
  while (incoming_ && !incoming_->metadata && incoming_->early.contains(incoming_->loaded_chunks)) {
    accept_chunk(ctx, std::move(incoming_->early.extract(incoming_->loaded_chunks).mapped()));
  }
  write_queued_chunks(ctx);
}

bool SnapshotManager::load_chunk(const ChunkPayload& chunk) {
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

void SnapshotManager::accept_chunk(StepContext& ctx, ChunkPayload&& chunk) {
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
  }
  ++incoming_->loaded_chunks;
  // A base key never follows a change to the same key, so all base keys can be written first.
  kv::SnapshotChunk& queued = *incoming_->queued;
  append_moved(queued.records, chunk.records);
  append_moved(queued.kvs, chunk.kvs);
  append_moved(queued.changes, chunk.changes);
  queued.metadata = std::move(chunk.metadata);
}

void SnapshotManager::write_queued_chunks(StepContext& ctx) {
  if (in_flight_ || !incoming_ || !incoming_->queued) {
    return;
  }
  if (integrity_.has(integrity::Fault::outvoted) && !std::exchange(has_backed_up_, true)) {
    return back_up(ctx);
  }
  ensure(!superseded_, "no chunk overwrites a snapshot that is yet to be adopted");
  has_partial_snapshot_ = !incoming_->metadata;
  in_flight_ = ChunkWrite{incoming_->id, incoming_->loaded_chunks};
  ctx.out.snapshot_write = *std::exchange(incoming_->queued, std::nullopt);
}

void SnapshotManager::on_chunk_written(StepContext& ctx,
                                       const ChunkWrite& write,
                                       const std::function<void()>& on_restored) {
  if (!incoming_ || incoming_->id != write.incoming_id) {
    return;  // The chunk belongs to an abandoned transfer.
  }
  incoming_->durable_chunks = write.chunks;
  if (incoming_->metadata && write.chunks == incoming_->loaded_chunks) {  // That was the last one.
    install(ctx, std::move(*std::exchange(incoming_, std::nullopt)), on_restored);
  } else {
    raft_.send_snapshot_reply(
        ctx,
        incoming_->from,
        {.transfer_id = incoming_->transfer_id, .next_chunk = incoming_->durable_chunks});
  }
}

std::optional<Index> SnapshotManager::replacement_index() const {
  const std::optional<IncomingSnapshot>& snapshot = superseded_ ? superseded_ : incoming_;
  return snapshot && snapshot->metadata ? std::optional(snapshot->metadata->position.index)
                                        : std::nullopt;
}

void SnapshotManager::install(StepContext& ctx,
                              IncomingSnapshot snapshot,
                              const std::function<void()>& on_restored) {
  const kv::SnapshotMetadata& metadata = *snapshot.metadata;
  saved_compacted_ = metadata.revisions.compacted;
  recorder_.record(ctx, snapshot_log_line("info", "received snapshot", snapshot.from));
  // The log may have caught up during the write. This call can advance the commit index.
  if (raft_.try_skip_snapshot(ctx, metadata.position)) {
    superseded_ = std::move(snapshot);
    return adopt_superseded(ctx);
  }
  raft_.on_snapshot_installed(ctx, to_raft_metadata(metadata), metadata.state_hash, snapshot.from);
  replace_state(ctx, snapshot);
  on_restored();
  raft_.send_snapshot_reply(
      ctx, snapshot.from, {.transfer_id = snapshot.transfer_id, .match = metadata.position.index});
}

void SnapshotManager::replace_state(StepContext& ctx, IncomingSnapshot& snapshot) {
  const kv::SnapshotMetadata& metadata = *snapshot.metadata;
  snapshot.store.restore_metadata(metadata.configuration, metadata.alarms);
  replaced_stores_.push_back(state_.restore(metadata.position.index,
                                            std::move(snapshot.store),
                                            std::move(snapshot.sessions),
                                            ctx.now.mono));
  unsaved_bytes_ = 0;
  integrity_.on_state_replaced(ctx);
}

// Until the log is applied up to the snapshot, those entries must not be compacted, and a save
// would write an older state over the snapshot. The two states are then equal, but the values of
// the applied one are in files that the snapshot has made obsolete. A member that applies
// nothing skips those entries instead. Either way, the log, the term and the vote stay.
void SnapshotManager::adopt_superseded(StepContext& ctx) {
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
