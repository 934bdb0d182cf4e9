#include "net/clients/budget_admission.hpp"

#include "net/clients/request_cost.hpp"

#include <algorithm>

namespace graftd::net::accounting {

// An anonymous connection gets memory at the expense of older ones; see
// Evictor::enforce_memory_limit().
bool AdmissionRules::is_uncontended(Sum sum, Resource resource, std::size_t amount) const {
  if (resource == Resource::memory) {
    return sum == anonymous_sum ? amount <= ledger_.limit(sum, resource)
                                : memory_.fits(amount, waiting_percent);
  }
  return ledger_.used(sum, resource) + amount <= ledger_.limit(sum, resource) &&
         (resource != Resource::watches || memory_.has_lasting_room(watch_percent));
}

bool AdmissionRules::admit(const Consumer& consumer, Resource resource, std::size_t amount) {
  if ((resource == Resource::memory && !admit_to_memory(consumer, amount)) ||
      (resource == Resource::watches && !admit_lasting(consumer, watch_percent))) {
    shortages_.record_refusal(consumer, Resource::memory);
    return false;
  }
  if (resource != Resource::memory && !admit_to_count(consumer, resource, amount)) {
    shortages_.record_refusal(consumer, resource);
    return false;
  }
  return true;
}

bool AdmissionRules::admit_lasting_stream(const Consumer& consumer) {
  if (admit_lasting(consumer, watch_percent)) {
    return true;
  }
  shortages_.record_refusal(consumer, Resource::memory);
  return false;
}

std::expected<void, Resource> AdmissionRules::place_connection(const Consumer& consumer) {
  const Sum sum = consumer.sum();
  const bool has_place =
      ledger_.used(sum, Resource::connections) <= ledger_.limit(sum, Resource::connections) ||
      replace_connection(consumer);
  if (!has_place) {
    return std::unexpected(Resource::connections);
  }
  if (sum == anonymous_sum) {
    return {};
  }
  const bool has_memory = admit_to_memory(consumer, 0) &&
                          (admit_lasting(consumer, large_percent) ||
                           evictor_.replace_idle_connection(consumer, Resource::memory));
  if (!has_memory) {
    return std::unexpected(Resource::memory);
  }
  return {};
}

bool AdmissionRules::admit_to_memory(const Consumer& consumer, std::size_t bytes) {
  if (consumer.trust == Trust::anonymous) {
    return false;
  }
  if (memory_.fits(bytes, waiting_percent) ||
      tree_.is_small_admin(consumer, Resource::memory, bytes)) {
    return true;
  }
  const Competitor competitor =
      tree_.find_competitor(consumer, memory_counter, std::max(bytes, memory_.guaranteed_bytes()));
  if (competitor == Competitor::other_user) {
    return memory_.fits_small_call(bytes) || evictor_.make_room(consumer, bytes);
  }
  const bool is_modest = consumer.holdings.held(memory_counter) <= modest_amounts.memory;
  return bytes <= small_request_bytes_max && (is_modest || competitor == Competitor::same_user) &&
         memory_.fits_small_call(bytes);
}

bool AdmissionRules::admit_lasting(const Consumer& consumer, std::size_t percent) {
  if (consumer.trust == Trust::anonymous || memory_.has_lasting_room(percent) ||
      tree_.is_small_admin(consumer, Resource::memory, 0)) {
    return true;
  }
  if (tree_.find_competitor(consumer, memory_counter, memory_.guaranteed_bytes()) !=
      Competitor::other_user) {
    return false;
  }
  return memory_.has_lasting_room(large_percent) || evictor_.make_room(consumer, 0);
}

// The reserve has two halves, so that a user's new connections cannot use up that for other users.
bool AdmissionRules::admit_to_count(const Consumer& consumer,
                                    Resource resource,
                                    std::size_t amount) {
  const Sum sum = consumer.sum();
  const std::size_t maximum = ledger_.limit(sum, resource);
  const std::size_t wanted = ledger_.used(sum, resource) + amount;
  if (wanted <= maximum || tree_.is_small_admin(consumer, resource, amount)) {
    return true;
  }
  const std::size_t measure = counter_of(resource);
  const bool is_modest_anonymous =
      sum == anonymous_sum && consumer.holdings.held(measure) + amount <= modest_amounts[resource];
  const Competitor competitor = is_modest_anonymous
                                    ? Competitor::other_user
                                    : tree_.find_competitor(consumer, measure, amount);
  const std::size_t reserve = maximum / reserve_divisor;
  if (competitor != Competitor::other_user) {
    return competitor == Competitor::same_user && wanted <= maximum + reserve / 2;
  }
  if (wanted <= maximum + reserve) {
    return true;
  }
  if (!is_released_by_eviction(resource)) {
    const std::size_t all_modest =
        ledger_.limit(sum, Resource::connections) * modest_amounts[resource];
    return is_modest_anonymous && wanted <= all_modest;
  }
  return evictor_.evict_largest(
      sum, &consumer, resource, wanted - maximum - reserve + maximum / little_divisor);
}

bool AdmissionRules::replace_connection(const Consumer& consumer) {
  constexpr Resource scarce = Resource::connections;
  const Sum sum = consumer.sum();
  // Evicting several connections at once spreads the cost of comparing all of them.
  constexpr std::size_t connections_per_eviction = 1024;
  const std::size_t needed = 1 + ledger_.limit(sum, scarce) / connections_per_eviction;
  if (sum == anonymous_sum) {
    evictor_.evict_largest(sum, &consumer, scarce, needed);
    return true;
  }
  if (tree_.find_competitor(consumer, counter_of(scarce), 0) == Competitor::other_user) {
    return evictor_.evict_largest(sum, &consumer, scarce, needed);
  }
  if (evictor_.replace_idle_connection(consumer, scarce)) {
    return true;
  }
  if (!tree_.is_small_admin(consumer, scarce, 0)) {
    return false;
  }
  evictor_.evict_largest(sum, &consumer, scarce, 1);
  return true;
}

}  // namespace graftd::net::accounting
