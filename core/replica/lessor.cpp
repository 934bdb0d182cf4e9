#include "core/replica/lessor.hpp"

#include <utility>

namespace graftd::replica {

void Lessor::advance_clock(Instant now) {
  if (countdown_.is_started() && raft_.is_leader()) {
    countdown_.advance(now, countdown_.empty() || raft_.has_quorum_contact(now));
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

void Lessor::advance(StepContext& ctx) {
  constexpr std::size_t revoke_batch_max = 100;
  // Only a leader times leases, and only once it has applied an entry of its term. Until then its
  // state may lack grants and checkpoints of earlier terms.
  if (!raft_.has_committed_in_term()) {
    countdown_.stop();
    return;
  }
  if (!countdown_.is_started()) {
    if (raft_.log().position_at(state_.index())->term != raft_.term()) {
      return;
    }
    countdown_.start(state_.store().leases(), ctx.now.mono);
  }
  // Restart the timers of leases whose keep-alive was waiting for an entry that is now applied.
  countdown_.resume(state_.store().leases(), state_.index());
  // Propose nothing if there are no timers, during a leadership transfer (the successor must catch
  // up with the log), or while disk space is short (the leader accepts no writes). Expired leases
  // keep their timers and are revoked later.
  if (countdown_.empty() || raft_.is_transferring() || raft_.disk_space() != DiskSpace::enough) {
    return;
  }
  for (const LeaseId id : countdown_.drain_expired(revoke_batch_max)) {
    kv::Txn revoke;
    revoke.then_ops.push_back(kv::RevokeLeaseOp{.id = id, .as_of = state_.index()});
    raft_.propose(ctx, kv::encode_command(revoke), "");
  }
  if (auto checkpoint =
          countdown_.poll_checkpoint(state_.index(), raft_.log().last_index().next())) {
    raft_.propose(ctx, kv::encode_command(*std::move(checkpoint)), "");
  }
}

std::variant<kv::Response, kv::LeaseCheckpoint> Lessor::renew(LeaseId id) {
  const kv::Lease* lease = state_.store().leases().find(id);
  if (lease == nullptr || !countdown_.time_left(id)) {
    return kv::Response(kv::NotFound{});
  }
  if (std::optional<kv::LeaseCheckpoint> checkpoint =
          countdown_.renew(id, *lease, state_.index())) {
    return *std::move(checkpoint);
  }
  return kv::Response(kv::KeepAliveResponse{id, lease->ttl});
}

kv::Response Lessor::lease_status(LeaseId id) const {
  kv::LeasesResponse result;
  result.revision = state_.store().revisions().current;
  const auto add = [&](LeaseId lease_id, const kv::Lease& lease) {
    result.leases.push_back({.id = lease_id,
                             .ttl = lease.ttl,
                             .remaining = countdown_.time_left(lease_id).value_or(Duration{}),
                             .key_count = lease.keys.size(),
                             .keys = {}});
  };
  if (id == LeaseId{}) {
    for (const auto& [lease_id, lease] : state_.store().leases().all()) {
      add(lease_id, lease);
    }
    return result;
  }
  const kv::Lease* lease = state_.store().leases().find(id);
  if (lease == nullptr) {
    return kv::NotFound{};
  }
  add(id, *lease);
  result.leases.back().keys.assign(lease->keys.begin(), lease->keys.end());
  return result;
}

kv::Response keep_alive_response(const kv::Leases& leases, LeaseId id) {
  const kv::Lease* lease = leases.find(id);
  return lease == nullptr || lease->deadline != Duration{}
             ? kv::Response(kv::NotFound{})
             : kv::Response(kv::KeepAliveResponse{id, lease->ttl});
}

}  // namespace graftd::replica
