#include "viz/explain/initial_state.hpp"

#include "viz/explain/correlator.hpp"
#include "viz/logformat/log_time.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::foreign {

namespace {

// What is told so soon after the first line may have begun before it.
constexpr std::int64_t early_us = 10 * us_per_s;
// A member that did not begin in this log has run for so long before it says something new about
// the others.
constexpr std::int64_t settled_us = 2 * us_per_s;

}  // namespace

void Openings::note(std::uint32_t run, const Fact& fact) {
  if (fact.what == What::line || fact.what == What::native) {
    return;
  }
  if (fact.what == What::role && static_cast<story::Role>(fact.choice) == story::Role::leader &&
      won_.size() < terms_max) {
    won_.insert(fact.term);
  } else if (fact.what == What::asked_vote) {
    ask(fact);
  }
  if (begins_.size() >= logs_max && !begins_.contains({run, fact.speaker})) {
    return;
  }
  Begin& begin =
      begins_.try_emplace({run, fact.speaker}, Begin{.first_us = fact.told_us, .opening = {}})
          .first->second;
  if (fact.told_us - begin.first_us < early_us) {
    begin.opening.before_us = std::max(begin.opening.before_us, begin.first_us - fact.when.from_us);
  }
  if (begin.known_us == 0) {
    look(fact, begin);
  }
}

void Openings::look(const Fact& fact, Begin& begin) {
  std::uint64_t& term = begin.opening.term;
  if (fact.what == What::began || fact.what == What::found) {
    begin.known_us = fact.told_us;
  } else if (fact.what == What::follows) {
    begin.known_us = fact.told_us;
    begin.opening.leader = static_cast<Key>(fact.b);
    term = term == 0 && fact.term > 1 ? fact.term - 1 : std::max<std::uint64_t>(term, 1);
  } else if (fact.what == What::no_majority) {
    begin.gave_up = true;
  } else if (fact.what == What::higher_term && term == 0) {
    term = fact.a;
  } else if (fact.what == What::role && term == 0) {
    const auto role = static_cast<story::Role>(fact.choice);
    const bool same = begin.gave_up || role == story::Role::pre_candidate;
    term = same                             ? fact.term
           : role == story::Role::candidate ? fact.term - std::min<std::uint64_t>(fact.term, 1)
                                            : 0;
  }
}

// The first one that asks asks all who belonged to the cluster when these logs began.
void Openings::ask(const Fact& fact) {
  const bool same =
      !asked_.voters.empty() && asked_.voters.front() == fact.speaker && asked_.term == fact.term;
  if (!same && (asked_.voters.empty() || fact.told_us < asked_.told_us)) {
    asked_ = {.told_us = fact.told_us, .term = fact.term, .voters = {fact.speaker, fact.other}};
  } else if (same && std::find(asked_.voters.begin(), asked_.voters.end(), fact.other) ==
                         asked_.voters.end()) {
    asked_.voters.push_back(fact.other);
  }
}

// Lines that name their speaker and those that do not were noted apart.
void Openings::settle(const Names& names) {
  std::map<Key, Begin> firsts;
  for (const auto& [of, begin] : begins_) {
    const Key member = names.member_of(of.second);
    const auto [known, added] = firsts.try_emplace(member, begin);
    if (added) {
      continue;
    }
    Begin& first = known->second;
    const std::int64_t first_us = std::min(first.first_us, begin.first_us);
    const std::int64_t from_us = std::min(first.first_us - first.opening.before_us,
                                          begin.first_us - begin.opening.before_us);
    if (first.known_us == 0 || (begin.known_us != 0 && begin.known_us < first.known_us)) {
      first = begin;
    }
    first.first_us = first_us;
    first.opening.before_us = first_us - from_us;
  }
  members_.clear();
  for (const auto& [member, begin] : firsts) {
    if (begin.opening.leader != 0 && !won_.contains(begin.opening.term)) {
      members_.emplace(member, begin.opening);
    }
  }
}

const Openings::Opening* Openings::of(Key member) const {
  const auto found = members_.find(member);
  return found == members_.end() ? nullptr : &found->second;
}

// ---- what that means ----

void Meaning::open(const Fact& first, Member& member) {
  const Openings::Opening* before = openings_->of(names_->member_of(first.speaker));
  if (before == nullptr) {
    return;
  }
  Fact fact = first;
  fact.when.from_us = first.told_us - before->before_us - 1;
  fact.when.to_us = fact.when.from_us;
  if (belongs_.empty()) {
    learn_voters(openings_->voters(), fact, member);
  }
  member.term = before->term;
  member.leader = names_->name_of(before->leader);
  tell(fact, story::Follows{.leader = *member.leader}, before->term);
}

