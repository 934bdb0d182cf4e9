#include "core/ensure.hpp"
#include "core/raft/raft.hpp"

#include <algorithm>
#include <utility>

namespace graftd::raft {

namespace {

// Compaction goes on in small steps: neither the loop nor the log's own writes wait for a long one.
constexpr std::uint64_t compaction_batch_max = 1024;

}  // namespace

SnapshotMetadata Raft::snapshot_metadata_at(Index applied) const {
  const std::optional<Position> position = log_.position_at(applied);
  ensure(position.has_value(), "the log goes back to what is applied");
  const auto after = std::ranges::find_if(
      configurations_, [&](const ConfigurationEntry& entry) { return entry.index > applied; });
  ensure(after != configurations_.begin(), "the configuration of what is applied is known");
  const ConfigurationEntry& active = *std::prev(after);
  return {.position = *position,
          .configuration_index = active.index,
          .configuration = active.configuration};
}

// The state on the disk goes up to here, so that the log need not. A late report of an older one
// changes nothing (catalogue S3).
void Raft::on_snapshot_written(Position position) {
  if (position.index > snapshot_.index) {
    snapshot_ = position;
    compact_to_ =
        log_.compaction_limit(position.index, options_.trailing_logs, options_.trailing_bytes_max);
  }
}

// One step a batch. `needed_after`: a follower that is being sent the state needs what follows it,
// unless it takes so long that the log grows beyond all that was meant to be kept.
void Raft::compact(StepContext& ctx, std::optional<Index> needed_after) {
  Index to = compact_to_;
  const std::uint64_t bytes_kept_max =
      10 * (options_.snapshot_bytes_max + options_.trailing_bytes_max);
  if (needed_after && log_.bytes() <= bytes_kept_max) {
    to = std::min(to, *needed_after);
  }
  if (to <= log_.base().index || ctx.out.write.compact_to) {
    return;
  }
  ensure(to <= snapshot_.index, "only what is in the state on the disk is compacted");
  log_.compact(to, compaction_batch_max);
  ctx.out.write.compact_to = log_.base();
  recorder_.record(ctx,
                   event::LogCompact{.to = log_.base().index, .snapshot_index = snapshot_.index});
}

// ---- the leader's side ----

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

// What is committed is no secret and promises nothing about our disk.
void Raft::send_snapshot_chunk(StepContext& ctx,
                               const NodeId& peer,
                               InstallSnapshotRequest request) {
  ensure(is_leader(), "only a leader sends its state");
  send(ctx, peer, std::move(request), false);
}

void Raft::on_snapshot_reply(StepContext& ctx,
                             const Message& message,
                             const InstallSnapshotReply& reply) {
  Progress* progress = mark_contact(ctx, message.from);
  // Beyond it: we were started again since we sent that state, and do not know yet how much is
  // committed. The answers to the next heartbeats tell the same.
  if (progress != nullptr && reply.match.value > 0 && reply.match <= commit_) {
    progress->on_accepted(reply.match, message.id);
    record_progress(ctx, message.from, *progress);
    advance_commit_by_quorum(ctx);
    if (is_leader()) {
      replicate_to(ctx, message.from, leader_state().peers.at(message.from));
    }
  }
}

// ---- the follower's side ----

void Raft::send_snapshot_reply(StepContext& ctx, const NodeId& leader, InstallSnapshotReply reply) {
  send(ctx, leader, reply, true);
}

bool Raft::conflicts_with_committed(const Position& position) const {
  const std::optional<Position> local = log_.position_at(position.index);
  return position.index <= commit_ && local && *local != position;
}

// Whether all up to `position` is here already, or could be committed with what is in the log
// (figure 5.3, rule 6): then there is nothing to install.
bool Raft::try_skip_snapshot(StepContext& ctx, const Position& position) {
  if (position.index <= commit_) {
    ensure(!conflicts_with_committed(position), "committed entries are the same everywhere");
    return true;
  }
  if (log_.position_at(position.index) == position) {
    advance_commit(ctx, position.index, "snapshot");
    return true;
  }
  return false;
}

// Figure 5.3, rule 7: the log does not hold the last entry of the state, so nothing of it counts,
// least of all a conflicting rest (catalogue S1) or a configuration that was never committed
// (catalogue S7). The state is on our disk already, and the next write says so of the log.
void Raft::on_snapshot_installed(StepContext& ctx,
                                 const SnapshotMetadata& snapshot,
                                 Digest state_hash,
                                 const NodeId& from) {
  ensure(!is_leader(), "a leader has all that is committed");
  ensure(snapshot.position.index > commit_, "an installed state is newer than what is committed");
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
