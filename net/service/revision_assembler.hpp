#pragma once

#include "net/service/watch_cursor.hpp"

#include <cstdint>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

namespace graftd::service {

// Collects the events of a large revision, which the replica returns in parts and in key order (see
// kv::WatchRequest::accepts_parts), and restores the order of the transaction's operations.
class RevisionAssembler {
 public:
  // Adds the next event in key order.
  void add(SharedEvent event) { by_operation_[event->operation].push_back(std::move(event)); }

  bool empty() const { return by_operation_.empty(); }

  // Removes and returns all events, in the order in which a watch delivers them.
  std::vector<SharedEvent> take() {
    std::vector<SharedEvent> all;
    for (auto& [operation, events] : std::exchange(by_operation_, {})) {
      if (all.empty()) {
        all = std::move(events);
      } else {
        all.insert(all.end(),
                   std::make_move_iterator(events.begin()),
                   std::make_move_iterator(events.end()));
      }
    }
    return all;
  }

 private:
  std::map<std::uint32_t, std::vector<SharedEvent>> by_operation_;
};

}  // namespace graftd::service
