#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/leases/lease_countdown.hpp"

#include <deque>
#include <optional>
#include <set>
#include <span>
#include <string>

namespace graftd::replica {

// Expires and renews leases on the leader. The leases themselves are replicated state
// (core/kv/leases.hpp); their remaining time is known only to the leader's LeaseCountdown. A lease
// expires when the lessor proposes its revocation and that entry is applied.
//
// No call does work in proportion to the number of leases or to the keys of a lease, except for a
// local lease_status().
class Lessor {
 public:
  // The most revocations of expired leases that are proposed but not applied yet. Client writes
  // wait behind no more than these when many leases expire together.
  static constexpr std::size_t revocations_max = 1000;

  // Keeps references to all arguments, which must outlive this object.
  Lessor(const Options& options, raft::Raft& raft, const AppliedState& state)
      : raft_(raft), state_(state), countdown_(options) {}

  // Advances the clock on which leases expire, which runs only on a leader that is in contact with
  // a quorum and has no keep-alive waiting behind a long entry. Call it at the start of each step,
  // before any other function.
  void advance_clock(Instant now);

  // Returns true if a confirmed keep-alive may be served although its read index is not applied
  // yet: all its leases exist, and no entry up to `read_index` revokes one. Otherwise the
  // keep-alive must wait, and the clock stands still until that index is applied.
  bool admit_early_renewal(std::span<const LeaseId> ids, Index read_index);

  // Starts and stops timers for the leases that an applied entry granted and revoked.
  void on_applied(const AppliedState::Result& result);

  // Runs the lease timers if this member is a leader that has committed an entry in its term, and
  // otherwise drops them. Proposes the revocation of up to 100 expired leases and, if due, a
  // checkpoint (an entry that saves lease deadlines for the next leader). Proposes nothing during a
  // leadership transfer or while disk space is short.
  // Without `trusts_state`, it acts as on a follower.
  void advance(StepContext& ctx, bool trusts_state = true);

  // Returns when advance() must run next to expire a lease or write a checkpoint, or nullopt if no
  // timer is running.
  std::optional<Instant> next_deadline() const { return countdown_.next_deadline(); }

  // Handles keep-alives by restarting the timers of the leases `ids`, and returns the response.
  //
  // Returns nullopt instead if the deadline of one of the leases was saved in the log for the next
  // leader. The caller must then call propose_renewal(), and respond with keep_alive_response()
  // once that entry is applied.
  //
  // Requires: a quorum has confirmed the leader since the request arrived, because a deposed leader
  // must not extend a lease.
  std::optional<kv::KeepAliveResponse> renew(std::span<const LeaseId> ids);

  // Proposes one checkpoint that clears the saved deadlines of the leases `ids`, and returns its
  // position. Their timers stop until the entry is applied and then restart with the full TTL, so
  // that a slow commit does not expire them. `op_id` identifies a client request in events.
  Position propose_renewal(StepContext& ctx,
                           std::span<const LeaseId> ids,
                           const std::string& op_id);

  // Returns the kv::LeasesResponse to `request`, or kv::NotFound for an unknown lease. Only the
  // leader reports a remaining time other than 0.
  kv::Response lease_status(const kv::LeasesRequest& request) const;

 private:
  void find_unapplied_revocations(Index up_to);

  raft::Raft& raft_;
  const AppliedState& state_;
  LeaseCountdown countdown_;
  std::deque<Index> revocations_;  // The proposed revocations that have not been applied yet.
  Index paused_until_;             // The clock stands still until this entry is applied.
  // Includes the leases that the unapplied entries up to searched_index_ may revoke.
  std::set<LeaseId> being_revoked_;
  Index searched_index_;
};

// Returns the response to keep-alives that had to wait for the entry of Lessor::propose_renewal().
// Call it once that entry is applied to `leases`. A lease that is gone or still has a saved
// deadline is reported as expired.
kv::KeepAliveResponse keep_alive_response(const kv::Leases& leases, std::span<const LeaseId> ids);

}  // namespace graftd::replica
