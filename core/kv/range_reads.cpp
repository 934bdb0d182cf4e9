#include "core/ensure.hpp"
#include "core/kv/state_machine.hpp"

#include <algorithm>
#include <utility>

// The StateMachine methods for range reads, at the current or a past revision, and for watch
// events.

namespace graftd::kv {

RangeResult StateMachine::range(const RangeOp& op) const {
  std::uint64_t bytes_read = 0;
  if (op.revision == Revision{} && is_revision_open()) {
    return range({op.range, op.limit, revision_, op.mode});
  }
  RangeResult result;
  const auto collect = [&](const std::string& key, const VersionedValue& value) {
    result.more = (op.limit != 0 && result.kvs.size() >= op.limit) || bytes_read >= range_bytes_max;
    if (!result.more) {
      bytes_read += approximate_bytes(key, value);
      result.kvs.push_back({key, value});
    }
    return !result.more;
  };
  if (op.mode != RangeMode::count) {
    op.revision == Revision{} ? for_each_current(op.range, collect)
                              : for_each_at(op.range, op.revision, collect);
  }
  if (op.mode != RangeMode::keys) {
    const bool is_complete = op.mode == RangeMode::keys_and_count && !result.more;
    result.count = is_complete ? result.kvs.size() : count(op);
  }
  return result;
}

std::uint64_t StateMachine::estimate_range_bytes(const RangeOp& op,
                                                 std::uint64_t& keys_left) const {
  const auto examine_key = [&keys_left] { return keys_left > 0 && --keys_left > 0; };
  const std::string_view end = op.range.to ? *op.range.to : std::string_view();
  if (op.revision == Revision{} && end.size() == op.range.from.size() + 1 && end.back() == '\0' &&
      end.starts_with(op.range.from)) {
    const VersionedValue* found = keys_.find(op.range.from);
    return found != nullptr ? approximate_bytes(op.range.from, *found) : 0;
  }
  // A read at a revision also passes over the keys that did not exist then, whatever its limit.
  if (op.revision != Revision{}) {
    for_each_current(op.range,
                     [&](const std::string&, const VersionedValue&) { return examine_key(); });
    auto tombstone = history_.tombstones().lower_bound(op.range.from);
    while (tombstone != history_.tombstones().end() && op.range.contains(tombstone->first) &&
           examine_key()) {
      ++tombstone;
    }
  }
  std::uint64_t bytes = 0;
  std::uint64_t keys = 0;
  const auto add = [&](const std::string& key, const VersionedValue& value) {
    bytes += approximate_bytes(key, value);
    return examine_key() && ++keys != op.limit;
  };
  if (keys_left > 0 && op.mode != RangeMode::count) {
    const bool is_in_history =
        op.revision != Revision{} && op.revision >= history_.compacted() && op.revision < revision_;
    is_in_history ? for_each_at(op.range, op.revision, add) : for_each_current(op.range, add);
  }
  return keys_left == 0 ? range_bytes_max : std::min(bytes, range_bytes_max);
}

std::uint64_t StateMachine::count(const RangeOp& op) const {
  std::uint64_t total = 0;
  if (op.revision != Revision{}) {
    for_each_at(
        op.range, op.revision, [&](const std::string& /*key*/, const VersionedValue& /*version*/) {
          ++total;
          return true;
        });
    return total;
  }
  return keys_.count(keys_.lower_bound(op.range.from),
                     op.range.to ? keys_.lower_bound(*op.range.to) : keys_.end());
}

// Calls `visit(key, value)` for each current key in `range`, in order, until it returns false.
template <class Visitor>
void StateMachine::for_each_current(const KeyRange& range, Visitor visit) const {
  auto cursor = keys_.lower_bound(range.from);
  while (cursor.item() != nullptr && range.contains(cursor.item()->key) &&
         visit(cursor.item()->key, cursor.item()->versioned)) {
    cursor.advance();
  }
}

// Calls `visit(key, value)` for each key that was in `range` at `revision`, in order, until it
// returns false. Such a key either exists now or has a tombstone, so this merges those two lists.
template <class Visitor>
void StateMachine::for_each_at(const KeyRange& range, Revision revision, Visitor visit) const {
  ensure(revision <= revision_, "a read does not go beyond the current revision");
  auto cursor = keys_.lower_bound(range.from);
  auto tombstone = history_.tombstones().lower_bound(range.from);
  for (;;) {
    const KeyMap::Item* item = cursor.item();
    const bool has_item = item != nullptr && range.contains(item->key);
    const bool has_tombstone =
        tombstone != history_.tombstones().end() && range.contains(tombstone->first);
    if (!has_item && !has_tombstone) {
      break;
    }
    const bool is_deleted = has_tombstone && (!has_item || tombstone->first < item->key);
    const std::string& key = is_deleted ? tombstone->first : item->key;
    const VersionedValue* value =
        history_.find(key, is_deleted ? nullptr : &item->versioned, revision);
    if (value != nullptr && !visit(key, *value)) {
      break;
    }
    if (is_deleted) {
      ++tombstone;
    } else {
      cursor.advance();
    }
  }
}

WatchEvent StateMachine::make_watch_event(std::size_t index, bool prev_kv) const {
  const KeyChange& change = history_.changes()[index];
  const VersionedValue* current = history_.value_after(index, keys_.find(change.key));
  WatchEvent event{.key = change.key, .revision = change.revision, .current = {}, .previous = {}};
  event.current = current != nullptr ? std::optional(*current) : std::nullopt;
  event.previous = prev_kv ? change.old_value : std::nullopt;
  event.order = static_cast<std::uint32_t>(index - history_.index_of(change.revision));
  event.operation = change.order;
  return event;
}

namespace {

std::uint64_t approximate_bytes(const WatchEvent& event) {
  return approximate_bytes(event.key, event.current) +
         (event.previous ? event.previous->value.size() : 0);
}

// Returns the indexes [first, second) of the changes that `revision` made in `range`.
std::pair<std::size_t, std::size_t> find_changes(const History& history,
                                                 Revision revision,
                                                 const KeyRange& range) {
  const std::size_t begin = history.index_of(revision, range.from);
  const std::size_t end =
      range.to ? history.index_of(revision, *range.to) : history.index_of(revision.next());
  return {begin, std::max(begin, end)};
}

}  // namespace

// The fast path for a single key, which most watches have. It follows the key's own changes and
// skips the writes to all other keys.
std::optional<WatchBatch> StateMachine::watch_events_for_key(const std::string& key,
                                                             Revision from,
                                                             bool prev_kv,
                                                             std::uint64_t bytes_max) const {
  const auto changes = history_.changes_of(key, keys_.find(key), from);
  if (!changes) {
    return std::nullopt;
  }
  WatchBatch result{.events = {}, .next_revision = std::max(from, revision_.next())};
  std::uint64_t bytes = 0;
  for (const std::size_t index : *changes) {
    const Revision revision = history_.changes()[index].revision;
    if (revision > revision_) {
      break;
    }
    if (bytes >= bytes_max && revision != result.events.back().revision) {
      result.next_revision = revision;
      break;
    }
    result.events.push_back(make_watch_event(index, prev_kv));
    bytes += approximate_bytes(result.events.back());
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
    auto [next, end] =
        is_large ? find_changes(history_, revision, range) : std::pair(index, changes.size());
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
  const auto [begin, end] = find_changes(history_, revision, range);
  if (end - begin <= watch_part_events_max) {
    return std::nullopt;
  }
  const std::size_t first = begin + std::min<std::size_t>(resume_at, end - begin);
  const std::size_t last = std::min(end, first + watch_part_events_max);
  WatchBatch part{.events = {},
                  .next_revision = last == end ? revision.next() : revision,
                  .is_part = true,
                  .resume_at = last == end ? 0 : last - begin};
  part.events.reserve(last - first);
  for (std::size_t index = first; index < last; ++index) {
    part.events.push_back(make_watch_event(index, prev_kv));
  }
  return part;
}

}  // namespace graftd::kv
