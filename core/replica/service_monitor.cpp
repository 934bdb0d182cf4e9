#include "core/replica/service_monitor.hpp"

#include "core/replica/base/errors.hpp"

#include <algorithm>

namespace graftd::replica {

ServiceMonitor::ServiceMonitor(const raft::Identity& identity,
                               const raft::State& raft,
                               const AppliedState& state,
                               const integrity::Monitor& integrity,
                               const DamageHandler& damage,
                               const LeaderTracker& leader,
                               RecoveryTracker& recovery,
                               Instant now)
    : identity_(identity),
      raft_(raft),
      state_(state),
      integrity_(integrity),
      damage_(damage),
      leader_(leader),
      recovery_(recovery),
      current_(assess(now)) {}

void ServiceMonitor::on_disk_space_change() {
  if (current_.has(ServiceState::log_unwritable)) {
    restart_recovery();
  }
}

// The entries that a member applies while it recovers are no backlog.
bool ServiceMonitor::update(Instant now) {
  if (!integrity_.may_serve() && !current_.is_withdrawn()) {
    restart_recovery();
  }
  if (recovery_.has_recovered()) {
    apply_wait_.update(now, raft_.commit_index, state_.index());
  }
  const Service previous = current_;
  current_ = assess(now);
  return current_ != previous && current_.refuses_clients() && !previous.refuses_clients();
}

void ServiceMonitor::restart_recovery() {
  recovery_.restart();
  apply_wait_ = {};
}

Service ServiceMonitor::assess(Instant now) const {
  return assess_service(
      {.condition = integrity_.condition(),
       .is_stopping = is_stopping_,
       .is_entry_blocked = damage_.is_blocked(),
       .has_recovered = recovery_.has_recovered(),
       .is_caught_up = recovery_.is_caught_up(),
       .has_caught_up = recovery_.has_caught_up(),
       .awaits_voters = recovery_.awaits_voters(),
       .membership = membership(),
       .leader_contact = leader_.contact(),
       .apply_wait = apply_wait_.at(now),
       .has_corrupt_alarm = state_.store().has_corrupt_alarm(),
       .has_nospace_alarm = state_.store().quota().status().alarms.has(kv::AlarmType::no_space),
       .disk_space = raft_.is_leader() ? raft_.quorum_disk_space(now) : raft_.disk.space(),
       .lacks_committed_entries = lacks_committed_entries(),
       .is_disk_stalled = raft_.disk.is_stalled(now),
       .sees_duplicate = sees_duplicate_});
}

// A member with this name but another data directory is a different server.
ServiceFacts::Membership ServiceMonitor::membership() const {
  using Membership = ServiceFacts::Membership;
  const Member* self = raft_.configuration().find(identity_.node);
  if (self == nullptr ||
      (self->storage_id.value != 0 && self->storage_id != identity_.storage_id)) {
    return Membership::none;
  }
  if (self->role == MemberRole::voter) {
    return Membership::voter;
  }
  return self->is_permanent_learner() ? Membership::learner : Membership::future_voter;
}

// A follower's own commit index stops at a gap in its log, so the leader's counts too.
bool ServiceMonitor::lacks_committed_entries() const {
  const Index committed =
      std::max(raft_.commit_index, raft_.leader_commit.recent_commit().value_or(Index{}));
  return !raft_.is_leader() && committed > raft_.persisted_index;
}

kv::Error ServiceMonitor::damaged_value_error(std::span<const kv::Value> values) const {
  return current_.is_withdrawn() ? unavailable_error(current_.state()) : damage_.error_for(values);
}

}  // namespace graftd::replica
