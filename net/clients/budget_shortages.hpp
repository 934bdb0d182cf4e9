#pragma once

#include "net/clients/budget_ledger.hpp"
#include "net/clients/budget_memory.hpp"
#include "net/clients/budget_tree.hpp"

#include <array>
#include <string>
#include <string_view>

namespace graftd::net::accounting {

// Reports that a resource has run out: in the metrics, in the log, and to the client. Requires the
// budget's mutex, unless noted otherwise.
class ShortageReporter {
 public:
  // All arguments must outlive this object.
  ShortageReporter(const ClientBudgetOptions& options,
                   const Ledger& ledger,
                   const MemoryGauge& memory)
      : options_(options), ledger_(ledger), memory_(memory) {}

  // Counts that `consumer` was refused or began to wait, and logs that at most once a minute.
  void record_refusal(const Consumer& consumer, Resource scarce);
  // Counts that `consumer` was disconnected, and logs that at most once a minute.
  void record_eviction(const Consumer& consumer, Resource scarce);

  // See ClientAccount::describe_refusal(). Thread-safe; needs no mutex.
  std::string describe_refusal(const Consumer& consumer, Resource scarce) const;

  const ResourceAmounts& refusals() const { return refusals_; }

  const ResourceAmounts& evictions() const { return evictions_; }

 private:
  std::string describe_limit(Sum sum, Resource resource) const;
  void log_shortage(const Consumer& consumer,
                    Resource scarce,
                    std::string_view consequence,
                    Clock::time_point& next_log_at);

  const ClientBudgetOptions& options_;
  const Ledger& ledger_;
  const MemoryGauge& memory_;
  ResourceAmounts evictions_;
  ResourceAmounts refusals_;
  // For each resource, when the next eviction and the next refusal may be logged.
  std::array<Clock::time_point, resource_count> next_eviction_log_at_{};
  std::array<Clock::time_point, resource_count> next_refusal_log_at_{};
};

}  // namespace graftd::net::accounting
