#pragma once

#include "core/raft/state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"

#include <cstdint>
#include <optional>

namespace graftd::replica {

// The part of the Raft state that determines where a request goes.
struct LeaderView {
  bool is_leader = false;
  bool is_transferring = false;  // This member is transferring its leadership.
  Term term;
  std::optional<NodeId> leader;  // Another member that leads and is believed to be alive.
  bool operator==(const LeaderView&) const = default;

  // Returns true if this member is the leader or knows one that is believed to be alive.
  bool has_leader() const { return is_leader || leader.has_value(); }
};

// Detects leader changes and the loss of the leader, and keeps the statistics on both.
class LeaderTracker {
 public:
  // Starts without a known leader. The leader counts as lost if none appears within three election
  // timeouts of `now`. `raft` must outlive this object.
  LeaderTracker(const Options& options, const raft::State& raft, Instant now);

  // Returns this member's role, term and leader according to Raft's present state, which may be
  // newer than view().
  LeaderView current_view() const;

  // Returns this member's role, term and leader as of the last update_view().
  const LeaderView& view() const { return view_; }

  // Copies this member's role, term and leader from Raft into view(). Returns the previous view if
  // it differs from the new one, otherwise nullopt.
  std::optional<LeaderView> update_view(Instant now);

  // Refreshes contact() from Raft's state. Returns true if this member has just reached three
  // election timeouts without a leader (LeaderContact::lost).
  bool update_contact(Instant now);

  // Copies the time of the leader's last message from Raft into last_contact(). Keeps the previous
  // time if Raft has cleared its own, as it does when the term changes or the connection breaks.
  void update_last_contact();

  // Returns whether this member is in contact with a leader, as of the last update_contact().
  LeaderContact contact() const { return contact_; }

  // Returns true if this member had been without a leader for three election timeouts at the last
  // update_contact().
  bool is_lost() const { return contact_ == LeaderContact::lost; }

  // While this member has no live leader, returns when that will have lasted three election
  // timeouts (LeaderContact::lost). Returns nullopt if it has a leader or the leader already counts
  // as lost.
  std::optional<Instant> next_deadline() const;

  // Returns when this member last received a message from any leader, or nullopt if it never has.
  std::optional<Instant> last_contact() const { return last_contact_; }

  // Returns the number of terms in which this member has known a leader since it started.
  std::uint64_t leader_changes() const { return leader_changes_; }

  // Returns when this member learned of the most recent leader, or Instant{} if it has never known
  // one.
  Instant leader_since() const { return leader_since_; }

 private:
  const raft::State& raft_;
  const Duration lost_after_;
  LeaderView view_;
  LeaderContact contact_ = LeaderContact::absent;
  Instant lost_at_;
  std::optional<Instant> last_contact_;
  Term leader_term_;  // The last term in which a leader was known.
  Instant leader_since_;
  std::uint64_t leader_changes_ = 0;
};

}  // namespace graftd::replica
