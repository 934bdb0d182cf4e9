// What is worth a line by itself: who comes and goes, and what belongs to no other incident.
#include "viz/timeline/detector.hpp"

#include <algorithm>

namespace graftd::viz::story {

namespace {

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

}  // namespace graftd::viz::story
