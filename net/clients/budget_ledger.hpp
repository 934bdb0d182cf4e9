#pragma once

#include "net/clients/budget_types.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

// The counters of a ClientBudget (client_budget.hpp): those of each account, and their sums.

namespace graftd::net::accounting {

// The reserve for smaller consumers is at most a limit divided by this number.
inline constexpr std::size_t reserve_divisor = 4;

// A little is at most this part of a limit: the guaranteed share, what an administrator always
// gets, and what an eviction releases in addition, so that the accounts are seldom compared.
inline constexpr std::size_t little_divisor = 32;

// There is a counter for each Resource, one for each MemoryUse, which is a part of the one for the
// memory, one for the referenced SharedOutput, and one for the short responses.
inline constexpr std::size_t counter_count = resource_count + memory_use_count + 2;

constexpr std::size_t counter_of(Resource resource) { return static_cast<std::size_t>(resource); }

constexpr std::size_t counter_of(MemoryUse use) {
  return resource_count + static_cast<std::size_t>(use);
}

inline constexpr std::size_t memory_counter = counter_of(Resource::memory);
inline constexpr std::size_t shared_counter = resource_count + memory_use_count;
inline constexpr std::size_t short_counter = shared_counter + 1;

constexpr bool is_memory_use(std::size_t counter) {
  return counter >= resource_count && counter < shared_counter;
}

// Accounts are compared by these measures: the counter of each Resource, and then the memory of the
// requests and responses in progress.
inline constexpr std::size_t work_measure = resource_count;
inline constexpr std::size_t measure_count = resource_count + 1;

// Requests end by themselves, and closing their connection would not end them sooner.
constexpr bool is_released_by_eviction(Resource resource) {
  return resource != Resource::requests && resource != Resource::request_bytes;
}

// The sums of the accounts. An evicted account holds its memory only until its started requests
// end, which the scheduler bounds. It therefore has its own sum, and causes no further evictions.
enum Sum : std::uint8_t { anonymous_sum, authenticated_sum, evicted_sum, sum_count };

// The totals of all accounts' holdings, and their limits. Thread-safe; takes no lock.
class Ledger {
 public:
  // `options` must outlive this object.
  explicit Ledger(const ClientBudgetOptions& options) : options_(options) {}

  // Returns the counter itself, for changing it. It is negative for a moment if a charge is
  // released while its account moves to `sum`.
  std::atomic<std::int64_t>& total(Sum sum, std::size_t counter) { return sums_[sum][counter]; }

  // Returns the value of a counter, or 0 while it is negative.
  std::size_t used(Sum sum, std::size_t counter) const {
    const std::int64_t value = sums_[sum][counter].load(std::memory_order_relaxed);
    return static_cast<std::size_t>(std::max<std::int64_t>(value, 0));
  }

  std::size_t used(Sum sum, Resource resource) const { return used(sum, counter_of(resource)); }

  // Returns the current limit. That on anonymous memory includes what the other connections leave
  // free.
  std::size_t limit(Sum sum, Resource resource) const;

 private:
  const ClientBudgetOptions& options_;
  std::array<std::array<std::atomic<std::int64_t>, counter_count>, sum_count> sums_{};
};

// The counters of one account, each of which is a part of one Sum. Thread-safe; takes no lock.
class Holdings {
 public:
  // Creates empty counters that belong to `sum`. `ledger` must outlive this object.
  Holdings(Ledger& ledger, Sum sum);

  // Adds `delta` to a counter and to its sum. A MemoryUse also counts as Resource::memory.
  void add(std::size_t counter, std::int64_t delta);

  // Makes a counter a part of the sum `to`.
  void move_counter(std::size_t counter, Sum to);

  // Returns the value of a counter, or 0 if it belongs to `evicted_sum`.
  std::size_t read(std::size_t counter) const;

  // Returns the amount by which this account is compared with others. Requires: `measure` is below
  // `measure_count`.
  std::size_t held(std::size_t measure) const;

  // Returns true if all counters are 0, whatever their sum.
  bool empty() const;

 private:
  Ledger& ledger_;
  // The two lowest bits of each counter name the sum that contains it. A charge that is released on
  // another thread therefore finds the right sum even while the account moves.
  std::array<std::atomic<std::int64_t>, counter_count> counters_{};
};

}  // namespace graftd::net::accounting
