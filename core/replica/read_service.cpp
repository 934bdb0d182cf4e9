#include "core/replica/read_service.hpp"

#include "core/kv/response_size.hpp"
#include "core/replica/errors.hpp"
#include "core/replica/request_traits.hpp"

#include <utility>
#include <variant>

namespace graftd::replica {

void ReadService::serve(StepContext& ctx, PendingId pending_id) {
  const PendingRequest& pending = pending_.at(pending_id);
  const bool needs_timers = std::holds_alternative<kv::KeepAliveRequest>(pending.request) ||
                            (std::holds_alternative<kv::LeasesRequest>(pending.request) &&
                             !is_local_read(pending.request));
  if (needs_timers && !raft_.is_leader()) {
    // This member lost its leadership while the request waited for entries to be applied.
    pending_.set_phase(pending_id, phase::Queued{});
  } else if (state_.store().is_revision_open() &&
             std::holds_alternative<kv::LeasesRequest>(pending.request)) {
    pending_.set_phase(pending_id, phase::AwaitingRevision{});
  } else if (std::optional<kv::Error> error = check_guard(pending)) {
    responder_.respond(ctx, pending_id, *std::move(error));
  } else if (responder_.is_batch_full() && !is_paged(pending.request) &&
             kv::estimate_response_bytes(state_.store(), pending.request) >
                 Responder::small_response_bytes_max) {
    responder_.respond(ctx,
                       pending_id,
                       kv::Error{kv::ErrorCode::busy,
                                 "this server is sending too many large responses; try again"});
  } else if (const auto* keep_alive = std::get_if<kv::KeepAliveRequest>(&pending.request)) {
    renew_lease(ctx, pending_id, keep_alive->lease);
  } else if (const auto* leases = std::get_if<kv::LeasesRequest>(&pending.request)) {
    responder_.respond(ctx, pending_id, lessor_.lease_status(leases->lease));
  } else if (const auto* get = std::get_if<kv::GetRequest>(&pending.request)) {
    responder_.respond(ctx, pending_id, read_key(*get));
  } else {
    views_.start(ctx, pending_id);
  }
}

void ReadService::start_linearizable(StepContext& ctx, PendingId pending_id) {
  pending_.set_phase(pending_id,
                     phase::Reading{raft_.request_read(ctx, pending_.at(pending_id).op_id)});
  serve_confirmed(ctx);
}

void ReadService::serve_confirmed(StepContext& ctx) {
  for (const raft::Raft::ConfirmedRead& read : raft_.drain_confirmed_reads()) {
    confirmed_.push_back(read);
  }
  for (; !confirmed_.empty() && confirmed_.front().index <= state_.index();
       confirmed_.pop_front()) {
    if (const std::optional<PendingId> pending_id = pending_.find_read(confirmed_.front().id)) {
      serve(ctx, *pending_id);
    }
  }
  if (!state_.store().is_revision_open() && pending_.any_in_phase<phase::AwaitingRevision>()) {
    for (const PendingId pending_id : pending_.in_phase<phase::AwaitingRevision>()) {
      serve(ctx, pending_id);
    }
  }
}

std::optional<kv::Error> ReadService::check_guard(const PendingRequest& request) const {
  if (!request.guard) {
    return std::nullopt;
  }
  if (state_.store().is_stale(*request.guard)) {
    return stale_auth_error();
  }
  const auto* keep_alive = std::get_if<kv::KeepAliveRequest>(&request.request);
  const auto* leases = std::get_if<kv::LeasesRequest>(&request.request);
  const kv::Lease* lease = state_.store().leases().find(keep_alive != nullptr ? keep_alive->lease
                                                        : leases != nullptr   ? leases->lease
                                                                              : LeaseId{});
  if (lease != nullptr && request.guard->lease_key_ranges &&
      !kv::has_only_keys_in(*lease, *request.guard->lease_key_ranges)) {
    return command_error(kv::TxnError::forbidden, state_.store().revisions());
  }
  return std::nullopt;
}

kv::Response ReadService::read_key(const kv::GetRequest& get) const {
  const kv::VersionedValue* found = state_.store().find(get.key);
  return found == nullptr ? kv::Response(kv::NotFound{})
                          : kv::Response(kv::GetResponse{found->value, found->mod_revision});
}

void ReadService::renew_lease(StepContext& ctx, PendingId pending_id, LeaseId id) {
  std::variant<kv::Response, kv::LeaseCheckpoint> result = lessor_.renew(id);
  if (auto* response = std::get_if<kv::Response>(&result)) {
    responder_.respond(ctx, pending_id, std::move(*response));
  } else if (raft_.is_transferring()) {
    pending_.set_phase(pending_id, phase::Queued{});
  } else {
    proposer_.propose(ctx, pending_id, std::get<kv::LeaseCheckpoint>(std::move(result)));
    lessor_.suspend(id);
  }
}

}  // namespace graftd::replica
