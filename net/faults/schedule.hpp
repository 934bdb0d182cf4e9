#pragma once

#include "core/base/random.hpp"
#include "core/base/types.hpp"

#include <cstdint>
#include <optional>

namespace graftd::faults {

// The longest that a write or a new watch is held while it waits for other writes.
inline constexpr Duration hold_time_max = std::chrono::milliseconds(700);
// The number of writes for which a new watch is held.
inline constexpr std::uint64_t writes_before_watch = 2;

// A lease that a client renews.
struct RenewedLease {
  LeaseId id;
  Duration ttl{};
  Index grant_index;
};

// The lease whose keep-alives a node holds.
struct LeaseHold {
  RenewedLease lease;
  Instant gives_up_at;  // If the lease is still alive then, another node renews it.
};

// The decisions of one fault on one node. It counts chances, such as writes, instead of time or
// percentages. It fires at one of the first four, so that a short test is hit. After firing for the
// k-th time it skips 1 to 4 + k chances, so that a correct program makes progress.
//
// The same seed and the same calls give the same decisions.
class Schedule {
 public:
  // Nodes pass the same `seed`, and each its own `salt`.
  explicit Schedule(std::uint64_t seed, std::uint64_t salt = 0);

  // Counts a chance, and returns true if the fault fires at it. For a write, `cluster_write` is its
  // number, from 1, among the writes to all nodes since the fault began. One of the first four is
  // hit on whichever node it arrives, because a short test may give each node only a few.
  bool take_chance(std::uint64_t cluster_write = 0);

  // Returns for how many other writes a late write waits: 1 to 4.
  std::uint64_t draw_late_writes();

  // Returns true, in half of the calls, if the history is compacted before a new watch starts.
  bool draw_compaction();

  // Returns true if this keep-alive is held. One lease is held at a time, and the keep-alives of
  // other leases are no chances meanwhile.
  bool holds_keep_alive(const RenewedLease& lease, Instant now);

  const std::optional<LeaseHold>& lease_hold() const { return lease_hold_; }

  // Call it when the held lease is gone, or at LeaseHold::gives_up_at.
  void end_lease_hold() { lease_hold_.reset(); }

  std::uint64_t chances() const { return chances_; }

  std::uint64_t hits() const { return hits_; }

 private:
  Random gaps_;
  Random details_;  // Separate, so that the number of watches does not change which event is hit.
  std::uint64_t chances_ = 0;
  std::uint64_t hits_ = 0;
  std::uint64_t next_hit_;  // The number of the chance at which the fault fires next, from 1.
  std::uint64_t first_cluster_write_;
  std::optional<LeaseHold> lease_hold_;
};

}  // namespace graftd::faults
