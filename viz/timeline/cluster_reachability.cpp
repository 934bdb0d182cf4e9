// What the logs of some members say of those whose logs are missing, or that say nothing.
#include "viz/timeline/cluster.hpp"

#include <algorithm>

namespace graftd::viz::story {

namespace {

// A leader that stood still does not know at once that another one leads.
constexpr std::int64_t learns_in_us = 500'000;
constexpr std::int64_t node_learns_in_us = 100'000;  // it looks for a majority at once

}  // namespace

bool Cluster::can_tell(const Member& member) const {
  return member.speaks && member.belongs && !member.down && member.still_us == 0;
}

// All others that can tell have lost the connection with it, and not with most of those that ran.
bool Cluster::is_unheard(const Member& member) const {
  if (!inferred_ || member.unreached_by.empty()) {
    return false;
  }
  bool any = false;
  for (const Member& other : members_) {
    if (other.name == member.name || !can_tell(other)) {
      continue;
    }
    const auto lost = member.unreached_by.find(other.name);
    if (lost == member.unreached_by.end() || !lost->second.had ||
        lost->second.how != Connection::Loss::silence) {
      return false;
    }
    const auto misses = static_cast<std::size_t>(
        std::count_if(members_.begin(), members_.end(), [&](const Member& it) {
          return it.belongs && it.still_us == 0 && it.unreached_by.contains(other.name);
        }));
    // One that has lost its leader as well may be cut off itself.
    any = any || (misses <= std::max<std::size_t>(1, (voters() - 1) / 2) &&
                  (is_witnessed() || !other.follows.empty()));
  }
  return any;
}

// Of a leader without a log only the others know that it leads.
bool Cluster::is_missed(const Member& leader) const {
  if (!inferred_ || leader.speaks) {
    return false;
  }
  bool any = false;
  for (const Member& member : members_) {
    if (can_tell(member) && member.follows == leader.name) {
      return false;
    }
    // Who is in a later term does not hear it any more, unless it has only begun.
    any = any || (can_tell(member) &&
                  (member.lost_leader || (member.has_followed && member.term > leader.term)));
  }
  return any;
}

// A member without a log is only known to be away while somebody can tell it.
bool Cluster::is_vouched(const Member& member) const {
  return !inferred_ || member.speaks ||
         std::any_of(members_.begin(), members_.end(), [&](const Member& other) {
           return can_tell(other) && member.unreached_by.contains(other.name);
         });
}

bool Cluster::is_witnessed() const {
  const auto tell = static_cast<std::size_t>(std::count_if(
      members_.begin(), members_.end(), [](auto& it) { return it.belongs && it.speaks; }));
  return !inferred_ || tell > voters() / 2;
}

std::int64_t Cluster::goes_on_us(const Member& member) const {
  const bool leads = reign_ && reign_->leader == member.name;
  return member.still_us + (!leads ? 0 : inferred_ ? learns_in_us : node_learns_in_us);
}

std::optional<std::int64_t> Cluster::due_us() const {
  std::optional<std::int64_t> due;
  for (const Member& member : members_) {
    if (member.still_us != 0) {
      due = std::min(due.value_or(goes_on_us(member)), goes_on_us(member));
    }
  }
  return due;
}

}  // namespace graftd::viz::story
