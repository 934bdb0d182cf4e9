#include "viz/explain/etcd.hpp"
#include "viz/scanner.hpp"

#include <array>
#include <charconv>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

namespace {

using story::Role;
using Refusal = story::VoteAnswered::Refusal;

// "raft.node: X elected leader Y at term N"
bool read_leader_seen(Words words, Names& names, Told& told) {
  const std::string_view own = words.hex();
  std::string_view leader;
  std::string_view until_then;
  if (words.take(" elected leader ")) {
    leader = words.hex();
  } else if (words.take(" changed leader from ")) {
    until_then = words.hex();
    leader = words.take(" to ") ? words.hex() : std::string_view();
  } else if (words.take(" lost leader ")) {
    until_then = words.hex();
  } else {
    return false;
  }
  told.own = id_key(names, own);
  if (words.take(" at term ")) {
    told.add(What::follows, id_key(names, leader), words.number().value_or(0)).b =
        id_key(names, until_then);
  }
  return true;
}

// "newRaft X [peers: [], term: 2, commit: 70, applied: 0, lastindex: 71, lastterm: 2]"
bool read_new_raft(Words words, Names& names, Told& told) {
  told.own = id_key(names, words.hex());
  Fact& fact = told.add(What::found, 0, number_behind(words.rest(), " term: "));
  fact.a = number_behind(words.rest(), "lastindex: ");
  return true;
}

bool read_role(Words words, Told& told) {
  constexpr std::array<std::pair<std::string_view, Role>, 4> roles = {
      {{"follower at term ", Role::follower},
       {"pre-candidate at term ", Role::pre_candidate},
       {"candidate at term ", Role::candidate},
       {"leader at term ", Role::leader}}};
  for (const auto& [name, role] : roles) {
    if (words.take(name)) {
      told.add(What::role, 0, words.number().value_or(0)).choice = choice_of(role);
      return true;
    }
  }
  return false;
}

Refusal refusal_of(std::string_view voter, std::string_view candidate, std::uint64_t& lacks) {
  const std::uint64_t own_term = number_behind(voter, "logterm: ");
  const std::uint64_t own_last = number_behind(voter, "index: ");
  const std::uint64_t term = number_behind(candidate, "logterm: ");
  const std::uint64_t last = number_behind(candidate, "index: ");
  if (term > own_term || (term == own_term && last >= own_last)) {
    return Refusal::already_voted;
  }
  lacks = term == own_term ? own_last - last : 0;
  return Refusal::log_behind;
}

// "cast MsgVote for Y [logterm: 2, index: 70] at term 6", "rejected", "ignored ... lease is not
// expired"; before etcd 3.1 "voted for". `state` is what the voter had.
bool read_vote(Words words, std::string_view state, Names& names, Told& told) {
  const bool granted = words.take("cast ") || words.take("voted ");
  const bool rejected = !granted && words.take("rejected ");
  if (!granted && !rejected && !words.take("ignored ")) {
    return false;
  }
  const bool pre = words.take("MsgPreVote ");
  words.take("MsgVote ");
  words.take("vote ");
  if (!words.take("for ") && !words.take("from ")) {
    return false;
  }
  const Key candidate = id_key(names, words.hex());
  const std::string_view asked = words.until("] at term ");
  Fact& fact = told.add(pre ? What::pre_vote : What::vote, candidate, words.number().value_or(0));
  fact.b = number_behind(state, "index: ");
  const Refusal by_logs = refusal_of(state, asked, fact.a);
  fact.choice = choice_of(granted ? Refusal::none : rejected ? by_logs : Refusal::leader_alive);
  if (!rejected) {
    // That it voted for a log that is behind must never be: `a` says so to the check of it.
    fact.a = granted && by_logs == Refusal::log_behind ? 1 : 0;
  }
  return true;
}

// Behind "X [logterm: a, index: b, vote: v] " or "X [term: a] ".
bool read_in_brackets(Words words, Names& names, Told& told) {
  const std::string_view state = words.until("] ");
  if (read_vote(words, state, names, told)) {
    return true;
  }
  if (words.take("sent MsgVote request to ")) {
    const Key voter = id_key(names, words.hex());
    words.take(" at term ");
    told.add(What::asked_vote, voter, words.number().value_or(0)).b =
        number_behind(state, "index: ");
    return true;
  }
  if (words.take("starts to transfer leadership to ")) {
    told.add(What::transfer, id_key(names, words.hex()), number_behind(state, "term ")).choice =
        choice_of(story::Transfer::Phase::begun);
    return true;
  }
  if (words.take("received MsgTimeoutNow from ")) {
    told.add(What::told_to_stand, id_key(names, words.hex()));
    return true;
  }
  if (words.take("received a ") && !words.until(" message with higher term from ").empty()) {
    const Key other = id_key(names, words.hex());
    Fact& fact = told.add(What::higher_term, other, number_behind(words.rest(), "[term: "));
    fact.a = number_behind(state, "term: ");
    fact.b = fact.a == 0 ? 1 : 0;
    return true;
  }
  return false;
}

// "received MsgVoteResp from Y at term N"; "rejection from" is no vote, but an answer.
bool read_answer(Words words, Names& names, Told& told) {
  if (!words.take("received MsgVoteResp ")) {
    return false;
  }
  const bool rejected = words.take("rejection ");
  if (!words.take("from ")) {
    return false;
  }
  const Key voter = id_key(names, words.hex());
  words.take(" at term ");
  told.add(What::got_vote, voter, words.number().value_or(0)).choice = rejected ? 1 : 0;
  return true;
}

// "voters=(1 2 3) learners=(4)": ids in decimal here, and nowhere else.
bool read_voters(Words words, Names& names, Told& told) {
  if (!words.take("voters=(")) {
    return false;
  }
  std::vector<Key> voters;
  while (const auto id = words.number()) {
    std::array<char, 16> digits{};
    const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), *id, 16).ptr;
    voters.push_back(id_key(names, {digits.data(), end}));
    words.take(" ");
  }
  told.add(What::voters).text = text_of_keys(voters);
  return true;
}

// "found conflict at index I [existing term: a, conflicting term: b]" names no member.
bool read_nameless(Words words, Told& told) {
  if (!words.take("found conflict at index ")) {
    return false;
  }
  told.add(What::thrown_away).a = words.number().value_or(0);
  return true;
}

}  // namespace

bool read_raft_message(std::string_view message, Names& names, Told& told) {
  Words words(message);
  if (words.take("raft.node: ")) {
    return read_leader_seen(words, names, told);
  }
  if (words.take("newRaft ")) {
    return read_new_raft(words, names, told);
  }
  if (read_nameless(words, told)) {
    return true;
  }
  const std::string_view own = words.hex();
  if (own.empty() || !words.take(" ")) {
    return false;
  }
  const bool read = (words.take("became ") && read_role(words, told)) ||
                    (words.take("[") && read_in_brackets(words, names, told)) ||
                    read_answer(words, names, told) ||
                    (words.take("switched to configuration ") && read_voters(words, names, told));
  if (words.take("stepped down to follower since quorum is not active")) {
    told.add(What::no_majority);
  } else if (words.take("no leader at term ")) {
    told.add(What::refused, 0, words.number().value_or(0)).text = "no leader";
  } else if (!read && !words.take("is starting a new election") && !words.take("has received ") &&
             message.find(" message with lower term ") == std::string_view::npos) {
    return false;
  }
  told.own = id_key(names, own);
  return true;
}

}  // namespace graftd::viz::foreign
