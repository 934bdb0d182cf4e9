#include "viz/timeline/evidence.hpp"

#include <cstddef>
#include <optional>
#include <set>

namespace graftd::viz::story {

namespace {

// Whether it ran and could answer then, as far as that is known.
bool was_there(const Question& it, const std::string& name, std::int64_t at_us) {
  if (is_full(it, name, at_us, "none")) {
    return false;  // it answers nothing that it would have to store
  }
  // Who hears no leader has nothing to say until it asks for votes.
  const std::optional<Silence> silence = it.voices.silence(name, at_us, at_us + 1);
  if (it.voices.is_steady(name) && silence &&
      silence->to_us - silence->from_us > Voices::usual_us) {
    return false;
  }
  const std::vector<Member>& members = it.cluster.members();
  const auto place = static_cast<std::size_t>(
      std::find_if(
          members.begin(), members.end(), [&](const Member& one) { return one.name == name; }) -
      members.begin());
  const States* states = &it.episode.states;
  for (const Moment& moment : it.episode.moments) {
    states = moment.sign.when.from_us <= at_us ? &moment.states : states;
  }
  return place >= states->size() || ((*states)[place].is != MemberState::Is::down &&
                                     !(*states)[place].cut_off && !(*states)[place].stands_still);
}

}  // namespace

const Sign* began_unseen(const Episode& episode, std::string_view member) {
  constexpr std::int64_t at_once_us = 1000;
  const auto found =
      std::find_if(episode.moments.begin(), episode.moments.end(), [&](const Moment& moment) {
        const Sign& sign = moment.sign;
        const auto* ended = std::get_if<Ended>(&sign.body);
        return ended != nullptr && ended->why == Ended::Why::unseen &&
               (member.empty() || sign.member == member) &&
               sign.when.from_us - episode.from.from_us < at_once_us;
      });
  return found == episode.moments.end() ? nullptr : &found->sign;
}

const Sign* gave_up(const Question& it) {
  return own<RoleTaken>(it, [](const Sign&, const RoleTaken& role) {
    return role.why == RoleTaken::Why::no_majority;
  });
}

bool spoke_between(const Question& it, std::int64_t from_us, std::int64_t to_us) {
  return std::any_of(
      it.episode.moments.begin(), it.episode.moments.end(), [&](const Moment& moment) {
        const Sign& sign = moment.sign;
        return sign.member == it.member && sign.when.from_us > from_us && sign.when.to_us < to_us;
      });
}

bool is_full(const Question& it,
             const std::string& member,
             std::int64_t at_us,
             std::string_view space) {
  bool full = false;
  for (const Moment& moment : it.episode.moments) {
    const Sign& sign = moment.sign;
    if (sign.member != member || sign.when.from_us > at_us) {
      continue;
    }
    const auto* fault = std::get_if<Fault>(&sign.body);
    if (std::holds_alternative<Started>(sign.body) || (fault != nullptr && !fault->begins)) {
      full = false;
    } else if (fault != nullptr && fault->kind == "disk-full" &&
               (space.empty() || fault->text == space)) {
      full = true;
    }
  }
  return full;
}

bool others_were_there(const Question& it, std::int64_t at_us) {
  const std::vector<std::string>& voters = it.episode.voters;
  const auto there = std::count_if(voters.begin(), voters.end(), [&](const std::string& name) {
    return name == it.member || was_there(it, name, at_us);
  });
  return 2 * static_cast<std::size_t>(there) > voters.size();
}

std::vector<std::string> broken_links(const Question& it) {
  std::vector<std::string> proof;
  std::set<std::string> tellers;
  for (const Moment& moment : it.episode.moments) {
    const auto* link = std::get_if<Connection>(&moment.sign.body);
    if (link != nullptr && !link->up && link->peer == it.member && !moment.sign.member.empty() &&
        link->loss != Connection::Loss::silence && moment.sign.when.from_us <= it.until_us &&
        tellers.insert(moment.sign.member).second) {
      proof.push_back(moment.sign.proof);
    }
  }
  return proof;
}

const Sign* began_anew(const Question& it) {
  return own<Started>(
      it, [&](const Sign& sign, const Started&) { return sign.when.from_us >= it.from_us; });
}

// Connections break at once when a process ends, and only after 5 s when it or its machine stands
// still: one that broke after another had taken over proves that the process was there until then.
bool ended_later(const Question& it) {
  constexpr std::int64_t silent_us = 4'500'000;
  const Sign* started = began_anew(it);
  const Sign* broke = first<Connection>(it, [&](const Sign& sign, const Connection& link) {
    return !link.up && link.peer == it.member && link.loss == Connection::Loss::other &&
           sign.when.from_us > it.until_us && sign.when.from_us < it.from_us + silent_us;
  });
  return started != nullptr && broke != nullptr && broke->when.from_us < started->when.from_us;
}

const Sign* answer_of(const Question& it) {
  return first<VoterHeard>(it, [&](const Sign& sign, const VoterHeard& heard) {
    return heard.from == it.member && sign.when.from_us > it.from_us &&
           sign.when.from_us <= it.until_us;
  });
}

bool was_elected_without(const Question& it) {
  const Missed& missing = it.episode.missing;
  const std::optional<Reigned>& after = it.episode.after;
  return missing.all_down && after && after->leader != it.member &&
         first<Started>(it, [&](const Sign& sign, const Started&) {
           return holds(missing.names, sign.member) && sign.when.from_us <= after->since.to_us;
         }) == nullptr;
}

}  // namespace graftd::viz::story
