#include "net/clients/budget_tree.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace graftd::net::accounting {

namespace {

void add_child(Tally& parent, const Amounts& child) {
  for (std::size_t measure = 0; measure < child.size(); ++measure) {
    parent.held[measure] += child[measure];
    parent.largest_child[measure] = std::max(parent.largest_child[measure], child[measure]);
  }
}

void tally(Pool& pool, Clock::time_point now) {
  std::size_t consumers = 0;
  static_cast<Tally&>(pool) = {};
  for (auto& [user_name, user] : pool.users) {
    static_cast<Tally&>(user) = {};
    for (auto& [address_name, address] : user.addresses) {
      static_cast<Tally&>(address) = {};
      for (const Consumer* consumer : address.consumers) {
        Amounts amounts{};
        for (std::size_t measure = 0; measure < amounts.size(); ++measure) {
          amounts[measure] = consumer->holdings.held(measure);
        }
        add_child(address, amounts);
      }
      consumers += address.consumers.size();
      add_child(user, address.held);
    }
    add_child(pool, user.held);
  }
  // With many consumers, the tally is reused for about twenty times as long as it took to compute.
  constexpr std::size_t consumers_always_tallied = 64;
  const std::size_t lifetime_us = consumers > consumers_always_tallied ? 2 * consumers : 0;
  pool.tally_expires_at = now + std::chrono::microseconds(lifetime_us);
}

}  // namespace

void ConsumerTree::link(Consumer& consumer) {
  consumer.user_node = &pools_[consumer.sum()].users[consumer.user];
  consumer.address_node = &consumer.user_node->addresses[consumer.address];
  std::list<Consumer*>& consumers = consumer.address_node->consumers;
  consumer.position = consumers.insert(consumers.end(), &consumer);
}

void ConsumerTree::unlink(Consumer& consumer) {
  consumer.address_node->consumers.erase(consumer.position);
  if (consumer.address_node->consumers.empty()) {
    consumer.user_node->addresses.erase(consumer.address);
  }
  if (consumer.user_node->addresses.empty()) {
    pools_[consumer.sum()].users.erase(consumer.user);
  }
}

Pool& ConsumerTree::tally_now(Sum sum) {
  tally(pools_[sum], options_.now());
  return pools_[sum];
}

void ConsumerTree::tally_if_expired(Sum sum) {
  if (const Clock::time_point now = options_.now(); now >= pools_[sum].tally_expires_at) {
    tally(pools_[sum], now);
  }
}

bool ConsumerTree::is_small_admin(const Consumer& consumer, Resource resource, std::size_t amount) {
  if (consumer.trust != Trust::admin) {
    return false;
  }
  tally_if_expired(authenticated_sum);
  const std::size_t measure = counter_of(resource);
  const std::size_t held =
      std::max(consumer.user_node->held[measure], consumer.holdings.held(measure));
  return held + amount <=
         std::max(options_.limits[resource] / little_divisor, modest_amounts[resource]);
}

// The factor keeps two consumers of similar size from evicting each other in turns.
Competitor ConsumerTree::find_competitor(const Consumer& consumer,
                                         std::size_t measure,
                                         std::size_t amount) {
  const Sum sum = consumer.sum();
  tally_if_expired(sum);
  const std::size_t own = consumer.holdings.held(measure);
  const auto has_larger_child = [&](const Tally& parent, std::size_t tallied) {
    return parent.largest_child[measure] > 2 * (std::max(tallied, own) + amount);
  };
  if (has_larger_child(pools_[sum], consumer.user_node->held[measure])) {
    return Competitor::other_user;
  }
  if (has_larger_child(*consumer.user_node, consumer.address_node->held[measure]) ||
      has_larger_child(*consumer.address_node, own)) {
    return Competitor::same_user;
  }
  return Competitor::none;
}

std::string ConsumerTree::describe_largest(Sum sum, Resource resource) const {
  std::map<std::string_view, std::size_t> held;
  std::size_t total = 0;
  const ClientName* largest = nullptr;
  for (const auto& [user_name, user] : pools_[sum].users) {
    for (const auto& [address_name, address] : user.addresses) {
      for (const Consumer* consumer : address.consumers) {
        const std::size_t amount = consumer->holdings.held(counter_of(resource));
        total += amount;
        std::size_t& by_client = held[consumer->name->id];
        by_client += amount;
        if (largest == nullptr || by_client > held[largest->id]) {
          largest = consumer->name.get();
        }
      }
    }
  }
  if (total == 0) {
    return "";
  }
  return fmt::format("{}, with {}%", largest->describe(), 100 * held[largest->id] / total);
}

}  // namespace graftd::net::accounting
