#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/applied_state.hpp"
#include "core/replica/effects.hpp"
#include "core/replica/options.hpp"
#include "core/replica/pending_requests.hpp"
#include "core/replica/responder.hpp"

namespace graftd::replica {

// The write path. Appends the command of a pending request to the leader's log, and responds when
// the entry at that index is applied.
class Proposer {
 public:
  // Keeps references to all arguments, which must outlive this object.
  Proposer(const Options& options,
           raft::Raft& raft,
           const AppliedState& state,
           PendingRequests& pending,
           Responder& responder)
      : options_(options), raft_(raft), state_(state), pending_(pending), responder_(responder) {}

  // Appends `command` to the log for the pending request and moves the request to phase::Proposed.
  // The entry carries the request's kv::AuthGuard, so that its authorization is checked again when
  // it is applied. Responds with `busy` instead if the log or its uncommitted part is at its size
  // limit. Leader only.
  void propose(StepContext& ctx, PendingId pending_id, const kv::Command& command);

  // Appends the command for a pending put, delete or transaction request to the log, or responds
  // with `busy` if the log is at a size limit. A write in a session is stamped with the leader's
  // session clock and limits, so that all members expire sessions alike. Leader only.
  void propose_write(StepContext& ctx, PendingId pending_id);

  // Responds to the requests that were proposed at the index of `entry`, which has just been
  // applied with the result `response`. A request that was proposed in another term fails with
  // `not_leader`.
  void on_applied(StepContext& ctx, const Entry& entry, const kv::Response& response);

  // Handles a proposal whose index was covered by an installed snapshot, so that its result is
  // unknown. Returns true if the request was queued for a retry, which the caller must dispatch.
  // Otherwise responds with kv::UnknownOutcome and returns false.
  bool abandon(StepContext& ctx, PendingId pending_id);

 private:
  kv::SessionStamp session_stamp(const Timestamps& now) const;

  const Options& options_;
  raft::Raft& raft_;
  const AppliedState& state_;
  PendingRequests& pending_;
  Responder& responder_;
};

}  // namespace graftd::replica
