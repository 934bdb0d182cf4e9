#include "core/replica/leases/lessor.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

namespace {

// Adds the leases that any branch of `txn` revokes.
void add_revoked_leases(const kv::Txn& txn, std::set<LeaseId>& ids) {
  for (const std::vector<kv::Operation>* branch : {&txn.then_ops, &txn.else_ops}) {
    for (const kv::Operation& operation : *branch) {
      if (const auto* revoke = std::get_if<kv::RevokeLeaseOp>(&operation)) {
        ids.insert(revoke->id);
      } else if (const auto* nested = std::get_if<kv::NestedTxn>(&operation)) {
        add_revoked_leases(nested->nested.front(), ids);
      }
    }
  }
}

}  // namespace

void Lessor::advance_clock(Instant now) {
  if (countdown_.is_started() && raft_.state().is_leader()) {
    countdown_.advance(now,
                       countdown_.empty() || (state_.index() >= paused_until_ &&
                                              raft_.state().has_quorum_contact(now)));
  }
}

bool Lessor::admit_early_renewal(std::span<const LeaseId> ids, Index read_index) {
  if (!countdown_.is_started()) {
    return false;
  }
  find_unapplied_revocations(read_index);
  const bool is_unaffected = std::ranges::all_of(ids, [&](LeaseId id) {
    return state_.store().leases().find(id) != nullptr && !being_revoked_.contains(id);
  });
  if (!is_unaffected) {
    paused_until_ = std::max(paused_until_, read_index);
  }
  return is_unaffected;
}

void Lessor::find_unapplied_revocations(Index up_to) {
  if (searched_index_ <= state_.index()) {
    searched_index_ = state_.index();
    being_revoked_.clear();
  }
  while (searched_index_ < std::min(up_to, raft_.state().commit_index)) {
    searched_index_ = searched_index_.next();
    const Payload& payload = raft_.state().log.at(searched_index_).payload;
    const std::optional<kv::Command> command =
        kv::needs_decoding(payload) ? kv::decode_command(payload) : std::nullopt;
    if (const kv::Txn* txn = command ? kv::find_txn(*command) : nullptr) {
      add_revoked_leases(*txn, being_revoked_);
    }
  }
}

void Lessor::on_applied(const AppliedState::Result& result) {
  if (result.revoked_lease != LeaseId{}) {
    countdown_.remove(result.revoked_lease);
  }
  if (result.granted_lease != LeaseId{} && countdown_.is_started()) {
    countdown_.grant(result.granted_lease, state_.store().leases().find(result.granted_lease)->ttl);
  }
}

void Lessor::advance(StepContext& ctx, bool trusts_state) {
  constexpr std::size_t revoke_batch_max = 100;
  // Only a leader times leases, and only once it has applied an entry of its term. Until then its
  // state may lack grants and checkpoints of earlier terms.
  if (!raft_.state().has_committed_in_term() || !trusts_state) {
    countdown_.stop();
    revocations_.clear();
    return;
  }
  if (!countdown_.is_started()) {
    if (raft_.state().log.position_at(state_.index())->term != raft_.state().term()) {
      return;
    }
    countdown_.start(state_.store().leases(), ctx.now.mono);
  }
  countdown_.inherit_next(state_.store().leases());
  // Restart the timers of leases whose keep-alive was waiting for an entry that is now applied.
  countdown_.resume(state_.store().leases(), state_.index());
  // Propose nothing if there are no timers, during a leadership transfer (the successor must catch
  // up with the log), or while the disk is completely full. Expired leases
  // keep their timers and are revoked later.
  if (countdown_.empty() || raft_.state().is_transferring() ||
      raft_.state().disk.space() == DiskSpace::none) {
    return;
  }
  while (!revocations_.empty() && revocations_.front() <= state_.index()) {
    revocations_.pop_front();
  }
  for (const LeaseId id : countdown_.drain_expired(
           std::min(revoke_batch_max, revocations_max - revocations_.size()))) {
    kv::Txn revoke;
    revoke.then_ops.push_back(kv::RevokeLeaseOp{.id = id, .as_of = state_.index()});
    const kv::Stamp stamp{ctx.now.wall, std::make_shared<Author>(Author{.is_lease_expiry = true})};
    revocations_.push_back(raft_.propose(ctx, kv::encode_command(revoke, {}, stamp), "").index);
  }
  if (auto checkpoint =
          countdown_.poll_checkpoint(state_.index(), raft_.state().log.last_index().next())) {
    raft_.propose(ctx, kv::encode_command(*std::move(checkpoint)), "");
  }
}

