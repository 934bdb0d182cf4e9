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

// Members that go away so soon after each other are one incident.
constexpr std::int64_t together_us = 1 * second;
// What a member says so soon after its return is still about that.
constexpr std::int64_t aftermath_us = 10 * second;

void add(std::vector<std::string>& names, const std::string& name) {
  if (!name.empty() && !holds(names, name)) {
    names.push_back(name);
  }
}

bool names(const Sign& sign, const std::set<std::string>& members) {
  if (members.contains(sign.member)) {
    return true;
  }
  if (const auto* connection = std::get_if<Connection>(&sign.body)) {
    return members.contains(connection->peer);
  }
  if (const auto* vote = std::get_if<VoteAnswered>(&sign.body)) {
    return members.contains(vote->candidate);
  }
  if (const auto* fault = std::get_if<Fault>(&sign.body)) {
    return std::any_of(fault->members.begin(), fault->members.end(), [&](const auto& name) {
      return members.contains(name);
    });
  }
  return false;
}

// What is told on the return of a member, and not before.
bool is_aftermath(const Sign& sign) {
  return std::holds_alternative<ThrownAway>(sign.body) ||
         std::holds_alternative<CaughtUp>(sign.body) || std::holds_alternative<Ended>(sign.body) ||
         std::holds_alternative<LateHeartbeat>(sign.body) ||
         std::holds_alternative<StoodStill>(sign.body) ||
         std::holds_alternative<SlowDisk>(sign.body);
}

// Who joins so soon after the founding, or after the one before, is one of the founders.
constexpr std::int64_t founding_us = 5 * second;
// What follows so soon is about the same.
constexpr std::int64_t sequel_us = 10 * second;

