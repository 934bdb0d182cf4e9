#include "net/clients/budget_evictor.hpp"

#include "core/base/ensure.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace graftd::net::accounting {

namespace {

// Requires: `children` is not empty.
template <class Node>
Node& largest_node(std::map<std::string, Node, std::less<>>& children, std::size_t measure) {
  return std::ranges::max_element(
             children, {}, [measure](const auto& child) { return child.second.held[measure]; })
      ->second;
}

}  // namespace

void Evictor::enforce_memory_limit(Sum sum, std::size_t limit_bytes) {
  const std::size_t ceiling =
      limit_bytes + (sum == authenticated_sum ? memory_.tolerated_excess() : 0);
  if (const std::size_t total = ledger_.used(sum, Resource::memory); total > ceiling) {
    evict_largest(sum, nullptr, Resource::memory, total - ceiling + limit_bytes / little_divisor);
  }
}

bool Evictor::make_room(const Consumer& consumer, std::size_t bytes) {
  const std::size_t wanted = memory_.used() + bytes;
  const std::size_t excess = wanted - std::min(wanted, memory_.percent_of_limit(small_percent));
  return evict_largest(
      authenticated_sum, &consumer, Resource::memory, excess + memory_.guaranteed_bytes());
}

bool Evictor::evict_largest(Sum sum,
                            const Consumer* spared,
                            Resource resource,
                            std::size_t needed) {
  ensure(is_released_by_eviction(resource), "an eviction releases the scarce resource");
  if (tree_.empty(sum) || options_.now() < next_eviction_at_[sum]) {
    return false;
  }
  Pool& pool = tree_.tally_now(sum);
  const std::size_t measure = counter_of(resource);
  if (spared != nullptr) {  // A spared consumer's holdings must not decide the victim.
    const std::size_t own =
        std::min(spared->holdings.held(measure), spared->address_node->held[measure]);
    spared->address_node->held[measure] -= own;
    spared->user_node->held[measure] -= own;
  }
  UserNode& user = largest_node(pool.users, measure);
  std::size_t total = 0;
  while (total < needed) {
    AddressNode& address = largest_node(user.addresses, measure);
    const std::size_t released = evict_from(address, spared, resource, needed - total);
    if (released == 0) {
      break;  // The largest consumer has nothing left to release. Others must not pay for it.
    }
    address.held[measure] -= std::min(released, address.held[measure]);
    total += released;
  }
  if (total == 0) {
    next_eviction_at_[sum] = pool.tally_expires_at;
  }
  pool.tally_expires_at = {};
  return total > 0;
}

std::size_t Evictor::evict_from(AddressNode& address,
                                const Consumer* spared,
                                Resource resource,
                                std::size_t needed) {
  // The greatest rank is evicted first. Large consumers go by size. Of the others, anonymous
  // connections go oldest first; authenticated ones go idlest first, and then newest first, which
  // keeps established watches.
  using Rank = std::tuple<std::size_t, Clock::duration, Clock::duration>;
  std::vector<std::pair<Rank, Consumer*>> candidates;
  for (Consumer* consumer : address.consumers) {
    const std::size_t amount = consumer->holdings.held(counter_of(resource));
    if (consumer != spared && amount > 0) {
      const Clock::duration opened = consumer->opened_at.time_since_epoch();
      const Clock::duration since = consumer->trust == Trust::anonymous
                                        ? opened
                                        : consumer->idle_since.load().time_since_epoch();
      candidates.emplace_back(Rank{amount > modest_amounts[resource] ? amount : 0, -since, opened},
                              consumer);
    }
  }
  const auto by_rank = [](const auto& a, const auto& b) { return a.first < b.first; };
  std::ranges::make_heap(candidates, by_rank);
  std::size_t released = 0;
  for (; released < needed && !candidates.empty(); candidates.pop_back()) {
    std::ranges::pop_heap(candidates, by_rank);
    released += candidates.back().second->holdings.held(counter_of(resource));
    evict(*candidates.back().second, resource);
  }
  return released;
}

bool Evictor::replace_idle_connection(const Consumer& consumer, Resource scarce) {
  Consumer* idlest = nullptr;
  Clock::time_point idle_since = options_.now() - options_.idle_eviction_after;
  for (const auto& [name, address] : consumer.user_node->addresses) {
    for (Consumer* other : address.consumers) {
      if (other != &consumer && !other->is_gone() && other->idle_since.load() <= idle_since) {
        idlest = other;
        idle_since = other->idle_since;
      }
    }
  }
  if (idlest != nullptr) {
    evict(*idlest, scarce);
  }
  return idlest != nullptr;
}

void Evictor::evict(Consumer& consumer, Resource scarce) {
  ensure(!consumer.is_evicted, "a connection is evicted at most once");
  consumer.is_evicted = true;
  for (std::size_t counter = 0; counter < counter_count; ++counter) {
    if (counter >= resource_count || is_released_by_eviction(static_cast<Resource>(counter))) {
      consumer.holdings.move_counter(counter, evicted_sum);
    }
  }
  if (consumer.is_closed) {
    return;  // The client has left by itself, so there is no disconnection to make or to report.
  }
  shortages_.record_eviction(consumer, scarce);
  if (consumer.on_evicted) {
    consumer.on_evicted(scarce);
  }
}

}  // namespace graftd::net::accounting
