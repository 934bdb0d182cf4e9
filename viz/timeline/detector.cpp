#include "viz/timeline/detector.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

namespace {

// When the leader began to hand over, by its own words or by those of whom it has asked to stand
// for election. Null: it did not, or it failed.
const Moment* handover(const std::deque<Moment>& recent,
                       const Reigned& reign,
                       std::int64_t since_us) {
  const Moment* begun = nullptr;
  for (const Moment& moment : recent) {
    const Sign& sign = moment.sign;
    const auto* transfer = std::get_if<Transfer>(&sign.body);
    const auto* role = std::get_if<RoleTaken>(&sign.body);
    const bool is_own = transfer != nullptr && sign.member == reign.leader;
    const bool stands =
        role != nullptr && role->why == RoleTaken::Why::asked && sign.term > reign.term;
    if (is_own && transfer->phase == Transfer::Phase::failed) {
      begun = nullptr;
    } else if (begun == nullptr && (is_own || stands) && sign.when.from_us > since_us) {
      begun = &moment;
    }
  }
  return begun;
}

}  // namespace

void Chronicle::take(Sign sign) {
  if (is_of_another(sign)) {
    return;
  }
  cluster_.complete(sign);
  pass_due(sign.when.from_us - 1);
  pass(sign.when.from_us);
  const Before before = look(sign);
  cluster_.take(sign);
  const Moment moment{std::move(sign), cluster_.states()};
  compare(before, moment.sign);
  give(moment);
  note(before, moment);
  remember(moment);
  note_back(moment.sign.when);
  keep_places();
  choose_cluster(moment.sign.when);
}

void Chronicle::pass(std::int64_t now_us) {
  now_us_ = std::max(now_us_, now_us);
  const Before before = look(Sign{});
  cluster_.pass(now_us_);
  for (const std::string& name : away()) {
    const Member& member = *cluster_.find(name);
    if (!holds(before.away, name) && member.lost_leader) {
      Sign sign;
      sign.when = member.lost_leader->when;
      sign.proof = member.lost_leader->proof;
      for (const auto& [other, lost] : member.unreached_by) {
        if (lost.how == Connection::Loss::silence && lost.when.from_us < sign.when.from_us) {
          sign.when = lost.when;
          sign.proof = lost.proof;
        }
      }
      go_away(before, sign, name);
    }
  }
  note_back({now_us_, now_us_});
}

void Chronicle::forget_member(std::size_t place) {
  const auto forget = [place](States& states) {
    if (place < states.size()) {
      states.erase(states.begin() + static_cast<std::ptrdiff_t>(place));
    }
  };
  cluster_.forget(place);
  for (Other& other : others_) {
    other.cluster.forget(place);
    for (Moment& moment : other.recent) {
      forget(moment.states);
    }
  }
  forget(earlier_);
  for (Moment& moment : recent_) {
    forget(moment.states);
  }
  for (PastFault& fault : faults_) {
    forget(fault.begun.states);
    if (fault.ended) {
      forget(fault.ended->states);
    }
  }
  for (Episode& episode : episodes_) {
    forget(episode.states);
    for (Moment& moment : episode.moments) {
      forget(moment.states);
    }
  }
}

// ---- comparing ----

Chronicle::Before Chronicle::look(const Sign& sign) const {
  return {.states = cluster_.states(),
          .reign = cluster_.reign(),
          .led = cluster_.is_led(),
          .away = away(),
          .loss = first_loss(sign)};
}

void Chronicle::compare(const Before& before, const Sign& sign) {
  const std::optional<Reigned>& reign = cluster_.reign();
  if (reign && !before.reign) {
    note_reign(*reign);
    begin(before, sign);
  } else if (reign && reign->term > before.reign->term) {
    end_reign(before.loss.when);
    note_reign(*reign);
    win(before, sign);
  } else if (before.led && !cluster_.is_led()) {
    end_reign(before.loss.when);
    lose_leader(before, *reign);
  }
  for (const std::string& name : away()) {
    if (!holds(before.away, name)) {
      go_away(before, sign, name);
    }
  }
  note_majority(sign.when);
}

void Chronicle::note_reign(const Reigned& reign) {
  reigns_.push_back(
      {.from_us = reign.since.from_us, .to_us = 0, .leader = reign.leader, .term = reign.term});
  if (reigns_.size() > reigns_max) {
    reigns_.pop_front();
  }
}

