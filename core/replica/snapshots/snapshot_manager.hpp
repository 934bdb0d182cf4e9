#pragma once

#include "core/base/random.hpp"
#include "core/hash/digest.hpp"
#include "core/integrity/monitor.hpp"
#include "core/kv/snapshot_reader.hpp"
#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/snapshots/snapshot_disk.hpp"
#include "core/replica/writes/write_throttle.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace graftd::replica {

// Returns true if `state` can be saved or sent as a snapshot now: no entry is partly applied, and
// every committed membership change is applied.
bool can_take_snapshot(const raft::State& raft, const AppliedState& state);

// Returns the metadata for a snapshot of `state` as it is now: its log position, configuration,
// state hash and revisions.
kv::SnapshotMetadata make_snapshot_metadata(const raft::State& raft, const AppliedState& state);

// Returns a low estimate of the disk space for a snapshot of `store`, in bytes.
std::uint64_t estimate_stored_bytes(const kv::StateMachine& store);

// Returns a line for the operator's log about a snapshot transfer to or from `peer`.
event::LogLine snapshot_log_line(std::string level,
                                 std::string message,
                                 const NodeId& peer,
                                 const std::string& error = "");

// Saves the applied state incrementally, and compacts the entries that it includes (thesis §5).
class SnapshotManager {
 public:
  // Schedules the first periodic check for a due snapshot, counting from `now`. `self` is this
  // member's ID. The other references must outlive this object.
  SnapshotManager(const NodeId& self,
                  const Options& options,
                  raft::Raft& raft,
                  AppliedState& state,
                  integrity::Monitor& integrity,
                  event::Recorder& recorder,
                  SnapshotDisk& disk,
                  Timestamps now);

  // Adds a newly applied entry to the backlog, by its size or by its effect, whichever is larger. A
  // snapshot is due when the backlog reaches 75 to 100% of Options::snapshot_bytes_max.
  void on_applied(const Entry& entry) {
    unsaved_bytes_ +=
        std::max<std::uint64_t>(approximate_bytes(entry), state_.store().drain_unsaved_cost());
  }

  // Starts a save if one is due. Call it in every pass of the replica, except while a received
  // snapshot waits to replace the state.
  void save_if_due(StepContext& ctx);

  // Compacts the log, and reports to Raft how fast it may grow. Entries after `keep_log_after`, if
  // set, are kept for followers unless the log grows too large. Call it in every pass of the
  // replica.
  void compact_log(StepContext& ctx, std::optional<Index> keep_log_after);

  // Handles a complete snapshot that another component has stored. It includes `bytes` of the
  // backlog.
  void on_stored(const Revisions& revisions, std::uint64_t bytes);

  // Makes a save due within a second, so that no restart has to apply the entry at `index` again.
  void save_soon(Index index) { urgent_index_ = index; }

  // Returns when save_if_due() must run next, for the periodic check whether a snapshot is due.
  Instant next_deadline() const { return next_check_; }

  // Returns the size of the applied entries that no snapshot on disk includes yet.
  std::uint64_t backlog_bytes() const { return pacer_.saving_bytes() + unsaved_bytes_; }

 private:
  Instant next_check_after(const Timestamps& now) const;
  // Returns true if a snapshot should be saved now. Also schedules the next periodic check.
  bool check_save_due(const Timestamps& now);
  std::uint64_t draw_advance_percent();
  void save(StepContext& ctx);
  void on_saved(StepContext& ctx, event::SnapshotEnd saved, const SnapshotWritten& written);

  const NodeId self_;
  const Options& options_;
  raft::Raft& raft_;
  AppliedState& state_;
  integrity::Monitor& integrity_;
  event::Recorder& recorder_;
  SnapshotDisk& disk_;

  SnapshotPacer pacer_{options_};
  Instant next_check_;
  Random random_{digest_of(self_.text, {options_.seed}).value};
  std::uint64_t unsaved_bytes_ = 0;
  // By how much of Options::snapshot_bytes_max the next save comes early.
  std::uint64_t advance_percent_ = draw_advance_percent();
  Revision saved_compacted_;         // The compacted revision of the latest snapshot.
  std::uint64_t saved_store_bytes_;  // The size of the store at that time.
  Index urgent_index_;
};

}  // namespace graftd::replica
