#include "core/replica/writes/forwarder.hpp"

#include "core/base/ensure.hpp"
#include "core/base/overloaded.hpp"
#include "core/replica/base/payloads.hpp"
#include "core/replica/requests/request_traits.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace graftd::replica {

namespace {

bool removes_member(const kv::Request& request, const NodeId& name, const Configuration& members) {
  const auto* change = std::get_if<kv::MemberChangeRequest>(&request);
  return change != nullptr && change->action == kv::MemberChangeRequest::Action::remove &&
         change->targets(name, members);
}

// Returns true if the response has the remaining time of leases, which goes out of date.
bool reports_lease_time(const kv::Request& request, const kv::Response& response) {
  const auto* txn = std::get_if<kv::TxnRequest>(&request);
  const bool only_grants = txn != nullptr && txn->txn.then_ops.size() == 1 &&
                           std::holds_alternative<kv::GrantLeaseOp>(txn->txn.then_ops.front());
  return only_grants || std::holds_alternative<kv::KeepAliveResponse>(response) ||
         std::holds_alternative<kv::LeasesResponse>(response);
}

bool has_shape_of(const kv::Txn& txn, const kv::TxnResult& txn_result) {
  const auto is_result_of =
      Overloaded{[](const kv::PutOp&, const std::monostate&) { return true; },
                 [](const kv::UpdateOp&, const std::monostate&) { return true; },
                 [](const kv::DeleteRangeOp&, const kv::DeleteResult&) { return true; },
                 [](const kv::RevokeLeaseOp&, const kv::DeleteResult&) { return true; },
                 [](const kv::RangeOp&, const kv::RangeResult&) { return true; },
                 [](const kv::GrantLeaseOp&, const kv::GrantLeaseResult&) { return true; },
                 [](const kv::NestedTxn& op, const kv::NestedTxnResult& nested) {
                   return has_shape_of(op.nested.front(), nested.result.front());
                 },
                 [](const auto&, const auto&) { return false; }};
  return (txn_result.succeeded || !txn.comparisons.empty()) &&
         std::ranges::equal(txn_result.succeeded ? txn.then_ops : txn.else_ops,
                            txn_result.results,
                            [&](const auto& op, const auto& result) {
                              return std::visit(is_result_of, op, result);
                            });
}

// Returns true if `response` has the form that the APIs rely on for `request`.
bool has_shape_of(const kv::Request& request, const kv::Response& response) {
  using std::holds_alternative;
  if (holds_alternative<kv::Error>(response) || holds_alternative<kv::UnknownOutcome>(response)) {
    return true;
  }
  if (const auto* txn = std::get_if<kv::TxnRequest>(&request)) {
    const auto* executed = std::get_if<kv::TxnResponse>(&response);
    return executed != nullptr && has_shape_of(txn->txn, executed->result);
  }
  if (const auto* keep_alive = std::get_if<kv::KeepAliveRequest>(&request)) {
    const auto* renewed = std::get_if<kv::KeepAliveResponse>(&response);
    return renewed != nullptr &&
           std::ranges::mismatch(
               renewed->renewals, keep_alive->leases, {}, &kv::LeaseRenewal::lease)
                   .in1 == renewed->renewals.end();
  }
  if (holds_alternative<kv::LeasesRequest>(request)) {
    return holds_alternative<kv::LeasesResponse>(response) ||
           holds_alternative<kv::NotFound>(response);
  }
  return holds_alternative<kv::MembersRequest>(request)
             ? holds_alternative<kv::MembersResponse>(response)
             : holds_alternative<kv::AppliedResponse>(response);
}

}  // namespace

void Forwarder::forward(StepContext& ctx, PendingId pending_id, const NodeId& leader) {
  const PendingRequest& request = pending_.at(pending_id);
  ensure(!request.origin, "a request is forwarded at most one hop");
  const MessageId message = raft_.send_message(
      ctx,
      leader,
      raft::ForwardRequest{request.deadline - ctx.now.mono,
                           encode_request(request.request, request.guard, request.author)});
  pending_.set_phase(pending_id, phase::Forwarded{leader, message, ctx.now.mono});
}

