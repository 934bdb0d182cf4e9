#include "viz/timeline/elections.hpp"

#include "viz/timeline/format.hpp"

#include <algorithm>

namespace graftd::viz::story {

namespace {

bool has_answered(const Election& election, const std::string& voter) {
  return std::any_of(election.votes.begin(), election.votes.end(), [&](const auto& vote) {
    return vote.first == voter;
  });
}

// The same may be told twice: by the voter, and by the candidate.
void count(Election& election, const Sign& sign, const VoteAnswered& vote) {
  if (!has_answered(election, sign.member)) {
    election.votes.emplace_back(sign.member, vote.granted);
  }
  (vote.granted ? election.granted : election.refused).push_back(sign.proof);
  // That the log is behind explains more than that another was quicker.
  if (!vote.granted && (election.refusal == VoteAnswered::Refusal::none ||
                        vote.refusal == VoteAnswered::Refusal::log_behind)) {
    election.refusal = vote.refusal;
    election.refused_by = sign.member;
    election.lacks = vote.lacks;
  }
}

// The leader names its voters; their own words lead to the proof.
void add_voters(Election& election, const Sign& sign, const RoleTaken& role) {
  for (const std::string& voter : role.votes) {
    if (voter != election.candidate && !has_answered(election, voter)) {
      election.votes.emplace_back(voter, true);
      election.granted.push_back(sign.proof);
    }
  }
}

std::vector<std::string> who(const Election& election, bool granted) {
  std::vector<std::string> names;
  for (const auto& [name, yes] : election.votes) {
    if (yes == granted) {
      names.push_back(name);
    }
  }
  return names;
}

// "node0", "both others", "all seven others".
std::string voters_text(const std::vector<std::string>& names) {
  constexpr std::size_t few = 3;
  return names.size() <= few ? list_text(names) : count_text(names.size()) + " others";
}

std::vector<Election> candidacies(const Episode& episode) {
  std::vector<Election> elections;
  for (const Moment& moment : episode.moments) {
    const Sign& sign = moment.sign;
    const auto* role = std::get_if<RoleTaken>(&sign.body);
    const bool is_known = std::any_of(elections.begin(), elections.end(), [&](const auto& it) {
      return it.candidate == sign.member && (sign.term == 0 || it.term == sign.term);
    });
    if (role != nullptr && role->role == Role::candidate && !is_known) {
      elections.emplace_back();
      elections.back().term = sign.term;
      elections.back().candidate = sign.member;
      elections.back().asked = sign.when;
      elections.back().proof = sign.proof;
    }
  }
  return elections;
}

// The last one that may have begun before the sign. Who refuses may stay in its own term.
Election* find_election(std::vector<Election>& elections,
                        const std::string& candidate,
                        const Sign& sign,
                        bool any_term = false) {
  const auto found = std::find_if(elections.rbegin(), elections.rend(), [&](const Election& it) {
    return it.candidate == candidate && it.asked.from_us <= sign.when.to_us &&
           (any_term || sign.term == 0 || it.term == sign.term);
  });
  return found == elections.rend() ? nullptr : &*found;
}

// One may be lost at every start.
constexpr std::uint64_t elections_min = 2;

bool names_leader(const Sign& sign) {
  const auto* taken = std::get_if<RoleTaken>(&sign.body);
  const auto* follows = std::get_if<Follows>(&sign.body);
  return (taken != nullptr && taken->role == Role::leader) ||
         (follows != nullptr && !follows->leader.empty()) ||
         std::holds_alternative<Succeeded>(sign.body) ||
         std::holds_alternative<HeardLeader>(sign.body);
}

std::vector<std::string> listed(const std::set<std::string>& names) {
  return {names.begin(), names.end()};
}

}  // namespace

std::vector<Election> elections_of(const Episode& episode) {
  std::vector<Election> elections = candidacies(episode);
  for (const Moment& moment : episode.moments) {
    const Sign& sign = moment.sign;
    if (const auto* role = std::get_if<RoleTaken>(&sign.body)) {
      Election* won =
          role->role == Role::leader ? find_election(elections, sign.member, sign) : nullptr;
      if (won != nullptr) {
        add_voters(*won, sign, *role);
      }
    } else if (const auto* no = std::get_if<RefusalHeard>(&sign.body)) {
      Election* lost = find_election(elections, sign.member, sign);
      if (lost != nullptr && !has_answered(*lost, no->from)) {
        lost->votes.emplace_back(no->from, false);
        lost->refused.push_back(sign.proof);
      }
    } else if (const auto* vote = std::get_if<VoteAnswered>(&sign.body)) {
      Election* asked = find_election(elections, vote->candidate, sign, !vote->granted);
      if (asked != nullptr && !vote->pre && vote->candidate != sign.member) {
        count(*asked, sign, *vote);
      }
    }
  }
  return elections;
}

bool is_won(const Episode& episode, const Election& election) {
  const bool leads_after = episode.after && episode.after->term == election.term &&
                           episode.after->leader == election.candidate;
  // Or it led for a moment, before another one did.
  return leads_after ||
         std::any_of(episode.moments.begin(), episode.moments.end(), [&](const Moment& moment) {
           const auto* role = std::get_if<RoleTaken>(&moment.sign.body);
           return role != nullptr && role->role == Role::leader &&
                  moment.sign.member == election.candidate && moment.sign.term == election.term;
         });
}

Election won_election(const Episode& episode, const std::vector<Election>& elections) {
  const auto won = std::find_if(elections.rbegin(), elections.rend(), [&](const Election& it) {
    return is_won(episode, it);
  });
  return won == elections.rend() ? Election{} : *won;
}

Text asked_text(const Election& election) {
  Text text = phrase("{} requested votes", {proved(election.candidate, {election.proof})});
  const std::vector<std::string> yes = who(election, true);
  const std::vector<std::string> no = who(election, false);
  const Text answer =
      !yes.empty()  ? phrase(", and {}.", {proved(voters_text(yes) + " agreed", election.granted)})
      : !no.empty() ? phrase(". {}.", {proved(voters_text(no) + " refused", election.refused)})
                    : phrase(".");
  text.insert(text.end(), answer.begin(), answer.end());
  return text;
}

Text refusal_text(const Election& election) {
  const Part voter = plain(election.refused_by);
  const Part candidate = plain(election.candidate);
  if (election.votes.empty()) {
    return phrase("No voter responded in time.");
  }
  switch (election.refusal) {
    case VoteAnswered::Refusal::none:
      return {};
    case VoteAnswered::Refusal::leader_alive:
      return phrase("{} had recently received a heartbeat from the leader.", {voter});
    case VoteAnswered::Refusal::already_voted:
      return phrase("{} had already voted for another candidate.", {voter});
    case VoteAnswered::Refusal::old_term:
      return phrase("{} had a stale term.", {candidate});
    case VoteAnswered::Refusal::log_behind:
      return election.lacks == 0
                 ? phrase("The log of {} was behind that of {}.", {candidate, voter})
                 : phrase("{} was {} behind.",
                          {candidate, plain(count_text(election.lacks, "entry", "entries"))});
  }
  return {};
}

Text won_text(const Election& election, const Reigned& leader) {
  const std::vector<std::string> voters = who(election, true);
  const Part name = proved(leader.leader, {leader.proof});
  if (voters.empty()) {
    return phrase("{} became leader in {}.", {name, named_term(leader.term)});
  }
  const std::string votes = voters.size() == 1 ? "the vote of " : "the votes of ";
  return phrase(
      "{} became leader in {}, with {}.",
      {name, named_term(leader.term), proved(votes + voters_text(voters), election.granted)});
}

// ---- nobody was ever elected ----

void Unelected::take(const Sign& sign) {
  is_led_ = is_led_ || names_leader(sign);
  if (is_led_) {
    return;
  }
  const auto note = [&](std::set<std::string>& names, const std::string& name) {
    if (names.size() < members_max_) {
      names.insert(name);
    }
  };
  if (const auto* taken = std::get_if<RoleTaken>(&sign.body)) {
    take(sign, *taken);
  } else if (const auto* link = std::get_if<Connection>(&sign.body)) {
    link->up ? void(unreached_.erase(link->peer)) : note(unreached_, link->peer);
  } else if (const auto* silent = std::get_if<Unanswered>(&sign.body)) {
    note(unreached_, silent->by);
  } else if (const auto* heard = std::get_if<RefusalHeard>(&sign.body)) {
    note(refused_by_, heard->from);
  } else if (const auto* vote = std::get_if<VoteAnswered>(&sign.body);
             vote != nullptr && !vote->granted && candidates_.contains(vote->candidate)) {
    note(refused_by_, sign.member);
  }
}

void Unelected::take(const Sign& sign, const RoleTaken& taken) {
  const bool is_known = candidates_.contains(sign.member);
  if ((taken.role != Role::candidate && taken.role != Role::pre_candidate) ||
      (!is_known && candidates_.size() >= members_max_)) {
    return;
  }
  if (candidates_.empty()) {
    first_ = sign.proof;
    from_ = sign.when;
  }
  to_ = sign.when;
  Candidate& it = candidates_[sign.member];
  it.elections += taken.role == Role::candidate && it.asked_before ? 0 : 1;
  it.asked_before = taken.role == Role::pre_candidate;
}

std::optional<Incident> Unelected::tell(const Cluster& cluster) const {
  std::uint64_t elections = 0;
  std::vector<std::string> names;
  for (const auto& [name, it] : candidates_) {
    elections += it.elections;
    names.push_back(name);
  }
  if (is_led_ || elections < elections_min) {
    return std::nullopt;
  }
  const std::string times = duration_text(between(from_, to_));
  Incident incident{
      .id = first_,
      .from = from_,
      .to = std::nullopt,
      .kind = "no-leader-elected",
      .level = Level::bad,
      .head = phrase("{} requested votes {} times in {}, and {} elected.",
                     {strong(list_text(names)),
                      strong(count_text(elections)),
                      {.text = times, .proof = {}},
                      {.text = names.size() > 1 ? "none was" : "was not", .proof = {}}}),
      .cost = {},
      .cause = cause(),
      .members = names,
      .leader = {},
      .no_writes_us = {},
      .cost_known = false,
      .before = cluster.states(),
      .rows = {}};
  incident.rows.push_back({.at = from_,
                           .mark = Mark::ask,
                           .member = names.front(),
                           .text = phrase("{} requested votes.", {proved(names.front(), {first_})}),
                           .why = {},
                           .votes = {},
                           .states = cluster.states(),
                           .until_next = {}});
  return incident;
}

Text Unelected::cause() const {
  if (unreached_.empty() && refused_by_.empty()) {
    return phrase("No candidate won a quorum of votes. The other nodes' logs would show why.");
  }
  Text text;
  if (!unreached_.empty()) {
    add_sentence(text,
                 phrase("{} {} unreachable.",
                        {strong(list_text(listed(unreached_))),
                         {.text = unreached_.size() > 1 ? "were" : "was", .proof = {}}}));
  }
  if (!refused_by_.empty()) {
    add_sentence(text, phrase("{} refused.", {strong(list_text(listed(refused_by_)))}));
  }
  return text;
}

}  // namespace graftd::viz::story
