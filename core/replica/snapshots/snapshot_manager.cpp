#include "core/replica/snapshots/snapshot_manager.hpp"

#include "core/base/ensure.hpp"
#include "core/kv/snapshot.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

namespace graftd::replica {

bool can_take_snapshot(const raft::State& raft, const AppliedState& state) {
  return state.is_loaded() && !state.is_applying() && raft.knows_configuration_at(state.index());
}

kv::SnapshotMetadata make_snapshot_metadata(const raft::State& raft, const AppliedState& state) {
  raft::SnapshotMetadata raft_metadata = raft.snapshot_metadata_at(state.index());
  return {.position = raft_metadata.position,
          .configuration_index = raft_metadata.configuration_index,
          .configuration = std::move(raft_metadata.configuration),
          .state_hash = state.state_hash(),
          .revisions = state.store().revisions(),
          .alarms = state.store().quota().status().alarms};
}

// The quota charges more for each version than the disk does, and an estimate that is too high
// would refuse a snapshot that fits.
std::uint64_t estimate_stored_bytes(const kv::StateMachine& store) {
  constexpr std::uint64_t overhead_bytes_max = 256;
  const std::uint64_t charged = store.quota().status().used_bytes();
  const std::uint64_t overhead = overhead_bytes_max * (store.size() + store.history().size());
  return charged - std::min(overhead, charged / 8 * 7);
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
                                 SnapshotDisk& disk,
                                 Timestamps now)
    : self_(self),
      options_(options),
      raft_(raft),
      state_(state),
      integrity_(integrity),
      recorder_(recorder),
      disk_(disk),
      next_check_(next_check_after(now)),
      saved_compacted_(state.store().revisions().compacted),
      saved_store_bytes_(state.store().quota().status().used_bytes()) {}

void SnapshotManager::save_if_due(StepContext& ctx) {
  const bool is_due = can_take_snapshot(raft_.state(), state_) && check_save_due(ctx.now);
  const bool is_intact = integrity_.may_apply() && state_.store().memory_damage().empty() &&
                         !integrity_.has(integrity::Fault::state_file);
  if (is_due && is_intact && !disk_.is_busy()) {
    save(ctx);
  }
}

void SnapshotManager::compact_log(StepContext& ctx, std::optional<Index> keep_log_after) {
  // A member that applies nothing cannot compact its log.
  const bool is_log_full =
      !integrity_.may_apply() && raft_.state().log.bytes() > options_.follower_log_bytes_max();
  raft_.set_write_rate(is_log_full ? 0 : pacer_.write_rate(ctx.now.mono, unsaved_bytes_));
  raft_.compact(ctx, integrity_.is_disputed() ? Index{} : keep_log_after);
}

void SnapshotManager::on_stored(const Revisions& revisions, std::uint64_t bytes) {
  saved_compacted_ = revisions.compacted;
  saved_store_bytes_ = state_.store().quota().status().used_bytes();
  unsaved_bytes_ -= std::min(unsaved_bytes_, bytes);
}

// The members check once per interval, staggered by wall clock. A write waits for a majority of the
// disks and would be slow if all members saved at once. Clock skew only spoils the staggering.
Instant SnapshotManager::next_check_after(const Timestamps& now) const {
  const std::map<NodeId, Member>& members = raft_.state().configuration().members;
  const auto rank = std::distance(members.begin(), members.lower_bound(self_));
  const Duration interval = options_.snapshot_interval;
  const Duration offset = interval * rank / std::max<std::ptrdiff_t>(std::ssize(members), 1);
  const Duration into_interval = (now.wall.time_since_epoch() - offset) % interval;
  return now.mono + (into_interval < Duration::zero() ? -into_interval : interval - into_interval);
}

// The entry threshold is checked once per interval, the size limits in every pass of the replica. A
// compaction frees disk space only once it is saved, so a member that is short of space saves it at
// once. It saves other entries within a second, because each of them keeps a whole segment of the
// log on disk. So does a member with damaged values, which a replay of the entries might need.
bool SnapshotManager::check_save_due(const Timestamps& now) {
  const bool is_urgent = raft_.state().disk.space() == DiskSpace::low ||
                         integrity_.has(integrity::Fault::values) ||
                         urgent_index_ > raft_.state().snapshot_position.index;
  if (is_urgent) {
    next_check_ = std::min(next_check_, now.mono + std::chrono::seconds(1));
  }
  const bool is_check_time = now.mono >= next_check_;
  if (is_check_time) {
    next_check_ = next_check_after(now);
  }
  if (state_.index() <= raft_.state().snapshot_position.index) {
    return false;
  }
  const std::uint64_t entries = state_.index().value - raft_.state().snapshot_position.index.value;
  const bool has_compacted = state_.store().revisions().compacted > saved_compacted_;
  // Any member saves a large compaction at once, because it may be about to run short.
  const std::uint64_t store_bytes = state_.store().quota().status().used_bytes();
  const std::uint64_t freed_bytes = saved_store_bytes_ - std::min(saved_store_bytes_, store_bytes);
  if (has_compacted && freed_bytes >= options_.snapshot_bytes_max) {
    return true;
  }
  const std::uint64_t advance_bytes = options_.snapshot_bytes_max / 100 * advance_percent_;
  return (is_check_time && (entries >= options_.snapshot_threshold || has_compacted)) ||
         (is_urgent && (is_check_time || has_compacted)) ||
         unsaved_bytes_ + advance_bytes >= options_.snapshot_bytes_max;
}

// All members apply the same entries, so with one threshold they would save at the same moment. It
// is only ever lowered, because the budgets for memory rely on Options::snapshot_bytes_max.
std::uint64_t SnapshotManager::draw_advance_percent() {
  constexpr std::uint64_t advance_percent_max = 25;
  return random_.below(advance_percent_max + 1);
}

void SnapshotManager::save(StepContext& ctx) {
  kv::SnapshotMetadata metadata = make_snapshot_metadata(raft_.state(), state_);
  pacer_.on_save_started(ctx.now.mono, std::exchange(unsaved_bytes_, 0));
  advance_percent_ = draw_advance_percent();
  saved_compacted_ = metadata.revisions.compacted;
  saved_store_bytes_ = state_.store().quota().status().used_bytes();
  recorder_.record(
      ctx, event::SnapshotBegin{.position = metadata.position, .state_hash = metadata.state_hash});
  const event::SnapshotEnd saved{.position = metadata.position, .state_hash = metadata.state_hash};
  disk_.write(ctx,
              state_.drain_unsaved(std::move(metadata)),
              [this, saved](StepContext& later, const SnapshotWritten& written) {
                on_saved(later, saved, written);
              });
}

void SnapshotManager::on_saved(StepContext& ctx,
                               event::SnapshotEnd saved,
                               const SnapshotWritten& written) {
  pacer_.on_save_finished(ctx.now.mono);
  if (written.has_failed) {
    return;
  }
  raft_.on_snapshot_written(saved.position);
  saved.bytes = written.bytes;
  saved.us = written.elapsed.count();
  recorder_.record(ctx, saved);
}

}  // namespace graftd::replica
