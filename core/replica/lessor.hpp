#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/applied_state.hpp"
#include "core/replica/effects.hpp"
#include "core/replica/lease_countdown.hpp"
#include "core/replica/options.hpp"

#include <optional>
#include <variant>

namespace graftd::replica {

// Expires and renews leases on the leader. The leases themselves are replicated state
// (core/kv/leases.hpp); their remaining time is known only to the leader's LeaseCountdown. A lease
// expires when the lessor proposes its revocation and that entry is applied.
class Lessor {
 public:
  // Keeps references to all arguments, which must outlive this object.
  Lessor(const Options& options, raft::Raft& raft, const AppliedState& state)
      : raft_(raft), state_(state), countdown_(options) {}

  // Advances the clock on which leases expire, which runs only on a leader that is in contact with
  // a quorum. Call it at the start of each step, before any other function.
  void advance_clock(Instant now);

  // Starts and stops timers for the leases that an applied entry granted and revoked.
  void on_applied(const AppliedState::Result& result);

  // Runs the lease timers if this member is a leader that has committed an entry in its term, and
  // otherwise drops them. Proposes the revocation of up to 100 expired leases and, if due, a
  // checkpoint (an entry that saves lease deadlines for the next leader). Proposes nothing during a
  // leadership transfer or while disk space is short.
  void advance(StepContext& ctx);

  // Returns true if this member is the leader and runs the lease timers.
  bool is_started() const { return countdown_.is_started(); }

  // Returns when advance() must run next to expire a lease or write a checkpoint, or nullopt if no
  // timer is running.
  std::optional<Instant> next_deadline() const { return countdown_.next_deadline(); }

  // Handles a keep-alive by restarting the lease's timer. Returns a kv::KeepAliveResponse, or
  // kv::NotFound if the lease is unknown or has expired.
  //
  // If a deadline for the lease was saved in the log for the next leader, returns instead a
  // checkpoint entry that clears that deadline. The caller must propose it, call suspend(), and
  // respond with keep_alive_response() once it is applied.
  //
  // Requires: a quorum has confirmed the leader since the request arrived, because a deposed leader
  // must not extend a lease. See failure case L1 (docs/internals/reliability.md).
  std::variant<kv::Response, kv::LeaseCheckpoint> renew(LeaseId id);

  // Stops the timer of a lease until the entry that is now last in the log is applied, and then
  // restarts it with the full TTL. Call it after proposing the checkpoint that renew() returned, so
  // that a slow commit does not expire the lease.
  void suspend(LeaseId id) { countdown_.suspend(id, raft_.log().last_index()); }

  // Returns a kv::LeasesResponse with one lease and its keys, or with all leases but no keys if
  // `id` is 0. Returns kv::NotFound for an unknown lease. Only the leader reports a remaining time
  // other than 0.
  kv::Response lease_status(LeaseId id) const;

 private:
  raft::Raft& raft_;
  const AppliedState& state_;
  LeaseCountdown countdown_;
};

// Returns the response to a keep-alive that had to wait for a log entry to clear the saved deadline
// of lease `id` (see Lessor::renew()). Call it once that entry is applied to `leases`. The result
// is a kv::KeepAliveResponse, or kv::NotFound if the lease is gone or still has a saved deadline.
kv::Response keep_alive_response(const kv::Leases& leases, LeaseId id);

}  // namespace graftd::replica
