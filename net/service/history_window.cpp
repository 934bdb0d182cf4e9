#include "net/service/history_window.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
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
  const auto begin = std::ranges::partition_point(
      by_key_, [&](std::uint32_t i) { return events_[i]->key < wanted.range.from; });
  const auto end = std::partition_point(begin, by_key_.end(), [&](std::uint32_t i) {
    return wanted.range.contains(events_[i]->key);
  });
  const auto unread = std::ranges::partition_point(
      events_, [&](const SharedEvent& event) { return event->revision < watch.next_revision; });
  const bool has_filter = wanted.skips_puts || wanted.skips_deletes;
  // Looking at an event usually costs a cache miss.
  const auto is_match = [&](std::uint32_t i) {
    return i >= unread - events_.begin() && (!has_filter || wanted.accepts(*events_[i]));
  };
  std::vector<std::uint32_t> matches;
  std::copy_if(begin, end, std::back_inserter(matches), is_match);
  examined += end - begin;
  // A heap is cheaper than sorting, because a search takes only the first revision.
  std::ranges::make_heap(matches, std::greater());
  SharedBatch batch{.events = {}, .next_revision = end_};
  for (std::size_t bytes = 0; !matches.empty(); matches.pop_back()) {
    std::ranges::pop_heap(matches, std::greater());
    const SharedEvent& event = events_[matches.back()];
    if (bytes >= bytes_max && event->revision != batch.events.back()->revision) {
      batch.next_revision = event->revision;
      break;
    }
    batch.events.push_back(event);
    bytes += event_size(*event, wanted.prev_kv);
  }
  return batch;
}

}  // namespace graftd::service