std::optional<PendingId> Forwarder::on_reply(StepContext& ctx,
                                             const raft::Message& message,
                                             const raft::ForwardReply& reply,
                                             ForwardedResponse&& forwarded) {
  const std::optional<PendingId> pending_id = pending_.find_forwarded(reply.request_id);
  if (!pending_id) {
    return std::nullopt;
  }
  if (!has_shape_of(pending_.at(*pending_id).request, forwarded.response)) {
    raft_.reject_message(ctx, message, "the response does not fit the request");
    return std::nullopt;
  }
  pending_.add_leader_stages(*pending_id, forwarded.stages);
  kv::Response& response = forwarded.response;
  if (auto* list = std::get_if<kv::MembersResponse>(&response)) {
    list->unstarted = raft_.state().configuration().unstarted;
  }
  const auto* error = std::get_if<kv::Error>(&response);
  if (error != nullptr && error->code == kv::ErrorCode::not_leader) {
    // The request had no effect, so it can be sent again. If the sender is still the known leader,
    // the request waits for the next heartbeat or leader change.
    pending_.set_phase(*pending_id, phase::Queued{});
    return raft_.state().leader != message.from ? pending_id : std::nullopt;
  }
  if (message.term == raft_.state().term()) {
    raft_.learn_commit(ctx, reply.applied);
  }
  const Instant sent_at = std::get<phase::Forwarded>(pending_.at(*pending_id).phase).sent_at;
  if (std::holds_alternative<kv::KeepAliveResponse>(response) &&
      ctx.now.mono - sent_at > renewal_age_max_) {
    pending_.set_phase(*pending_id, phase::Queued{});
    return pending_id;
  }
  // A member does not receive the entry that removes it.
  const kv::Request& request = pending_.at(*pending_id).request;
  const bool is_removed = removes_member(request, self_, raft_.state().configuration());
  if (reply.applied <= state_.index() || is_removed || reports_lease_time(request, response)) {
    responder_.respond(ctx, *pending_id, std::move(response));
  } else {
    pending_.set_phase(
        *pending_id,
        phase::Applying{reply.applied, std::make_shared<kv::Response>(std::move(response))});
  }
  return std::nullopt;
}

void Forwarder::release_responses(StepContext& ctx, bool keeping_up) {
  const Index up_to = keeping_up ? state_.index() : Index{~std::uint64_t{0}};
  while (const std::optional<PendingId> pending_id = pending_.find_applying(up_to)) {
    const auto& held = std::get<phase::Applying>(pending_.at(*pending_id).phase);
    responder_.respond(ctx, *pending_id, std::move(*held.response));
  }
}

void Forwarder::on_disconnected(StepContext& ctx, const NodeId& peer) {
  for (const PendingId pending_id : pending_.in_phase<phase::Forwarded>()) {
    if (std::get<phase::Forwarded>(pending_.at(pending_id).phase).leader != peer) {
      continue;
    }
    if (is_retryable(pending_.at(pending_id).request)) {
      pending_.retry(pending_id);
    } else {
      responder_.respond(
          ctx,
          pending_id,
          kv::UnknownOutcome{
              "the connection to the leader was lost during the request; it may or may not "
              "have been applied"});
    }
  }
}

void Forwarder::on_leader_changed() {
  for (const PendingId pending_id : pending_.in_phase<phase::Forwarded>()) {
    if (is_retryable(pending_.at(pending_id).request)) {
      pending_.retry(pending_id);
    }
  }
}

bool Forwarder::accept(const raft::Message& message, StorageId storage_id) {
  const bool is_tracked = message.term > untracked_term_;
  return is_tracked && deduplicator_.accept(message.from, storage_id, message.id);
}

}  // namespace graftd::replica
