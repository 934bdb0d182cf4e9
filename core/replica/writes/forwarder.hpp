#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/base/payloads.hpp"
#include "core/replica/requests/pending_requests.hpp"
#include "core/replica/requests/responder.hpp"
#include "core/replica/writes/forward_deduplicator.hpp"

#include <algorithm>
#include <chrono>
#include <optional>

namespace graftd::replica {

// Forwards requests from a follower to the leader, over at most one hop, and handles the replies.
//
// A forwarded request is sent again only if the leader rejected it or if is_retryable() is true for
// it, so no write is executed twice. Functions that queue a request again leave its dispatch to the
// caller.
class Forwarder {
 public:
  // `self` is this member's ID; the other arguments must outlive this object. Construct it before
  // `raft` processes any input: accept() rejects forwarded requests up to the term that `raft` has
  // now, because this member may have executed them before it restarted.
  Forwarder(const NodeId& self,
            const Options& options,
            raft::Raft& raft,
            const AppliedState& state,
            PendingRequests& pending,
            Responder& responder)
      : self_(self),
        renewal_age_max_(std::max<Duration>(std::chrono::seconds(1), options.election_timeout)),
        raft_(raft),
        state_(state),
        pending_(pending),
        responder_(responder),
        untracked_term_(raft.state().term()) {}

  // ---- On the member that the client contacted ----

  // Sends a pending request to `leader` and moves it to phase::Forwarded.
  void forward(StepContext& ctx, PendingId pending_id, const NodeId& leader);

  // Handles the leader's reply to a forwarded request; `response` is its decoded payload. The
  // response is held until this member has applied the leader's state, so that the client can read
  // its own writes here. If the sender is no longer the leader, the request is queued again.
  //
  // A client counts a lease's time from the response, so responses about leases are never held. A
  // keep-alive whose reply took more than a second, and more than an election timeout, is repeated.
  //
  // Returns the request's ID if the caller should dispatch it right away, otherwise nullopt.
  std::optional<PendingId> on_reply(StepContext& ctx,
                                    const raft::Message& message,
                                    const raft::ForwardReply& reply,
                                    ForwardedResponse&& forwarded);

  // Responds to the forwarded requests whose response was held until this member applied the
  // leader's state (phase::Applying). Pass false for `keeping_up` if this member has no leader or
  // is receiving a snapshot. All held responses are then sent: they are still correct, and catching
  // up may take longer than the client waits.
  void release_responses(StepContext& ctx, bool keeping_up);

  // Handles a broken connection from `peer`. Queues the retryable requests that were forwarded to
  // it again, and responds to the other ones with kv::UnknownOutcome.
  void on_disconnected(StepContext& ctx, const NodeId& peer);

  // Handles a change of leader. Forwarded requests that are safe to repeat (is_retryable()) return
  // to phase::Queued, and the caller must dispatch them. The others keep waiting for the old
  // leader's reply or for their deadline.
  void on_leader_changed();

  // ---- On the member that receives a forwarded request ----

  // Returns true if the ForwardRequest in `message`, sent from the data directory `storage_id`, is
  // certainly not a duplicate. Otherwise the caller must drop it without a reply, because an error
  // would claim that it had no effect.
  bool accept(const raft::Message& message, StorageId storage_id);

  // Makes accept() reject forwarded requests that were sent in the current term or earlier. Call it
  // when this member's data directory turns out to be an older copy, because the member may already
  // have executed those requests.
  void on_state_lost() { untracked_term_ = raft_.state().term(); }

 private:
  const NodeId self_;
  const Duration renewal_age_max_;
  raft::Raft& raft_;
  const AppliedState& state_;
  PendingRequests& pending_;
  Responder& responder_;
  ForwardDeduplicator deduplicator_;
  Term untracked_term_;  // Requests up to this term may have been accepted before a restart.
};

}  // namespace graftd::replica
