#pragma once

#include "core/kv/transaction.hpp"
#include "core/replica/pending_requests.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace graftd {

// Finds the watches whose range contains a key. Single keys and prefixes, of which there can be
// thousands, are looked up by name. Other ranges are scanned.
class WatchIndex {
 public:
  // Each ticket may be in the index once.
  void add(Ticket ticket, const KeyRange& keys);

  // Requires that the ticket was added with the same range.
  void remove(Ticket ticket, const KeyRange& keys);

  // Adds the watches whose range contains `key` to `matches`.
  void find(std::string_view key, std::set<Ticket>& matches) const;

 private:
  using ByName = std::map<std::string, std::set<Ticket>, std::less<>>;

  // Returns keys_ or prefixes_, or null if the range is neither a single key nor a prefix.
  ByName* table_for(const KeyRange& keys);

  ByName keys_;
  ByName prefixes_;
  std::map<std::size_t, std::size_t> prefix_lengths_;  // The number of prefixes of each length.
  std::map<Ticket, KeyRange> ranges_;
};

}  // namespace graftd
