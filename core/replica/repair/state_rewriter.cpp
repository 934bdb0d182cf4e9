#include "core/replica/repair/state_rewriter.hpp"

#include <algorithm>
#include <functional>

namespace graftd::replica {
namespace {

// The pause after a rewrite that has failed. It grows with each further failure.
constexpr Duration rewrite_retry_delay = std::chrono::seconds(5);

}  // namespace

void StateRewriter::advance(StepContext& ctx) {
  if (integrity_.has(integrity::Fault::state_file) && integrity_.may_apply() &&
      state_.store().memory_damage().empty()) {
    write_next_chunk(ctx);
  } else {
    cancel();
  }
}

void StateRewriter::write_next_chunk(StepContext& ctx) {
  const bool is_first = !rewrite_;
  if (disk_.is_busy() || ctx.now.mono < next_rewrite_ ||
      (is_first && !can_take_snapshot(raft_.state(), state_))) {
    return;
  }
  kv::StateMachine& store = state_.store();
  if (is_first) {
    state_.drain_unsaved({});  // The next delta must be relative to the rewritten state.
    rewrite_ = {{store, self_},
                make_snapshot_metadata(raft_.state(), state_),
                kv::collect_records(store, state_.sessions()),
                snapshots_.backlog_bytes()};
  } else if (rewrite_->reader.is_lost(store)) {
    return cancel();
  }
  kv::SnapshotChunk chunk{.first = is_first,
                          .records = {},
                          .kvs = {},
                          .metadata = {},
                          .source = kv::SnapshotChunk::Source::rewrite};
  if (is_first) {
    chunk.state_bytes = estimate_stored_bytes(store);
  }
  rewrite_->reader.read(store, 4 * options_.snapshot_chunk_bytes_max, chunk.kvs, chunk.changes);
  if (rewrite_->reader.finished()) {
    chunk.records = std::move(rewrite_->records);
    chunk.metadata = rewrite_->metadata;
  }
  if (store.memory_damage().empty()) {
    disk_.write(ctx, std::move(chunk), std::bind_front(&StateRewriter::on_written, this));
  }
}

void StateRewriter::on_written(StepContext& ctx, const SnapshotWritten& written) {
  if (written.lacks_space || written.has_failed) {
    ++failed_rewrites_;
    next_rewrite_ = ctx.now.mono + rewrite_retry_delay * std::min(failed_rewrites_, 12);
    cancel();
  } else if (rewrite_ && rewrite_->reader.finished()) {
    const kv::SnapshotMetadata& metadata = rewrite_->metadata;
    raft_.on_snapshot_written(metadata.position);
    recorder_.record(ctx, event::SnapshotEnd{metadata.position, metadata.state_hash});
    snapshots_.on_stored(metadata.revisions, rewrite_->unsaved_bytes);
    failed_rewrites_ = 0;
    integrity_.on_fault_gone(integrity::Fault::state_file);
    cancel();
  }
}

void StateRewriter::cancel() {
  if (rewrite_) {
    state_.store().close_view(self_);
    rewrite_.reset();
  }
}

}  // namespace graftd::replica
