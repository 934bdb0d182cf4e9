#include "core/replica/responder.hpp"

#include "core/replica/payloads.hpp"
#include "core/replica/request_traits.hpp"

#include <utility>

namespace graftd {

Responder::Responder(const ClusterId& cluster,
                     Raft& raft,
                     const AppliedState& state,
                     PendingRequests& pending,
                     RequestTracer& tracer)
    : cluster_hash_(digest_of(cluster.text)),
      raft_(raft),
      state_(state),
      pending_(pending),
      tracer_(tracer) {}

void Responder::respond(Turn& turn, Ticket ticket, Outcome outcome) {
  const PendingRequest request = pending_.remove(ticket);
  if (const auto* refused = std::get_if<Refused>(&outcome); refused && request.maybe_applied) {
    if (refused->code == ErrorCode::not_found &&
        std::holds_alternative<RemoveRequest>(request.request)) {
      outcome = Applied{raft_.configuration_index()};  // The earlier attempt removed the member.
    } else {
      outcome = Unknown{"an earlier attempt may have been applied; the last one was not: " +
                        refused->message};
    }
  }
  if (request.origin) {
    Message message = raft_.make_message(
        turn,
        request.origin->node,
        ForwardReply{request.origin->message, state_.index(), encode_outcome(outcome)});
    raft_.record_send(turn, message);
    turn.out.early.push_back(std::move(message));
    return;
  }
  tracer_.trace_response(turn, request, outcome);
  respond_to_client(turn, request.id, std::move(outcome));
}

void Responder::respond_to_client(Turn& turn, RequestId id, Outcome outcome) {
  turn.out.answers.push_back({.id = id,
                              .outcome = std::move(outcome),
                              .term = raft_.term(),
                              .applied = state_.index(),
                              .leader = raft_.leader(),
                              .revisions = state_.store().revisions(),
                              .cluster = cluster_hash_});
}

void Responder::respond_timed_out(Turn& turn, Ticket ticket, bool has_leader) {
  respond(turn, ticket, timeout_outcome(pending_.at(ticket), has_leader));
}

Outcome Responder::timeout_outcome(const PendingRequest& request, bool has_leader) const {
  if (const auto* applying = std::get_if<phase::Applying>(&request.phase)) {
    return *applying->outcome;
  }
  const bool maybe_applied = std::holds_alternative<phase::Proposed>(request.phase) ||
                             std::holds_alternative<phase::Forwarded>(request.phase) ||
                             request.maybe_applied;
  if (maybe_applied && !changes_nothing(request.request)) {
    return Unknown{"timed out waiting for a quorum to commit the change; it may still be applied"};
  }
  if (std::holds_alternative<phase::Reconfiguring>(request.phase)) {
    const auto* join = std::get_if<JoinRequest>(&request.request);
    if (join != nullptr && raft_.configuration().contains(join->id)) {
      return Unknown{
          "server " + join->id.text +
          " is now a member, but was unreachable or did not catch up before the timeout; it counts "
          "toward the quorum once it has caught up. Remove it if it will not return"};
    }
    return Refused{ErrorCode::unavailable,
                   "the server was unreachable or did not catch up before the timeout; the quorum "
                   "is unchanged"};
  }
  if (std::holds_alternative<phase::Transferring>(request.phase)) {
    return Refused{ErrorCode::unavailable,
                   "the leadership transfer timed out; no other server took over"};
  }
  return Refused{
      ErrorCode::no_quorum,
      has_leader
          ? "timed out waiting for a quorum to confirm the leader"
          : "timed out waiting for a leader; check that a majority of the voters is running"};
}

}  // namespace graftd