std::optional<kv::KeepAliveResponse> Lessor::renew(std::span<const LeaseId> ids) {
  kv::KeepAliveResponse response;
  response.renewals.reserve(ids.size());
  bool needs_checkpoint = false;
  for (const LeaseId id : ids) {
    const kv::Lease* lease = state_.store().leases().find(id);
    const bool is_alive = lease != nullptr && countdown_.renew(id, *lease);
    needs_checkpoint =
        needs_checkpoint || (is_alive && countdown_.has_checkpoint(id, *lease, state_.index()));
    response.renewals.push_back({id, is_alive ? lease->ttl : Duration{}});
  }
  return needs_checkpoint ? std::nullopt : std::optional(std::move(response));
}

// The revocation of a lease without a timer precedes the entry, so that lease is reported as gone.
Position Lessor::propose_renewal(StepContext& ctx,
                                 std::span<const LeaseId> ids,
                                 const std::string& op_id) {
  const kv::LeaseCheckpoint checkpoint =
      countdown_.suspend(ids, state_.index(), raft_.state().log.last_index().next());
  return raft_.propose(ctx, kv::encode_command(checkpoint), op_id);
}

kv::Response Lessor::lease_status(const kv::LeasesRequest& request) const {
  const kv::Leases& leases = state_.store().leases();
  kv::LeasesResponse result;
  result.revision = state_.store().revisions().current;
  if (request.starts_backup) {
    result.auth = state_.store().auth();
  }
  const auto add = [&](LeaseId id, const kv::Lease& lease) {
    result.leases.push_back({.id = id,
                             .ttl = lease.ttl,
                             .remaining = countdown_.time_left(id, lease),
                             .key_count = lease.keys.size(),
                             .keys = {}});
  };
  const std::uint64_t bytes_max = request.consistency == kv::ReadConsistency::local
                                      ? ~std::uint64_t{0}
                                      : kv::LeasesRequest::page_bytes;
  std::uint64_t bytes = 0;
  if (request.lease == LeaseId{}) {
    auto next = leases.all().upper_bound(request.after_lease);
    for (; next != leases.all().end() && bytes < bytes_max; ++next) {
      add(next->first, next->second);
      bytes += sizeof(kv::LeaseStatus);
    }
    result.more = next != leases.all().end();
    return result;
  }
  const kv::Lease* lease = leases.find(request.lease);
  if (lease == nullptr) {
    return kv::NotFound{};
  }
  add(request.lease, *lease);
  auto key = request.with_keys ? lease->keys.upper_bound(request.after_key) : lease->keys.end();
  for (; key != lease->keys.end() && bytes < bytes_max; ++key) {
    result.leases.back().keys.emplace_back(*key);
    bytes += kv::approximate_key_bytes(key->size(), 0);
  }
  result.more = key != lease->keys.end();
  return result;
}

kv::KeepAliveResponse keep_alive_response(const kv::Leases& leases, std::span<const LeaseId> ids) {
  kv::KeepAliveResponse response;
  response.renewals.reserve(ids.size());
  for (const LeaseId id : ids) {
    const kv::Lease* lease = leases.find(id);
    const bool is_alive = lease != nullptr && lease->deadline == Duration{};
    response.renewals.push_back({id, is_alive ? lease->ttl : Duration{}});
  }
  return response;
}

}  // namespace graftd::replica
