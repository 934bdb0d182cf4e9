#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/requests/pending_requests.hpp"
#include "core/replica/requests/request_tracer.hpp"
#include "core/replica/requests/revision_pins.hpp"

namespace graftd::replica {

// Completes requests. It removes a request from the table and sends the response to the local
// client, or to the follower that forwarded the request. All responses pass through this class.
class Responder {
 public:
  // Responses carry the hash of `cluster`. The other arguments must outlive this object.
  Responder(const ClusterId& cluster,
            raft::Raft& raft,
            const AppliedState& state,
            PendingRequests& pending,
            RequestTracer& tracer,
            const Options& options = {});

  // The size up to which a response is sent even if is_batch_full().
  static constexpr std::uint64_t small_response_bytes_max = 4 << 10;

  // Starts a new batch if the messages and responses in `out` have been sent.
  void begin_step(const Effects& out);

  // Returns true if the unsent responses are so large that no further large one may be added. The
  // caller then rejects large reads, and respond() drops the large results of transactions. Nodes
  // pace requests by their estimated responses, so this happens only if keys grow while many reads
  // of them are in progress. Paged requests are exempt, because a page has a fixed size.
  bool is_batch_full() const { return batch_bytes_ >= batch_bytes_max_; }

  // Completes a pending request with `response`, which invalidates `pending_id` and all references
  // to the request. A kv::Error guarantees that the request had no effect, so it becomes
  // kv::UnknownOutcome if an earlier attempt may have been applied.
  void respond(StepContext& ctx, PendingId pending_id, kv::Response response);

  // Responds to a local client's request that is not in PendingRequests, such as one that was
  // rejected on arrival. Records no event.
  void respond_to_client(StepContext& ctx, kv::RequestId id, kv::Response response);

  // Completes a request whose deadline has passed, other than a watch that waits for changes (see
  // WatchHub::expire()). The response is kv::UnknownOutcome if the request may still take effect.
  // `has_leader`, whether this member knows a leader, selects the error message.
  void respond_timed_out(StepContext& ctx, PendingId pending_id, bool has_leader);

  // Returns the pinned revisions. respond() pins the revision of a paged result that is cut short.
  RevisionPins& pins() { return pins_; }

  // Completes a request that this member must not serve in `state`. The sender of a forwarded
  // request tries again with the next leader.
  void refuse(StepContext& ctx, PendingId pending_id, ServiceState state);

 private:
  void complete(StepContext& ctx, PendingId pending_id, kv::Response&& response);
  void defer(PendingId pending_id, kv::TxnResponse&& response);
  kv::Response timeout_response(const PendingRequest& request, bool has_leader) const;

  const Digest cluster_hash_;
  raft::Raft& raft_;
  const AppliedState& state_;
  PendingRequests& pending_;
  RequestTracer& tracer_;
  RevisionPins pins_;
  const std::uint64_t batch_bytes_max_;
  std::uint64_t batch_bytes_ = 0;  // The size of the responses that have not been sent.
};

}  // namespace graftd::replica
