#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"

#include <cstddef>
#include <optional>

namespace graftd::replica {

// Decides when a member has recovered. A member starts from its last snapshot, which is older than
// what it has served before, so it must not serve until a leader has brought it up to date.
class RecoveryTracker {
 public:
  // `identity` is this member's. `raft` must still have the snapshot that it started with.
  RecoveryTracker(const raft::Identity& identity, raft::Raft& raft, const AppliedState& state);

  // Call it in every pass of the replica. A member does not recover unless it `may_serve`.
  void advance(StepContext& ctx, bool may_serve);
  // Makes the member recover again, as it must after a repair.
  void restart();

  bool has_recovered() const { return has_recovered_; }

  // Returns true if this member has all that the leader has committed, and has applied it now or at
  // an earlier time. A long transaction therefore does not make a member unready.
  bool is_caught_up() const;

  // Returns true if the member has ever recovered, or is_caught_up() has ever been true.
  bool has_caught_up() const { return has_caught_up_; }

  // Returns true while a voter that was added, perhaps this member, has not been promoted.
  bool awaits_voters() const;

 private:
  // Returns the index that a recovering member must apply, or nullopt if it is still unknown.
  std::optional<Index> index_to_recover() const;
  void request_read_index(StepContext& ctx);
  void track_initial_voters(Instant now);
  void advance_to_target();

  const NodeId& node_;
  raft::Raft& raft_;
  const AppliedState& state_;
  // False for a new member. It has served nothing, and the leader has queued no messages for it.
  const bool needs_read_index_;
  bool has_requested_read_index_ = false;
  std::optional<Index> target_;  // The lowest index_to_recover() so far.
  bool has_recovered_ = false;
  bool has_caught_up_ = false;
  std::size_t awaited_initial_voters_ = 0;
  Instant last_forming_at_;
};

}  // namespace graftd::replica
