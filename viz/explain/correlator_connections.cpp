// What members say of the connections between them.
#include "viz/explain/correlator.hpp"
#include "viz/logformat/log_time.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::foreign {

namespace {

// etcd gives a stream up after 5 s without a byte, and an idle one has a byte every 1.7 s. So who
// is heard last by somebody may have been heard by another a little later.
constexpr std::int64_t idle_us = 1'700'000;
// A member that began so shortly ago has not met the others yet.
constexpr std::int64_t meeting_us = 5 * us_per_s;

}  // namespace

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
