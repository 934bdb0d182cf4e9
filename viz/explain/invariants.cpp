#include "viz/explain/invariants.hpp"

#include <algorithm>

namespace graftd::viz::foreign {

namespace {

std::string in_term(std::uint64_t term) { return " in term " + std::to_string(term); }

void keep_newest(std::map<std::uint64_t, Key>& by_term) {
  if (by_term.size() > Rules::terms_max) {
    by_term.erase(by_term.begin());
  }
}

}  // namespace

std::string_view name_of(Rule rule) {
  switch (rule) {
    case Rule::election_safety:
      return "election-safety";
    case Rule::one_vote:
      return "one-vote";
    case Rule::election_quorum:
      return "election-quorum";
    case Rule::monotonic:
      return "monotonic";
    case Rule::complete_vote:
      return "complete-vote";
  }
  return "";
}

void Rules::count(Rule rule,
                  bool holds,
                  const Fact& fact,
                  const std::function<std::string()>& text) {
  ++looked_.at(static_cast<std::size_t>(rule));
  if (!holds) {
    broken_(rule, fact, text());
  }
}

void Rules::look(const Fact& fact) {
  const Key speaker = names_->member_of(fact.speaker);
  Member& member = members_[speaker];
  const auto role = static_cast<story::Role>(fact.choice);
  if (fact.what == What::found && fact.term == 0) {
    member = {};  // an empty directory: another server, whatever it is called
  }
  if ((fact.what == What::role || fact.what == What::found) && fact.term != 0) {
    const std::uint64_t known = std::exchange(member.term, fact.term);
    if (known != 0) {
      count(Rule::monotonic, fact.term >= known, fact, [&] {
        return names_->name_of(speaker) + " went back from term " + std::to_string(known) +
               " to term " + std::to_string(fact.term);
      });
    }
  }
  if (fact.what == What::voters) {
    member.voters = fact.text.size() / sizeof(Key);
  } else if (fact.what == What::role && role == story::Role::candidate && fact.term != 0) {
    member.stands_in = fact.term;
    member.votes.clear();
    vote(fact, speaker, speaker);
  } else if (fact.what == What::got_vote && fact.choice == 0) {
    member.votes.push_back(names_->member_of(fact.other));
  } else if (fact.what == What::vote && fact.choice == 0 && fact.term != 0) {
    vote(fact, speaker, names_->member_of(fact.other));
    count(Rule::complete_vote, fact.a == 0, fact, [&] {
      return names_->name_of(speaker) + " voted for " + names_->name_of(fact.other) +
             ", whose log was behind its own";
    });
  } else if (fact.what == What::role && role == story::Role::leader) {
    lead(fact, speaker);
  }
}

void Rules::vote(const Fact& fact, Key voter, Key candidate) {
  auto& voted = members_[voter].voted;
  const Key known = voted.try_emplace(fact.term, candidate).first->second;
  keep_newest(voted);
  count(Rule::one_vote, known == candidate, fact, [&] {
    return names_->name_of(voter) + " voted for " + names_->name_of(known) + " and for " +
           names_->name_of(candidate) + in_term(fact.term);
  });
}

// hashicorp/raft does not say the term again when it is won.
void Rules::lead(const Fact& fact, Key leader) {
  Member& member = members_[leader];
  const std::uint64_t term = fact.term == 0 ? member.stands_in : fact.term;
  if (term == 0) {
    return;
  }
  const Key known = leaders_.try_emplace(term, leader).first->second;
  keep_newest(leaders_);
  count(Rule::election_safety, known == leader, fact, [&] {
    return names_->name_of(known) + " and " + names_->name_of(leader) + " were both leader" +
           in_term(term);
  });
  // Where the log has the whole election, it has all votes that counted.
  if (member.stands_in == term && member.voters > 0 && !member.votes.empty()) {
    member.votes.push_back(leader);
    std::sort(member.votes.begin(), member.votes.end());
    const auto end = std::unique(member.votes.begin(), member.votes.end());
    const auto votes = static_cast<std::size_t>(end - member.votes.begin());
    count(Rule::election_quorum, votes > member.voters / 2, fact, [&] {
      return names_->name_of(leader) + " became leader" + in_term(term) + " with " +
             std::to_string(votes) + " of " + std::to_string(member.voters) + " votes";
    });
  }
}

}  // namespace graftd::viz::foreign
