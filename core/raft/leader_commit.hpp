#pragma once

#include "core/types.hpp"

#include <optional>

namespace graftd::raft {

// What a follower heard its leader to have committed lately: one that works has it by now. For
// people and balancers only; the protocol never asks.
class LeaderCommitTracker {
 public:
  // With each request of the leader. `period`: what is older than that was heard "lately".
  void observe(Instant now, Index commit, Duration period);

  // Nothing: no leader was heard yet.
  std::optional<Index> recent_commit() const {
    return samples_ ? std::optional(samples_->previous) : std::nullopt;
  }

 private:
  struct Samples {
    Index previous;
    Index latest;
    Instant latest_at;  // of `last`
  };

  std::optional<Samples> samples_;
};

}  // namespace graftd::raft
