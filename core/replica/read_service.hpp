#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/applied_state.hpp"
#include "core/replica/effects.hpp"
#include "core/replica/lessor.hpp"
#include "core/replica/pending_requests.hpp"
#include "core/replica/proposer.hpp"
#include "core/replica/read_views.hpp"
#include "core/replica/responder.hpp"

#include <deque>
#include <optional>

namespace graftd::replica {

// The read path: get, range and lease queries. Keep-alives take this path too, because they need a
// confirmed leader but usually no log entry.
//
// A local read is served at once from this member's state. A linearizable read is served by the
// leader after a quorum has confirmed its leadership (ReadIndex, thesis §6.4).
class ReadService {
 public:
  // Keeps references to all arguments, which must outlive this object.
  ReadService(raft::Raft& raft,
              const AppliedState& state,
              PendingRequests& pending,
              Responder& responder,
              Lessor& lessor,
              Proposer& proposer,
              ReadViews& views)
      : raft_(raft),
        state_(state),
        pending_(pending),
        responder_(responder),
        lessor_(lessor),
        proposer_(proposer),
        views_(views) {}

  // Responds to a pending read from the applied state, without confirming the leader. Fails with
  // `auth_changed` if users or roles have changed since the request was authorized, or with
  // `forbidden` if it names a lease with keys that the client may not access (see kv::AuthGuard).
  // A large read fails with `busy` while Responder::is_batch_full().
  void serve(StepContext& ctx, PendingId pending_id);

  // Queues a pending read until a quorum confirms this leader (ReadIndex, thesis §6.4), after which
  // serve_confirmed() responds. Reads are confirmed in groups: the next heartbeat round starts in
  // Raft::end_batch() or when the current round completes. Leader only.
  void start_linearizable(StepContext& ctx, PendingId pending_id);

  // Serves the reads that Raft has confirmed, once their read index is applied.
  void serve_confirmed(StepContext& ctx);

 private:
  // Returns an error if the request's auth guard is stale or does not cover the keys of its lease.
  std::optional<kv::Error> check_guard(const PendingRequest& request) const;
  kv::Response read_key(const kv::GetRequest& get) const;
  // Serves a keep-alive. If a checkpoint must be committed first, proposes it, or queues the
  // request again during a leadership transfer.
  void renew_lease(StepContext& ctx, PendingId pending_id, LeaseId id);

  raft::Raft& raft_;
  const AppliedState& state_;
  PendingRequests& pending_;
  Responder& responder_;
  Lessor& lessor_;
  Proposer& proposer_;
  ReadViews& views_;
  std::deque<raft::Raft::ConfirmedRead> confirmed_;  // Waiting for their index to be applied.
};

}  // namespace graftd::replica
