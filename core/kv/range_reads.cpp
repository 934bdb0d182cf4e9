#include "core/ensure.hpp"
#include "core/kv/state_machine.hpp"

#include <algorithm>
#include <utility>

// How a store reads ranges, as they are and as they were, and what happened to them.

namespace graftd {

Listing StateMachine::read(const ReadKeys& it) const {
  std::uint64_t bytes_listed = 0;
  return read(it, bytes_listed);
}

Listing StateMachine::read(const ReadKeys& it, std::uint64_t& bytes_listed) const {
  Listing listing;
  const auto take = [&](const std::string& key, const Versioned& version) {
    listing.more = (it.keys_max != 0 && listing.cells.size() >= it.keys_max) ||
                   bytes_listed >= listing_bytes_max;
    if (!listing.more) {
      bytes_listed += weight_of(key, version);
      listing.cells.push_back({key, version});
    }
    return !listing.more;
  };
  if (it.extent != Extent::count) {
    it.at == Revision{} ? visit_now(it.keys, take) : visit_at(it.keys, it.at, take);
  }
  if (it.extent != Extent::keys) {
    const bool is_whole = it.extent == Extent::keys_and_count && !listing.more;
    listing.count = is_whole ? listing.cells.size() : count(it);
  }
  return listing;
}

std::uint64_t StateMachine::count(const ReadKeys& it) const {
  std::uint64_t keys = 0;
  if (it.at != Revision{}) {
    visit_at(it.keys, it.at, [&](const std::string& /*key*/, const Versioned& /*version*/) {
      ++keys;
      return true;
    });
    return keys;
  }
  return values_.count(values_.from(it.keys.from),
                       it.keys.to ? values_.from(*it.keys.to) : values_.end());
}

// Each key that is there, until `visit` returns false.
template <class Visit>
void StateMachine::visit_now(const KeyRange& keys, Visit visit) const {
  auto place = values_.from(keys.from);
  while (place.cell() != nullptr && keys.holds(place.cell()->key) &&
         visit(place.cell()->key, place.cell()->version)) {
    place.advance();
  }
}

// The same of those that were there. Each is there now, or it is gone; or there was none since.
template <class Visit>
void StateMachine::visit_at(const KeyRange& keys, Revision at, Visit visit) const {
  ensure(at <= revision_, "a revision that is read exists");
  auto place = values_.from(keys.from);
  auto gone = history_.gone().lower_bound(keys.from);
  for (;;) {
    const KeyMap::Cell* cell = place.cell();
    const bool is_there = cell != nullptr && keys.holds(cell->key);
    const bool was_there = gone != history_.gone().end() && keys.holds(gone->first);
    if (!is_there && !was_there) {
      break;
    }
    const bool is_gone = was_there && (!is_there || gone->first < cell->key);
    const std::string& key = is_gone ? gone->first : cell->key;
    const Versioned* version = history_.find(key, is_gone ? nullptr : &cell->version, at);
    if (version != nullptr && !visit(key, *version)) {
      break;
    }
    if (is_gone) {
      ++gone;
    } else {
      place.advance();
    }
  }
}

KeyEvent StateMachine::event_of(std::size_t place, bool with_before) const {
  const KeyChange& change = history_.changes()[place];
  const Versioned* now = history_.result_of(place, values_.find(change.key));
  KeyEvent event{.key = change.key, .at = change.at, .now = {}, .before = {}};
  event.now = now != nullptr ? std::optional(*now) : std::nullopt;
  event.before = with_before ? change.before : std::nullopt;
  return event;
}

namespace {

constexpr std::uint64_t events_bytes_max = 1 << 20;

std::uint64_t weight_of(const KeyEvent& event) {
  return weight_of(event.key, event.now) + (event.before ? event.before->value.size() : 0);
}

}  // namespace

// Most watches are of one key, while others are written all the time.
std::optional<KeyEvents> StateMachine::events_of_one(const std::string& key,
                                                     Revision from,
                                                     bool with_before) const {
  const auto changes = history_.changes_of(key, values_.find(key), from);
  if (!changes) {
    return std::nullopt;
  }
  KeyEvents told{.events = {}, .next = std::max(from, revision_.next())};
  std::uint64_t bytes = 0;
  for (const std::size_t place : *changes) {
    const Revision at = history_.changes()[place].at;
    if (bytes >= events_bytes_max && at != told.events.back().at) {
      told.next = at;
      break;
    }
    told.events.push_back(event_of(place, with_before));
    bytes += weight_of(told.events.back());
  }
  return told;
}

KeyEvents StateMachine::events_of(const KeyRange& keys, Revision from, bool with_before) const {
  constexpr std::size_t looked_at_max = 20'000;  // a millisecond or two
  if (keys == only(keys.from)) {
    if (std::optional<KeyEvents> told = events_of_one(keys.from, from, with_before)) {
      return *std::move(told);
    }
  }
  const std::deque<KeyChange>& changes = history_.changes();
  const std::size_t begin = history_.place_of(from);
  KeyEvents result{.events = {}, .next = std::max(from, revision_.next())};
  std::uint64_t bytes = 0;
  std::vector<std::size_t> matches;  // within one revision
  for (std::size_t place = begin; place < changes.size();) {
    const Revision at = changes[place].at;
    if (bytes >= events_bytes_max || place - begin >= looked_at_max) {
      result.next = at;
      break;
    }
    matches.clear();
    for (; place < changes.size() && changes[place].at == at; ++place) {
      if (keys.holds(changes[place].key)) {
        matches.push_back(place);
      }
    }
    std::ranges::sort(matches, {}, [&](std::size_t match) { return changes[match].order; });
    for (const std::size_t match : matches) {
      result.events.push_back(event_of(match, with_before));
      bytes += weight_of(result.events.back());
    }
  }
  return result;
}

}  // namespace graftd
