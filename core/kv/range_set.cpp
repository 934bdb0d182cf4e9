#include "core/kv/range_set.hpp"

#include <algorithm>
#include <iterator>

namespace graftd::kv {

void RangeSet::add(const KeyRange& range) {
  if (!range.to) {
    add(range.from, std::nullopt);
  } else if (range.from < *range.to) {
    add(range.from, *range.to);
  }
}

void RangeSet::add(const RangeSet& other) {
  for (const auto& [from, to] : other.ends_) {
    add(from, to);
  }
}

void RangeSet::add(std::string_view from, End to) {
  auto next = ends_.upper_bound(from);
  if (next != ends_.begin() && std::prev(next)->second.value_or(from) >= from) {
    from = (--next)->first;
  }
  while (next != ends_.end() && (!to || next->first <= *to)) {
    to = to && next->second ? End(std::max(*to, *next->second)) : std::nullopt;
    next = ends_.erase(next);
  }
  ends_.emplace_hint(next, from, to);
}

RangeSet::Ends::const_iterator RangeSet::find(std::string_view key) const {
  const auto next = ends_.upper_bound(key);
  if (next == ends_.begin()) {
    return ends_.end();
  }
  const End& end = std::prev(next)->second;
  return !end || key < *end ? std::prev(next) : ends_.end();
}

std::optional<std::string_view> RangeSet::find_any(const std::set<std::string_view>& keys) const {
  for (const auto& [from, to] : ends_) {
    if (const auto key = keys.lower_bound(from); key != keys.end() && (!to || *key < *to)) {
      return *key;
    }
  }
  return std::nullopt;
}

bool RangeSet::covers(const KeyRange& range) const {
  const auto found = find(range.from);
  return found != ends_.end() && (!found->second || (range.to && *range.to <= *found->second));
}

}  // namespace graftd::kv
