#include "viz/explain/invariants.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace graftd::viz::explain {

namespace {

std::string in_term(std::uint64_t term) { return fmt::format(" in term {}", term); }

void evict_oldest_term(std::map<std::uint64_t, MemberKey>& by_term) {
  if (by_term.size() > InvariantChecker::terms_max) {
    by_term.erase(by_term.begin());
  }
}

}  // namespace

std::string_view name_of(Invariant invariant) {
  switch (invariant) {
    case Invariant::election_safety:
      return "election-safety";
    case Invariant::one_vote:
      return "one-vote";
    case Invariant::election_quorum:
      return "election-quorum";
    case Invariant::monotonic:
      return "monotonic";
    case Invariant::complete_vote:
      return "complete-vote";
  }
  return "";
}

// Counts one check of `invariant`, and reports a violation if `condition` is false.
void InvariantChecker::check(Invariant invariant,
                             bool condition,
                             const LogRecord& record,
                             const std::function<std::string()>& describe) {
  ++check_counts_.at(static_cast<std::size_t>(invariant));
  if (!condition) {
    on_violation_(invariant, record, describe());
  }
}

void InvariantChecker::observe(const LogRecord& record) {
  const MemberKey source = names_->resolve(record.source);
  Member& member = members_[source];
  const auto role = static_cast<timeline::Role>(record.subtype);
  if (record.kind == RecordKind::state_loaded && record.term == 0) {
    member = {};  // An empty data directory makes this a new server, even if its name is the same.
  }
  if ((record.kind == RecordKind::role_changed || record.kind == RecordKind::state_loaded) &&
      record.term != 0) {
    const std::uint64_t previous = std::exchange(member.term, record.term);
    if (previous != 0) {
      check(Invariant::monotonic, record.term >= previous, record, [&] {
        return fmt::format(
            "{} went back from term {} to term {}", names_->name_of(source), previous, record.term);
      });
    }
  }
  if (record.kind == RecordKind::voters) {
    member.voter_count = record.text.size() / sizeof(MemberKey);
  } else if (record.kind == RecordKind::role_changed && role == timeline::Role::candidate &&
             record.term != 0) {
    member.campaign_term = record.term;
    member.votes.clear();
    check_vote(record, source, source);
  } else if (record.kind == RecordKind::vote_reply_received && record.subtype == 0) {
    member.votes.push_back(names_->resolve(record.peer));
  } else if (record.kind == RecordKind::vote && record.subtype == 0 && record.term != 0) {
    check_vote(record, source, names_->resolve(record.peer));
    check(Invariant::complete_vote, record.arg1 == 0, record, [&] {
      return fmt::format("{} voted for {}, whose log was behind its own",
                         names_->name_of(source),
                         names_->name_of(record.peer));
    });
  } else if (record.kind == RecordKind::role_changed && role == timeline::Role::leader) {
    check_leader(record, source);
  }
}

void InvariantChecker::check_vote(const LogRecord& record, MemberKey voter, MemberKey candidate) {
  auto& voted_for = members_[voter].voted_for;
  const MemberKey previous = voted_for.try_emplace(record.term, candidate).first->second;
  evict_oldest_term(voted_for);
  check(Invariant::one_vote, previous == candidate, record, [&] {
    return fmt::format("{} voted for {} and for {}{}",
                       names_->name_of(voter),
                       names_->name_of(previous),
                       names_->name_of(candidate),
                       in_term(record.term));
  });
}

// Checks election safety and the election quorum. hashicorp/raft does not log the term when it wins
// an election, so the term of the campaign is used.
void InvariantChecker::check_leader(const LogRecord& record, MemberKey leader) {
  Member& member = members_[leader];
  const std::uint64_t term = record.term == 0 ? member.campaign_term : record.term;
  if (term == 0) {
    return;
  }
  const MemberKey previous = leaders_.try_emplace(term, leader).first->second;
  evict_oldest_term(leaders_);
  check(Invariant::election_safety, previous == leader, record, [&] {
    return fmt::format("{} and {} were both leader{}",
                       names_->name_of(previous),
                       names_->name_of(leader),
                       in_term(term));
  });
  // A log that contains the whole election also contains every vote that counted.
  if (member.campaign_term == term && member.voter_count > 0 && !member.votes.empty()) {
    member.votes.push_back(leader);
    std::sort(member.votes.begin(), member.votes.end());
    const auto end = std::unique(member.votes.begin(), member.votes.end());
    const auto vote_count = static_cast<std::size_t>(end - member.votes.begin());
    check(Invariant::election_quorum, vote_count > member.voter_count / 2, record, [&] {
      return fmt::format("{} became leader{} with {} of {} votes",
                         names_->name_of(leader),
                         in_term(term),
                         vote_count,
                         member.voter_count);
    });
  }
}

}  // namespace graftd::viz::explain
