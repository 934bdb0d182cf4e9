#include "viz/raft/scenarios/omissions.hpp"

#include <algorithm>
#include <array>

namespace graftd::scenarios {

namespace {

constexpr auto descriptions = std::to_array<RuleDescription>({
    {.rule = Rule::election_restriction,
     .name = "election-restriction",
     .title = "the election restriction",
     .paper = "The voter denies its vote if its own log is more up-to-date than that of the "
              "candidate.",
     .source = "§5.4.1",
     .ours = "A server does not vote for a candidate whose log is behind its own."},
    {.rule = Rule::durable_vote,
     .name = "durable-vote",
     .title = "a vote that is on disk",
     .paper = "Persistent state on all servers (updated on stable storage before responding to "
              "RPCs): … votedFor",
     .source = "Figure 2",
     .ours = "A server writes its vote to disk, and so still knows it after a crash."},
    {.rule = Rule::read_confirmation,
     .name = "read-confirmation",
     .title = "the confirmation of a read",
     .paper = "A leader must check whether it has been deposed before processing a read-only "
              "request.",
     .source = "§8",
     .ours = "Before a read is answered, a majority confirms that the leader still leads."},
    {.rule = Rule::last_term,
     .name = "last-term",
     .title = "comparing last terms",
     .paper = "If the logs have last entries with different terms, then the log with the later "
              "term is more up-to-date.",
     .source = "§5.4.1",
     .ours = "A voter compares the terms of the last entries first, and only then the lengths of "
             "the logs."},
    {.rule = Rule::commit_rule,
     .name = "commit-rule",
     .title = "the commit rule",
     .paper = "Raft never commits log entries from previous terms by counting replicas.",
     .source = "§5.4.2",
     .ours = "A leader commits an older entry only when a majority also has an entry from the "
             "leader’s own term."},
    {.rule = Rule::keep_matching,
     .name = "keep-matching",
     .title = "keeping matching entries",
     .paper = "If an existing entry conflicts with a new one (same index but different terms), "
              "delete the existing entry and all that follow it.",
     .source = "Figure 2",
     .ours = "A follower deletes entries only at a conflict, so a late AppendEntries deletes "
             "nothing."},
});

}  // namespace

std::span<const RuleDescription> rule_descriptions() { return descriptions; }

const RuleDescription& description_of(Rule rule) {
  return *std::ranges::find(descriptions, rule, &RuleDescription::rule);
}

bool Omissions::decide(Rule rule, bool with_rule, bool without_rule) const {
  if (missing != rule || without_rule == with_rule) {
    return with_rule;
  }
  has_deviated_ = true;
  return without_rule;
}

bool Omissions::is_up_to_date(raft::LogEnd candidate, raft::LogEnd voter) const {
  const bool with_rule = Rules::is_up_to_date(candidate, voter);
  if (missing == Rule::last_term) {
    return decide(Rule::last_term, with_rule, candidate.index >= voter.index);
  }
  return decide(Rule::election_restriction, with_rule, /*without_rule=*/true);
}

// Raft does not ask about committed entries, so a follower keeps those even without the rule.
bool Omissions::is_new_entry(Term sent, std::optional<Term> stored) const {
  return decide(Rule::keep_matching, Rules::is_new_entry(sent, stored), /*without_rule=*/true);
}

bool Omissions::may_commit_by_counting(Term entry, Term leader) const {
  return decide(
      Rule::commit_rule, Rules::may_commit_by_counting(entry, leader), /*without_rule=*/true);
}

bool Omissions::is_read_confirmed(std::uint64_t acknowledged, std::uint64_t needed) const {
  return decide(Rule::read_confirmation,
                Rules::is_read_confirmed(acknowledged, needed),
                /*without_rule=*/true);
}

}  // namespace graftd::scenarios
