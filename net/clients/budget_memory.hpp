#pragma once

#include "net/clients/budget_ledger.hpp"

#include <array>
#include <atomic>
#include <cstddef>

namespace graftd::net::accounting {

// The lines of the table in client_budget.hpp, in percent of the memory limit.
inline constexpr std::size_t watch_percent = 77;  // 1,500 with client certificates, under 512 MiB.
inline constexpr std::size_t large_percent = 82;  // Also for connections.
inline constexpr std::size_t waiting_percent = 85;
inline constexpr std::size_t small_percent = 90;

// Large uploads and requests together take at most this part of the memory. More of them would
// only wait for the disk, in the room that waiting input needs.
inline constexpr std::size_t request_divisor = 3;

// The number of kinds of MemoryUse that requests wait for: all but `lasting`.
inline constexpr std::size_t awaited_use_count = memory_use_count - 1;

// Reports how full the memory of the authenticated connections is. All amounts are in bytes.
// Thread-safe; takes no lock.
class MemoryGauge {
 public:
  // `ledger` must outlive this object.
  MemoryGauge(const Ledger& ledger, std::size_t limit_bytes)
      : ledger_(ledger), limit_(limit_bytes) {}

  std::size_t used() const { return ledger_.used(authenticated_sum, Resource::memory); }

  std::size_t percent_of_limit(std::size_t percent) const { return limit_ * percent / 100; }

  // Returns the guaranteed share of each MemoryUse that is waited for.
  std::size_t guaranteed_bytes() const { return limit_ / little_divisor; }

  // Returns the most that large uploads and requests may take together.
  std::size_t large_input_max() const { return limit_ / request_divisor; }

  // Returns true if `bytes` can be added within `percent` of the limit.
  bool fits(std::size_t bytes, std::size_t percent) const {
    return used() + bytes <= percent_of_limit(percent);
  }

  // Like fits() for `small_percent`, but does not count the overdraft.
  bool fits_small_call(std::size_t bytes) const;

  // Returns true if the lasting memory is within `percent` of the limit.
  bool has_lasting_room(std::size_t percent) const;

  // Returns true if any client may reserve `bytes`.
  bool is_plentiful(MemoryUse use, std::size_t bytes) const;

  // Returns what the transfers of the kind `use` hold.
  std::size_t in_progress(MemoryUse use) const;

  // Returns the part of in_progress() for which the oldest waiter of this kind waits.
  std::size_t ahead_of_oldest(MemoryUse use) const;

  // Returns what large uploads and requests hold together.
  std::size_t large_input_bytes() const;

  // Returns the memory beyond the limit that is released soon, without an eviction.
  std::size_t tolerated_excess() const;

  // Records the latest reservation of the kind `use` that only the guarantee allowed. Such an
  // overdraft may exceed the limit.
  void set_overdraft(MemoryUse use, std::size_t bytes) {
    overdrafts_[static_cast<std::size_t>(use)] = bytes;
  }

 private:
  // Returns how much of the latest guaranteed reservations may still be in use.
  std::size_t overdraft() const;

  const Ledger& ledger_;
  const std::size_t limit_;
  std::array<std::atomic<std::size_t>, awaited_use_count> overdrafts_{};  // Indexed by MemoryUse.
};

}  // namespace graftd::net::accounting
