#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/leases/lessor.hpp"
#include "core/replica/reads/read_views.hpp"
#include "core/replica/requests/pending_requests.hpp"
#include "core/replica/requests/responder.hpp"

#include <deque>
#include <expected>
#include <vector>

namespace graftd::replica {

// The read path: get, range and lease queries. Keep-alives take this path too, because they need a
// confirmed leader but usually no log entry.
//
// A local read is served at once from this member's state. A linearizable read is served once a
// quorum has confirmed the leader and this member has applied the read index (ReadIndex, thesis
// §6.4). Any member serves reads of keys; lease queries and keep-alives need the leader's timers.
class ReadService {
 public:
  // Keeps references to all arguments, which must outlive this object.
  ReadService(raft::Raft& raft,
              const AppliedState& state,
              PendingRequests& pending,
              Responder& responder,
              Lessor& lessor,
              ReadViews& views)
      : raft_(raft),
        state_(state),
        pending_(pending),
        responder_(responder),
        lessor_(lessor),
        views_(views) {}

  // Responds to a pending read from the applied state, without confirming the leader. Fails with
  // `auth_changed` if users or roles have changed since the request was authorized, or with
  // `forbidden` if it names a lease with keys that the client may not access (see kv::AuthGuard).
  // A large read fails with `busy` while Responder::is_batch_full().
  void serve(StepContext& ctx, PendingId pending_id);

  // Queues a pending read until serve_confirmed() may respond to it. Reads are confirmed in groups;
  // see Raft::request_read(). Requires: this member is the leader, or the route is
  // Route::read_index.
  void start_linearizable(StepContext& ctx, PendingId pending_id);

  // Serves the reads that Raft has confirmed and whose read index has been applied. If this member
  // has lost its leadership, the caller must first have queued its reads again.
  void serve_confirmed(StepContext& ctx);

 private:
  // Serves the keep-alives among `reads` that need not wait for a long apply to reach their index.
  void renew_early(StepContext& ctx, const raft::ConfirmedReads& reads);
  std::expected<void, kv::Error> authorize(const PendingRequest& request) const;
  kv::Response read_key(const kv::GetRequest& get) const;
  bool may_use_lease(const PendingRequest& request, LeaseId id) const;
  void renew_leases(StepContext& ctx, PendingId pending_id);
  void propose_renewals(StepContext& ctx);

  raft::Raft& raft_;
  const AppliedState& state_;
  PendingRequests& pending_;
  Responder& responder_;
  Lessor& lessor_;
  ReadViews& views_;
  // The confirmations whose read index has not been applied yet, oldest first.
  std::deque<raft::ConfirmedReads> confirmed_;
  std::vector<PendingId> renewing_;  // The keep-alives that wait for propose_renewals().
  std::size_t renewing_leases_ = 0;  // The number of leases in them.
};

}  // namespace graftd::replica
