#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/applied_state.hpp"
#include "core/replica/effects.hpp"
#include "core/replica/options.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace graftd::replica {

// Bounds the size of the MVCC history (core/kv/history.hpp).
//
// The leader proposes a compaction when the history exceeds Options::history_bytes_max. It keeps
// revisions that are younger than Options::history_retention, unless the history exceeds the hard
// limit of ten times that size. Every member frees compacted history incrementally.
class AutoCompactor {
 public:
  // Keeps references to all arguments, which must outlive this object.
  AutoCompactor(const Options& options, raft::Raft& raft, AppliedState& state)
      : options_(options), raft_(raft), state_(state) {}

  // Performs one step of automatic MVCC compaction. Every member frees a batch of already compacted
  // revisions, but keeps `keep_from` and later ones for watches and snapshot transfers. The leader
  // proposes a new compaction if the history exceeds Options::history_bytes_max. It does not do so
  // while compacted revisions remain (even if `keep_from` protects them), while an earlier proposal
  // is outstanding, during a leadership transfer, or when disk space is short.
  void advance(StepContext& ctx, Revision keep_from);

  // Returns true if the MVCC history is larger than its hard limit, which is ten times
  // Options::history_bytes_max.
  bool exceeds_hard_limit() const;

  // Returns the size of the MVCC history as a percentage of its hard limit, which is ten times
  // Options::history_bytes_max. The result can exceed 100.
  std::uint64_t usage_percent() const;

 private:
  // The store was at `revision` at `time`.
  struct Sample {
    Revision revision;
    Instant time;
  };

  static constexpr std::uint64_t hard_limit_factor = 10;
  static constexpr Duration sample_interval = std::chrono::seconds(1);
  static constexpr std::size_t samples_max = 4096;  // At the limit every other sample is dropped.

  // Adds a sample, unless the previous one is younger than sample_interval.
  void sample_revision(Revision current, Instant now);
  // Returns the newest revision that is known to be at least `age` old, or 0.
  Revision revision_older_than(Duration age, Instant now) const;

  const Options& options_;
  raft::Raft& raft_;
  AppliedState& state_;
  // The index of the last compaction that this member proposed.
  std::optional<Index> proposed_index_;
  std::vector<Sample> samples_;  // Oldest first; taken only while this member is the leader.
};

}  // namespace graftd::replica
