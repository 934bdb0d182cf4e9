#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

// What logs that begin in the middle tell of the time before. A member names the leader that it
// loses, so it followed that one; and a candidate asks all others, so they belong to the cluster.
class Openings {
 public:
  // Further logs are taken as if nothing was known of the time before.
  static constexpr std::size_t logs_max = 4096;
  static constexpr std::size_t terms_max = 4096;

  struct Opening {
    Key leader = 0;
    std::uint64_t term = 0;
    std::int64_t before_us = 0;  // its first lines tell of what began so long before them
  };

  // Each fact, in the order of its log.
  void note(std::uint32_t run, const Fact& fact);
  // Call it when names are settled.
  void settle(const Names& names);

  // Null when the log begins with a start, or does not say it.
  const Opening* of(Key member) const;

  const std::vector<Key>& voters() const { return asked_.voters; }

 private:
  struct Begin {
    std::int64_t first_us = 0;
    std::int64_t known_us = 0;  // since when the rest is known
    bool gave_up = false;       // it led, and keeps its term
    Opening opening;
  };

  struct Asked {
    std::int64_t told_us = 0;
    std::uint64_t term = 0;
    std::vector<Key> voters;  // who asks comes first
  };

  static void look(const Fact& fact, Begin& begin);
  void ask(const Fact& fact);

  std::map<std::pair<std::uint32_t, Key>, Begin> begins_;
  std::set<std::uint64_t> won_;  // terms whose election is in these logs
  Asked asked_;                  // the first of all
  std::map<Key, Opening> members_;
};

}  // namespace graftd::viz::foreign
