#include "core/replica/requests/responder.hpp"

#include "core/kv/response_size.hpp"
#include "core/replica/base/errors.hpp"
#include "core/replica/base/payloads.hpp"
#include "core/replica/requests/request_traits.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

namespace {

// Returns the oldest RangeResult::rest_at in `txn`, or `oldest` if that is older and not 0.
Revision oldest_rest(const kv::TxnResult& txn, Revision oldest) {
  for (const kv::OperationResult& result : txn.results) {
    if (const auto* nested = std::get_if<kv::NestedTxnResult>(&result)) {
      oldest = oldest_rest(nested->result.front(), oldest);
    } else if (const auto* range = std::get_if<kv::RangeResult>(&result);
               range != nullptr && range->rest_at) {
      const Revision revision = range->rest_at->revision;
      oldest = oldest == Revision{} ? revision : std::min(oldest, revision);
    }
  }
  return oldest;
}

// Returns the revision at which the rest of `response` can be read, or 0 if it is complete.
Revision revision_of_rest(const kv::Response& response) {
  if (const auto* range = std::get_if<kv::RangeResponse>(&response)) {
    return range->result.rest_at ? range->result.rest_at->revision : Revision{};
  }
  const auto* txn = std::get_if<kv::TxnResponse>(&response);
  return txn != nullptr ? oldest_rest(txn->result, {}) : Revision{};
}

// Returns the revision that the client needs to read the rest of `response`, or 0 if it needs none.
Revision revision_to_pin(const kv::Request& request, const kv::Response& response) {
  const auto* read = std::get_if<kv::RangeRequest>(&request);
  const bool is_further_page = read != nullptr && read->continue_at;
  return is_paged(request) && !is_further_page ? revision_of_rest(response) : Revision{};
}

bool is_removal(const kv::Request& request) {
  const auto* change = std::get_if<kv::MemberChangeRequest>(&request);
  return change != nullptr && change->action == kv::MemberChangeRequest::Action::remove;
}

kv::Response result_too_large(const kv::Request& request) {
  if (is_write(request)) {
    return kv::UnknownOutcome{"the transaction was applied, but its results are too large"};
  }
  return kv::Error{kv::ErrorCode::bad_request, "the result is too large; read it in pages"};
}

kv::Response refusal(const PendingRequest& request, const kv::Error& error) {
  if (!is_read_only(request.request) && !std::holds_alternative<phase::Queued>(request.phase) &&
      !std::holds_alternative<phase::Delayed>(request.phase)) {
    return kv::UnknownOutcome{"the request may have been applied, but " + error.message};
  }
  return request.origin ? kv::Error{kv::ErrorCode::not_leader, error.message} : error;
}

}  // namespace

Responder::Responder(const ClusterId& cluster,
                     raft::Raft& raft,
                     const AppliedState& state,
                     PendingRequests& pending,
                     RequestTracer& tracer,
                     const Options& options)
    : cluster_hash_(digest_of(cluster.text)),
      raft_(raft),
      state_(state),
      pending_(pending),
      tracer_(tracer),
      batch_bytes_max_(std::max(options.pending_bytes_max, Options().pending_bytes_max) / 2 * 3) {}

void Responder::begin_step(const Effects& out) {
  if (out.responses.empty() && out.messages.empty()) {
    batch_bytes_ = 0;
  }
}

void Responder::refuse(StepContext& ctx, PendingId pending_id, ServiceState state) {
  complete(ctx, pending_id, refusal(pending_.at(pending_id), unavailable_error(state)));
}

// The request that finds damaged memory ends before the member has decided what to do about it.
void Responder::respond(StepContext& ctx, PendingId pending_id, kv::Response response) {
  if (!state_.store().memory_damage().empty() &&
      traits_of(pending_.at(pending_id).request).subject != Subject::cluster) {
    response = refusal(
        pending_.at(pending_id),
        {kv::ErrorCode::unavailable,
         "this member serves no data: it has just found damage in its memory; use another member"});
  }
  complete(ctx, pending_id, std::move(response));
}

void Responder::complete(StepContext& ctx, PendingId pending_id, kv::Response&& response) {
  if (auto* txn = std::get_if<kv::TxnResponse>(&response);
      txn != nullptr && !txn->deferred_reads.empty() && !pending_.at(pending_id).origin) {
    return defer(pending_id, std::move(*txn));
  }
  PendingRequest request = pending_.remove(pending_id);
  const std::uint64_t bytes = is_paged(request.request) ? 0 : kv::approximate_read_bytes(response);
  if (is_batch_full() && bytes > small_response_bytes_max &&
      std::holds_alternative<kv::TxnResponse>(response) && is_write(request.request)) {
    response = kv::UnknownOutcome{
        "the transaction was applied, but its results were dropped because this server is sending "
        "too many large responses"};
  } else {
    batch_bytes_ += bytes;
  }
  if (const auto* error = std::get_if<kv::Error>(&response); error && request.maybe_applied) {
    if (error->code == kv::ErrorCode::not_found && is_removal(request.request)) {
      response = kv::AppliedResponse{
          raft_.state().configuration_index()};  // The earlier attempt removed the member.
    } else {
      response = kv::UnknownOutcome{
          "an earlier attempt may have been applied; the last one was not: " + error->message};
    }
  }
  if (request.origin) {
    raft_.send_message(
        ctx,
        request.origin->node,
        raft::ForwardReply{
            request.origin->message, state_.index(), encode_response(response, request.stages)});
    return;
  }
  const RequestTraits traits = traits_of(request.request);
  if (traits.paging == kv::Paging::none && revision_of_rest(response) != Revision{}) {
    response = result_too_large(request.request);
  }
  tracer_.trace_response(ctx, request, response);
  const Revision pinned = revision_to_pin(request.request, response);
  respond_to_client(ctx, request.id, std::move(response));
  ctx.out.responses.back().stages = request.stages;
  ctx.out.responses.back().loads_values = traits.loads_values;
  ctx.out.responses.back().is_awaited = std::move(request.is_awaited);
  ctx.out.responses.back().is_write = traits.access == Access::writes;
  if (pinned != Revision{}) {
    ctx.out.responses.back().pin = pins_.pin(pinned);
  } else if (const auto* leases = std::get_if<kv::LeasesRequest>(&request.request);
             leases != nullptr && leases->starts_backup) {
    ctx.out.responses.back().pin = pins_.pin_for_backup(state_.store().revisions().compacted);
  }
}

