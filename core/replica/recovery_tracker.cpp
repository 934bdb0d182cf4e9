#include "core/replica/recovery_tracker.hpp"

#include <algorithm>

namespace graftd::replica {

RecoveryTracker::RecoveryTracker(const raft::Identity& identity,
                                 raft::Raft& raft,
                                 const AppliedState& state)
    : node_(identity.node),
      raft_(raft),
      state_(state),
      needs_read_index_(identity.incarnations.size() > 1 || raft.state().is_rolled_back() ||
                        raft.state().snapshot_position.index != Index{}) {}

void RecoveryTracker::advance(StepContext& ctx, bool may_serve) {
  request_read_index(ctx);
  track_initial_voters(ctx.now.mono);
  if (!has_recovered_ && !awaits_voters() && may_serve) {
    advance_to_target();
  }
  has_caught_up_ = has_caught_up_ || has_recovered_ || is_caught_up();
}

void RecoveryTracker::restart() {
  has_recovered_ = false;
  target_.reset();
}

bool RecoveryTracker::is_caught_up() const {
  if (!state_.is_loaded()) {
    return false;
  }
  const Index commit = raft_.state().commit_index;
  const std::optional<Index> leader_commit =
      raft_.state().is_leader() ? commit : raft_.state().leader_commit.recent_commit();
  return (has_caught_up_ || state_.index() == commit) && commit.value > 0 && leader_commit &&
         commit >= *leader_commit &&
         (raft_.state().is_leader() ? raft_.state().has_committed_in_term()
                                    : raft_.state().last_leader_contact.has_value());
}

// An added voter serves no clients before its promotion, because they would take a response to mean
// that the cluster can now lose another member.
bool RecoveryTracker::awaits_voters() const {
  const Member* self =
      raft_.state().is_leader() ? nullptr : raft_.state().configuration().find(node_);
  return raft_.state().configuration().awaits_voters() || awaited_initial_voters_ > 0 ||
         (self != nullptr && self->is_pending_voter());
}

// A leader's commit index may be too low until it has committed an entry of its term (thesis §6.4).
// The commit index in a message can be older than this process, because the message may have waited
// in the leader's queue. Only a read index covers everything that was committed before the start.
std::optional<Index> RecoveryTracker::index_to_recover() const {
  const std::optional<Position> applied = raft_.state().log.position_at(state_.index());
  if (!applied || applied->term != raft_.state().term()) {
    return std::nullopt;
  }
  if (raft_.state().is_leader()) {
    return applied->index;
  }
  const std::optional<Index> leader_commit = raft_.state().leader_commit.recent_commit();
  const std::optional<Index> read_index = raft_.state().latest_read_index();
  if (!leader_commit || !raft_.state().last_leader_contact || (needs_read_index_ && !read_index)) {
    return std::nullopt;
  }
  return std::max({*leader_commit, raft_.state().commit_index, read_index.value_or(Index{})});
}

// Raft repeats the request until some leader has confirmed it.
void RecoveryTracker::request_read_index(StepContext& ctx) {
  if (needs_read_index_ && !has_requested_read_index_ && raft_.state().last_leader_contact) {
    has_requested_read_index_ = true;
    raft_.request_read(ctx, "");
  }
}

// Members that start together become voters one after another. The first client waits briefly for
// all of them, because it would take a response to mean that the cluster can now lose a member.
void RecoveryTracker::track_initial_voters(Instant now) {
  constexpr Duration wait_max = std::chrono::seconds(2);
  const Configuration& configuration = raft_.state().configuration();
  if (configuration.is_forming && raft_.state().is_leader()) {
    awaited_initial_voters_ = configuration.members.size() + configuration.unstarted.size();
    last_forming_at_ = now;
  } else if (awaited_initial_voters_ > 0) {
    const std::size_t voters = raft_.state().committed_configuration().voters().size();
    if (voters >= awaited_initial_voters_ || now - last_forming_at_ >= wait_max) {
      awaited_initial_voters_ = 0;
    }
  }
}

// The target does not follow later commits, or steady writes could keep it out of reach forever.
void RecoveryTracker::advance_to_target() {
  if (const std::optional<Index> index = index_to_recover()) {
    target_ = std::min(target_.value_or(*index), *index);
    has_recovered_ = state_.index() >= *target_;
  }
}

}  // namespace graftd::replica
