#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/requests/pending_requests.hpp"
#include "core/replica/requests/responder.hpp"

#include <cstdint>

namespace graftd::replica {

// Executes joins, member changes and leadership transfers on the leader.
//
// Raft allows one configuration change at a time (thesis §4.1), and a change may have to wait for a
// server to respond or catch up. Each waiting request is therefore checked again in every pass of
// the replica, until it can be proposed or answered. All progress is kept in the request's phase.
class MembershipController {
 public:
  // Keeps references to all arguments, which must outlive this object.
  MembershipController(const raft::Identity& identity,
                       const Options& options,
                       raft::Raft& raft,
                       PendingRequests& pending,
                       Responder& responder)
      : identity_(identity),
        options_(options),
        raft_(raft),
        pending_(pending),
        responder_(responder) {}

  // Accepts a membership change, which advance() then executes. Leader only.
  void start_change(PendingId pending_id) {
    pending_.set_phase(pending_id, phase::Reconfiguring{});
  }

  // Starts a leadership transfer (thesis §3.10). Responds at once if the target is this member, or
  // with `conflict` if no voter can take over. Leader only.
  void start_transfer(StepContext& ctx, PendingId pending_id, const kv::TransferRequest& transfer);

  // Proposes or answers each waiting membership request that is ready, and completes finished
  // leadership transfers. A change that would leave the cluster without a responsive quorum is
  // rejected. Call it in every pass of the replica.
  void advance(StepContext& ctx);

  // Returns the current members. Only the leader knows the reachability and lag of the others.
  // With `committed_only`, ignores a change that is not known to be committed.
  kv::MembersResponse member_list(Instant now, bool committed_only = false) const;

 private:
  void advance_changes(StepContext& ctx);
  void advance_join(StepContext& ctx, PendingId pending_id, const kv::JoinRequest& join);
  void advance_member_change(StepContext& ctx,
                             PendingId pending_id,
                             const kv::MemberChangeRequest& change);
  // Handles a join of a server that is not yet the member with the numeric ID `member_id`.
  void advance_claim(StepContext& ctx,
                     PendingId pending_id,
                     const kv::JoinRequest& join,
                     std::uint64_t member_id);
  void advance_transfers(StepContext& ctx);
  void reject_duplicate(StepContext& ctx, PendingId pending_id, const kv::JoinRequest& join);
  // Returns true once a majority of `next` has responded to a probe sent for this request.
  bool probe_quorum(StepContext& ctx, PendingId pending_id, const Configuration& next);

  const raft::Identity& identity_;
  const Options& options_;
  raft::Raft& raft_;
  PendingRequests& pending_;
  Responder& responder_;
};

}  // namespace graftd::replica
