#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

// The rules of Raft that logs for people can show to be broken. All about entries, commits and
// state needs graftd's own events (docs/reference/invariants.md, whose names these are).
enum class Rule : std::uint8_t {
  election_safety,
  one_vote,
  election_quorum,
  monotonic,
  complete_vote,  // only for a log that is not behind
};

inline constexpr std::size_t rules = 5;

std::string_view name_of(Rule rule);

class Rules {
 public:
  // Of so many terms, the newest.
  static constexpr std::size_t terms_max = 4096;

  using Broken = std::function<void(Rule rule, const Fact& fact, std::string text)>;

  Rules(const Names& names, Broken broken) : names_(&names), broken_(std::move(broken)) {}

  // In the order of their times.
  void look(const Fact& fact);

  // How often each was looked at. 0: these logs do not carry it.
  const std::array<std::uint64_t, rules>& looked() const { return looked_; }

 private:
  struct Member {
    std::uint64_t term = 0;
    std::uint64_t stands_in = 0;  // the term that it asked for votes in
    std::vector<Key> votes;
    std::size_t voters = 0;
    std::map<std::uint64_t, Key> voted;  // by term
  };

  void count(Rule rule, bool holds, const Fact& fact, const std::function<std::string()>& text);
  void vote(const Fact& fact, Key voter, Key candidate);
  void lead(const Fact& fact, Key leader);

  const Names* names_;
  Broken broken_;
  std::array<std::uint64_t, rules> looked_{};
  std::map<Key, Member> members_;
  std::map<std::uint64_t, Key> leaders_;
};

}  // namespace graftd::viz::foreign
