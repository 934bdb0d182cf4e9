#include "viz/timeline/activity.hpp"

#include <algorithm>
#include <cmath>

namespace graftd::viz::story {

void Voices::hear(const Sign& sign) {
  newest_us_ = std::max(newest_us_, sign.when.from_us);
  const auto found = voices_.find(sign.member);
  if (found == voices_.end() && voices_.size() >= 2 * members_max_) {
    return;
  }
  Voice& voice = found == voices_.end() ? voices_[sign.member] : found->second;
  voice.steady = voice.steady || !sign.inferred;
  voice.heard_us = newest_us_;
  const std::int64_t at_us = sign.when.from_us;
  if (voice.last_us == 0 || at_us <= voice.last_us) {
    fill(voice, at_us);
  } else {
    pause(voice, at_us);
  }
  voice.last_us = std::max(voice.last_us, at_us);
  const auto* taken = std::get_if<RoleTaken>(&sign.body);
  if (std::holds_alternative<Started>(sign.body)) {
    begin_anew(voice, at_us);
    voice.everything = false;
  } else if (taken != nullptr && taken->role == Role::leader) {
    begin_anew(voice, at_us);  // it tells each heartbeat now, however quiet it was before
  } else if (const auto* spoke = std::get_if<Spoke>(&sign.body)) {
    voice.ticks = voice.ticks || voice.steady;
    voice.everything = voice.everything || spoke->everything;
  } else if (const auto* follows = std::get_if<Follows>(&sign.body);
             follows != nullptr && follows->for_us > 0) {
    voice.ticks = voice.ticks || voice.steady;  // once a second, whatever happens
  }
}

void Voices::begin_anew(Voice& voice, std::int64_t at_us) {
  keep_habit(voice, at_us);
  voice.usual_us = 0;
}

void Voices::keep_habit(Voice& voice, std::int64_t to_us) {
  voice.habits.push_back({to_us, usual_of(voice)});
  if (voice.habits.size() > habits_max) {
    voice.habits.pop_front();
  }
}

void Voices::pause(Voice& voice, std::int64_t until_us) {
  const std::int64_t length = until_us - voice.last_us;
  if (length > usual_of(voice)) {
    voice.silences.push_back({voice.last_us, until_us, usual_of(voice)});
    if (voice.silences.size() > silences_max) {
      voice.silences.pop_front();
    }
  }
  // What is judged later is judged by what was usual then.
  constexpr std::int64_t habit_us = 1'000'000;
  if (voice.habits.empty() || voice.last_us >= voice.habits.back().to_us + habit_us) {
    keep_habit(voice, voice.last_us);
  }
  constexpr double fades_in_us = 10e6;
  const double took = static_cast<double>(length);
  voice.usual_us *= std::exp(-took / fades_in_us);
  // One long silence is no habit.
  voice.usual_us = std::max(voice.usual_us, std::min(took, std::max(1.2 * voice.usual_us, 100e3)));
}

// A word that came late proves that it was not silent then.
void Voices::fill(Voice& voice, std::int64_t at_us) {
  for (auto it = voice.silences.begin(); it != voice.silences.end(); ++it) {
    if (it->from_us < at_us && at_us < it->to_us) {
      const Silence rest{at_us, it->to_us, it->usual_us};
      it->to_us = at_us;
      voice.silences.insert(std::next(it), rest);
      break;
    }
  }
  if (voice.silences.size() > silences_max) {
    voice.silences.pop_front();
  }
}

std::int64_t Voices::usual_of(const Voice& voice) {
  return voice.everything ? std::max(shortest_us, static_cast<std::int64_t>(2.5 * voice.usual_us))
                          : usual_us;
}

bool Voices::is_steady(const std::string& member) const {
  const auto found = voices_.find(member);
  return found != voices_.end() && found->second.steady;
}

bool Voices::ticks(const std::string& member) const {
  const auto found = voices_.find(member);
  return found != voices_.end() && found->second.ticks;
}

bool Voices::is_any_steady() const {
  return std::any_of(
      voices_.begin(), voices_.end(), [](const auto& it) { return it.second.steady; });
}

bool Voices::would_notice(const std::string& member,
                          std::int64_t from_us,
                          std::int64_t to_us) const {
  const auto found = voices_.find(member);
  if (found == voices_.end()) {
    return false;
  }
  const Voice& voice = found->second;
  const auto habit = std::find_if(voice.habits.begin(), voice.habits.end(), [&](const Habit& it) {
    return from_us < it.to_us;
  });
  return to_us - from_us > (habit == voice.habits.end() ? usual_of(voice) : habit->usual_us);
}

bool Voices::is_silent(const std::string& member) const {
  const auto found = voices_.find(member);
  return found != voices_.end() && found->second.steady &&
         newest_us_ - found->second.heard_us > usual_us;
}

std::optional<std::int64_t> Voices::last_us(const std::string& member) const {
  const auto found = voices_.find(member);
  return found == voices_.end() ? std::nullopt : std::optional(found->second.last_us);
}

std::optional<std::int64_t> Voices::next_us(const std::string& member,
                                            std::int64_t after_us) const {
  const auto found = voices_.find(member);
  if (found == voices_.end() || found->second.last_us <= after_us) {
    return std::nullopt;
  }
  for (const Silence& silence : found->second.silences) {
    if (silence.from_us <= after_us && after_us < silence.to_us) {
      return silence.to_us;
    }
  }
  return after_us;
}

std::optional<Silence> Voices::silence(const std::string& member,
                                       std::int64_t from_us,
                                       std::int64_t to_us) const {
  const auto found = voices_.find(member);
  if (found == voices_.end()) {
    return std::nullopt;
  }
  std::optional<Silence> longest;
  const auto look = [&](const Silence& it) {
    const std::int64_t length = it.to_us - it.from_us;
    if (it.from_us < to_us && it.to_us > from_us && length > it.usual_us &&
        (!longest || length > longest->to_us - longest->from_us)) {
      longest = it;
    }
  };
  for (const Silence& it : found->second.silences) {
    look(it);
  }
  if (found->second.last_us < to_us) {
    look({found->second.last_us, to_us, usual_of(found->second)});  // it has not spoken since
  }
  return longest;
}

}  // namespace graftd::viz::story
