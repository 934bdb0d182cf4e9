#include "viz/timeline/cause.hpp"

#include "viz/timeline/evidence.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <numeric>
#include <optional>
#include <set>
#include <utility>

namespace graftd::viz::story {

namespace {

using Kind = Cause::Kind;

Cause made(const Question& it, Kind kind, const Sign& sign, bool likely = false) {
  return {.kind = kind,
          .likely = likely,
          .since = it.episode.from,
          .proof = {sign.proof},
          .text = {},
          .by = {}};
}

// By somebody who says so. It began then, if that is earlier than what the others noticed.
Cause ordered(const Question& it, Kind kind, const Sign& sign) {
  Cause cause = made(it, kind, sign);
  cause.text = std::get<Fault>(sign.body).kind;
  if (sign.when.from_us >= it.from_us - second) {
    cause.since = std::min(
        cause.since, sign.when, [](const When& a, const When& b) { return a.from_us < b.from_us; });
  }
  return cause;
}

// Who leads hands over first, and says farewell when another has taken over.
std::optional<Cause> told_to_end(const Question& it) {
  const bool hands_over = own<Transfer>(it, [&](const Sign& sign, const Transfer& body) {
                            return body.phase != Transfer::Phase::failed &&
                                   sign.when.from_us <= it.until_us &&
                                   !is_full(it, it.member, sign.when.from_us);
                          }) != nullptr;
  const std::int64_t latest_us = it.until_us + (hands_over ? 1200 * ms : 0);
  const Sign* ended = own<Ended>(it, [&](const Sign& sign, const Ended& body) {
    return body.why == Ended::Why::asked && sign.when.from_us <= latest_us;
  });
  // Or it was asked to hand over, and to end a moment later.
  return ended == nullptr
             ? std::nullopt
             : std::optional(made(
                   it, Kind::told_to_end, *ended, ended->when.from_us > it.until_us + 200 * ms));
}

// The last attempt to hand over; null when that failed.
const Sign* begun_transfer(const Question& it) {
  const Sign* last = nullptr;
  for (const Moment& moment : it.episode.moments) {
    const auto* transfer = std::get_if<Transfer>(&moment.sign.body);
    if (transfer != nullptr && moment.sign.member == it.member &&
        moment.sign.when.from_us <= it.until_us) {
      last = transfer->phase == Transfer::Phase::failed ? nullptr : &moment.sign;
    }
  }
  return last;
}

// The successor stood for election because the leader wanted it to.
std::optional<Cause> handed_over(const Question& it) {
  const Sign* begun = begun_transfer(it);
  const Sign* asked = first<RoleTaken>(it, [&](const Sign& sign, const RoleTaken& role) {
    return role.role == Role::candidate && role.why == RoleTaken::Why::asked &&
           sign.when.from_us <= it.until_us;
  });
  const bool goes_on = it.episode.after && it.episode.after->leader == it.member;
  const bool has_no_space = begun != nullptr && is_full(it, it.member, begun->when.from_us);
  if (goes_on && has_no_space) {
    return made(it, Kind::full_disk, *begun);  // whom it asked was not elected
  }
  if (!it.episode.after || goes_on || (begun == nullptr && asked == nullptr)) {
    return std::nullopt;
  }
  Cause cause = made(it, Kind::handed_over, begun == nullptr ? *asked : *begun, begun == nullptr);
  cause.by = it.episode.after->leader;
  if (has_no_space) {
    cause.kind = Kind::full_disk;
  }
  const bool as_wanted = begun != nullptr &&
                         std::get<Transfer>(begun->body).to == it.episode.after->leader &&
                         (begun->inferred || first<RoleTaken>(it, [&](const Sign& sign, auto&) {
                                               return sign.member == it.episode.after->leader;
                                             }) == nullptr);
  return asked != nullptr || as_wanted ? std::optional(cause) : std::nullopt;
}

std::optional<Cause> removed(const Question& it) {
  const Sign* change = first<MembersChanged>(
      it, [&](const Sign&, const MembersChanged& body) { return holds(body.removed, it.member); });
  if (change == nullptr) {
    change = own<RoleTaken>(
        it, [](const Sign&, const RoleTaken& role) { return role.why == RoleTaken::Why::removed; });
  }
  return change == nullptr ? std::nullopt : std::optional(made(it, Kind::removed, *change));
}

std::optional<Cause> failed(const Question& it) {
  const Sign* ended = own<Ended>(it, [](const Sign&, const Ended& body) {
    return body.why == Ended::Why::failed || body.why == Ended::Why::unknown;
  });
  if (ended == nullptr) {
    return std::nullopt;
  }
  Cause cause = made(it, Kind::failed, *ended);
  cause.text = std::get<Ended>(ended->body).error;
  return cause;
}

std::optional<Cause> no_majority(const Question& it) {
  if (it.episode.about != Episode::About::leader || !it.episode.no_majority ||
      it.episode.no_majority->from_us > it.until_us || was_elected_without(it)) {
    return std::nullopt;
  }
  Cause cause{.kind = Kind::no_majority, .since = *it.episode.no_majority, .proof = {}};
  return cause;
}

// ---- the process is gone ----

std::optional<Cause> restarted(const Question& it) {
  const Sign* ended = began_unseen(it.episode, it.member);
  return ended == nullptr ? std::nullopt : std::optional(made(it, Kind::stopped, *ended, true));
}

std::optional<Cause> surely_stopped(const Question& it) {
  if (const Sign* killed = fault(it, kills)) {
    return ordered(it, Kind::stopped, *killed);
  }
  const Sign* refused = first<Connection>(it, [&](const Sign& sign, const Connection& link) {
    return !link.up && link.peer == it.member && sign.when.from_us <= it.until_us &&
           (link.loss == Connection::Loss::refused || link.loss == Connection::Loss::broke_off);
  });
  if (refused == nullptr) {
    return std::nullopt;
  }
  Cause cause = made(it, Kind::stopped, *refused);
  cause.proof = broken_links(it);
  return cause;
}

// It began anew, and had not said that it would end. When that was before another one led, nothing
// else can have been the cause.
std::optional<Cause> likely_stopped(const Question& it) {
  const Sign* started = began_anew(it);
  const std::vector<std::string> links = broken_links(it);
  // It was there when another led already, and stopped later.
  const bool is_later = started != nullptr && spoke_between(it, it.until_us, started->when.from_us);
  if ((started == nullptr && links.empty()) || is_later || gave_up(it) != nullptr ||
      (links.empty() && ended_later(it))) {
    return std::nullopt;
  }
  Cause cause{.kind = Kind::stopped, .likely = true, .since = it.episode.from, .proof = links};
  if (started != nullptr) {
    cause.proof.push_back(started->proof);
    cause.likely = started->when.from_us > it.until_us;
  }
  const std::optional<std::int64_t> next = it.voices.next_us(it.member, it.from_us + 50 * ms);
  const bool was_alive = next && *next < it.until_us;
  return cause.likely && was_alive ? std::nullopt : std::optional(cause);
}

// ---- it runs, and cannot serve ----

std::optional<Cause> slow_disk(const Question& it) {
  if (const Sign* role = own<RoleTaken>(it, [](const Sign&, const RoleTaken& body) {
        return body.why == RoleTaken::Why::disk;
      })) {
    return made(
        it, is_full(it, it.member, role->when.from_us) ? Kind::full_disk : Kind::slow_disk, *role);
  }
  // Nodes of graftd send heartbeats while they write; those of etcd do not.
  constexpr std::int64_t long_us = 500 * ms;
  const Sign* slow = own<SlowDisk>(it, [&](const Sign& sign, const SlowDisk& disk) {
    return sign.inferred && disk.took_us >= long_us && sign.when.from_us <= it.until_us &&
           end_of(sign) >= it.from_us;
  });
  if (slow == nullptr) {
    return std::nullopt;
  }
  Cause cause = made(it, Kind::slow_disk, *slow);
  cause.took_us = std::get<SlowDisk>(slow->body).took_us;
  cause.since = slow->when.from_us < it.from_us ? slow->when : it.episode.from;
  return cause;
}

// It answered others and told nothing itself: a node speaks when its disk has what it speaks of.
std::optional<Cause> silent_disk(const Question& it) {
  const Sign* answer = answer_of(it);
  if (answer == nullptr || !it.voices.is_steady(it.member) || gave_up(it) != nullptr ||
      !broken_links(it).empty()) {
    return std::nullopt;
  }
  const std::int64_t at_us = answer->when.from_us;
  const std::optional<Silence> silence = it.voices.silence(it.member, at_us, at_us + 1);
  constexpr std::int64_t under_way_us = 100 * ms;  // it may have answered before it fell silent
  const bool tells_nothing = silence && silence->to_us - silence->from_us > Voices::usual_us &&
                             at_us > silence->from_us + under_way_us;
  return tells_nothing ? std::optional(made(it, Kind::slow_disk, *answer, true)) : std::nullopt;
}

std::optional<Cause> surely_kept(const Question& it) {
  if (const Sign* paused = fault(it, stops)) {
    return ordered(it, Kind::stood_still, *paused);
  }
  if (const Sign* cut = fault(it, cuts_off)) {
    return ordered(it, Kind::cut_off, *cut);
  }
  return std::nullopt;
}

// A leader is missed a moment after its last heartbeat. Of others only their own words tell: they
// speak once a second, and stood still at some time before the next one.
void measure(Cause& cause, const Silence& silence, bool led) {
  const std::int64_t from_us =
      led ? std::max(silence.from_us, cause.since.from_us) : silence.from_us;
  if (!led) {
    const std::int64_t next_us = std::max(from_us, std::min(from_us + second, cause.since.to_us));
    cause.since = {from_us, next_us};
    cause.open_us = next_us - from_us;
  }
  cause.took_us = silence.to_us - from_us;
}

// It wrote nothing, then went on.
std::optional<Cause> stood_still(const Question& it) {
  if (const Sign* still = own<StoodStill>(it, [&](const Sign& sign, const StoodStill&) {
        return sign.when.from_us <= it.until_us;
      })) {
    Cause cause = made(it, Kind::stood_still, *still, still->inferred);
    const auto& stood = std::get<StoodStill>(still->body);
    cause.took_us = stood.at_least ? 0 : stood.for_us;
    return cause;
  }
  const Sign* late = own<LateHeartbeat>(it, [&](const Sign& sign, const LateHeartbeat& beat) {
    return beat.late_us >= second && sign.when.from_us <= it.until_us;
  });
  if (late != nullptr) {
    Cause cause = made(it, Kind::stood_still, *late, true);
    cause.took_us = std::get<LateHeartbeat>(late->body).late_us;
    return cause;
  }
  if (!it.voices.is_steady(it.member)) {
    return std::nullopt;
  }
  // Who gave up has nothing to say until it asks for votes.
  const Sign* up = gave_up(it);
  const std::int64_t until_us = up == nullptr ? it.until_us : up->when.from_us;
  const std::optional<Silence> silence = it.voices.silence(
      it.member, it.from_us - 5 * ms, std::min(until_us, it.from_us + 10 * second));
  const std::optional<std::int64_t> last = it.voices.last_us(it.member);
  if (!silence || !last || *last < silence->to_us || silence->from_us > it.from_us + 200 * ms) {
    return std::nullopt;
  }
  // Others miss a leader only after several heartbeats.
  constexpr std::int64_t missed_us = 100 * ms;
  const bool led = it.episode.about == Episode::About::leader;
  if (led && silence->to_us - silence->from_us < missed_us) {
    return std::nullopt;
  }
  Cause cause{.kind = Kind::stood_still,
              .likely = true,
              .since = it.episode.from,
              .proof = {it.episode.id}};
  if (!ended_later(it)) {  // else it did not go on, and nobody knows how long it stood
    measure(cause, *silence, led);
  }
  return cause;
}

// Others did not hear it, and it neither lost them nor missed the leader: it did not run.
std::optional<Cause> wrote_nothing(const Question& it) {
  const Member* member = it.cluster.find(it.member);
  const Sign* unheard = first<Connection>(it, [&](const Sign& sign, const Connection& link) {
    return !link.up && link.had && link.peer == it.member &&
           link.loss == Connection::Loss::silence && sign.when.from_us <= it.until_us;
  });
  const bool wrote = spoke_between(it, it.from_us + 100 * ms, it.until_us);
  if (member == nullptr || !member->speaks || unheard == nullptr || wrote || !it.episode.to) {
    return std::nullopt;
  }
  Cause cause = made(it, Kind::stood_still, *unheard, true);
  cause.took_us = it.until_us - it.from_us;
  return cause;
}

// It went on speaking, and was not heard, or heard nobody.
std::optional<Cause> likely_cut_off(const Question& it) {
  if (const Sign* up = gave_up(it)) {
    const bool alone = others_were_there(it, up->when.from_us);
    return made(it, alone ? Kind::cut_off : Kind::unheard, *up, alone);
  }
  const std::optional<std::int64_t> spoke = it.voices.next_us(it.member, it.from_us);
  // Others did not hear it, and it went on: it asked for votes.
  const Sign* unheard = first<Connection>(it, [&](const Sign& sign, const Connection& link) {
    return !link.up && link.peer == it.member && link.loss == Connection::Loss::silence &&
           sign.when.from_us <= it.until_us;
  });
  const Sign* asked = own<RoleTaken>(it, [&](const Sign& sign, const RoleTaken& role) {
    return (role.role == Role::candidate || role.role == Role::pre_candidate) &&
           sign.when.from_us <= it.until_us;
  });
  if (unheard != nullptr && asked != nullptr) {
    return made(it, Kind::cut_off, *asked, true);
  }
  if (!it.voices.is_steady(it.member) || !spoke || *spoke >= it.until_us) {
    return std::nullopt;
  }
  // It may as well have stood still, when it tells so little that nobody would notice. What it said
  // soon after it was heard last proves nothing.
  if (!it.voices.would_notice(it.member, *spoke, it.until_us) &&
      !spoke_between(it, std::midpoint(it.from_us, it.until_us), it.until_us)) {
    return std::nullopt;
  }
  // Nodes of graftd ask for votes only when a majority has missed the leader.
  const Sign* missed = first<RoleTaken>(it, [&](const Sign& sign, const RoleTaken& role) {
    return role.why != RoleTaken::Why::asked && sign.when.from_us <= it.until_us &&
           (role.role == Role::candidate || role.role == Role::pre_candidate);
  });
  return missed == nullptr ? std::nullopt : std::optional(made(it, Kind::cut_off, *missed, true));
}

// A leader gives way to whoever comes with a later term, also when nothing else is wrong.
std::optional<Cause> deposed(const Question& it) {
  const Sign* gave_way = own<RoleTaken>(it, [&](const Sign& sign, const RoleTaken& role) {
    return role.why == RoleTaken::Why::higher_term && role.role == Role::follower &&
           sign.when.from_us <= it.until_us;
  });
  if (gave_way == nullptr || !it.episode.before) {
    return std::nullopt;
  }
  const std::string told = std::get<RoleTaken>(gave_way->body).by;
  const Sign* asked = first<RoleTaken>(it, [&](const Sign& sign, const RoleTaken& role) {
    return role.role == Role::candidate && sign.member != it.member &&
           sign.term > it.episode.before->term;
  });
  Cause cause = made(it, Kind::deposed, *gave_way);
  cause.by = asked != nullptr ? asked->member : told;
  return cause.by.empty() ? std::nullopt : std::optional(cause);
}

}  // namespace

Cause cause_of(const Episode& episode,
               const std::string& member,
               const Cluster& cluster,
               const Voices& voices) {
  const bool led =
      episode.about == Episode::About::leader && episode.before && episode.before->leader == member;
  std::int64_t until_us = std::numeric_limits<std::int64_t>::max() / 4;
  if (led && episode.after && episode.after->term != episode.before->term) {
    until_us = episode.after->since.to_us;
  } else if (episode.to) {
    until_us = episode.to->to_us;
  }
  const Question it{episode, member, cluster, voices, episode.from.from_us, until_us};
  constexpr std::array causes = {told_to_end,
                                 handed_over,
                                 removed,
                                 failed,
                                 no_majority,
                                 restarted,
                                 surely_stopped,
                                 slow_disk,
                                 surely_kept,
                                 silent_disk,
                                 likely_stopped,
                                 stood_still,
                                 likely_cut_off,
                                 wrote_nothing,
                                 deposed};
  for (const auto& find : causes) {
    if (std::optional<Cause> cause = find(it)) {
      return *cause;
    }
  }
  return {.since = episode.from, .proof = {episode.id}};
}

}  // namespace graftd::viz::story
