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

// The Raft invariants that can be checked from human-readable logs. Invariants about entries,
// commits and the state machine require graftd's own events (docs/reference/invariants.md).
enum class Invariant : std::uint8_t {
  election_safety,  // Each term has at most one leader.
  one_vote,         // A member votes for at most one candidate per term.
  election_quorum,  // A leader has received votes from a majority of the voters.
  monotonic,        // A member's term never decreases.
  complete_vote,    // A member never votes for a candidate whose log is behind its own.
};

// The number of enumerators in Invariant, and the size of the arrays that Invariant indexes.
inline constexpr std::size_t invariant_count = 5;

// Returns the invariant's name as shown to users, such as "election-safety". The names are
// documented in docs/reference/invariants.md.
std::string_view name_of(Invariant invariant);

// Checks the log records of all members against the Raft election invariants in Invariant, and
// reports each violation to a callback. A check is skipped if the logs lack the lines that it
// needs. Not thread-safe.
class InvariantChecker {
 public:
  // Maximum number of terms for which the leader, and each member's vote, are remembered. The
  // lowest terms are dropped first.
  static constexpr std::size_t terms_max = 4096;

  // Receives a violated invariant, the record that proves the violation, and a description for
  // users.
  using ViolationCallback =
      std::function<void(Invariant invariant, const LogRecord& record, std::string text)>;

  // Creates a checker that calls `on_violation` from observe(). `names` must be finalized and must
  // outlive this object.
  InvariantChecker(const MemberNames& names, ViolationCallback on_violation)
      : names_(&names), on_violation_(std::move(on_violation)) {}

  // Checks `record` against the earlier records and calls the callback for each violation.
  // Requires: records are passed in the order of `logged_us`.
  void observe(const LogRecord& record);

  // Returns how often each invariant was checked, indexed by Invariant. A count of 0 means that the
  // logs lack the information for that invariant.
  const std::array<std::uint64_t, invariant_count>& check_counts() const { return check_counts_; }

 private:
  struct Member {
    std::uint64_t term = 0;
    std::uint64_t campaign_term = 0;  // The term of the member's latest campaign.
    std::vector<MemberKey> votes;     // The members that granted a vote in that campaign.
    std::size_t voter_count = 0;      // The size of the member's configuration; 0 if unknown.
    std::map<std::uint64_t, MemberKey> voted_for;  // By term.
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
  std::map<std::uint64_t, MemberKey> leaders_;  // By term.
};

}  // namespace graftd::viz::explain
