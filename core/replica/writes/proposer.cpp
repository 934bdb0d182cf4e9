#include "core/replica/writes/proposer.hpp"

#include "core/replica/leases/lessor.hpp"
#include "core/replica/requests/request_traits.hpp"

#include <optional>
#include <utility>

namespace graftd::replica {

namespace {

// A buffer that a large command has grown beyond this capacity is freed.
constexpr std::size_t retained_encoding_bytes_max = 4 << 20;

}  // namespace

void Proposer::propose(StepContext& ctx, PendingId pending_id, const kv::Command& command) {
  const PendingRequest& request = pending_.at(pending_id);
  kv::append_command(encoded_, command, request.guard, {ctx.now.wall, request.author});
  append_encoded(ctx, pending_id);
}

void Proposer::append_encoded(StepContext& ctx, PendingId pending_id) {
  const Position position = raft_.propose(ctx, encoded_, pending_.at(pending_id).op_id);
  pending_.set_phase(pending_id, phase::Proposed{position.index, position.term});
  encoded_.clear();
  if (encoded_.capacity() > retained_encoding_bytes_max) {
    encoded_.shrink_to_fit();
  }
}

void Proposer::propose_write(StepContext& ctx, PendingId pending_id) {
  if (pending_.any_in_phase<phase::Delayed>() || !try_write(ctx, pending_id)) {
    pending_.set_phase(pending_id, phase::Delayed{});
  }
}

bool Proposer::try_write(StepContext& ctx, PendingId pending_id) {
  const PendingRequest& request = pending_.at(pending_id);
  const auto* queued = std::get_if<phase::Queued>(&request.phase);
  const bool has_waited = queued != nullptr && queued->weight > 0;
  const std::size_t weight =
      has_waited ? queued->weight : ApplyShares::weight_of(request.request, state_.store());
  const auto user = [&] { return request.author ? request.author->user : ""; };
  if (weight > 0 && !shares_.has_room(user())) {
    // The last quarter is left to other users. No member's scheduler can do that, because the
    // leader also holds the writes that the others forward.
    if (has_waited || pending_.bytes() <= options_.pending_bytes_max / 4 * 3) {
      pending_.set_phase(pending_id, phase::Queued{weight});
    } else {
      responder_.respond(ctx,
                         pending_id,
                         kv::Error{kv::ErrorCode::busy,
                                   "too many writes wait behind expensive transactions of the same "
                                   "user; this one was not applied; send fewer at once"});
    }
    return true;
  }
  if (!throttle_.try_admit(ctx.now.mono, request.bytes)) {
    return false;
  }
  if (weight > 0) {
    shares_.add(raft_.state().log.last_index().next(), user(), weight);
  }
  append_write(ctx, pending_id);
  return true;
}

void Proposer::advance(StepContext& ctx) {
  resume_at_.reset();
  total_delay_ += delayed_writes_ * (ctx.now.mono - previous_step_at_);
  previous_step_at_ = ctx.now.mono;
  while (pending_.any_in_phase<phase::Delayed>() && raft_.state().is_leader() &&
         !raft_.state().is_transferring() && raft_.state().disk.space() != DiskSpace::none) {
    if (!try_write(ctx, pending_.oldest_in_phase<phase::Delayed>())) {
      resume_at_ = throttle_.retry_at();
      break;
    }
  }
  delayed_writes_ = static_cast<std::int64_t>(pending_.count_in_phase<phase::Delayed>());
}

void Proposer::append_write(StepContext& ctx, PendingId pending_id) {
  if (const auto* set = std::get_if<kv::SetAuthRequest>(&pending_.at(pending_id).request)) {
    return propose(ctx, pending_id, kv::SetAuth{set->record});
  }
  if (const auto* open = std::get_if<kv::OpenSessionRequest>(&pending_.at(pending_id).request)) {
    return propose(ctx, pending_id, kv::OpenSession{open->nonce, session_stamp(ctx.now)});
  }
  const kv::SessionKey* session = traits_of(pending_.at(pending_id).request).session;
  if (const auto* txn = std::get_if<kv::TxnRequest>(&pending_.at(pending_id).request)) {
    if (session != nullptr) {
      propose(ctx, pending_id, kv::SessionWrite{*session, session_stamp(ctx.now), txn->txn});
    } else {
      const PendingRequest& request = pending_.at(pending_id);
      kv::append_txn_command(encoded_, txn->txn, request.guard, {ctx.now.wall, request.author});
      append_encoded(ctx, pending_id);
    }
    return;
  }
  std::variant<kv::Put, kv::Delete> write = pending_.extract_write(pending_id);
  if (session == nullptr) {
    std::visit([&](auto& command) { propose(ctx, pending_id, std::move(command)); }, write);
    return;
  }
  kv::SessionWrite session_write{.key = *session, .stamp = session_stamp(ctx.now), .write = {}};
  std::visit([&](auto& command) { session_write.write = std::move(command); }, write);
  propose(ctx, pending_id, std::move(session_write));
}

kv::SessionStamp Proposer::session_stamp(const Timestamps& now) const {
  return {.time_us = state_.session_time_us(now),
          .ttl_us = options_.session_ttl.count(),
          .sessions_max = options_.sessions_max};
}

void Proposer::on_applied(StepContext& ctx, const Entry& entry, const kv::Response& response) {
  while (const std::optional<PendingId> pending_id = pending_.find_proposed(entry.index)) {
    const PendingRequest& request = pending_.at(*pending_id);
    const auto* keep_alive = std::get_if<kv::KeepAliveRequest>(&request.request);
    // Only another committed entry at this index proves that a proposal is lost. A truncation does
    // not, because another server may still hold the entry and commit it.
    if (std::get<phase::Proposed>(request.phase).term != entry.term) {
      responder_.respond(
          ctx,
          *pending_id,
          kv::Error{kv::ErrorCode::not_leader,
                    "this server lost leadership before the write was replicated; the write was "
                    "not applied"});
    } else if (keep_alive != nullptr && std::holds_alternative<kv::AppliedResponse>(response)) {
      responder_.respond(
          ctx, *pending_id, keep_alive_response(state_.store().leases(), keep_alive->leases));
    } else {
      responder_.respond(ctx, *pending_id, response);
    }
  }
}

bool Proposer::abandon(StepContext& ctx, PendingId pending_id) {
  const PendingRequest& request = pending_.at(pending_id);
  if (!request.origin && is_retryable(request.request)) {
    pending_.retry(pending_id);
    return true;
  }
  responder_.respond(
      ctx,
      pending_id,
      kv::UnknownOutcome{
          "this server installed a snapshot while the request was pending; it may or "
          "may not have been applied"});
  return false;
}

}  // namespace graftd::replica
