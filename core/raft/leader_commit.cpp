#include "core/raft/leader_commit.hpp"

namespace graftd::raft {

namespace {

// Sampling restarts after this many periods without a sample. Otherwise a follower that was
// disconnected would seem caught up with a long outdated commit index.
constexpr std::int64_t silent_periods_max = 4;

}  // namespace

void LeaderCommitTracker::observe(Instant now, Index commit, Duration period) {
  if (!samples_ || now - samples_->latest_at >= silent_periods_max * period) {
    samples_ = {.previous = commit, .latest = commit, .latest_at = now};
  } else if (now - samples_->latest_at >= period) {
    samples_ = {.previous = samples_->latest, .latest = commit, .latest_at = now};
  }
}

}  // namespace graftd::raft
