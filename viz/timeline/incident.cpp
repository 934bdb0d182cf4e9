#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

namespace {

using Kind = Cause::Kind;

// A leader that was missed for a moment, or a member that was silent only because its events came
// late.
bool is_nothing(const Case& it) {
  const Episode& episode = it.episode;
  if (!it.led() && episode.members.empty()) {
    return true;
  }
  if (!episode.to || it.changed()) {
    return false;
  }
  constexpr std::int64_t short_us = 100'000;
  const bool is_short = episode.to->from_us - episode.from.from_us < short_us;
  const bool is_late = it.cause.kind == Kind::unknown && it.how.voices.is_steady(it.whom) &&
                       !it.how.voices.silence(it.whom, episode.from.from_us, episode.to->from_us);
  // A single one may have lost them one after the other, being cut off itself.
  constexpr std::int64_t idle_us = 2'000'000;
  const bool is_doubtful = !it.led() && it.cause.kind == Kind::unknown &&
                           !it.how.cluster.is_witnessed() &&
                           episode.to->from_us - episode.from.from_us < idle_us;
  return (is_short && !began_unseen(it)) || is_late || is_doubtful;
}

Level level_of(const Case& it) {
  const Episode& episode = it.episode;
  if (it.lasts && ((it.led() && !episode.after) || (episode.no_majority && !episode.majority))) {
    return Level::bad;
  }
  return it.cause.kind == Kind::handed_over || it.cause.kind == Kind::told_to_end ||
                 it.cause.kind == Kind::removed
             ? Level::ok
             : Level::warn;
}

// While it stood still, was down or cut off, whatever it believed.
void correct(const Case& it, MemberState& state, std::int64_t at_us) {
  const Moment* back = return_of(it, it.whom);
  if (at_us < it.cause.since.from_us || (back != nullptr && at_us >= back->sign.when.from_us)) {
    return;
  }
  if (it.cause.kind == Kind::stopped || it.cause.kind == Kind::failed) {
    state = {.is = MemberState::Is::down, .term = state.term};
  } else if (it.cause.kind == Kind::stood_still) {
    state.stands_still = true;
    state.cut_off = false;
  } else if (it.cause.kind == Kind::cut_off) {
    state.cut_off = true;
  }
}

States padded(States states, const Cluster& cluster) {
  states.resize(cluster.members().size(), {.is = MemberState::Is::absent});
  return states;
}

}  // namespace

bool is_gone(const MemberState& state) {
  return state.is == MemberState::Is::down || state.cut_off || state.stands_still;
}

bool is_complete(const Case& it) {
  const std::vector<Member>& members = it.how.cluster.members();
  return std::all_of(members.begin(), members.end(), [](const Member& member) {
    return member.speaks || !member.belongs || !member.votes;
  });
}

bool is_told_late(const Case& it) {
  const Episode& episode = it.episode;
  return it.changed() && episode.after->leader != it.whom && it.cause.kind != Kind::told_to_end &&
         std::any_of(episode.moments.begin(), episode.moments.end(), [&](const Moment& moment) {
           return moment.sign.inferred && moment.sign.member == it.whom &&
                  moment.sign.proof == episode.after->proof;
         });
}

std::size_t place_of(const Cluster& cluster, const std::string& name) {
  const std::vector<Member>& members = cluster.members();
  return static_cast<std::size_t>(
      std::find_if(members.begin(), members.end(), [&](auto& it) { return it.name == name; }) -
      members.begin());
}

States states_at(const Case& it, std::int64_t at_us) {
  const States* latest = &it.episode.states;
  for (const Moment& moment : it.episode.moments) {
    if (moment.sign.when.from_us <= at_us) {
      latest = &moment.states;
    }
  }
  States states = padded(*latest, it.how.cluster);
  if (const std::size_t place = place_of(it.how.cluster, it.whom); place < states.size()) {
    correct(it, states[place], at_us);
  }
  return states;
}

const Moment* return_of(const Case& it, const std::string& name) {
  const Episode& episode = it.episode;
  const std::size_t place = place_of(it.how.cluster, name);
  const std::uint64_t term = episode.after ? episode.after->term : 0;
  // Who is told to end follows its successor before it goes.
  bool gone = it.led() && name == it.whom && it.cause.kind != Kind::told_to_end;
  for (const Moment& moment : episode.moments) {
    if (place >= moment.states.size() || moment.sign.when.from_us < it.cause.since.from_us) {
      continue;
    }
    const MemberState& state = moment.states[place];
    gone = gone || is_gone(state);
    const auto* follows = std::get_if<Follows>(&moment.sign.body);
    const auto* role = std::get_if<RoleTaken>(&moment.sign.body);
    const bool leads =
        it.how.cluster.is_inferred() && role != nullptr && role->role == Role::leader;
    const bool speaks =
        moment.sign.member == name && (leads || (follows != nullptr && !follows->leader.empty()));
    const bool is_reached = !it.how.cluster.members()[place].speaks;
    if (gone && !is_gone(state) && state.term >= term && (speaks || is_reached)) {
      return &moment;
    }
  }
  return nullptr;
}

Part member_part(const Case& it, const std::string& name) {
  constexpr std::size_t proofs_max = 8;
  std::vector<std::string> proof;
  for (const Moment& moment : it.episode.moments) {
    const auto* link = std::get_if<Connection>(&moment.sign.body);
    if (proof.size() < proofs_max && moment.sign.when.from_us >= it.episode.from.from_us &&
        (moment.sign.member == name || (link != nullptr && link->peer == name))) {
      proof.push_back(moment.sign.proof);
    }
  }
  return proved(name, proof);
}

Incident begun(const Episode& episode, std::string kind, Level level) {
  return {.id = episode.id,
          .from = episode.from,
          .to = episode.to,
          .kind = std::move(kind),
          .level = level,
          .head = {},
          .cost = {},
          .cause = {},
          .members = episode.members,
          .leader = {},
          .no_writes_us = {},
          .before = episode.states,
          .rows = {}};
}

std::optional<Incident> tell(const Episode& episode, const Telling& how) {
  switch (episode.about) {
    case Episode::About::beginning:
      return tell_beginning(episode, how);
    case Episode::About::members:
      return tell_members(episode, how);
    case Episode::About::note:
      return tell_note(episode, how);
    case Episode::About::leader:
    case Episode::About::others:
      break;
  }
  Case it{
      .episode = episode, .how = how, .cause = {}, .whom = {}, .lasts = how.live && !episode.to};
  it.whom = it.led() || episode.members.empty() ? episode.before->leader : episode.members.front();
  it.cause = cause_of(episode, it.whom, how.cluster, how.voices);
  if (is_nothing(it)) {
    return std::nullopt;
  }
  Incident incident = begun(episode, kind_of(it), level_of(it));
  incident.from = it.cause.since;
  incident.head = head_of(it);
  incident.cost = cost_of(it);
  incident.cause = cause_text(it);
  incident.likely = it.cause.likely;
  const bool goes_on = !it.led() && !episode.after && how.cluster.is_led();
  if (const std::optional<Reigned>& leader = goes_on ? how.cluster.reign() : episode.after) {
    incident.leader = leader->leader;
    incident.term = leader->term;
  }
  incident.cost_known = knows_cost(it);
  if (ended_unseen(it)) {
    incident.to.reset();
  }
  if (const std::optional<Span> span = no_writes(it); span && incident.cost_known) {
    incident.no_writes_us = (span->least_us + span->most_us) / 2;
  }
  incident.before = padded(episode.states, how.cluster);
  incident.rows = rows_of(it);
  return incident;
}

}  // namespace graftd::viz::story
