#include "viz/explain/correlator.hpp"

#include "viz/json_value.hpp"
#include "viz/logformat/log_time.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <boost/json/monotonic_resource.hpp>

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

namespace graftd::viz::foreign {

namespace {

using story::RoleTaken;

// Lines of one start that are no further apart belong together.
constexpr std::int64_t start_us = 5 * us_per_s;
// Who ends, or hears nobody, has said all about it after so long.
constexpr std::int64_t aftermath_us = 2 * us_per_s;
// Who wakes up tells for so long whom it had not heard, and reaches them again meanwhile.
constexpr std::int64_t waking_us = 300'000;

bool is_silence(const Fact& fact) {
  return fact.what == What::lost_too ||
         (fact.what == What::connection &&
          static_cast<story::Connection::Loss>(fact.choice) == story::Connection::Loss::silence);
}

// etcd gives a stream up after 5 s without a byte, and an idle one has a byte every 1.7 s. So who
// is heard last by somebody may have been heard by another a little later.
constexpr std::int64_t idle_us = 1'700'000;
// A member that began so shortly ago has not met the others yet.
constexpr std::int64_t meeting_us = 5 * us_per_s;

}  // namespace

Meaning::Meaning(const Names& names, const Openings& openings, Place place, SignOrder::Take take)
    : names_(&names), openings_(&openings), place_(std::move(place)), order_(std::move(take)) {}

std::vector<std::string> Meaning::names_of(const std::vector<Key>& keys) const {
  std::vector<std::string> names;
  for (const Key key : keys) {
    names.push_back(names_->name_of(key));
  }
  return names;
}

void Meaning::tell(const Fact& fact, story::Body body, std::uint64_t term) {
  order_.put({.when = fact.when,
              .member = names_->name_of(fact.speaker),
              .term = term,
              .proof = place_(fact),
              .inferred = true,
              .body = std::move(body)},
             told_us_);
}

void Meaning::take(const Fact& fact) {
  told_us_ = std::max(told_us_, fact.told_us);
  Member& member = members_[names_->member_of(fact.speaker)];
  if (!member.first_us) {
    member.first_us = fact.told_us;
    open(fact, member);
  }
  if (member.start && fact.told_us - member.start->told_us > start_us) {
    tell_start(member);
  }
  if (waiting_ > 0) {
    pass(fact);
  }
  if (!is_silence(fact)) {
    member.before_us = member.spoke.to_us;
    member.spoke = fact.when;
    member.spoke_us = member.silences.empty() ? fact.told_us : member.spoke_us;
  }
  switch (fact.what) {
    case What::began:
    case What::found:
      return on_began(fact, member);
    case What::role:
      return on_role(fact, member);
    case What::higher_term:
    case What::no_majority:
    case What::told_to_stand:
      return on_reason(fact, member);
    case What::follows:
      return on_follows(fact, member);
    case What::got_vote:
    case What::asked_vote:
    case What::vote:
    case What::pre_vote:
      return on_vote(fact, member);
    case What::connection:
    case What::lost_too:
    case What::connected:
    case What::unreachable:
      return on_connection(fact, member);
    case What::unanswered:
      return tell(fact, story::Unanswered{.by = names_->name_of(fact.other)});
    case What::transfer:
      return on_transfer(fact, member);
    case What::voters:
    case What::added:
    case What::promoted:
    case What::removed:
      return on_membership(fact, member);
    case What::ended:
      return on_end(fact, member);
    case What::native:
      return on_native(fact);
    case What::line:
      return;
    case What::succeeds:
    case What::serves:
    case What::thrown_away:
    case What::slow_disk:
    case What::late_heartbeat:
    case What::caught_up:
    case What::refused:
    case What::full:
    case What::rule_broken:
    case What::clock_ahead:
    case What::stood_still:
      return on_other(fact, member);
  }
}

void Meaning::finish() {
  for (auto& [key, member] : members_) {
    tell_start(member);
    judge_silences(member);
    tell_farewell(member);
  }
  order_.finish();
}

// Several lines tell of one start, each with a little more.
void Meaning::on_began(const Fact& fact, Member& member) {
  tell_farewell(member);
  judge_silences(member);
  const bool is_second = member.start && std::exchange(member.start->goes_on, false);
  const bool is_first = fact.what == What::began && fact.a != 0 && !is_second;
  if (is_first) {
    tell_unseen_end(fact, member);
    tell_start(member);
  }
  if (!member.start && !(member.reads_past && fact.what == What::found)) {
    const std::uint64_t term = member.term;
    member = Member{.first_us = member.first_us};
    member.term = term;
    member.reads_past = true;
    member.start = Start{.told_us = fact.told_us,
                         .sign = {.when = fact.when,
                                  .member = names_->name_of(fact.speaker),
                                  .term = 0,
                                  .proof = place_(fact),
                                  .inferred = true,
                                  .body = story::Started{}}};
  }
  if (!member.start) {
    return;
  }
  member.start->goes_on = fact.what == What::began && fact.a == 2;
  if (fact.what == What::found) {
    member.start->sign.term = fact.term;
    member.start->past = fact.term > 0 || fact.a > 0 ? Past::some : Past::none;
    member.last = fact.a;
  } else if (static_cast<Past>(fact.choice) != Past::unknown && !is_second) {
    member.start->past = static_cast<Past>(fact.choice);
  }
}

void Meaning::tell_start(Member& member) {
  if (!member.start) {
    return;
  }
  Start start = std::move(*member.start);
  member.start.reset();
  start.sign.body =
      story::Started{.had_data = start.past == Past::some, .voters = names_of(member.voters)};
  for (const Key voter : member.voters) {
    belongs_.try_emplace(names_->member_of(voter), true);
  }
  order_.put(std::move(start.sign), told_us_);
}

void Meaning::on_reason(const Fact& fact, Member& member) {
  if (fact.what == What::higher_term && fact.b == 1 && member.start) {
    join(fact, member);
  }
  member.by = fact.other;
  member.why = fact.what == What::higher_term   ? RoleTaken::Why::higher_term
               : fact.choice != 0               ? static_cast<RoleTaken::Why>(fact.choice)
               : fact.what == What::no_majority ? RoleTaken::Why::no_majority
                                                : RoleTaken::Why::asked;
}

void Meaning::on_role(const Fact& fact, Member& member) {
  const auto role = static_cast<story::Role>(fact.choice);
  const std::uint64_t term = fact.term == 0 ? member.term : fact.term;
  member.term = term;
  if (role != story::Role::follower) {
    member.reads_past = false;
    tell_start(member);
  } else if (member.reads_past && member.why == RoleTaken::Why::unknown) {
    return;  // each start says so
  }
  RoleTaken taken{.role = role, .why = std::exchange(member.why, RoleTaken::Why::unknown)};
  if (taken.why == RoleTaken::Why::higher_term) {
    taken.by = names_->name_of(member.by);
    taken.why = member.hands_over ? RoleTaken::Why::handed_over : taken.why;
  }
  if (role == story::Role::candidate) {
    member.votes.clear();
    order_.stands_in(term, fact.when.from_us);
  } else if (role == story::Role::leader) {
    taken.votes = names_of(member.votes);
    member.leader = fact.term == 0 ? std::optional(names_->name_of(fact.speaker)) : member.leader;
  } else {
    member.hands_over = false;
  }
  tell(fact, std::move(taken), term);
}

void Meaning::on_follows(const Fact& fact, Member& member) {
  std::string leader = fact.other == 0 ? std::string() : names_->name_of(fact.other);
  const bool begins = member.reads_past && leader.empty() && !member.leader;
  if (std::exchange(member.leader, leader) != leader && !begins) {
    const bool late = leader.empty() && fact.choice == static_cast<std::uint8_t>(Following::late);
    tell(fact, story::Follows{.leader = std::move(leader), .late = late}, fact.term);
  }
}

void Meaning::on_vote(const Fact& fact, Member& member) {
  member.last = std::max(member.last, fact.b);
  if (fact.what == What::got_vote) {
    if (fact.choice == 0 &&
        std::find(member.votes.begin(), member.votes.end(), fact.other) == member.votes.end()) {
      member.votes.push_back(fact.other);
    } else if (fact.choice == 1) {
      tell(fact, story::RefusalHeard{.from = names_->name_of(fact.other)}, fact.term);
    }
    return;
  }
  const auto refusal = static_cast<story::VoteAnswered::Refusal>(fact.choice);
  const bool granted = refusal == story::VoteAnswered::Refusal::none;
  if (fact.what == What::asked_vote) {
    return learn_voters({fact.speaker, fact.other}, fact, member);
  }
  std::string candidate = names_->name_of(fact.other);
  // It has won without this answer; that it was a no means nothing any more.
  const bool is_late = member.leader == candidate;
  if (is_late && !granted) {
    return;
  }
  tell(fact,
       story::VoteAnswered{.candidate = std::move(candidate),
                           .granted = granted,
                           .pre = fact.what == What::pre_vote,
                           .refusal = refusal,
                           .lacks = granted ? 0 : fact.a},
       fact.what == What::vote ? fact.term : 0);
}

void Meaning::on_transfer(const Fact& fact, Member& member) {
  const auto phase = static_cast<story::Transfer::Phase>(fact.choice);
  const bool begins = phase == story::Transfer::Phase::begun;
  if (begins && fact.term != 0) {
    order_.is_told_to_stand_in(fact.term + 1, fact.when.from_us);
  }
  if (begins && std::exchange(member.hands_over, true)) {
    return;
  }
  tell(fact, story::Transfer{.to = names_->name_of(fact.other), .phase = phase});
}

// Who is told to end still has things to say: it hands over, and takes leave. The end is its last
// word.
void Meaning::on_end(const Fact& fact, Member& member) {
  if (std::exchange(member.ended, true)) {
    return;
  }
  if (static_cast<story::Ended::Why>(fact.choice) == story::Ended::Why::asked) {
    member.farewell = fact;
    ++waiting_;
  } else {
    tell(fact,
         story::Ended{.why = static_cast<story::Ended::Why>(fact.choice), .error = fact.text});
  }
}

void Meaning::tell_farewell(Member& member) {
  if (member.farewell) {
    Fact fact = *std::exchange(member.farewell, std::nullopt);
    --waiting_;
    fact.when = {member.spoke.from_us + 1, member.spoke.to_us + 1};
    tell(fact, story::Ended{.why = story::Ended::Why::asked, .error = {}});
  }
}

void Meaning::pass(const Fact& fact) {
  for (auto& [key, member] : members_) {
    const bool is_over =
        !member.silences.empty() && told_us_ - member.silences.front().told_us > aftermath_us;
    const bool is_back =
        !member.reached.empty() && told_us_ - member.reached.front().told_us > waking_us;
    if (is_over || is_back) {
      judge_silences(member);
    }
    // Who begins anew has said its last word before.
    const bool begins = fact.what == What::began && names_->member_of(fact.speaker) == key;
    if (member.farewell && (begins || told_us_ - member.spoke.to_us > aftermath_us)) {
      tell_farewell(member);
    }
  }
}

void Meaning::tell_broken(const Fact& fact, std::string_view rule, std::string text) {
  tell(fact, story::RuleBroken{.rule = std::string(rule), .text = std::move(text)});
}

// An event of graftd says itself what it means.
void Meaning::on_native(const Fact& fact) {
  boost::json::monotonic_resource storage;
  const auto value = parse_json(fact.text, &storage);
  if (value && value->is_object()) {
    if (std::optional<story::Sign> sign = story::read_sign(value->get_object())) {
      order_.put(std::move(*sign), told_us_);
    }
  }
}

void Meaning::on_other(const Fact& fact, Member& member) {
  const auto a_us = static_cast<std::int64_t>(fact.a);
  const std::string other = fact.other == 0 ? std::string() : names_->name_of(fact.other);
  if (fact.what == What::serves) {
    member.reads_past = false;
    tell_start(member);
  } else if (fact.what == What::thrown_away) {
    const std::uint64_t guessed = member.last >= fact.a ? member.last - fact.a + 1 : 0;
    tell(fact, story::ThrownAway{.first = fact.a, .count = fact.b == 0 ? guessed : fact.b});
  } else if (fact.what == What::succeeds) {
    tell(fact,
         story::Succeeded{.leader = other, .before = names_->name_of(static_cast<Key>(fact.a))});
  } else if (fact.what == What::slow_disk) {
    tell(fact, story::SlowDisk{.took_us = a_us});
  } else if (fact.what == What::late_heartbeat) {
    member.mute_us = member.silences.empty() ? 0 : fact.when.from_us;
    tell(fact, story::LateHeartbeat{.to = other, .late_us = a_us});
  } else if (fact.what == What::caught_up) {
    tell(fact,
         story::CaughtUp{
             .from = other, .bytes = fact.a, .took_us = static_cast<std::int64_t>(fact.b)});
  } else if (fact.what == What::refused) {
    tell(fact, story::Refused{.requests = 1, .why = fact.text});
  } else if (fact.what == What::full) {
    tell(fact, story::Full{.begins = fact.a == 1, .by = other});
  } else if (fact.what == What::stood_still) {
    tell(fact, story::StoodStill{.for_us = a_us, .at_least = true});
  } else if (fact.what == What::rule_broken) {
    tell(fact, story::RuleBroken{.rule = "same-data", .text = fact.text});
  }
}

// ---- Connections between members ----

// The same is said of each of the streams between two members, and again and again by probes.
void Meaning::on_connection(const Fact& fact, Member& member) {
  using Loss = story::Connection::Loss;
  if (member.ended || member.leaves || fact.other == 0) {
    return;
  }
  Connected& known = member.connections[names_->member_of(fact.other)];
  if (fact.what == What::connected) {
    // It was called before it was back.
    waiting_ -= std::erase_if(member.silences, [&](const Fact& silence) {
      return silence.b == 0 && fact.told_us - silence.told_us < us_per_s &&
             names_->member_of(silence.other) == names_->member_of(fact.other);
    });
    if (member.silences.empty() && member.reached.empty()) {
      return reach(fact, member);
    }
    member.reached.push_back(fact);
    ++waiting_;
    return;
  }
  const Loss loss = static_cast<Loss>(fact.choice);
  if (fact.what == What::lost_too) {
    const auto before =
        std::find_if(member.silences.begin(), member.silences.end(), [&](const Fact& silence) {
          return names_->member_of(silence.other) == names_->member_of(fact.other);
        });
    if (before != member.silences.end()) {
      Fact silence = fact;
      silence.when.from_us -= before->told_us - before->when.from_us;
      silence.when.to_us = silence.when.from_us;
      hear_silence(silence, member);
    }
  } else if (fact.what == What::unreachable) {
    const bool is_old = known.link == Link::up || member.reads_past;
    const bool begins = known.link == Link::unknown && fact.told_us - *member.first_us < meeting_us;
    if (!is_old && !begins) {
      lose(fact, member, Loss::refused);
    }
  } else if (loss == Loss::silence && known.link != Link::down && !fact.awake) {
    hear_silence(fact, member);
  } else {
    lose(fact, member, loss);
  }
}

void Meaning::reach(const Fact& fact, Member& member) {
  Connected& known = member.connections[names_->member_of(fact.other)];
  if (std::exchange(known.link, Link::up) != Link::up) {
    tell(fact, story::Connection{.peer = names_->name_of(fact.other), .up = true});
  }
}

void Meaning::lose(const Fact& fact, Member& member, story::Connection::Loss loss) {
  using Loss = story::Connection::Loss;
  Connected& known = member.connections[names_->member_of(fact.other)];
  if (known.link == Link::down && loss == Loss::silence &&
      (known.loss == Loss::refused || known.loss == Loss::broke_off)) {
    return;  // its process is gone, so nobody hears it
  }
  if (known.link != Link::down || (loss != known.loss && loss != Loss::other)) {
    // Who closes its connections in good order is gone from then on, and not when others call it.
    const bool was_closed = known.link == Link::down && known.loss == Loss::closed;
    known = {Link::down, loss, was_closed ? known.since : fact.when};
    Fact first = fact;
    first.when = known.since;
    tell(first,
         story::Connection{
             .peer = names_->name_of(fact.other), .up = false, .loss = loss, .had = fact.b == 1});
  }
}

// Who wakes up believes that all others were silent, so this is judged a little later.
void Meaning::hear_silence(const Fact& fact, Member& member) {
  std::int64_t& heard_us = heard_[names_->member_of(fact.other)];
  heard_us = std::max(heard_us, fact.when.from_us);
  if (member.silences.empty()) {
    member.followed = member.leader;
  }
  member.silences.push_back(fact);
  ++waiting_;
}

// Whoever hears no leader stands for election, and a leader that hears too few gives up. One that
// wrote nothing of that did not run; nor did a leader that sent nothing while it heard nothing.
bool Meaning::has_slept(const Member& member, const std::map<Key, Fact>& silences) const {
  constexpr std::size_t usual = 3;  // where nobody says how many there are
  const std::size_t voters =
      std::max(member.voters.empty() ? usual : member.voters.size(), silences.size() + 1);
  const bool heard_too_few = voters - silences.size() <= voters / 2;
  const bool heard_no_leader = std::any_of(silences.begin(), silences.end(), [&](const auto& it) {
    return member.followed == names_->name_of(it.first);
  });
  const bool sent_nothing = std::all_of(silences.begin(), silences.end(), [&](const auto& it) {
    return member.mute_us != 0 && member.mute_us < it.second.when.from_us + idle_us;
  });
  return (heard_too_few || heard_no_leader || sent_nothing) &&
         std::all_of(silences.begin(), silences.end(), [&](const auto& it) {
           return member.spoke_us <= it.second.when.from_us;
         });
}

// Who wakes up hears others again at once. Who does not was awake, and patient: with an election
// timeout of 5 s, as many set it, silence is told before anybody asks for votes.
void Meaning::judge_silences(Member& member) {
  const std::vector<Fact> reached = std::exchange(member.reached, {});
  waiting_ -= reached.size();
  judge(member, reached);
  member.mute_us = 0;
  for (const Fact& fact : reached) {
    reach(fact, member);
  }
}

void Meaning::judge(Member& member, const std::vector<Fact>& reached) {
  if (member.silences.empty()) {
    return;
  }
  std::map<Key, Fact> silences;  // of each peer the last one: it was still heard then
  for (Fact& fact : std::exchange(member.silences, {})) {
    --waiting_;
    Fact& last = silences.try_emplace(names_->member_of(fact.other), fact).first->second;
    last.when = last.when.from_us < fact.when.from_us ? fact.when : last.when;
  }
  const bool is_back = std::any_of(reached.begin(), reached.end(), [&](const Fact& fact) {
    return silences.contains(names_->member_of(fact.other));
  });
  if (!is_back || !has_slept(member, silences)) {
    for (auto& [peer, fact] : silences) {
      const std::int64_t heard_us = heard_[peer];
      if (heard_us - fact.when.from_us < idle_us) {
        fact.when = {std::max(fact.when.from_us, heard_us), std::max(fact.when.to_us, heard_us)};
      }
      lose(fact, member, story::Connection::Loss::silence);
    }
  } else if (member.spoke_us != 0) {  // else its log begins here, and it is not known
    Fact first = silences.begin()->second;
    // The others may have missed it earlier.
    const auto heard = heard_.find(names_->member_of(first.speaker));
    if (heard != heard_.end() && heard->second >= member.spoke_us) {
      first.when.from_us = std::min(first.when.from_us, heard->second);
    }
    first.when.to_us = first.when.from_us;
    tell(first, story::StoodStill{.for_us = first.told_us - first.when.from_us});
  }
}

}  // namespace graftd::viz::foreign
