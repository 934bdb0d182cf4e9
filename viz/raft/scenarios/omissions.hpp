#pragma once

#include "core/raft/rules.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

// The rules that the command `without` can take out of Raft, so that a student can find out what
// each of them prevents.

namespace graftd::scenarios {

enum class Rule : std::uint8_t {
  election_restriction,
  durable_vote,  // ScenarioCluster omits this one, because it is a rule about the disk.
  read_confirmation,
  last_term,
  commit_rule,
  keep_matching
};

struct RuleDescription {
  Rule rule;
  std::string_view name;    // The argument of `without`.
  std::string_view title;   // Continues "Raft without".
  std::string_view paper;   // A quotation from the Raft paper.
  std::string_view source;  // Where the paper says that.
  std::string_view ours;    // A sentence in plain words.
};

std::span<const RuleDescription> rule_descriptions();
const RuleDescription& description_of(Rule rule);

// Raft's rules, of which at most one is missing. Not thread-safe.
class Omissions final : public raft::Rules {
 public:
  std::optional<Rule> missing;

  // Returns true if the missing rule would have changed a decision since the last call.
  bool take_deviation() { return std::exchange(has_deviated_, false); }

  bool is_up_to_date(raft::LogEnd candidate, raft::LogEnd voter) const override;
  bool is_new_entry(Term sent, std::optional<Term> stored) const override;
  bool may_commit_by_counting(Term entry, Term leader) const override;
  bool is_read_confirmed(std::uint64_t acknowledged, std::uint64_t needed) const override;

 private:
  bool decide(Rule rule, bool with_rule, bool without_rule) const;

  mutable bool has_deviated_ = false;
};

}  // namespace graftd::scenarios