void Chronicle::end_reign(const When& when) {
  if (!reigns_.empty() && reigns_.back().to_us == 0) {
    reigns_.back().to_us = std::max(reigns_.back().from_us, when.from_us);
  }
}

std::vector<std::string> Chronicle::away() const {
  std::vector<std::string> names;
  for (const Member& member : cluster_.members()) {
    if (cluster_.is_away(member)) {
      names.push_back(member.name);
    }
  }
  return names;
}

// The earliest proof that the leader does not serve any more: somebody has lost it, or it hands
// over.
Lost Chronicle::first_loss(const Sign& sign) const {
  Lost first{.when = sign.when, .proof = sign.proof};
  const auto* follows = std::get_if<Follows>(&sign.body);
  first.late = follows != nullptr && follows->late;
  if (!cluster_.reign() || sign.when.from_us == 0) {
    return first;
  }
  const Reigned& reign = *cluster_.reign();
  constexpr std::int64_t related_us = 15 * second;
  const auto see = [&](const Lost& lost) {
    const bool is_first = lost.when.from_us < first.when.from_us ||
                          (lost.late && lost.when.from_us == first.when.from_us);
    if (is_first && lost.when.to_us >= reign.since.from_us &&
        lost.when.from_us >= sign.when.from_us - related_us) {
      first = lost;
    }
  };
  // Who is elected missed the leader when a majority did. Others may have been cut off before.
  const auto* role = std::get_if<RoleTaken>(&sign.body);
  const Member* elected = role != nullptr && role->role == Role::leader && !sign.inferred
                              ? cluster_.find(sign.member)
                              : nullptr;
  const bool missed_it = elected != nullptr && elected->lost_leader;
  for (const Member& member : cluster_.members()) {
    // Who was removed hears no leader any more, and that is right.
    if (member.lost_leader && member.belongs && member.name != reign.leader &&
        !cluster_.is_away(member) && (!missed_it || &member == elected)) {
      see(*member.lost_leader);
    }
    if (member.name == reign.leader) {
      for (const auto& [name, lost] : member.unreached_by) {
        const Member* teller = cluster_.find(name);
        if (teller == nullptr || (teller->belongs && !cluster_.is_away(*teller))) {
          see(lost);
        }
      }
    }
  }
  if (const Moment* begun = handover(recent_, reign, sign.when.from_us - 5 * second)) {
    see({.when = begun->sign.when, .proof = begun->sign.proof});
  }
  return first;
}

// ---- what is remembered ----

void Chronicle::remember(const Moment& moment) {
  // What a process says of its machine, it says again when it begins anew.
  for (PastFault& fault : faults_) {
    if (std::holds_alternative<Started>(moment.sign.body) && !fault.ended &&
        fault.begun.sign.member == moment.sign.member) {
      fault.ended = moment;
    }
  }
  if (const auto* fault = std::get_if<Fault>(&moment.sign.body)) {
    remember_fault(moment, *fault);
  } else {
    recent_.push_back(moment);
  }
  while (recent_.size() > recent_max ||
         (!recent_.empty() && end_of(recent_.front().sign) < now_us_ - recent_us)) {
    earlier_ = std::move(recent_.front().states);
    recent_.pop_front();
  }
}

void Chronicle::remember_fault(const Moment& moment, const Fault& fault) {
  std::erase_if(faults_, [&](const PastFault& it) {
    return it.ended && it.ended->sign.when.from_us < now_us_ - recent_us;
  });
  const auto known = std::find_if(faults_.begin(), faults_.end(), [&](const PastFault& it) {
    return !it.ended && std::get<Fault>(it.begun.sign.body).id == fault.id;
  });
  if (!fault.begins && known != faults_.end()) {
    known->ended = moment;
  }
  if (!fault.begins || known != faults_.end()) {
    return;
  }
  if (faults_.size() >= faults_max) {
    const auto over =
        std::find_if(faults_.begin(), faults_.end(), [](auto& it) { return it.ended; });
    faults_.erase(over == faults_.end() ? faults_.begin() : over);
  }
  faults_.push_back({moment, std::nullopt});
}

}  // namespace graftd::viz::story
