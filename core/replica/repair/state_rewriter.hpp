#pragma once

#include "core/replica/snapshots/snapshot_manager.hpp"

#include <optional>
#include <vector>

namespace graftd::replica {

// Writes the applied state in place of a damaged state.db, while entries continue to be applied.
// The large values stay in their files.
class StateRewriter {
 public:
  // The references must outlive this object.
  StateRewriter(const NodeId& self,
                const Options& options,
                raft::Raft& raft,
                AppliedState& state,
                integrity::Monitor& integrity,
                event::Recorder& recorder,
                SnapshotDisk& disk,
                SnapshotManager& snapshots)
      : self_(self),
        options_(options),
        raft_(raft),
        state_(state),
        integrity_(integrity),
        recorder_(recorder),
        disk_(disk),
        snapshots_(snapshots) {}

  // Writes the next chunk if the file is damaged. Call it, or else cancel(), in every pass of the
  // replica.
  void advance(StepContext& ctx);

  // Gives up the current attempt, if there is one.
  void cancel();

  bool is_active() const { return rewrite_.has_value(); }

  // Returns the oldest revision that a rewrite still needs, or json_safe_limit.
  Revision oldest_pinned() const {
    return rewrite_ && rewrite_->reader.has_unread_history() ? rewrite_->reader.revision_needed()
                                                             : Revision{json_safe_limit};
  }

 private:
  struct Rewrite {
    kv::SnapshotReader reader;
    kv::SnapshotMetadata metadata;
    std::vector<kv::StateRecord> records;
    std::uint64_t unsaved_bytes = 0;
  };

  void write_next_chunk(StepContext& ctx);
  void on_written(StepContext& ctx, const SnapshotWritten& written);

  const NodeId& self_;
  const Options& options_;
  raft::Raft& raft_;
  AppliedState& state_;
  integrity::Monitor& integrity_;
  event::Recorder& recorder_;
  SnapshotDisk& disk_;
  SnapshotManager& snapshots_;

  std::optional<Rewrite> rewrite_;
  Instant next_rewrite_;
  int failed_rewrites_ = 0;
};

}  // namespace graftd::replica
