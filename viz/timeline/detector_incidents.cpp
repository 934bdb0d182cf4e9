// Which incident a sign begins, belongs to or ends.
#include "viz/timeline/detector.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

namespace {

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

}  // namespace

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

}  // namespace graftd::viz::story
