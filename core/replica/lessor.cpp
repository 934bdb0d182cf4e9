#include "core/replica/lessor.hpp"

#include <utility>

namespace graftd {

void Lessor::advance_clock(Instant now) {
  if (countdown_.is_started() && raft_.leads()) {
    countdown_.advance(now, countdown_.empty() || raft_.has_quorum_contact(now));
  }
}

void Lessor::on_applied(const AppliedState::Result& result) {
  if (result.ended != LeaseId{}) {
    countdown_.remove(result.ended);
  }
  if (result.granted != LeaseId{} && countdown_.is_started()) {
    countdown_.grant(result.granted, state_.store().leases().find(result.granted)->time);
  }
}

void Lessor::advance(Turn& turn) {
  constexpr std::size_t expired_at_once_max = 100;
  if (!raft_.leads_for_sure()) {
    countdown_.stop();
    return;
  }
  if (!countdown_.is_started()) {
    countdown_.start(state_.store().leases(), turn.now.mono);
  }
  countdown_.resume(state_.store().leases(), state_.index());
  if (countdown_.empty() || raft_.transferring() || raft_.disk_space() != DiskSpace::enough) {
    return;
  }
  for (const LeaseId id : countdown_.take_expired(expired_at_once_max)) {
    KeyTransaction end;
    end.then.push_back(EndLease{.id = id, .as_of = state_.index()});
    raft_.propose(turn, encode_command(end), "");
  }
  if (auto checkpoint =
          countdown_.take_checkpoint(state_.index(), raft_.log().last_index().next())) {
    raft_.propose(turn, encode_command(*std::move(checkpoint)), "");
  }
}

std::variant<Outcome, LeaseCheckpoint> Lessor::renew(LeaseId id) {
  const Lease* lease = state_.store().leases().find(id);
  if (lease == nullptr || !countdown_.time_left(id)) {
    return Outcome(Missing{});
  }
  if (std::optional<LeaseCheckpoint> checkpoint = countdown_.renew(id, *lease, state_.index())) {
    return *std::move(checkpoint);
  }
  return Outcome(Renewed{id, lease->time});
}

Outcome Lessor::report(LeaseId id) const {
  LeasesReport result;
  result.revision = state_.store().revisions().revision;
  const auto add = [&](LeaseId lease_id, const Lease& lease) {
    result.leases.push_back({.id = lease_id,
                             .time = lease.time,
                             .left = countdown_.time_left(lease_id).value_or(Duration{}),
                             .keys_tied = lease.keys.size(),
                             .keys = {}});
  };
  if (id == LeaseId{}) {
    for (const auto& [lease_id, lease] : state_.store().leases().all()) {
      add(lease_id, lease);
    }
    return result;
  }
  const Lease* lease = state_.store().leases().find(id);
  if (lease == nullptr) {
    return Missing{};
  }
  add(id, *lease);
  result.leases.back().keys.assign(lease->keys.begin(), lease->keys.end());
  return result;
}

Outcome renewal_outcome(const Leases& leases, LeaseId id) {
  const Lease* lease = leases.find(id);
  return lease == nullptr || lease->deadline != Duration{} ? Outcome(Missing{})
                                                           : Outcome(Renewed{id, lease->time});
}

}  // namespace graftd
