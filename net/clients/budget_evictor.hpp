#pragma once

#include "net/clients/budget_ledger.hpp"
#include "net/clients/budget_memory.hpp"
#include "net/clients/budget_shortages.hpp"
#include "net/clients/budget_tree.hpp"

#include <array>
#include <cstddef>

namespace graftd::net::accounting {

// Chooses the connections that give way when a resource runs out, and evicts them. Requires the
// budget's mutex.
class Evictor {
 public:
  // All arguments must outlive this object.
  Evictor(const ClientBudgetOptions& options,
          const Ledger& ledger,
          const MemoryGauge& memory,
          ConsumerTree& tree,
          ShortageReporter& shortages)
      : options_(options), ledger_(ledger), memory_(memory), tree_(tree), shortages_(shortages) {}

  // Evicts the largest consumers of `sum` if its memory exceeds `limit_bytes` by more than is
  // released soon anyway.
  void enforce_memory_limit(Sum sum, std::size_t limit_bytes);

  // Evicts another, larger user's connections, so that `consumer` can add `bytes` of memory.
  // Returns false if no connection could be evicted.
  bool make_room(const Consumer& consumer, std::size_t bytes);

  // Evicts connections of the largest user, but not `spared`, which may be null, until `needed` has
  // been released. Returns false if no connection could be evicted.
  bool evict_largest(Sum sum, const Consumer* spared, Resource resource, std::size_t needed);

  // Evicts the other connection of the same user that has been idle the longest. Returns false if
  // none has been idle for ClientBudgetOptions::idle_eviction_after.
  bool replace_idle_connection(const Consumer& consumer, Resource scarce);

  // Moves what closing the connection releases to `evicted_sum`, and calls Consumer::on_evicted.
  // Requires: `consumer` has not been evicted.
  void evict(Consumer& consumer, Resource scarce);

 private:
  // Evicts connections of one address until `needed` has been released; returns the amount
  // released.
  std::size_t evict_from(AddressNode& address,
                         const Consumer* spared,
                         Resource resource,
                         std::size_t needed);

  const ClientBudgetOptions& options_;
  const Ledger& ledger_;
  const MemoryGauge& memory_;
  ConsumerTree& tree_;
  ShortageReporter& shortages_;
  // No eviction is attempted before this time, because the last attempt found no candidate. Indexed
  // by anonymous_sum and authenticated_sum.
  std::array<Clock::time_point, 2> next_eviction_at_{};
};

}  // namespace graftd::net::accounting
