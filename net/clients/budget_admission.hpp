#pragma once

#include "net/clients/budget_evictor.hpp"
#include "net/clients/budget_ledger.hpp"
#include "net/clients/budget_memory.hpp"
#include "net/clients/budget_shortages.hpp"
#include "net/clients/budget_tree.hpp"

#include <cstddef>
#include <expected>

namespace graftd::net::accounting {

// Decides whether a client may add something that does not wait for room. To admit a client, it may
// evict others. It charges nothing. Requires the budget's mutex, unless noted otherwise.
class AdmissionRules {
 public:
  // All arguments must outlive this object.
  AdmissionRules(const Ledger& ledger,
                 const MemoryGauge& memory,
                 ConsumerTree& tree,
                 ShortageReporter& shortages,
                 Evictor& evictor)
      : ledger_(ledger), memory_(memory), tree_(tree), shortages_(shortages), evictor_(evictor) {}

  // Returns true if any client of `sum` may add `amount`, so that admit() is not needed.
  // Thread-safe; needs no mutex.
  bool is_uncontended(Sum sum, Resource resource, std::size_t amount) const;

  // Returns true if `consumer` may add `amount`, and otherwise records the refusal.
  bool admit(const Consumer& consumer, Resource resource, std::size_t amount);

  // Returns true if `consumer` may add a long-lived stream although the lasting memory is short,
  // and otherwise records the refusal.
  bool admit_lasting_stream(const Consumer& consumer);

  // Makes room for `consumer`, whose connection has been counted. If the connection has to give
  // way, the error is the scarce resource. Records no refusal.
  std::expected<void, Resource> place_connection(const Consumer& consumer);

 private:
  bool admit_to_memory(const Consumer& consumer, std::size_t bytes);
  bool admit_lasting(const Consumer& consumer, std::size_t percent);
  bool admit_to_count(const Consumer& consumer, Resource resource, std::size_t amount);
  bool replace_connection(const Consumer& consumer);

  const Ledger& ledger_;
  const MemoryGauge& memory_;
  ConsumerTree& tree_;
  ShortageReporter& shortages_;
  Evictor& evictor_;
};

}  // namespace graftd::net::accounting
