#include "core/base/ensure.hpp"
#include "core/raft/raft.hpp"

#include <algorithm>
#include <utility>

// Raft's part in snapshots: log compaction and the effect of a snapshot on the log (thesis §5). The
// contents are produced, sent and stored by core/replica.

namespace graftd::raft {

namespace {

// The maximum number of entries that one write compacts, so that freeing them does not delay the
// event loop for long.
constexpr std::uint64_t compaction_batch_max = 1024;

}  // namespace

// A local snapshot can finish after a newer one was installed, and must then be ignored, because
// the snapshot position must never move backward.
void Raft::on_snapshot_written(Position position) {
  if (position.index > state_.snapshot_position.index) {
    state_.snapshot_position = position;
    compact_to_ = state_.log.compaction_limit(
        position.index, options_.trailing_logs, options_.trailing_bytes_max);
  }
}

// A follower that is receiving a snapshot needs the entries after that snapshot. They are kept only
// until the log reaches ten times its intended size, so that a slow transfer cannot make it grow
// forever.
void Raft::compact(StepContext& ctx, std::optional<Index> needed_after) {
  Index to = compact_to_;
  if (needed_after && state_.log.bytes() <= options_.follower_log_bytes_max()) {
    to = std::min(to, *needed_after);
  }
  if (to <= state_.log.base().index || ctx.out.write.compact_to) {
    return;
  }
  ensure(to <= state_.snapshot_position.index,
         "only entries that the snapshot on disk includes are compacted");
  state_.log.compact(to, compaction_batch_max);
  ctx.out.write.compact_to = state_.log.base();
  recorder_.record(ctx,
                   event::LogCompact{.to = state_.log.base().index,
                                     .snapshot_index = state_.snapshot_position.index});
}

void Raft::rewrite_log(StepContext& ctx) {
  ctx.out.write.reset_to(state_.log.base());
  ctx.out.write.entries = state_.log.slice(state_.log.base().index.next(), UINT64_MAX, UINT64_MAX);
  ctx.out.write.hard_state = state_.hard_state;
  ctx.out.write.replaces_files = true;
}

// ---- On the leader ----

void Raft::on_snapshot_reply(StepContext& ctx,
                             const Message& message,
                             const InstallSnapshotReply& reply) {
  Progress* progress = mark_contact(ctx, message.from);
  // A match beyond the commit index means that this server has restarted since it sent that
  // snapshot and has not relearned the commit index yet. Replies to later heartbeats report the
  // match again.
  if (progress != nullptr && reply.match.value > 0 && reply.match <= state_.commit_index) {
    progress->on_accepted(reply.match, message.id);
    record_progress(ctx, message.from, *progress);
    advance_commit_by_quorum(ctx);
    if (state_.progress_of(message.from) != nullptr) {
      replicate_to(ctx, message.from, leader_state().peers.at(message.from));
    }
  }
}

// ---- On the follower ----

void Raft::send_snapshot_reply(StepContext& ctx, const NodeId& leader, InstallSnapshotReply reply) {
  send(ctx, leader, reply, Delivery::after_fsync);
}

bool Raft::try_skip_snapshot(StepContext& ctx, const Position& position) {
  if (position.index <= state_.commit_index) {
    ensure(!state_.conflicts_with_committed(position),
           "committed entries are identical on all servers");
    return true;
  }
  if (state_.log.position_at(position.index) == position) {
    advance_commit(ctx, position.index, CommitSource::snapshot);
    return true;
  }
  return false;
}

// Thesis figure 5.3, rule 7: the log does not contain the snapshot's last entry, so the whole log
// is discarded. That includes a conflicting suffix and any uncommitted configuration, which would
// otherwise keep conflicting with the leader's log. The snapshot is already durable, and the next
// log write resets the log on disk.
void Raft::on_snapshot_installed(StepContext& ctx,
                                 const SnapshotMetadata& snapshot,
                                 Digest state_hash,
                                 const NodeId& from) {
  ensure(!state_.is_leader(), "a leader never installs a snapshot");
  ensure(snapshot.position.index > state_.commit_index,
         "an installed snapshot ends after the commit index");
  const Index old_commit = state_.commit_index;
  state_.log.reset(snapshot.position);
  ctx.out.write.reset_to(snapshot.position);
  state_.commit_index = snapshot.position.index;
  state_.persisted_index = snapshot.position.index;
  compact_to_ = snapshot.position.index;
  state_.snapshot_position = snapshot.position;
  state_.uncommitted_bytes = 0;
  const std::vector<NodeId> old_voters = state_.configuration().voters();
  state_.configurations = {{snapshot.configuration_index, snapshot.configuration, "snapshot"}};
  recorder_.record(ctx,
                   event::SnapshotInstall{.position = snapshot.position,
                                          .state_hash = state_hash,
                                          .from = from,
                                          .kept_suffix = false});
  recorder_.record(ctx,
                   event::Commit{.from = old_commit,
                                 .to = state_.commit_index,
                                 .log_hash = snapshot.position.log_hash,
                                 .term = snapshot.position.term,
                                 .source = "snapshot"});
  recorder_.record(ctx,
                   event::ConfigurationChange{.index = snapshot.configuration_index,
                                              .kind = "snapshot",
                                              .phase = "committed",
                                              .configuration = snapshot.configuration,
                                              .old_voters = old_voters});
  save_member_incarnations(ctx);
}

}  // namespace graftd::raft
