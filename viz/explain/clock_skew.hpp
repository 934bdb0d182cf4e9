#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

// How far the clocks of members are apart. An election bounds it: the voter answered after it was
// asked, and before its answer was there. So the voter's clock minus the candidate's lies between
// `answered - heard` and `answered - asked`.
class Clocks {
 public:
  // Answers that wait for their other half; the oldest go.
  static constexpr std::size_t answers_max = 1 << 14;
  // Connections that are compared: of so many pairs, the newest of each.
  static constexpr std::size_t pairs_max = 4096;
  static constexpr std::size_t links_max = 32;

  // Call it for each fact with its own times, in whatever order the files come.
  void note(const Fact& fact);
  // Call it when names are settled.
  void settle(const Names& names);

  // Members whose clocks are off: what is to be added to their times, so that all are by one clock.
  const std::map<Key, std::int64_t>& shifted() const { return shifts_; }

  // Only one member speaks: nothing is compared with its times.
  bool is_alone() const { return alone_; }

  // Members that nothing compares with the others.
  const std::set<Key>& unknown() const { return unknown_; }

 private:
  struct Answer {
    std::optional<story::When> asked;
    std::optional<story::When> answered;
    std::optional<story::When> heard;
  };

  // The second clock minus the first.
  struct Span {
    std::int64_t low_us = 0;
    std::int64_t high_us = 0;
  };

  struct Which {
    std::uint64_t term = 0;
    Key candidate = 0;
    Key voter = 0;
    auto operator<=>(const Which&) const = default;
  };

  using Offsets = std::map<Key, std::int64_t>;
  using Spans = std::map<std::pair<Key, Key>, Span>;
  // By who says it, and of whom.
  using Links = std::map<std::pair<Key, Key>, std::deque<std::int64_t>>;

  // When members say that they are connected with others, and that others have ended.
  struct Seen {
    Links up;
    Links ended;
  };

  static void cut(Spans& spans, Key one, Key other, Span span);
  static std::int64_t apart_us(const Span& span);
  static Offsets connected(const Spans& spans, Key first);
  static std::int64_t usual(const Offsets& offsets);
  static bool is_same(std::int64_t one_us, std::int64_t other_us);

  static void note_link(const Fact& fact, Links& links);
  static Links joined(const Links& links, const Names& names);
  static std::vector<std::int64_t> apart(const Seen& seen, Key one, Key other);
  static void refine(Span& span, const std::vector<std::int64_t>& links_us);
  void compare_answers(const Names& names, Spans& spans) const;
  Key first_of(const Seen& seen) const;
  void compare_links(const Seen& seen, const Names& names, std::set<Key> known);
  std::optional<std::int64_t> shift_by_links(const Seen& seen,
                                             Key member,
                                             const std::set<Key>& known) const;

  std::map<Which, Answer> answers_;
  std::map<std::pair<Key, Key>, Span> told_;  // by the members' own measurements
  std::map<Key, std::int64_t> shifts_;        // by member
  Seen seen_;
  std::set<Key> speakers_;
  std::set<Key> unknown_;
  bool alone_ = false;
};

}  // namespace graftd::viz::foreign