// A process that begins anew has ended before, also when nobody saw it. Members that begin together
// were gone together, the leader first.
void Meaning::tell_unseen_end(const Fact& begin, const Member& member) {
  constexpr std::int64_t together_us = 5 * us_per_s;
  if (begin.told_us - began_us_ > together_us) {
    first_began_us_ = begin.when.from_us;
  }
  began_us_ = begin.told_us;
  // Where a file ends and the next one begins, whole seconds may be out of order.
  if (member.ended || begin.told_us - *member.first_us < us_per_s) {
    return;
  }
  Fact end = begin;
  const bool led = member.leader == names_->name_of(begin.speaker);
  end.when.from_us = std::max(first_began_us_ - (led ? 2 : 1), member.before_us + 1);
  end.when.to_us = end.when.from_us;
  tell(end, story::Ended{.why = story::Ended::Why::unseen, .error = {}});
}

// A log that begins within a start tells of members that are not new. Then no other tells the same.
bool Meaning::is_confirmed(const Fact& change) {
  const Key speaker = names_->member_of(change.speaker);
  const auto [known, added] =
      joined_.try_emplace(names_->member_of(change.other), speaker, change.told_us);
  if (!added && change.told_us - known->second.second > us_per_s) {
    known->second = {speaker, change.told_us};
  }
  return known->second.first != speaker;
}

// ---- who belongs to the cluster, as its members say when that changes ----

// A log that begins in the middle does not say who belongs to the cluster, but whom it asks.
void Meaning::learn_voters(const std::vector<Key>& voters, const Fact& fact, Member& member) {
  bool is_new = false;
  for (const Key voter : voters) {
    if (belongs_.try_emplace(names_->member_of(voter), true).second) {
      is_new = true;
      if (std::find(member.voters.begin(), member.voters.end(), voter) == member.voters.end()) {
        member.voters.push_back(voter);
      }
    }
  }
  if (is_new) {
    tell(fact, story::MembersChanged{.voters = names_of(member.voters)});
  }
}

// All members tell each change.
bool Meaning::is_repeated(const Fact& change) {
  const Key other = names_->member_of(change.other);
  const auto known = belongs_.find(other);
  if (change.what == What::promoted) {
    return !votes_.insert(other).second;
  }
  if (change.what == What::removed) {
    votes_.erase(other);
    return known != belongs_.end() && !known->second;
  }
  if (change.a == 0) {
    votes_.insert(other);
  }
  // A log that begins with a change has told all members, and then who is new.
  constexpr std::size_t many = 2;
  constexpr std::int64_t at_once_us = 100'000;
  const bool is_explained = belongs_.size() >= many && change.told_us - learned_us_ < at_once_us;
  learned_us_ = is_explained ? 0 : learned_us_;
  return known != belongs_.end() && known->second && !is_explained;
}

// Who has no term yet, and hears of one, comes to a cluster that was there before.
void Meaning::join(const Fact& fact, const Member& member) {
  if (!std::exchange(belongs_[names_->member_of(fact.speaker)], true)) {
    tell(fact,
         story::MembersChanged{.added = {names_->name_of(fact.speaker)},
                               .voters = names_of(member.voters)});
  }
}

void Meaning::on_membership(const Fact& fact, Member& member) {
  member.leaves =
      member.leaves || (fact.what == What::removed && !member.reads_past &&
                        names_->member_of(fact.other) == names_->member_of(fact.speaker));
  if (fact.what == What::voters) {
    member.voters = keys_in(fact.text);
    if (fact.b == 1) {
      tell(fact, story::MembersChanged{.voters = names_of(member.voters)});
      return;
    }
    if (!member.reads_past && belongs_.empty()) {
      learn_voters(member.voters, fact, member);
      learned_us_ = fact.told_us;
    }
    return;
  }
  const bool is_early = fact.told_us - *member.first_us < settled_us && !is_confirmed(fact);
  if (member.reads_past || is_early || fact.other == 0) {
    return;
  }
  if (is_repeated(fact)) {
    return;
  }
  belongs_[names_->member_of(fact.other)] = fact.what != What::removed;
  story::MembersChanged change{.voters = names_of(member.voters)};
  (fact.what == What::added      ? change.added
   : fact.what == What::promoted ? change.promoted
                                 : change.removed)
      .push_back(names_->name_of(fact.other));
  tell(fact, std::move(change));
}

}  // namespace graftd::viz::foreign
