#pragma once

#include "net/clients/budget_evictor.hpp"
#include "net/clients/budget_memory.hpp"
#include "net/clients/budget_shortages.hpp"
#include "net/clients/budget_tree.hpp"
#include "net/clients/waiting_line.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace graftd::net::accounting {

// A request's place in a WaitingLine.
struct Ticket {
  std::uint64_t number = 0;   // 0 if the request has no place.
  Clock::time_point since{};  // When the request began to wait.
};

// Decides which of the large uploads, requests and responses that wait for memory has its turn.
// It charges nothing. No `use` may be `lasting`. Requires the budget's mutex, unless noted
// otherwise.
class MemoryWaiters {
 public:
  // All arguments must outlive this object.
  MemoryWaiters(const ClientBudgetOptions& options,
                MemoryGauge& memory,
                ConsumerTree& tree,
                ShortageReporter& shortages,
                Evictor& evictor)
      : options_(options), memory_(memory), tree_(tree), shortages_(shortages), evictor_(evictor) {}

  // Returns true if requests wait for `use`. Thread-safe; needs no mutex.
  bool exist(MemoryUse use) const { return queues_[static_cast<std::size_t>(use)].has_waiters; }

  // Returns true if `consumer` may reserve `bytes` now. Otherwise gives `ticket` a place, unless it
  // has one.
  bool take_turn(const Consumer& consumer, MemoryUse use, std::size_t bytes, Ticket& ticket);

  // Gives up the place of `ticket`.
  void leave(MemoryUse use, const Ticket& ticket);

 private:
  struct Queue {
    WaitingLine line;
    std::atomic<bool> has_waiters = false;  // Mirrors the line.
  };

  // Returns true if `consumer` may reserve `bytes` that MemoryGauge::is_plentiful() does not allow.
  bool may_overtake(const Consumer& consumer,
                    MemoryUse use,
                    std::size_t bytes,
                    const Ticket& ticket);

  const ClientBudgetOptions& options_;
  MemoryGauge& memory_;
  ConsumerTree& tree_;
  ShortageReporter& shortages_;
  Evictor& evictor_;
  std::array<Queue, awaited_use_count> queues_;  // Indexed by MemoryUse.
};

}  // namespace graftd::net::accounting
