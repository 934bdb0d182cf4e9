#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/applied_state.hpp"
#include "core/replica/effects.hpp"
#include "core/replica/lessor.hpp"
#include "core/replica/pending_requests.hpp"
#include "core/replica/proposer.hpp"
#include "core/replica/responder.hpp"

#include <optional>

namespace graftd {

// The read path: get, list and lease queries. Keep-alives take this path too, because they need a
// confirmed leader but usually no log entry.
//
// A local read is served at once from this member's state. A linearizable read is served by the
// leader after a quorum has confirmed its leadership (ReadIndex, thesis §6.4).
class ReadService {
 public:
  ReadService(Raft& raft,
              const AppliedState& state,
              PendingRequests& pending,
              Responder& responder,
              Lessor& lessor,
              Proposer& proposer)
      : raft_(raft),
        state_(state),
        pending_(pending),
        responder_(responder),
        lessor_(lessor),
        proposer_(proposer) {}

  // Serves a request from the applied state, without confirming the leader. Fails with
  // `auth_changed` or `forbidden` if the request's auth guard no longer allows it.
  void serve(Turn& turn, Ticket ticket);

  // Starts a linearizable read. A sole voter serves it before this call returns. Leader only.
  void start_linearizable(Turn& turn, Ticket ticket);

  // Serves the reads that Raft has confirmed. All committed entries must have been applied.
  void serve_confirmed(Turn& turn);

 private:
  std::optional<Refused> check_guard(const PendingRequest& request) const;
  Outcome read_key(const GetRequest& get) const;
  Outcome read_range(const ListRequest& list) const;
  void renew_lease(Turn& turn, Ticket ticket, LeaseId id);

  Raft& raft_;
  const AppliedState& state_;
  PendingRequests& pending_;
  Responder& responder_;
  Lessor& lessor_;
  Proposer& proposer_;
};

}  // namespace graftd
