#include "core/kv/leases.hpp"

#include "core/ensure.hpp"
#include "core/entry.hpp"

#include <algorithm>
#include <utility>

namespace graftd {

bool has_only_keys_in(const Lease& lease, const std::vector<KeyRange>& ranges) {
  for (auto key = lease.keys.begin(); key != lease.keys.end();) {
    const auto range =
        std::ranges::find_if(ranges, [&](const KeyRange& one) { return one.holds(*key); });
    if (range == ranges.end()) {
      return false;
    }
    key = range->to ? lease.keys.lower_bound(*range->to) : lease.keys.end();
  }
  return true;
}

Duration read_lease_time(ByteReader& in) {
  const std::int64_t us = in.signed_number();
  return Duration(us < 0 || us > std::int64_t{1} << 60 ? in.fail() : us);
}

// The clock is stored as a lease whose TTL is the time.
std::string Leases::bytes_of(const Lease& lease) {
  std::string bytes;
  ByteWriter out(bytes);
  out.signed_number(lease.time.count());
  out.number(lease.granted.value);
  out.signed_number(lease.deadline.count());
  return bytes;
}

std::optional<std::string> Leases::record_of(LeaseId id) const {
  if (id == LeaseId{}) {
    return clock_ == Duration{} ? std::nullopt : std::optional(bytes_of({.time = clock_}));
  }
  const Lease* lease = find(id);
  return lease == nullptr ? std::nullopt : std::optional(bytes_of(*lease));
}

template <class Edit>
void Leases::update(LeaseId id, Edit edit) {
  const auto share = [&] {
    const std::optional<std::string> record = record_of(id);
    return record ? digest_of(id, *record).value : 0;
  };
  digest_ -= share();
  edit();
  digest_ += share();
  changed_.insert(id);
}

Digest Leases::digest_of(LeaseId id, std::string_view bytes) {
  return graftd::digest_of(bytes, graftd::digest_of("lease", {id.value}));
}

const Lease* Leases::find(LeaseId id) const {
  const auto found = leases_.find(id);
  return found == leases_.end() ? nullptr : &found->second;
}

void Leases::grant(LeaseId id, Duration time, Index granted) {
  ensure(id != LeaseId{} && find(id) == nullptr, "a new lease has an unused ID");
  update(id, [&] { leases_.emplace(id, Lease{.time = time, .granted = granted}); });
}

void Leases::apply(const LeaseCheckpoint& checkpoint) {
  update({}, [&] { clock_ = std::max(clock_, checkpoint.clock); });
  for (const auto& entry : checkpoint.deadlines) {
    const auto found = leases_.find(entry.first);
    if (found != leases_.end() && found->second.granted <= checkpoint.as_of) {
      update(entry.first, [&] { found->second.deadline = entry.second; });
    }
  }
}

void Leases::end(LeaseId id) {
  const auto found = leases_.find(id);
  ensure(found != leases_.end() && found->second.keys.empty(), "the keys of a lease go first");
  update(id, [&] { leases_.erase(found); });
}

std::vector<Leases::Saved> Leases::take_changes() {
  std::vector<Saved> changes;
  for (const LeaseId id : std::exchange(changed_, {})) {
    changes.push_back({id, record_of(id)});
  }
  return changes;
}

std::vector<Leases::Saved> Leases::records() const {
  std::vector<Saved> all;
  if (std::optional<std::string> clock = record_of({})) {
    all.push_back({{}, std::move(clock)});
  }
  for (const auto& [id, lease] : leases_) {
    all.push_back({id, bytes_of(lease)});
  }
  return all;
}

bool Leases::load(LeaseId id, std::string_view bytes) {
  ByteReader in(bytes);
  const Lease lease{
      .time = read_lease_time(in), .granted = {in.number()}, .deadline = read_lease_time(in)};
  if (!in.finished() || lease.time == Duration{} || record_of(id)) {
    return false;
  }
  if (id == LeaseId{}) {
    clock_ = lease.time;
  } else {
    leases_.emplace(id, lease);
  }
  digest_ += digest_of(id, bytes).value;
  return true;
}

void Leases::go_on_from(const Leases& saved) {
  changed_.insert(LeaseId{});
  for (const auto* leases : {&saved.leases_, &std::as_const(leases_)}) {
    for (const auto& [id, lease] : *leases) {
      changed_.insert(id);
    }
  }
}

}  // namespace graftd
