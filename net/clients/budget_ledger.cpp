#include "net/clients/budget_ledger.hpp"

#include "core/base/ensure.hpp"

namespace graftd::net::accounting {

namespace {

constexpr int sum_bits = 2;
constexpr std::int64_t sum_mask = (1 << sum_bits) - 1;

}  // namespace

std::size_t Ledger::limit(Sum sum, Resource resource) const {
  if (sum != anonymous_sum) {
    return options_.limits[resource];
  }
  if (resource != Resource::memory) {
    return options_.anonymous_limits[resource];
  }
  const std::size_t taken = std::min(used(authenticated_sum, resource), options_.limits.memory);
  return options_.anonymous_limits.memory + options_.limits.memory - taken;
}

Holdings::Holdings(Ledger& ledger, Sum sum) : ledger_(ledger) {
  for (std::atomic<std::int64_t>& counter : counters_) {
    counter = sum;
  }
}

void Holdings::add(std::size_t counter, std::int64_t delta) {
  const std::int64_t previous =
      counters_[counter].fetch_add(delta * (sum_mask + 1), std::memory_order_relaxed);
  ensure((previous >> sum_bits) + delta >= 0, "an account releases no more than it holds");
  const auto sum = static_cast<Sum>(previous & sum_mask);
  ledger_.total(sum, counter).fetch_add(delta, std::memory_order_relaxed);
  if (is_memory_use(counter)) {
    add(memory_counter, delta);
  }
}

void Holdings::move_counter(std::size_t counter, Sum to) {
  std::int64_t value = counters_[counter];
  while (!counters_[counter].compare_exchange_weak(value, (value & ~sum_mask) | to)) {
  }
  ledger_.total(static_cast<Sum>(value & sum_mask), counter) -= value >> sum_bits;
  ledger_.total(to, counter) += value >> sum_bits;
}

std::size_t Holdings::read(std::size_t counter) const {
  const std::int64_t value = counters_[counter].load(std::memory_order_relaxed);
  const bool counts = (value & sum_mask) != evicted_sum;
  return counts ? static_cast<std::size_t>(value >> sum_bits) : 0;
}

std::size_t Holdings::held(std::size_t measure) const {
  if (measure == work_measure) {
    return read(counter_of(MemoryUse::upload)) + read(counter_of(MemoryUse::request)) +
           read(counter_of(MemoryUse::response)) + read(shared_counter);
  }
  return read(measure) + (measure == memory_counter ? read(shared_counter) : 0);
}

bool Holdings::empty() const {
  return std::ranges::all_of(counters_,
                             [](const auto& counter) { return counter >> sum_bits == 0; });
}

}  // namespace graftd::net::accounting
