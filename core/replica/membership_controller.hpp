#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/effects.hpp"
#include "core/replica/options.hpp"
#include "core/replica/pending_requests.hpp"
#include "core/replica/responder.hpp"

#include <string>
#include <string_view>

namespace graftd {

// Executes join, remove, promote and leadership transfer requests on the leader.
//
// Raft allows one configuration change at a time (thesis §4.1), and a change may have to wait for a
// server to respond or catch up. Each waiting request is therefore checked again in every step,
// until it can be proposed or answered. All progress is kept in the request's phase.
class MembershipController {
 public:
  MembershipController(const Identity& identity,
                       const ReplicaOptions& options,
                       Raft& raft,
                       PendingRequests& pending,
                       Responder& responder)
      : identity_(identity),
        options_(options),
        raft_(raft),
        pending_(pending),
        responder_(responder) {}

  // Accepts a join, remove or promote request, which advance() then executes. Leader only.
  void start_change(Ticket ticket) { pending_.set_phase(ticket, phase::Reconfiguring{}); }

  // Starts a leadership transfer (thesis §3.10). Responds at once if the target is this member, or
  // with `conflict` if no voter can take over. Leader only.
  void start_transfer(Turn& turn, Ticket ticket, const TransferRequest& transfer);

  // Proposes or answers each waiting request that is ready. A change that would leave the cluster
  // without a responsive quorum is rejected.
  void advance(Turn& turn);

  // Returns the current members. Only the leader knows the reachability and lag of the others.
  MembersReport report(Instant now) const;

 private:
  void advance_changes(Turn& turn);
  void advance_join(Turn& turn, Ticket ticket, const JoinRequest& join);
  void advance_removal(Turn& turn, Ticket ticket, const RemoveRequest& remove);
  void advance_promotion(Turn& turn, Ticket ticket, const PromoteRequest& promotion);
  void advance_transfers(Turn& turn);
  void reject_duplicate(Turn& turn, Ticket ticket, const JoinRequest& join);
  // Returns true once a majority of `next` has responded to a probe sent for this request.
  bool probe_quorum(Turn& turn, Ticket ticket, const Configuration& next);
  // Proposes `next` once its quorum has responded, or fails the request with `error_prefix`.
  void propose_if_safe(Turn& turn,
                       Ticket ticket,
                       Configuration next,
                       std::string_view kind,
                       const std::string& error_prefix);

  const Identity& identity_;
  const ReplicaOptions& options_;
  Raft& raft_;
  PendingRequests& pending_;
  Responder& responder_;
};

}  // namespace graftd
