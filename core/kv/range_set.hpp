#pragma once

#include "core/kv/transaction.hpp"

#include <map>
#include <optional>
#include <set>
#include <string_view>

namespace graftd::kv {

// The union of key ranges, with lookups in logarithmic time. It refers to the keys of the added
// ranges, which must outlive it.
class RangeSet {
 public:
  // Adds the keys of `range`. An empty range has no effect.
  void add(const KeyRange& range);

  // Adds all keys of `other`.
  void add(const RangeSet& other);

  bool contains(std::string_view key) const { return find(key) != ends_.end(); }

  // Returns true if the set contains `range.from` and all further keys of `range`.
  bool covers(const KeyRange& range) const;

  // Returns one of `keys` that is in the set, or nullopt. Takes one lookup for each range.
  std::optional<std::string_view> find_any(const std::set<std::string_view>& keys) const;

  // Returns the number of disjoint ranges.
  std::size_t size() const { return ends_.size(); }

 private:
  using End = std::optional<std::string_view>;  // nullopt means that there is no upper bound.
  using Ends = std::map<std::string_view, End>;

  void add(std::string_view from, End to);
  Ends::const_iterator find(std::string_view key) const;

  Ends ends_;  // The end of each range, by its start. The ranges neither overlap nor touch.
};

}  // namespace graftd::kv
