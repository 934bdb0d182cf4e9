#pragma once

#include "core/base/types.hpp"

#include <cstdint>
#include <optional>
#include <utility>

namespace graftd::raft {

// The last entry of a log.
struct LogEnd {
  Term term;
  Index index;
};

// Four of the decisions on which the safety of Raft rests. Section numbers refer to the paper.
//
// A server always uses this class itself. The functions are virtual only so that a lesson can omit
// one rule and show what it prevents (viz/raft/scenarios/omissions.hpp). scripts/dev/check-rules.py
// keeps all other code from deriving from this class and from setting Options::rules.
class Rules {
 public:
  constexpr virtual ~Rules() = default;

  // The election restriction (§5.4.1): returns true if the candidate's log is at least as up to
  // date as the voter's. The log with the later last term is more up to date; if the terms are
  // equal, the longer log is. A committed entry is on a majority, which overlaps with the winner's,
  // so the winner has it.
  virtual bool is_up_to_date(LogEnd candidate, LogEnd voter) const {
    return std::pair(candidate.term, candidate.index) >= std::pair(voter.term, voter.index);
  }

  // Figure 2, AppendEntries, rules 3 and 4: returns true if a follower must store the leader's
  // entry of the term `sent`, in place of its own entries from that index on. `stored` is the term
  // of its own entry there, if it has one. A matching entry stays, so a late request deletes
  // nothing that the follower has acknowledged since.
  virtual bool is_new_entry(Term sent, std::optional<Term> stored) const { return stored != sent; }

  // The commit rule (§5.4.2 and Figure 8): returns true if a leader may commit an entry because a
  // majority has stored it. An entry of an older term can still be overwritten by a later leader.
  virtual bool may_commit_by_counting(Term entry, Term leader) const { return entry == leader; }

  // §8: returns true if the leader may serve the reads that wait for the heartbeat round `needed`,
  // when a majority has replied to the round `acknowledged`. A reply that was sent before a read
  // arrived does not prove that this server was still the leader then.
  virtual bool is_read_confirmed(std::uint64_t acknowledged, std::uint64_t needed) const {
    return acknowledged >= needed;
  }
};

inline constexpr Rules paper_rules;

}  // namespace graftd::raft
