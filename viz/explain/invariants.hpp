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

namespace graftd::viz::explain {

// The rules of Raft that logs for people can show to be broken. All about entries, commits and
// state needs graftd's own events (docs/reference/invariants.md, whose names these are).
enum class Invariant : std::uint8_t {
  election_safety,
  one_vote,
  election_quorum,
  monotonic,
  complete_vote,  // only for a log that is not behind
};

inline constexpr std::size_t invariant_count = 5;

std::string_view name_of(Invariant invariant);

class InvariantChecker {
 public:
  // Of so many terms, the newest.
  static constexpr std::size_t terms_max = 4096;

  using ViolationCallback =
      std::function<void(Invariant invariant, const LogRecord& record, std::string text)>;

  InvariantChecker(const MemberNames& names, ViolationCallback on_violation)
      : names_(&names), on_violation_(std::move(on_violation)) {}

  // In the order of their times.
  void observe(const LogRecord& record);

  // How often each was looked at. 0: these logs do not carry it.
  const std::array<std::uint64_t, invariant_count>& check_counts() const { return check_counts_; }

 private:
  struct Member {
    std::uint64_t term = 0;
    std::uint64_t campaign_term = 0;  // the term that it asked for votes in
    std::vector<MemberKey> votes;
    std::size_t voter_count = 0;
    std::map<std::uint64_t, MemberKey> voted_for;  // by term
  };

  void check(Invariant invariant,
             bool condition,
             const LogRecord& record,
             const std::function<std::string()>& describe);
  void check_vote(const LogRecord& record, MemberKey voter, MemberKey candidate);
  void check_leader(const LogRecord& record, MemberKey leader);

  const MemberNames* names_;
  ViolationCallback on_violation_;
  std::array<std::uint64_t, invariant_count> check_counts_{};
  std::map<MemberKey, Member> members_;
  std::map<std::uint64_t, MemberKey> leaders_;
};

}  // namespace graftd::viz::explain
