#pragma once

#include "net/service/watch_cursor.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::service {

// Collects the events of a large revision, which the replica returns in parts and in key order (see
// kv::WatchRequest::accepts_parts), and restores the order of the transaction's operations.
//
// An encoded delete takes an eighth of the memory of its event. Consecutive small events are
// therefore kept as a *run*: the first event, and the joined encodings of all of them.
class RevisionAssembler {
 public:
  // Adds the next event in key order.
  void add(SharedEvent event) {
    std::vector<Item>& items = items_of(*event);
    if (!items.empty()) {
      items.back().run.shrink_to_fit();
    }
    items.push_back({std::move(event), ""});
  }

  // Like add(), for an event that is encoded as `bytes`. Returns true if it begins a new run.
  bool add_encoded(const SharedEvent& event, std::string_view bytes, std::string_view separator) {
    constexpr std::size_t run_bytes_max = 16 << 10;
    std::vector<Item>& items = items_of(*event);
    const bool begins_run = items.empty() || items.back().run.empty() ||
                            items.back().run.size() + bytes.size() >= run_bytes_max;
    if (begins_run) {
      add(event);
    } else {
      items.back().run += separator;
    }
    items.back().run += bytes;
    return begins_run;
  }

  // Removes and returns the kept events, in the order in which a watch delivers them. For each,
  // appends the run that it begins, or an empty string, to `runs`.
  std::vector<SharedEvent> take(std::vector<std::string>& runs) {
    std::vector<SharedEvent> events;
    for (auto& [operation, items] : std::exchange(by_operation_, {})) {
      for (Item& item : items) {
        events.push_back(std::move(item.event));
        runs.push_back(std::move(item.run));
      }
    }
    return events;
  }

 private:
  struct Item {
    SharedEvent event;
    std::string run;
  };

  std::vector<Item>& items_of(const kv::WatchEvent& event) {
    return by_operation_[{event.revision, event.operation}];
  }

  std::map<std::pair<Revision, std::uint32_t>, std::vector<Item>> by_operation_;
};

}  // namespace graftd::service
