#include "net/service/history_window.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

namespace graftd::service {

HistoryWindow::HistoryWindow(kv::KeyRange range, Revision start, const kv::WatchBatch& batch)
    : range_(std::move(range)), start_(start), end_(batch.next_revision) {
  for (const kv::WatchEvent& event : batch.events) {
    by_key_.push_back(static_cast<std::uint32_t>(events_.size()));
    events_.push_back(std::make_shared<const kv::WatchEvent>(event));
  }
  std::ranges::sort(
      by_key_, {}, [&](std::uint32_t i) { return std::string_view(events_[i]->key); });
}

bool HistoryWindow::covers(const WatchCursor& watch) const {
  const kv::KeyRange& wanted = watch.options.range;
  return start_ <= watch.next_revision && watch.next_revision < end_ &&
         range_.from <= wanted.from && (!range_.to || (wanted.to && *wanted.to <= *range_.to));
}

SharedBatch HistoryWindow::read(const WatchCursor& watch,
                                std::size_t bytes_max,
                                std::int64_t& examined) const {
  const WatchOptions& wanted = watch.options;
  std::vector<std::uint32_t> matches;
  for (auto it = std::ranges::partition_point(
           by_key_, [&](std::uint32_t i) { return events_[i]->key < wanted.range.from; });
       it != by_key_.end() && wanted.range.contains(events_[*it]->key);
       ++it, ++examined) {
    if (events_[*it]->revision >= watch.next_revision && wanted.accepts(*events_[*it])) {
      matches.push_back(*it);
    }
  }
  // A heap is cheaper than sorting, because a search takes only the first revision.
  std::ranges::make_heap(matches, std::greater());
  SharedBatch batch{.events = {}, .next_revision = end_};
  for (std::size_t bytes = 0; !matches.empty(); matches.pop_back()) {
    const SharedEvent& event = events_[matches.front()];
    if (bytes >= bytes_max && event->revision != batch.events.back()->revision) {
      batch.next_revision = event->revision;
      break;
    }
    batch.events.push_back(event);
    bytes += event_size(*event, wanted.prev_kv);
    std::ranges::pop_heap(matches, std::greater());
  }
  return batch;
}

}  // namespace graftd::service
