#pragma once

#include <functional>
#include <list>
#include <map>
#include <string>
#include <utility>

namespace graftd::service {

// A queue that serves clients in turn, so that a client with many items does not delay the others.
// The items of one client keep their order.
template <class Item>
class RoundRobinQueue {
 public:
  bool empty() const { return turns_.empty(); }

  void push(const std::string& client, Item item) {
    const auto [queue, is_new] = queues_.try_emplace(client);
    queue->second.push_back(std::move(item));
    if (is_new) {
      turns_.push_back(queue);
    }
  }

  // Removes and returns the oldest item of the client whose turn it is. Requires: !empty().
  Item pop() {
    const auto queue = turns_.front();
    Item item = std::move(queue->second.front());
    queue->second.pop_front();
    if (queue->second.empty()) {
      queues_.erase(queue);
      turns_.pop_front();
    } else {
      turns_.splice(turns_.end(), turns_, turns_.begin());
    }
    return item;
  }

 private:
  using Queues = std::map<std::string, std::list<Item>, std::less<>>;

  Queues queues_;  // No queue is empty.
  std::list<typename Queues::iterator> turns_;
};

}  // namespace graftd::service
