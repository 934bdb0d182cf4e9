// What nobody saw happen, but only what came of it.
#include "viz/timeline/detector.hpp"

#include <algorithm>

namespace graftd::viz::story {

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

}  // namespace graftd::viz::story
