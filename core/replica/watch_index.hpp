#pragma once

#include "core/kv/transaction.hpp"
#include "core/replica/pending_requests.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace graftd::replica {

// Finds the watches whose range contains a key. Single keys and prefixes, of which there can be
// thousands, are looked up by name. Other ranges are scanned.
class WatchIndex {
 public:
  // Registers the watch `pending_id` for the keys in `range`. Requires: it is not in the index yet.
  void add(PendingId pending_id, const kv::KeyRange& range);

  // Removes the watch `pending_id`. Requires: it was added with the same `range`.
  void remove(PendingId pending_id, const kv::KeyRange& range);

  // Adds the watches whose range contains `key` to `matches`.
  void find(std::string_view key, std::set<PendingId>& matches) const;

 private:
  using KeyTable = std::map<std::string, std::set<PendingId>, std::less<>>;

  // Returns by_key_ or by_prefix_, or null if the range is neither a single key nor a prefix.
  KeyTable* table_for(const kv::KeyRange& range);

  KeyTable by_key_;
  KeyTable by_prefix_;
  std::map<std::size_t, std::size_t> prefix_lengths_;  // The number of prefixes of each length.
  std::map<PendingId, kv::KeyRange> other_ranges_;
};

}  // namespace graftd::replica
