#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::auth {

// Identifies the client for which an item waits in a FairQueue.
struct Requester {
  std::string user{};
  std::string address{};
  std::string connection{};
  // Counts like this many queued items of the connection, for example its failed logins.
  std::size_t penalty = 0;
};

// A bounded queue that is shared by user, then by address, then by connection. One client may fill
// the whole queue while no other client needs it. Not thread-safe.
//
// Users take turns, and so do the addresses of one user. Among the connections of one address, the
// one with the lowest load (queued items plus penalty) is served first. Connections with equal load
// are indistinguishable, so the newest is served first: an attacker who keeps many of them waiting
// then does not delay a newcomer. Every eighth turn of an address goes to its oldest connection
// instead, so that none starves.
template <class Item>
class FairQueue {
 public:
  explicit FairQueue(std::size_t capacity) : capacity_(capacity) {}

  bool empty() const { return users_.children.empty(); }

  // Adds `item`. If that exceeds the capacity, removes and returns the newest item of the largest
  // consumer, which may be `item` itself.
  std::optional<Item> push(const Requester& requester, Item item) {
    User& user = find_or_add(users_, requester.user);
    Address& address = find_or_add(user, requester.address);
    Connection& connection = find_or_add(address, requester.connection);
    connection.penalty = requester.penalty;
    connection.items.push_back(std::move(item));
    ++address.size;
    ++user.size;
    if (++users_.size <= capacity_) {
      return std::nullopt;
    }
    const auto size_of = [](const auto& entry) { return entry.second.size; };
    const auto largest_user = std::ranges::max_element(users_.children, {}, size_of);
    const auto largest_address =
        std::ranges::max_element(largest_user->second.children, {}, size_of);
    const auto largest = std::ranges::max_element(largest_address->second.children, {}, rank_of);
    return remove(largest_user, largest_address, largest, std::prev(largest->second.items.end()));
  }

  // Removes and returns the item whose turn it is. Requires: the queue is not empty.
  Item pop() {
    const auto waiting_since = [](const auto& entry) { return entry.second.waiting_since; };
    const auto user = std::ranges::min_element(users_.children, {}, waiting_since);
    const auto address = std::ranges::min_element(user->second.children, {}, waiting_since);
    auto& connections = address->second.children;
    const auto connection = ++address->second.turns % oldest_first_interval == 0
                                ? std::ranges::min_element(connections, {}, waiting_since)
                                : std::ranges::min_element(connections, {}, rank_of);
    user->second.waiting_since = ++clock_;
    address->second.waiting_since = clock_;
    connection->second.waiting_since = clock_;
    return remove(user, address, connection, connection->second.items.begin());
  }

  // Removes and returns all items. The items of one connection keep their order.
  std::vector<Item> pop_all() {
    std::vector<Item> items;
    for (auto& user : users_.children) {
      for (auto& address : user.second.children) {
        for (auto& connection : address.second.children) {
          std::ranges::move(connection.second.items, std::back_inserter(items));
        }
      }
    }
    users_ = {};
    return items;
  }

 private:
  static constexpr std::uint64_t oldest_first_interval = 8;

  struct Connection {
    std::list<Item> items;
    std::size_t penalty = 0;
    std::int64_t waiting_since = 0;  // The value of clock_ at its arrival or its last turn.
  };

  template <class Child>
  struct Group {
    std::map<std::string, Child> children;  // Only those that have items.
    std::size_t size = 0;                   // The number of items.
    std::int64_t waiting_since = 0;
    std::uint64_t turns = 0;
  };

  using Address = Group<Connection>;
  using User = Group<Address>;

  // Orders connections by load, and then from the newest to the oldest.
  static std::pair<std::size_t, std::int64_t> rank_of(
      const std::pair<const std::string, Connection>& entry) {
    return {entry.second.items.size() + entry.second.penalty, -entry.second.waiting_since};
  }

  template <class Child>
  Child& find_or_add(Group<Child>& group, const std::string& name) {
    const auto [entry, is_new] = group.children.try_emplace(name);
    if (is_new) {
      entry->second.waiting_since = ++clock_;
    }
    return entry->second;
  }

  Item remove(auto user, auto address, auto connection, auto position) {
    Item item = std::move(*position);
    connection->second.items.erase(position);
    if (connection->second.items.empty()) {
      address->second.children.erase(connection);
    }
    if (--address->second.size == 0) {
      user->second.children.erase(address);
    }
    if (--user->second.size == 0) {
      users_.children.erase(user);
    }
    --users_.size;
    return item;
  }

  const std::size_t capacity_;
  Group<User> users_;
  std::int64_t clock_ = 0;  // Advances with every arrival and turn.
};

}  // namespace graftd::auth
