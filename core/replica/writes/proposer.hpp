#pragma once

#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/requests/pending_requests.hpp"
#include "core/replica/requests/responder.hpp"
#include "core/replica/writes/write_throttle.hpp"

#include <optional>
#include <string>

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
  // it is applied. The command is never delayed. Leader only.
  void propose(StepContext& ctx, PendingId pending_id, const kv::Command& command);

  // Appends the command for a pending put, delete or transaction request to the log. Under
  // backpressure (write_throttle.hpp), moves the request to phase::Delayed instead. A write in a
  // session is stamped with the leader's session clock and limits, so that all members expire
  // sessions alike. If its user has no room in shares(), the request returns to phase::Queued,
  // or fails with `busy` if the pending requests are near their limit. Leader only.
  void propose_write(StepContext& ctx, PendingId pending_id);

  // Proposes the delayed writes that may proceed, oldest first. Call it in every pass of the
  // replica.
  void advance(StepContext& ctx);

  // Returns the shares, which the caller releases. It must then dispatch the queued requests.
  ApplyShares& shares() { return shares_; }

  // Returns when advance() must run next, or Instant::max() if no write waits for a point in time.
  Instant next_deadline() const {
    return std::min(resume_at_.value_or(Instant::max()), shares_.next_deadline());
  }

  // Returns the time that writes have spent in phase::Delayed, summed over all writes.
  Duration total_delay() const { return total_delay_; }

  // Responds to the requests that were proposed at the index of `entry`, which has just been
  // applied with the result `response`. A request that was proposed in another term fails with
  // `not_leader`.
  void on_applied(StepContext& ctx, const Entry& entry, const kv::Response& response);

  // Handles a proposal whose index was covered by an installed snapshot, so that its result is
  // unknown. Returns true if the request was queued for a retry, which the caller must dispatch.
  // Otherwise responds with kv::UnknownOutcome and returns false.
  bool abandon(StepContext& ctx, PendingId pending_id);

 private:
  // Returns false if backpressure delays the write.
  bool try_write(StepContext& ctx, PendingId pending_id);
  void append_write(StepContext& ctx, PendingId pending_id);
  void append_encoded(StepContext& ctx, PendingId pending_id);
  kv::SessionStamp session_stamp(const Timestamps& now) const;

  const Options& options_;
  raft::Raft& raft_;
  const AppliedState& state_;
  PendingRequests& pending_;
  Responder& responder_;
  WriteThrottle throttle_{options_, raft_.state()};
  ApplyShares shares_;
  std::optional<Instant> resume_at_;
  Duration total_delay_{};
  std::int64_t delayed_writes_ = 0;  // At the end of the previous step.
  Instant previous_step_at_{};
  std::string encoded_;  // Reused, so that encoding a command allocates no memory.
};

}  // namespace graftd::replica
