#include "net/faults/schedule.hpp"

namespace graftd::faults {
namespace {

constexpr std::uint64_t first_chances = 4;
constexpr std::uint64_t late_writes_max = 4;
// Leaves time for the other nodes to begin holding the same lease, and for its TTL after that.
constexpr int ttls_per_hold = 3;

}  // namespace

Schedule::Schedule(std::uint64_t seed, std::uint64_t salt)
    : gaps_(seed ^ salt),
      details_(gaps_.next()),
      next_hit_(1 + gaps_.below(first_chances)),
      first_cluster_write_(1 + Random(seed).below(first_chances)) {}

bool Schedule::take_chance(std::uint64_t cluster_write) {
  ++chances_;
  const bool is_first_in_cluster = hits_ == 0 && cluster_write == first_cluster_write_;
  if (chances_ < next_hit_ && !is_first_in_cluster) {
    return false;
  }
  ++hits_;
  const std::uint64_t skipped = 1 + gaps_.below(first_chances + hits_);
  next_hit_ = chances_ + skipped + 1;
  return true;
}

std::uint64_t Schedule::draw_late_writes() { return 1 + details_.below(late_writes_max); }

bool Schedule::draw_compaction() { return details_.below(2) == 0; }

// A client may send its keep-alives to all nodes in turn, and its lease then expires only if all of
// them hold it. The nodes agree without a message, because each prefers the oldest lease that it
// sees. Only leases with the same TTL compete, or a long one would shield all short ones.
bool Schedule::holds_keep_alive(const RenewedLease& lease, Instant now) {
  if (lease_hold_ && lease_hold_->lease.id == lease.id) {
    return true;
  }
  const bool begins_hold = lease_hold_ ? lease.ttl == lease_hold_->lease.ttl &&
                                             lease.grant_index < lease_hold_->lease.grant_index
                                       : take_chance();
  if (begins_hold) {
    lease_hold_ = {lease, now + ttls_per_hold * lease.ttl};
  }
  return begins_hold;
}

}  // namespace graftd::faults
