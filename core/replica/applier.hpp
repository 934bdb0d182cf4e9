#pragma once

#include "core/event/event.hpp"
#include "core/replica/leases/lessor.hpp"
#include "core/replica/repair/damage_handler.hpp"
#include "core/replica/requests/request_tracer.hpp"
#include "core/replica/snapshots/snapshot_manager.hpp"
#include "core/replica/snapshots/snapshot_receiver.hpp"
#include "core/replica/writes/proposer.hpp"

#include <cstdint>

namespace graftd::replica {

// Applies committed entries in slices of Options::apply_slice_work, and passes each result to the
// components that wait for it. A slice that completes a partly applied entry starts no other one.
class Applier {
 public:
  Applier(const Options& options,
          const raft::State& raft,
          AppliedState& state,
          const integrity::Monitor& integrity,
          event::Recorder& recorder,
          const PendingRequests& pending,
          RequestTracer& tracer,
          Proposer& proposer,
          Lessor& lessor,
          SnapshotManager& snapshots,
          const SnapshotReceiver& snapshot_receiver,
          DamageHandler& damage);

  void run_slice(StepContext& ctx);

  // Returns true if entries have been committed since the last slice.
  bool has_new_commits() const { return raft_.commit_index != sliced_commit_index_; }

  // Returns true if a slice would apply something.
  bool has_work() const { return state_.index() < last_applicable(); }

 private:
  // The latest entry that took more than one slice.
  struct SlicedEntry {
    Index index;
    Instant started_at{};
    std::uint64_t slices = 0;
    Duration log_after = std::chrono::seconds(1);  // While it is unfinished.
  };

  // Returns the index up to which entries can be applied now.
  Index last_applicable() const;
  // Returns false if `entry` is only partly applied.
  bool apply_entry(StepContext& ctx, const Entry& entry, kv::WorkBudget& budget);
  void time_slice(StepContext& ctx, const Entry& entry);

  const Options& options_;
  const raft::State& raft_;
  AppliedState& state_;
  const integrity::Monitor& integrity_;
  event::Recorder& recorder_;
  const PendingRequests& pending_;
  RequestTracer& tracer_;
  Proposer& proposer_;
  Lessor& lessor_;
  SnapshotManager& snapshots_;
  const SnapshotReceiver& snapshot_receiver_;
  DamageHandler& damage_;
  SlicedEntry sliced_entry_;
  Index sliced_commit_index_;  // The commit index at the last run_slice().
};

}  // namespace graftd::replica
