#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"

#include <cstddef>
#include <deque>
#include <optional>

namespace graftd::replica {

// Compacts the MVCC history (core/kv/mvcc/history.hpp) by age or by number of revisions, and frees
// compacted history incrementally. Compaction for lack of space is up to the quota
// (core/kv/quota/quota.hpp).
//
// Every member notes on its monotonic clock when it applied a revision, so a new leader continues
// where the old one stopped. A member that has restarted knows no ages and treats all revisions as
// new. Both can only lengthen the retention.
class AutoCompactor {
 public:
  // Keeps references to all arguments, which must outlive this object.
  AutoCompactor(const Options& options, raft::Raft& raft, AppliedState& state)
      : options_(options), raft_(raft), state_(state) {}

  // Frees a batch of compacted revisions, but keeps `keep_from` and later ones for watches and
  // snapshot transfers. The leader also proposes a compaction to expired_revision(), at most once
  // per second, unless it is transferring leadership or short of disk space.
  void advance(StepContext& ctx, Revision keep_from);

  // Returns true if the leader may propose one write although disk space is low. Deleted keys
  // occupy the disk until a revision after their delete is compacted, so a store that was emptied
  // needs that write. advance() then compacts to its revision.
  bool admit_write_after_delete();

  // Returns the newest revision to which the retention settings allow a compaction, or 0.
  Revision expired_revision() const;

  // Returns true if slow clients may keep compacted history in memory. Together with the usage, it
  // may exceed the quota by a quarter, or by 16 MiB if that is more.
  bool has_room_for_pins() const;

  // The part of advance() that proposes nothing.
  void free_compacted(Revision keep_from);

 private:
  // The store was at `revision` at `time`.
  struct Sample {
    Revision revision;
    Instant time;
  };

  // History is compacted in steps of this fraction of Options::history_retention.
  static constexpr int samples_per_retention = 20;
  static constexpr Duration proposal_interval = std::chrono::seconds(1);

  void update_samples(Instant now);
  // Returns what expired_revision() was at the end of the last Options::compaction_interval.
  Revision due_revision(Instant now);

  const Options& options_;
  raft::Raft& raft_;
  AppliedState& state_;
  std::deque<Sample> samples_;  // Oldest first; all are younger than the retention.
  Revision aged_revision_;      // The newest revision that was current a retention period ago.
  std::optional<Instant> interval_start_;
  Revision due_revision_;
  Revision after_delete_;         // The revision of the latest admit_write_after_delete().
  Index proposed_index_;          // The last compaction that this member proposed.
  Instant next_proposal_{};       // The earliest time for the next proposal.
  std::size_t history_size_ = 0;  // The number of changes in memory after the previous step.
};

}  // namespace graftd::replica
