#include "core/replica/reads/read_service.hpp"

#include "core/base/ensure.hpp"
#include "core/kv/response_size.hpp"
#include "core/replica/base/errors.hpp"
#include "core/replica/requests/request_traits.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace graftd::replica {

void ReadService::serve(StepContext& ctx, PendingId pending_id) {
  const PendingRequest& pending = pending_.at(pending_id);
  const bool reads_leases = std::holds_alternative<kv::LeasesRequest>(pending.request);
  if (!state_.is_loaded() || (reads_leases && state_.store().is_revision_open())) {
    pending_.set_phase(pending_id, phase::AwaitingRevision{});
  } else if (auto authorized = authorize(pending); !authorized) {
    responder_.respond(ctx, pending_id, std::move(authorized).error());
  } else if (responder_.is_batch_full() && !is_paged(pending.request) &&
             kv::estimate_response_bytes(state_.store(), pending.request) >
                 Responder::small_response_bytes_max) {
    responder_.respond(ctx,
                       pending_id,
                       kv::Error{kv::ErrorCode::busy,
                                 "this server is sending too many large responses; try again"});
  } else if (std::holds_alternative<kv::KeepAliveRequest>(pending.request)) {
    renew_leases(ctx, pending_id);
  } else if (const auto* leases = std::get_if<kv::LeasesRequest>(&pending.request)) {
    responder_.respond(ctx, pending_id, lessor_.lease_status(*leases));
  } else if (const auto* get = std::get_if<kv::GetRequest>(&pending.request)) {
    responder_.respond(ctx, pending_id, read_key(*get));
  } else if (std::holds_alternative<kv::GetAuthRequest>(pending.request)) {
    const kv::AuthRecord& auth = state_.store().auth();
    responder_.respond(ctx, pending_id, kv::GetResponse{auth.bytes, auth.revision});
  } else {
    views_.start(ctx, pending_id, raft_.state().configuration().hash_key);
  }
}

void ReadService::start_linearizable(StepContext& ctx, PendingId pending_id) {
  pending_.set_phase(pending_id,
                     phase::Reading{raft_.request_read(ctx, pending_.at(pending_id).op_id)});
}

// A confirmation whose reads have all timed out is dropped, so that confirmed_ stays short on a
// member that lags for a long time.
void ReadService::serve_confirmed(StepContext& ctx) {
  for (const raft::ConfirmedReads& reads : raft_.drain_confirmed_reads()) {
    ensure(confirmed_.empty() || confirmed_.back().last_read < reads.last_read,
           "reads are confirmed in order");
    confirmed_.push_back(reads);
    if (reads.index > state_.index() && raft_.state().is_leader()) {
      renew_early(ctx, confirmed_.back());
    }
    if (reads.index > state_.index() && reads.index <= raft_.state().commit_index) {
      for (const PendingId pending_id : pending_.reads(reads.last_read)) {
        pending_.set_stage(pending_id, Stage::apply);
      }
    }
  }
  for (; !confirmed_.empty(); confirmed_.pop_front()) {
    const auto [last_read, index] = confirmed_.front();
    // A read that ran before its index is applied could miss an acknowledged write.
    if (state_.index() < index && pending_.has_read_up_to(last_read)) {
      break;
    }
    for (const PendingId pending_id : pending_.reads(last_read)) {
      serve(ctx, pending_id);
    }
  }
  if (state_.is_loaded() && !state_.store().is_revision_open() &&
      pending_.any_in_phase<phase::AwaitingRevision>()) {
    for (const PendingId pending_id : pending_.in_phase<phase::AwaitingRevision>()) {
      serve(ctx, pending_id);
    }
  }
  propose_renewals(ctx);
}

void ReadService::renew_early(StepContext& ctx, const raft::ConfirmedReads& reads) {
  const auto [last_read, index] = reads;
  for (const PendingId pending_id : pending_.reads(last_read)) {
    const auto* keep_alive = std::get_if<kv::KeepAliveRequest>(&pending_.at(pending_id).request);
    if (keep_alive != nullptr && lessor_.admit_early_renewal(keep_alive->leases, index)) {
      serve(ctx, pending_id);
    }
  }
  propose_renewals(ctx);
}

std::expected<void, kv::Error> ReadService::authorize(const PendingRequest& request) const {
  if (!request.guard) {
    return {};
  }
  if (state_.store().is_stale(*request.guard)) {
    return std::unexpected(stale_auth_error());
  }
  const auto* keep_alive = std::get_if<kv::KeepAliveRequest>(&request.request);
  const auto* leases = std::get_if<kv::LeasesRequest>(&request.request);
  if ((keep_alive != nullptr && !may_use_lease(request, keep_alive->leases.front())) ||
      (leases != nullptr && !may_use_lease(request, leases->lease))) {
    return std::unexpected(command_error(kv::TxnError::forbidden, state_.store()));
  }
  return {};
}

kv::Response ReadService::read_key(const kv::GetRequest& get) const {
  const kv::VersionedValue* found = state_.store().find(get.key);
  if (found != nullptr && !found->value.is_intact()) {
    state_.store().verify(get.key, found);
  }
  return found == nullptr ? kv::Response(kv::NotFound{})
                          : kv::Response(kv::GetResponse{found->value, found->mod_revision});
}

bool ReadService::may_use_lease(const PendingRequest& request, LeaseId id) const {
  if (!request.guard || !request.guard->lease_key_ranges) {
    return true;
  }
  const kv::Lease* lease = state_.store().leases().find(id);
  return lease == nullptr || kv::has_only_keys_in(*lease, *request.guard->lease_key_ranges);
}

void ReadService::renew_leases(StepContext& ctx, PendingId pending_id) {
  ensure(raft_.state().is_leader(), "a deposed leader renews no lease");
  const PendingRequest& pending = pending_.at(pending_id);
  const std::vector<LeaseId>& ids = std::get<kv::KeepAliveRequest>(pending.request).leases;
  const auto forbidden =
      std::ranges::find_if_not(ids, [&](LeaseId id) { return may_use_lease(pending, id); });
  pending_.truncate_keep_alive(pending_id, static_cast<std::size_t>(forbidden - ids.begin()));
  if (std::optional<kv::KeepAliveResponse> response = lessor_.renew(ids)) {
    responder_.respond(ctx, pending_id, *std::move(response));
  } else if (raft_.state().is_transferring()) {
    pending_.set_phase(pending_id, phase::Queued{});
  } else {
    renewing_.push_back(pending_id);
    renewing_leases_ += ids.size();
    if (renewing_leases_ >= LeaseCountdown::checkpoint_leases_max) {
      propose_renewals(ctx);
    }
  }
}

// The entry is not subject to the limits on writes, because overload must not cost a holder its
// lease. Only a leader that a quorum has just confirmed gets here, so such entries do not pile up.
void ReadService::propose_renewals(StepContext& ctx) {
  if (renewing_.empty()) {
    return;
  }
  std::vector<LeaseId> ids;
  ids.reserve(std::exchange(renewing_leases_, 0));
  for (const PendingId pending_id : renewing_) {
    const auto& keep_alive = std::get<kv::KeepAliveRequest>(pending_.at(pending_id).request);
    ids.insert(ids.end(), keep_alive.leases.begin(), keep_alive.leases.end());
  }
  const Position position = lessor_.propose_renewal(ctx, ids, pending_.at(renewing_.front()).op_id);
  for (const PendingId pending_id : std::exchange(renewing_, {})) {
    pending_.set_phase(pending_id, phase::Proposed{position.index, position.term});
  }
}

}  // namespace graftd::replica
