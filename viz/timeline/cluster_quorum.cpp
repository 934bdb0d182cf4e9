// Who is there, who leads, and whether they are enough: what the signs of a cluster add up to.
#include "viz/timeline/cluster.hpp"

#include <algorithm>
#include <cstddef>

namespace graftd::viz::story {

namespace {

bool stands_still(const Member& member) {
  return !member.paused_by.empty() || member.still_us != 0;
}

}  // namespace

// It leads a term that is over, and has not heard of it.
bool Cluster::is_deposed(const Member& member) const {
  return member.role == MemberState::Is::leads && reign_ && member.term < reign_->term;
}

bool Cluster::is_away(const Member& member) const {
  const bool needs_others = !member.votes || voters() > 1;
  return member.belongs && member.seen &&
         (member.down || member.silent || member.isolated || is_deposed(member) ||
          (!member.cut_by.empty() && needs_others) || !member.paused_by.empty() ||
          member.still_us != 0 || is_unheard(member));
}

bool Cluster::is_heard(const Member& member) {
  return member.belongs && member.speaks && !member.down && !member.silent;
}

std::size_t Cluster::heard() const {
  return static_cast<std::size_t>(std::count_if(members_.begin(), members_.end(), is_heard));
}

bool Cluster::is_led() const {
  const Member* leader = reign_ ? find(reign_->leader) : nullptr;
  return leader != nullptr && leader->belongs && !is_away(*leader) && !is_missed(*leader) &&
         (!leader->speaks ||
          (leader->role == MemberState::Is::leads && leader->term == reign_->term));
}

std::size_t Cluster::voters() const {
  return static_cast<std::size_t>(std::count_if(
      members_.begin(), members_.end(), [](auto& it) { return it.belongs && it.votes; }));
}

std::vector<std::string> Cluster::voter_names() const {
  std::vector<std::string> names;
  for (const Member& member : members_) {
    if (member.belongs && member.votes) {
      names.push_back(member.name);
    }
  }
  return names;
}

Missed Cluster::voters_missing() const {
  Missed missed;
  for (const Member& member : members_) {
    if (member.votes && is_away(member) && is_vouched(member)) {
      missed.names.push_back(member.name);
      missed.all_down = missed.all_down && member.down;
      missed.all_cut_off = missed.all_cut_off && !member.cut_by.empty();
      missed.all_still = missed.all_still && !member.down && stands_still(member);
    }
  }
  return missed;
}

// Logs that begin in the middle may not say how many there are: then one who is there may be
// enough.
bool Cluster::has_majority() const {
  const std::size_t there = voters() - voters_missing().names.size();
  const bool may_be_more = inferred_ && told_voters_.empty() && !has_beginning_;
  return there > (may_be_more ? 0 : voters() / 2);
}

MemberState Cluster::state_of(const Member& member) const {
  MemberState state{.is = member.role,
                    .term = member.term,
                    .cut_off = member.isolated || is_deposed(member) || !member.cut_by.empty() ||
                               is_unheard(member),
                    .stands_still = stands_still(member)};
  if (!member.belongs) {
    return {.is = MemberState::Is::absent};
  }
  if (member.down || member.silent) {
    return {.is = MemberState::Is::down, .term = member.term};
  }
  if (!member.seen) {
    state.is = MemberState::Is::absent;
  }
  return state;
}

States Cluster::states() const {
  States states;
  for (const Member& member : members_) {
    states.push_back(state_of(member));
  }
  return states;
}

}  // namespace graftd::viz::story
