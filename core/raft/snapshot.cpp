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

SnapshotMetadata Raft::snapshot_metadata_at(Index applied) const {
  const std::optional<Position> position = log_.position_at(applied);
  ensure(position.has_value(), "the last applied entry is in the log or is its base");
  const auto after = std::ranges::find_if(
      configurations_, [&](const ConfigurationEntry& entry) { return entry.index > applied; });
  ensure(after != configurations_.begin(), "the configuration at the last applied entry is known");
  const ConfigurationEntry& active = *std::prev(after);
  return {.position = *position,
          .configuration_index = active.index,
          .configuration = active.configuration};
}

// A local snapshot can finish after a newer one was installed, and must then be ignored, because
// the snapshot position must never move backward.
void Raft::on_snapshot_written(Position position) {
  if (position.index > snapshot_.index) {
    snapshot_ = position;
    compact_to_ =
        log_.compaction_limit(position.index, options_.trailing_logs, options_.trailing_bytes_max);
  }
}

// A follower that is receiving a snapshot needs the entries after that snapshot. They are kept only
// until the log reaches ten times its intended size, so that a slow transfer cannot make it grow
// forever.
void Raft::compact(StepContext& ctx, std::optional<Index> needed_after) {
  Index to = compact_to_;
  if (needed_after && log_.bytes() <= options_.follower_log_bytes_max()) {
    to = std::min(to, *needed_after);
  }
  if (to <= log_.base().index || ctx.out.write.compact_to) {
    return;
  }
  ensure(to <= snapshot_.index, "only entries that the snapshot on disk includes are compacted");
  log_.compact(to, compaction_batch_max);
  ctx.out.write.compact_to = log_.base();
  recorder_.record(ctx,
                   event::LogCompact{.to = log_.base().index, .snapshot_index = snapshot_.index});
}

void Raft::rewrite_log(StepContext& ctx) {
  ctx.out.write.reset_to(log_.base());
  ctx.out.write.entries = log_.slice(log_.base().index.next(), UINT64_MAX, UINT64_MAX);
  ctx.out.write.hard_state = hard_state_;
  ctx.out.write.replaces_files = true;
}

// ---- On the leader ----

std::vector<NodeId> Raft::peers_awaiting_snapshot() const {
  std::vector<NodeId> peers;
  if (is_leader()) {
    for (const auto& [id, progress] : leader_state().peers) {
      if (progress.state() == Progress::State::snapshot) {
        peers.push_back(id);
      }
    }
  }
  return peers;
}

// A snapshot holds only committed entries, so a chunk need not wait for this server's disk.
void Raft::send_snapshot_chunk(StepContext& ctx,
                               const NodeId& peer,
                               InstallSnapshotRequest request) {
  ensure(is_leader(), "only a leader sends snapshots");
  send(ctx, peer, std::move(request), Delivery::immediate);
}

void Raft::on_snapshot_reply(StepContext& ctx,
                             const Message& message,
                             const InstallSnapshotReply& reply) {
  Progress* progress = mark_contact(ctx, message.from);
  // A match beyond the commit index means that this server has restarted since it sent that
  // snapshot and has not relearned the commit index yet. Replies to later heartbeats report the
  // match again.
  if (progress != nullptr && reply.match.value > 0 && reply.match <= commit_) {
    progress->on_accepted(reply.match, message.id);
    record_progress(ctx, message.from, *progress);
    advance_commit_by_quorum(ctx);
    if (progress_of(message.from) != nullptr) {
      replicate_to(ctx, message.from, leader_state().peers.at(message.from));
    }
  }
}

// ---- On the follower ----

void Raft::send_snapshot_reply(StepContext& ctx, const NodeId& leader, InstallSnapshotReply reply) {
  send(ctx, leader, reply, Delivery::after_fsync);
}

bool Raft::conflicts_with_committed(const Position& position) const {
  const std::optional<Position> local = log_.position_at(position.index);
  return position.index <= rollbacks_.highest_known_commit(commit_) && local && *local != position;
}

bool Raft::try_skip_snapshot(StepContext& ctx, const Position& position) {
  if (position.index <= commit_) {
    ensure(!conflicts_with_committed(position), "committed entries are identical on all servers");
    return true;
  }
  if (log_.position_at(position.index) == position) {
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
  ensure(!is_leader(), "a leader never installs a snapshot");
  ensure(snapshot.position.index > commit_, "an installed snapshot ends after the commit index");
  const Index old_commit = commit_;
  log_.reset(snapshot.position);
  ctx.out.write.reset_to(snapshot.position);
  commit_ = snapshot.position.index;
  persisted_ = snapshot.position.index;
  compact_to_ = snapshot.position.index;
  snapshot_ = snapshot.position;
  uncommitted_bytes_ = 0;
  const std::vector<NodeId> old_voters = configuration().voters();
  configurations_ = {{snapshot.configuration_index, snapshot.configuration, "snapshot"}};
  recorder_.record(ctx,
                   event::SnapshotInstall{.position = snapshot.position,
                                          .state_hash = state_hash,
                                          .from = from,
                                          .kept_suffix = false});
  recorder_.record(ctx,
                   event::Commit{.from = old_commit,
                                 .to = commit_,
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
