// What can be said of an incident when some logs are missing, or begin too late.
#include "viz/timeline/evidence.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::story {

namespace {

using Kind = Cause::Kind;

// Whoever says that it follows the old leader no more.
std::vector<std::string> losers(const Case& it) {
  std::vector<std::string> names;
  for (const Moment& moment : it.episode.moments) {
    const Sign& sign = moment.sign;
    const auto* follows = std::get_if<Follows>(&sign.body);
    const auto* role = std::get_if<RoleTaken>(&sign.body);
    const bool lost = (follows != nullptr && follows->leader.empty()) ||
                      (role != nullptr && role->role != Role::leader);
    if (lost && sign.member != it.whom &&
        std::find(names.begin(), names.end(), sign.member) == names.end()) {
      names.push_back(sign.member);
    }
  }
  return names;
}

}  // namespace

bool began_unseen(const Case& it) { return began_unseen(it.episode) != nullptr; }

// The only one that can tell was away itself in between.
bool ended_unseen(const Case& it) {
  const Cluster& cluster = it.how.cluster;
  const Member* whom = cluster.find(it.whom);
  if (cluster.is_witnessed() || whom == nullptr || whom->speaks || it.led()) {
    return false;
  }
  return std::any_of(cluster.members().begin(), cluster.members().end(), [&](const Member& member) {
    return member.speaks && member.up_us > it.episode.from.to_us && it.episode.to &&
           member.up_us <= it.episode.to->to_us;
  });
}

bool has_log(const Case& it) {
  const Member* member = it.how.cluster.find(it.whom);
  return member != nullptr && member->speaks;
}

bool lost_late(const Case& it) {
  return it.episode.late && it.changed() && !it.handed_over() && it.cause.since == it.episode.from;
}

bool knows_cost(const Case& it) {
  const Cluster& cluster = it.how.cluster;
  if (lost_late(it)) {
    return false;
  }
  if (!cluster.is_inferred() || (cluster.is_witnessed() && !it.episode.unseen)) {
    return true;
  }
  if (it.episode.unseen) {
    return false;
  }
  const std::optional<Reigned>& before = it.episode.before;
  const std::optional<Reigned>& after = it.episode.after;
  if (!it.led()) {
    // A leader that has lost its majority does not lead on in the same term.
    return before && after && before->term == after->term;
  }
  return !it.cause.likely && it.cause.kind != Kind::unknown && it.cause.kind != Kind::slow_disk &&
         it.cause.kind != Kind::deposed;
}

// Of a leader whose own log is missing it is only known who has lost it.
Text lost_by_others(const Case& it) {
  const Member* leader = it.how.cluster.find(it.whom);
  const std::vector<std::string> names = losers(it);
  if (!it.how.cluster.is_inferred() || it.cause.kind != Kind::unknown || names.empty() ||
      leader == nullptr || leader->speaks) {
    return {};
  }
  const bool many = names.size() > 1;
  Text text = phrase(
      many ? "{} lost their leader {}." : "{} lost its leader {}.",
      {many ? plain(list_text(names)) : member_part(it, names.front()), member_part(it, it.whom)});
  const std::optional<When> again = led_again(it);
  if (again && !it.changed()) {
    add_sentence(text,
                 phrase(many ? "They regained contact after {}." : "It regained contact after {}.",
                        {plain(duration_text(between(it.cause.since, *again)))}));
  }
  return text;
}

}  // namespace graftd::viz::story
