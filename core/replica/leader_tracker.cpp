#include "core/replica/leader_tracker.hpp"

#include <utility>

namespace graftd::replica {

LeaderTracker::LeaderTracker(const Options& options, const raft::State& raft, Instant now)
    : raft_(raft), lost_after_(3 * options.election_timeout), lost_at_(now + lost_after_) {}

LeaderView LeaderTracker::current_view() const {
  LeaderView view{.is_leader = raft_.is_leader(),
                  .is_transferring = raft_.is_transferring(),
                  .term = raft_.term(),
                  .leader = std::nullopt};
  if (!view.is_leader && raft_.last_leader_contact) {
    view.leader = raft_.leader;
  }
  return view;
}

std::optional<LeaderView> LeaderTracker::update_view(Instant now) {
  LeaderView current = current_view();
  if (current == view_) {
    return std::nullopt;
  }
  if (current.has_leader() && leader_term_ != current.term) {
    leader_term_ = current.term;
    ++leader_changes_;  // A term has at most one leader.
    leader_since_ = now;
  }
  return std::exchange(view_, std::move(current));
}

bool LeaderTracker::update_contact(Instant now) {
  if (raft_.live_leader(now)) {
    contact_ = LeaderContact::present;
  } else if (contact_ == LeaderContact::present) {
    contact_ = LeaderContact::absent;
    lost_at_ = now + lost_after_;
  } else if (contact_ == LeaderContact::absent && now >= lost_at_) {
    contact_ = LeaderContact::lost;
    return true;
  }
  return false;
}

void LeaderTracker::update_last_contact() {
  if (raft_.last_leader_contact) {
    last_contact_ = raft_.last_leader_contact;
  }
}

std::optional<Instant> LeaderTracker::next_deadline() const {
  return contact_ == LeaderContact::absent ? std::optional(lost_at_) : std::nullopt;
}

}  // namespace graftd::replica