// Worth a line of its own when it belongs to nothing else.
bool is_notable(const Sign& sign) {
  return std::holds_alternative<Succeeded>(sign.body) ||
         std::holds_alternative<ThrownAway>(sign.body) ||
         std::holds_alternative<CaughtUp>(sign.body) ||
         std::holds_alternative<Refused>(sign.body) || std::holds_alternative<Missing>(sign.body) ||
         std::holds_alternative<ClockSet>(sign.body) ||
         std::holds_alternative<RuleBroken>(sign.body);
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

// ---- Opening, extending and closing incidents ----

void append(Episode& episode, const Moment& moment) {
  if (episode.moments.size() < Episode::moments_max) {
    episode.moments.push_back(moment);
  } else {
    ++episode.left_out;
  }
}

std::int64_t end_of(const Sign& sign) {
  if (const auto* slow = std::get_if<SlowDisk>(&sign.body)) {
    return sign.when.to_us + slow->took_us;
  }
  if (const auto* late = std::get_if<LateHeartbeat>(&sign.body)) {
    return sign.when.to_us + late->late_us;
  }
  if (const auto* still = std::get_if<StoodStill>(&sign.body)) {
    return sign.when.to_us + still->for_us;
  }
  return sign.when.to_us;
}

// ---- beginning ----

Episode& Chronicle::open(Episode::About about, const Before& before, const Lost& first) {
  if (episodes_.size() >= 2 * episodes_max) {
    episodes_.erase(episodes_.begin());
  }
  Episode episode{.id = first.proof,
                  .about = about,
                  .from = first.when,
                  .to = {},
                  .before = before.reign,
                  .after = {},
                  .no_majority = {},
                  .majority = {},
                  .waits_for = {},
                  .members = {},
                  .voters = cluster_.voter_names(),
                  .missing = {},
                  .states = earlier_,
                  .moments = {}};
  episode.late = first.late;
  for (const PastFault& fault : faults_) {
    if (!fault.ended || fault.ended->sign.when.from_us >= first.when.from_us) {
      append(episode, fault.begun);
    }
    if (fault.ended && fault.ended->sign.when.from_us >= first.when.from_us) {
      append(episode, *fault.ended);
    }
  }
  for (const Moment& moment : recent_) {
    if (moment.sign.when.from_us < first.when.from_us) {
      episode.states = moment.states;
    }
    if (end_of(moment.sign) >= first.when.from_us) {
      append(episode, moment);
    }
  }
  episodes_.push_back(std::move(episode));
  return episodes_.back();
}

// The first leader that is known. When nobody has started or won, the record begins in the middle,
// and that is no incident.
void Chronicle::begin(const Before& before, const Sign& sign) {
  const auto started = std::find_if(recent_.begin(), recent_.end(), [](const Moment& moment) {
    return std::holds_alternative<Started>(moment.sign.body);
  });
  // A server may tell whom it follows only when it loses that leader. Then nobody knows since when.
  constexpr std::int64_t vague_us = 2 * second;
  const bool is_vague = sign.when.to_us - sign.when.from_us > vague_us;
  if (is_vague || !is_beginning(sign)) {
    return;
  }
  const Sign& first = started == recent_.end() ? sign : started->sign;
  Episode& episode =
      open(Episode::About::beginning, before, {.when = first.when, .proof = first.proof});
  episode.after = cluster_.reign();
  episode.to = sign.when;
  episode.by_one = cluster_.voters() <= 1;
}

void Chronicle::win(const Before& before, const Sign& sign) {
  Episode* episode = without_leader();
  const bool unseen = is_unseen(sign);
  if (is_only_found(sign) && episode == nullptr && finds_leader(sign)) {
    return;
  }
  if (episode == nullptr) {
    episode = &open(Episode::About::leader, before, before.loss);
  }
  const std::string& old = before.reign->leader;
  episode->after = cluster_.reign();
  episode->unseen = unseen;
  if (!episode->no_majority) {
    add(episode->members, old);
  }
  if (old != cluster_.reign()->leader) {
    episode->waits_for.insert(old);
  }
  episode->waits_for.erase(cluster_.reign()->leader);
}

// When too few are left for a majority, that is the incident, and not that the leader gives up.
void Chronicle::lose_leader(const Before& before, const Reigned& leader) {
  if (without_leader() != nullptr) {
    return;
  }
  const auto too_few = std::find_if(episodes_.rbegin(), episodes_.rend(), [&](const Episode& it) {
    const bool together =
        !cluster_.has_majority() && it.from.from_us > before.loss.when.from_us - together_us;
    return it.about == Episode::About::others && !it.to &&
           ((it.no_majority && !it.majority) || together);
  });
  if (too_few != episodes_.rend()) {
    too_few->about = Episode::About::leader;
    too_few->before = leader;
    too_few->after.reset();
    return;
  }
  Episode& episode = open(Episode::About::leader, before, before.loss);
  episode.before = leader;
  episode.by_others = cluster_.is_inferred() && !cluster_.find(leader.leader)->speaks;
  add(episode.members, leader.leader);
}

// Without a leader, whatever happens belongs together.
Episode* Chronicle::without_leader() {
  const auto found = std::find_if(episodes_.rbegin(), episodes_.rend(), [](const Episode& it) {
    return it.about == Episode::About::leader && !it.to && !it.after;
  });
  return found == episodes_.rend() ? nullptr : &*found;
}

Episode* Chronicle::others_away_since(std::int64_t since_us) {
  const auto found = std::find_if(episodes_.rbegin(), episodes_.rend(), [&](const Episode& it) {
    return it.about == Episode::About::others && !it.to && it.from.from_us >= since_us;
  });
  return found == episodes_.rend() ? nullptr : &*found;
}

// Who hands over and ends has done so because it was told to end.
Episode* Chronicle::handed_over_by(const std::string& leader, std::int64_t since_us) {
  const auto found = std::find_if(episodes_.rbegin(), episodes_.rend(), [&](const Episode& it) {
    return it.about == Episode::About::leader && it.before && it.before->leader == leader &&
           it.from.from_us >= since_us;
  });
  if (found == episodes_.rend()) {
    return nullptr;
  }
  found->to.reset();
  return &*found;
}

void Chronicle::go_away(const Before& before, const Sign& sign, const std::string& name) {
  for (const Episode& episode : episodes_) {
    if (!episode.to && episode.waits_for.contains(name)) {
      return;
    }
  }
  Episode* episode = without_leader();
  const auto* ended = std::get_if<Ended>(&sign.body);
  if (episode == nullptr && ended != nullptr && ended->why != Ended::Why::unseen) {
    episode = handed_over_by(name, sign.when.from_us - aftermath_us);
  }
  if (episode == nullptr) {
    episode = others_away_since(sign.when.from_us - together_us);
  }
  if (episode == nullptr) {
    episode = &open(Episode::About::others, before, {.when = sign.when, .proof = sign.proof});
  }
  episode->waits_for.insert(name);
  add(episode->members, name);
}

// ---- going on, and ending ----

void Chronicle::note_majority(const When& when) {
  const bool enough = cluster_.has_majority();
  // It belongs to what happened last.
  const std::int64_t newest_us = episodes_.empty() ? 0 : episodes_.back().from.from_us;
  for (Episode& episode : episodes_) {
    const bool is_leaderless = episode.about == Episode::About::leader && !episode.after;
    const bool concerned = !episode.to && (is_leaderless || !episode.waits_for.empty());
    episode.too_few_later = episode.too_few_later || (!enough && concerned);
    if (!enough && concerned && !episode.no_majority && episode.from.from_us >= newest_us) {
      episode.no_majority = when;
      episode.voters = cluster_.voter_names();
      episode.missing = cluster_.voters_missing();
      for (const std::string& name : away()) {
        add(episode.members, name);
      }
    } else if (enough && episode.no_majority && !episode.majority) {
      episode.majority = when;
    }
    // Others may go away, too, before it is back.
    if (episode.no_majority && !episode.majority) {
      Missed now = cluster_.voters_missing();
      const std::size_t before = episode.missing.names.size();
      if (now.names.size() > before || (now.names.size() == before && now.all_down)) {
        episode.missing = std::move(now);
      }
    }
  }
}

// A member that follows somebody again, or says nothing of that but has been there for a while.
bool Chronicle::is_well(const std::string& name) const {
  constexpr std::int64_t settled_us = 3 * second;
  const Member* member = cluster_.find(name);
  if (member == nullptr || !member->belongs) {
    return true;
  }
  // It cannot have followed a leader before there was one.
  const std::int64_t leads_since_us = cluster_.reign() ? cluster_.reign()->since.to_us : 0;
  const bool is_settled =
      !member->lost_leader && now_us_ - std::max(member->up_us, leads_since_us) > settled_us;
  return !cluster_.is_away(*member) && (!member->speaks || !member->follows.empty() || is_settled);
}

// The leader says that it went on, or others who had not missed it. Then whoever had was away.
void Chronicle::put_right(Episode& episode) const {
  const std::string& leader = episode.before->leader;
  const auto missed_it = [&](const std::string& name) {
    return std::any_of(episode.moments.begin(), episode.moments.end(), [&](const Moment& moment) {
      const auto* follows = std::get_if<Follows>(&moment.sign.body);
      return moment.sign.member == name && follows != nullptr && follows->leader.empty();
    });
  };
  const std::vector<Member>& members = cluster_.members();
  const bool went_on = std::any_of(members.begin(), members.end(), [&](const Member& member) {
    return member.speaks && member.follows == leader && !missed_it(member.name);
  });
  if (episode.by_others && (cluster_.find(leader)->speaks || went_on)) {
    episode.about = Episode::About::others;
    episode.members.assign(episode.waits_for.begin(), episode.waits_for.end());
  }
}

void Chronicle::note_back(const When& when) {
  for (Episode& episode : episodes_) {
    if (episode.to || episode.about == Episode::About::beginning ||
        episode.about == Episode::About::members || episode.about == Episode::About::note) {
      continue;
    }
    std::erase_if(episode.waits_for, [this](const std::string& name) { return is_well(name); });
    if (episode.about == Episode::About::leader && !episode.after && cluster_.is_led()) {
      episode.after = cluster_.reign();  // the same one goes on
      reigns_.back().to_us = 0;
      put_right(episode);
    }
    if (episode.waits_for.empty() && (episode.about == Episode::About::others || episode.after)) {
      episode.after = episode.after ? episode.after : cluster_.reign();
      episode.to = when;
    }
  }
}

bool Chronicle::concerns(const Episode& episode, const Sign& sign) const {
  if (episode.after && !sign.proof.empty() && episode.after->proof == sign.proof) {
    return true;  // who has won
  }
  if (episode.about != Episode::About::leader && episode.about != Episode::About::others) {
    return false;
  }
  if (episode.to) {
    return is_aftermath(sign) && holds(episode.members, sign.member) &&
           sign.when.from_us - episode.to->to_us < aftermath_us;
  }
  const bool is_leaderless = episode.about == Episode::About::leader && !episode.after;
  return is_leaderless || names(sign, episode.waits_for);
}

// What a member threw away or got on its return belongs to one incident: the last one about it.
void Chronicle::give_once(const Moment& moment) {
  Episode* last = nullptr;
  for (Episode& episode : episodes_) {
    const bool is_about_it = holds(episode.members, moment.sign.member);
    if (concerns(episode, moment.sign) &&
        (last == nullptr || is_about_it || !holds(last->members, moment.sign.member))) {
      last = &episode;
    }
  }
  if (last != nullptr) {
    append(*last, moment);
  }
}

void Chronicle::give(const Moment& moment) {
  if (std::holds_alternative<ThrownAway>(moment.sign.body) ||
      std::holds_alternative<CaughtUp>(moment.sign.body)) {
    return give_once(moment);
  }
  for (Episode& episode : episodes_) {
    if (concerns(episode, moment.sign)) {
      append(episode, moment);
    }
  }
}

std::vector<Episode> Chronicle::take_over(std::int64_t before_us) {
  std::vector<Episode> over;
  std::vector<Episode> rest;
  std::size_t too_many = episodes_.size() - std::min(episodes_.size(), episodes_max);
  for (Episode& episode : episodes_) {
    const bool is_over = episode.to && (episode.to->to_us < before_us || too_many > 0);
    too_many -= is_over && too_many > 0 ? 1U : 0U;
    (is_over ? over : rest).push_back(std::move(episode));
  }
  episodes_ = std::move(rest);
  return over;
}

// ---- Events that are inferred from their consequences ----

void Chronicle::pass_due(std::int64_t until_us) {
  for (auto due = cluster_.due_us(); due && *due <= until_us; due = cluster_.due_us()) {
    pass(*due);
  }
}

// Somebody founded the cluster or was elected. Who only finds a leader when it begins anew, or when
// its log begins, tells of no election.
bool Chronicle::is_beginning(const Sign& sign) const {
  const auto* won = std::get_if<RoleTaken>(&sign.body);
  if (won != nullptr && won->role == Role::leader) {
    return true;
  }
  return std::any_of(recent_.begin(), recent_.end(), [&](const Moment& moment) {
    const auto* role = std::get_if<RoleTaken>(&moment.sign.body);
    const auto* vote = std::get_if<VoteAnswered>(&moment.sign.body);
    const bool elects = (role != nullptr && role->role == Role::candidate) ||
                        (vote != nullptr && vote->granted && !vote->pre);
    return sign.inferred ? elects && moment.sign.term == sign.term
                         : std::holds_alternative<Started>(moment.sign.body);
  });
}

bool Chronicle::is_only_found(const Sign& sign) const {
  return !cluster_.is_witnessed() && std::holds_alternative<Follows>(sign.body);
}

// Few can tell, and none of them took part in the election.
bool Chronicle::is_unseen(const Sign& sign) const {
  if (!is_only_found(sign)) {
    return false;
  }
  return std::none_of(recent_.begin(), recent_.end(), [&](const Moment& moment) {
    const auto* role = std::get_if<RoleTaken>(&moment.sign.body);
    const bool takes_part = std::holds_alternative<VoteAnswered>(moment.sign.body) ||
                            (role != nullptr && role->role != Role::follower);
    return takes_part && moment.sign.term == sign.term;
  });
}

// Who comes back finds another leader: that belongs to its absence.
bool Chronicle::finds_leader(const Sign& sign) {
  const auto absence = std::find_if(episodes_.rbegin(), episodes_.rend(), [&](const Episode& it) {
    return it.about == Episode::About::others && !it.to && it.waits_for.contains(sign.member);
  });
  if (absence == episodes_.rend()) {
    return false;
  }
  absence->after = cluster_.reign();
  absence->unseen = true;
  return true;
}

// ---- Membership changes and other standalone events ----

void Chronicle::note_members(const Before& before,
                             const Moment& moment,
                             const MembersChanged& change) {
  const std::string leader = before.reign ? before.reign->leader : "";
  std::vector<std::string> whom = change.added;
  whom.insert(whom.end(), change.promoted.begin(), change.promoted.end());
  for (const std::string& name : change.removed) {
    if (name != leader) {
      whom.push_back(name);
    }
  }
  if (whom.empty()) {
    return;
  }
  const When& when = moment.sign.when;
  Episode* episode = nullptr;
  for (Episode& it : episodes_) {
    const bool founding =
        it.by_one && change.removed.empty() && when.from_us - it.to->to_us < founding_us;
    const bool same = (it.about == Episode::About::members || it.by_one) &&
                      !change.promoted.empty() &&
                      std::any_of(whom.begin(), whom.end(), [&](const std::string& name) {
                        return holds(it.members, name);
                      });
    episode = founding || same ? &it : episode;
  }
  if (episode == nullptr) {
    episode = &open(Episode::About::members, before, {.when = when, .proof = moment.sign.proof});
    episode->moments.clear();
  }
  for (const std::string& name : whom) {
    if (!holds(episode->members, name)) {
      episode->members.push_back(name);
    }
  }
  append(*episode, moment);
  episode->to = when;
}

void Chronicle::note(const Before& before, const Moment& moment) {
  const Sign& sign = moment.sign;
  if (const auto* change = std::get_if<MembersChanged>(&sign.body)) {
    note_members(before, moment, *change);
    return;
  }
  if (const auto* full = std::get_if<Full>(&sign.body)) {
    return note_full(before, moment, *full);
  }
  if (!is_notable(sign)) {
    return;
  }
  for (Episode& episode : episodes_) {
    const bool same =
        episode.about == Episode::About::note && !std::holds_alternative<Succeeded>(sign.body) &&
        episode.moments.back().sign.body.index() == sign.body.index() &&
        holds(episode.members, sign.member) && sign.when.from_us - episode.to->to_us < sequel_us;
    if (same) {
      append(episode, moment);
      episode.to = sign.when;
    }
    if (same || concerns(episode, sign)) {
      return;
    }
  }
  Episode& episode = open(Episode::About::note, before, {.when = sign.when, .proof = sign.proof});
  episode.moments = {moment};
  episode.members = {sign.member};
  episode.to = sign.when;
}

// All members tell of it, and it lasts until somebody lifts it.
void Chronicle::note_full(const Before& before, const Moment& moment, const Full& full) {
  const auto known = std::find_if(episodes_.rbegin(), episodes_.rend(), [](const Episode& it) {
    return it.about == Episode::About::note && !it.to &&
           std::holds_alternative<Full>(it.moments.front().sign.body);
  });
  if (known != episodes_.rend() && !full.begins) {
    known->to = moment.sign.when;
  } else if (known == episodes_.rend() && full.begins) {
    Episode& episode =
        open(Episode::About::note, before, {.when = moment.sign.when, .proof = moment.sign.proof});
    episode.moments = {moment};
    episode.members = {full.by.empty() ? moment.sign.member : full.by};
  }
}

// ---- Choosing a cluster when the same servers belonged to several ----

// Its terms, entries and members say nothing of the one that is told of. What names no cluster, as
// log lines and faults do, is about that one.
bool Chronicle::is_of_another(const Sign& sign) {
  if (sign.member.empty()) {
    for (Other& other : others_) {
      other.cluster.take(sign);  // who is silent, or was cut off, is so in all of them
    }
  }
  if (sign.run.empty() || sign.member.empty()) {
    return false;
  }
  run_ = run_.empty() ? sign.run : run_;
  leave_others(sign);
  if (sign.run == run_) {
    return false;
  }
  Other& other = other_of(sign.run);
  const Member* speaker = other.cluster.find(sign.member);
  const bool is_known = speaker != nullptr && Cluster::is_heard(*speaker);
  if (is_better(other.cluster, is_known ? 0 : 1)) {
    tell_of(other, sign.when);
    return false;
  }
  Sign known = sign;
  other.cluster.complete(known);
  other.cluster.take(known);
  other.recent.push_back({std::move(known), other.cluster.states()});
  while (other.recent.size() > recent_max ||
         end_of(other.recent.front().sign) < sign.when.from_us - recent_us) {
    other.recent.pop_front();
  }
  keep_places();
  return true;
}

// A server is in one cluster at a time, and for the others its process is gone.
void Chronicle::leave_others(const Sign& sign) {
  const auto is_there = [&](const Cluster& cluster) {
    const Member* member = cluster.find(sign.member);
    return member != nullptr && Cluster::is_heard(*member);
  };
  const Sign end{.when = sign.when,
                 .member = sign.member,
                 .proof = sign.proof,
                 .body = Ended{.why = Ended::Why::unseen, .error = {}}};
  for (Other& other : others_) {
    if (other.run != sign.run && is_there(other.cluster)) {
      other.cluster.take(end);
    }
  }
  if (run_ != sign.run && is_there(cluster_)) {
    take(end);
  }
}

Chronicle::Other& Chronicle::other_of(const std::string& run) {
  const auto known = std::ranges::find(others_, run, &Other::run);
  if (known != others_.end()) {
    std::rotate(known, known + 1, others_.end());
    return others_.back();
  }
  if (others_.size() >= others_max) {
    others_.pop_front();
  }
  others_.push_back({.run = run, .cluster = cluster_.begun_anew(), .recent = {}});
  return others_.back();
}

// With so many more than are heard there by now.
bool Chronicle::is_better(const Cluster& other, std::size_t more) const {
  const std::size_t heard = other.heard() + more;
  return heard > cluster_.heard() ||
         (heard == cluster_.heard() && other.is_led() && !cluster_.is_led());
}

void Chronicle::choose_cluster(const When& when) {
  const auto better = std::ranges::find_if(
      others_, [this](const Other& other) { return is_better(other.cluster, 0); });
  if (better != others_.end()) {
    tell_of(*better, when);
  }
}

// What went on in the old one is over, as far as anybody can tell.
void Chronicle::tell_of(Other& other, const When& when) {
  for (Episode& episode : episodes_) {
    episode.to = episode.to.value_or(when);
  }
  end_reign(when);
  std::swap(run_, other.run);
  std::swap(cluster_, other.cluster);
  std::swap(recent_, other.recent);
  earlier_.clear();
  if (const std::optional<Reigned>& reign = cluster_.reign()) {
    note_reign(*reign);
    begin({}, {.when = reign->since, .member = reign->leader, .proof = reign->proof, .body = {}});
  }
}

// So that the states of all of them can stand side by side.
void Chronicle::keep_places() {
  for (Other& other : others_) {
    cluster_.keep_places_of(other.cluster);
  }
  for (Other& other : others_) {
    other.cluster.keep_places_of(cluster_);
  }
}

}  // namespace graftd::viz::story
