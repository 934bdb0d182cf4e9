#pragma once

#include "core/cluster/service_state.hpp"
#include "core/replica/apply_wait.hpp"
#include "core/replica/leader_tracker.hpp"
#include "core/replica/recovery_tracker.hpp"
#include "core/replica/repair/damage_handler.hpp"

#include <span>

namespace graftd::replica {

// Gathers the facts from which assess_service() derives what this member can serve. A member that
// has left service must recover again before it returns.
class ServiceMonitor {
 public:
  ServiceMonitor(const raft::Identity& identity,
                 const raft::State& raft,
                 const AppliedState& state,
                 const integrity::Monitor& integrity,
                 const DamageHandler& damage,
                 const LeaderTracker& leader,
                 RecoveryTracker& recovery,
                 Instant now);

  void on_stopping() { is_stopping_ = true; }

  void set_sees_duplicate(bool is_seen) { sees_duplicate_ = is_seen; }

  // Keeps the clients of a member that could not write its log away until it has caught up.
  void on_disk_space_change();

  // Brings current() up to date. Returns true if the member has just begun to refuse its clients.
  bool update(Instant now);

  // Returns the service as of the last update().
  Service current() const { return current_; }

  // Returns the service according to the present state, which may be newer than current().
  Service assess(Instant now) const;

  ServiceFacts::Membership membership() const;

  // Returns how long committed entries currently wait to be applied.
  Duration apply_wait(Instant now) const { return apply_wait_.at(now); }

  // Returns the error for a request that needs `values`, some of which are damaged.
  kv::Error damaged_value_error(std::span<const kv::Value> values) const;

 private:
  bool lacks_committed_entries() const;
  void restart_recovery();

  const raft::Identity& identity_;
  const raft::State& raft_;
  const AppliedState& state_;
  const integrity::Monitor& integrity_;
  const DamageHandler& damage_;
  const LeaderTracker& leader_;
  RecoveryTracker& recovery_;
  bool is_stopping_ = false;
  bool sees_duplicate_ = false;
  ApplyWait apply_wait_;
  Service current_;
};

}  // namespace graftd::replica
