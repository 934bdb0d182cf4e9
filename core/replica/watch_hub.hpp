#pragma once

#include "core/kv/transaction.hpp"
#include "core/replica/pending_requests.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace graftd {

// Watches that wait for something to happen to their keys, and the ways to find those whom a key
// concerns: single keys and beginnings of keys by name, since there are thousands of them; other
// ranges one after the other.
class Watches {
 public:
  // It has seen all that is before `next`.
  void add(Ticket ticket, const KeyRange& keys, Revision next);
  void remove(Ticket ticket);

  // Where it goes on.
  Revision next(Ticket ticket) const { return waiting_.at(ticket).next; }

  bool empty() const { return waiting_.empty(); }

  std::size_t size() const { return waiting_.size(); }

  std::set<Ticket> all() const;
  // Adds those that want to know of this key.
  void find(std::string_view key, std::set<Ticket>& concerned) const;

 private:
  using ByName = std::map<std::string, std::set<Ticket>, std::less<>>;

  struct Waiting {
    KeyRange keys;
    Revision next;
  };

  // Where a range is listed; nothing: under other ranges.
  ByName* names_for(const KeyRange& keys);

  std::map<Ticket, Waiting> waiting_;
  ByName keys_;
  ByName beginnings_;
  std::map<std::size_t, std::size_t> lengths_;  // of the beginnings: how many there are
  std::set<Ticket> others_;
};

// Keeps compacted history in memory for watches that have just been answered and are about to ask
// for more. Without it, a compaction between two polls would cancel a watch that is keeping up.
class HistoryHold {
 public:
  // Holds the history from this revision on for one to two seconds.
  void hold(Revision from, Instant now);
  // Returns the oldest revision that is held; json_safe_limit if none is.
  Revision oldest(Instant now);

 private:
  static constexpr Duration period = std::chrono::seconds(1);
  static constexpr Revision none{json_safe_limit};

  Instant period_began_;
  Revision current_ = none;
  Revision previous_ = none;
};

}  // namespace graftd
