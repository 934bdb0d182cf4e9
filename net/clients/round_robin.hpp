#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <utility>

namespace graftd::net {

// A first-in, first-out queue that can take part in a RoundRobin.
template <class Item>
class Fifo {
 public:
  bool empty() const { return items_.empty(); }

  void push(Item item) { items_.push_back(std::move(item)); }

  // Returns the oldest item. Requires: !empty().
  Item& front() { return items_.front(); }

  // Removes and returns the oldest item. Requires: !empty().
  Item pop() {
    Item item = std::move(items_.front());
    items_.pop_front();
    return item;
  }

 private:
  std::list<Item> items_;
};

// One queue for each client. The queues take turns, so that a client with many items does not delay
// the others. A new queue, and one that has had its turn, goes to the end of the line. A queue
// exists only while it has items.
//
// `Queue` needs empty(), and pop() if that is used. It may itself be a RoundRobin, for example to
// share by user and then by address. Not thread-safe.
template <class Key, class Queue>
class RoundRobin {
 public:
  using Queues = std::map<Key, Queue>;

  RoundRobin() = default;
  RoundRobin(RoundRobin&&) noexcept = default;
  RoundRobin& operator=(RoundRobin&&) noexcept = default;

  bool empty() const { return line_.empty(); }

  // Returns the queue of `client`, which may be new. The caller must add an item to it.
  Queue& operator[](const Key& client) {
    const auto [queue, is_new] = queues_.try_emplace(client);
    if (is_new) {
      line_.push_back(queue);
    }
    return queue->second;
  }

  // Returns the client whose turn it is. Requires: !empty().
  const Key& current() const { return line_.front()->first; }

  // Removes and returns the next item of the queue whose turn it is. Requires: !empty().
  auto pop() {
    auto item = line_.front()->second.pop();
    end_turn();
    return item;
  }

  // Gives each queue at most one turn, until `visit` returns true for one. Returns true if it did.
  // `visit` may remove items from its argument, but must not change this object.
  template <class Visitor>
  bool visit_in_turn(const Visitor& visit) {
    for (std::size_t left = line_.size(); left > 0; --left) {
      const bool is_served = visit(line_.front()->second);
      end_turn();
      if (is_served) {
        return true;
      }
    }
    return false;
  }

  // Returns all queues, for access out of turn. Call erase_if_empty() after removing items.
  Queues& queues() { return queues_; }

  // Takes time in proportion to the number of queues.
  void erase_if_empty(typename Queues::iterator queue) {
    if (queue->second.empty()) {
      line_.remove(queue);
      queues_.erase(queue);
    }
  }

 private:
  void end_turn() {
    if (line_.front()->second.empty()) {
      queues_.erase(line_.front());
      line_.pop_front();
    } else {
      line_.splice(line_.end(), line_, line_.begin());
    }
  }

  Queues queues_;
  std::list<typename Queues::iterator> line_;
};

}  // namespace graftd::net
