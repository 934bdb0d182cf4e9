#include "core/base/ensure.hpp"
#include "core/base/to_size.hpp"
#include "core/kv/mvcc/freed_value.hpp"
#include "core/kv/read_view.hpp"
#include "core/kv/state_machine.hpp"

#include <algorithm>
#include <utility>

// The StateMachine methods for range reads, at the current or a past revision, and for watch
// events.

namespace graftd::kv {

RangeResult StateMachine::range(const RangeOp& op) const {
  RangeRead read(op.range,
                 {op.limit, {op.revision == Revision{} ? revision_ : op.revision}, op.mode});
  auto unlimited = WorkBudget::blocking();
  ResultBudget budget;
  read.advance(*this, unlimited, budget);
  return std::move(read.result());
}

WatchEvent StateMachine::make_watch_event(std::size_t index, bool prev_kv) const {
  const KeyChange& change = history_.changes()[index];
  const VersionedValue* current = history_.value_after(index, keys_.find(change.key));
  WatchEvent event{.key = change.key, .revision = change.revision, .current = {}, .previous = {}};
  event.current = current != nullptr ? std::optional(*current) : std::nullopt;
  const bool is_freed = change.old_value && is_placeholder(*change.old_value);
  event.previous = prev_kv && !is_freed ? change.old_value : std::nullopt;
  verify(change.key, current);
  if (event.previous) {
    verify(change.key, &*event.previous);
  }
  event.order = static_cast<std::uint32_t>(index - history_.index_of(change.revision));
  event.operation = change.order;
  event.stamp = history_.stamps().of(change.revision);
  return event;
}

namespace {

std::uint64_t approximate_bytes(const WatchEvent& event) {
  return approximate_bytes(event.key, event.current) +
         (event.previous ? event.previous->value.size() : 0);
}

}  // namespace

// The fast path for a single key, which most watches have. It follows the key's own changes and
// skips the writes to all other keys.
std::optional<WatchBatch> StateMachine::watch_events_for_key(const std::string& key,
                                                             Revision from,
                                                             bool prev_kv,
                                                             std::uint64_t bytes_max) const {
  WatchBatch result{.events = {}, .next_revision = std::max(from, revision_.next())};
  const Revision last = history_.last_change_revision(key, keys_.find(key));
  if (last < from) {
    return result;
  }
  const std::deque<KeyChange>& changes = history_.changes();
  const KeyRange range = single_key_range(key);
  std::uint64_t bytes = 0;
  Revision revision = changes[history_.first_change_since(key, from, last)].revision;
  while (revision != Revision{} && revision <= revision_) {
    const auto [begin, end] = history_.changes_in(revision, range.from, range.to);
    ensure(begin < end, "the links of a key lead to its own changes");
    if (end - begin > watch_part_events_max) {
      return std::nullopt;
    }
    if (bytes >= bytes_max || result.events.size() >= watch_part_events_max) {
      result.next_revision = revision;
      break;
    }
    for (std::size_t index = begin; index < end; ++index) {
      result.events.push_back(make_watch_event(index, prev_kv));
      bytes += approximate_bytes(result.events.back());
    }
    revision = changes[end - 1].next_revision;
  }
  return result;
}

WatchBatch StateMachine::watch_events(const KeyRange& range,
                                      Revision from,
                                      bool prev_kv,
                                      std::uint64_t bytes_max) const {
  constexpr std::size_t scanned_max = 20'000;  // Takes a millisecond or two.
  constexpr std::size_t searched_min = 64;
  if (range == single_key_range(range.from)) {
    if (std::optional<WatchBatch> result =
            watch_events_for_key(range.from, from, prev_kv, bytes_max)) {
      return *std::move(result);
    }
  }
  const std::deque<KeyChange>& changes = history_.changes();
  const std::size_t begin = history_.index_of(from);
  WatchBatch result{.events = {}, .next_revision = std::max(from, revision_.next())};
  std::uint64_t bytes = 0;
  std::size_t scanned = 0;
  std::vector<std::size_t> matches;  // Indexes of the matching changes of one revision.
  for (std::size_t index = begin; index < changes.size() && changes[index].revision <= revision_;) {
    const Revision revision = changes[index].revision;
    // A large revision is searched instead of scanned.
    const bool is_large =
        index + searched_min < changes.size() && changes[index + searched_min].revision == revision;
    auto [next, end] = is_large ? history_.changes_in(revision, range.from, range.to)
                                : std::pair(index, changes.size());
    const bool needs_own_batch = is_large && index != begin && end - next > watch_part_events_max;
    if (bytes >= bytes_max || scanned >= scanned_max || needs_own_batch) {
      result.next_revision = revision;
      break;
    }
    matches.clear();
    for (; next < end && changes[next].revision == revision; ++next, ++scanned) {
      if (range.contains(changes[next].key)) {
        matches.push_back(next);
      }
    }
    index = is_large ? history_.index_of(revision.next()) : next;
    scanned += is_large ? searched_min : 0;
    std::ranges::sort(
        matches, {}, [&](std::size_t match) { return std::pair(changes[match].order, match); });
    for (const std::size_t match : matches) {
      result.events.push_back(make_watch_event(match, prev_kv));
      bytes += approximate_bytes(result.events.back());
    }
  }
  return result;
}

std::optional<WatchBatch> StateMachine::watch_events_part(const KeyRange& range,
                                                          Revision revision,
                                                          bool prev_kv,
                                                          std::uint64_t resume_at) const {
  if (history_.size() - history_.index_of(revision) <= watch_part_events_max) {
    return std::nullopt;
  }
  const auto [begin, end] = history_.changes_in(revision, range.from, range.to);
  if (end - begin <= watch_part_events_max) {
    return std::nullopt;
  }
  const std::size_t first = begin + std::min(to_size(resume_at), end - begin);
  const std::size_t last = std::min(end, first + watch_part_events_max);
  WatchBatch part{.events = {}, .next_revision = revision, .is_part = true, .resume_at = 0};
  if (last == end) {
    part.next_revision = revision.next();
  } else {
    part.resume_at = last - begin;
  }
  part.events.reserve(last - first);
  for (std::size_t index = first; index < last; ++index) {
    part.events.push_back(make_watch_event(index, prev_kv));
  }
  return part;
}

}  // namespace graftd::kv