void Responder::defer(PendingId pending_id, kv::TxnResponse&& response) {
  kv::DeferredReads reads(std::move(response.result),
                          std::move(response.deferred_reads),
                          kv::result_budget(is_paged(pending_.at(pending_id).request)));
  pending_.set_phase(
      pending_id,
      phase::Collecting{std::make_shared<phase::Collecting::State>(
          phase::Collecting::State{response.index, response.revision, std::move(reads)})});
}

void Responder::respond_to_client(StepContext& ctx, kv::RequestId id, kv::Response response) {
  ctx.out.responses.push_back({.id = id,
                               .body = std::move(response),
                               .term = raft_.state().term(),
                               .applied_index = state_.index(),
                               .leader = raft_.state().leader,
                               .revisions = state_.store().revisions(),
                               .cluster_hash = cluster_hash_});
}

void Responder::respond_timed_out(StepContext& ctx, PendingId pending_id, bool has_leader) {
  respond(ctx, pending_id, timeout_response(pending_.at(pending_id), has_leader));
}

kv::Response Responder::timeout_response(const PendingRequest& request, bool has_leader) const {
  const auto* applying = std::get_if<phase::Applying>(&request.phase);
  const auto* txn =
      applying != nullptr ? std::get_if<kv::TxnResponse>(applying->response.get()) : nullptr;
  if (std::holds_alternative<phase::Collecting>(request.phase) ||
      (txn != nullptr && !txn->deferred_reads.empty())) {
    return kv::UnknownOutcome{
        "the transaction was applied, but reading its results timed out; read large ranges in "
        "separate requests"};
  }
  if (applying != nullptr) {
    return *applying->response;
  }
  const bool maybe_applied = std::holds_alternative<phase::Proposed>(request.phase) ||
                             std::holds_alternative<phase::Forwarded>(request.phase) ||
                             request.maybe_applied;
  if (maybe_applied && !is_read_only(request.request)) {
    return kv::UnknownOutcome{
        "timed out waiting for a quorum to commit the change; it may still be applied"};
  }
  if (const auto* queued = std::get_if<phase::Queued>(&request.phase);
      queued != nullptr && queued->weight > 0 && raft_.state().is_leader()) {
    return kv::Error{kv::ErrorCode::busy,
                     "the transaction timed out behind other expensive ones of the same user; it "
                     "was not applied; send fewer at once"};
  }
  if (std::holds_alternative<phase::Delayed>(request.phase)) {
    return kv::Error{
        kv::ErrorCode::busy,
        "the write timed out while the leader delayed it, because commits or snapshots "
        "do not keep up; it was not applied; check the disks and the followers"};
  }
  if (std::holds_alternative<phase::Reconfiguring>(request.phase)) {
    const auto* join = std::get_if<kv::JoinRequest>(&request.request);
    if (join != nullptr && raft_.state().configuration().contains(join->id)) {
      return kv::UnknownOutcome{
          "server " + join->id.text +
          " is now a member, but was unreachable or did not catch up before the timeout; it counts "
          "toward the quorum once it has caught up. Remove it if it will not return"};
    }
    return kv::Error{
        kv::ErrorCode::unavailable,
        "the server was unreachable or did not catch up before the timeout; the quorum "
        "is unchanged"};
  }
  if (std::holds_alternative<phase::Scanning>(request.phase)) {
    return kv::Error{kv::ErrorCode::busy,
                     "the read did not finish before its timeout; read or compare fewer keys in "
                     "one request, or try again later"};
  }
  if (std::holds_alternative<phase::Reading>(request.phase) && has_leader &&
      !raft_.state().is_leader()) {
    return kv::Error{kv::ErrorCode::quorum_timeout,
                     "timed out waiting for a quorum to confirm the leader, or for this member to "
                     "catch up with the leader; try another member"};
  }
  if (std::holds_alternative<phase::Transferring>(request.phase)) {
    return kv::Error{kv::ErrorCode::unavailable,
                     "the leadership transfer timed out; no other server took over"};
  }
  return kv::Error{
      kv::ErrorCode::quorum_timeout,
      has_leader
          ? "timed out waiting for a quorum to confirm the leader"
          : "timed out waiting for a leader; check that a majority of the voters is running"};
}

}  // namespace graftd::replica
