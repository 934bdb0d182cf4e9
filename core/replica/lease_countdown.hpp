#pragma once

#include "core/kv/command.hpp"
#include "core/kv/leases.hpp"
#include "core/replica/options.hpp"
#include "core/types.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace graftd::replica {

// The leader's countdown for every lease.
//
// Leases are timed on the lease clock, which runs only while a leader is running and in contact
// with a quorum. Elections, outages and pauses of the leader therefore cost a lease no time.
//
// A keep-alive normally changes only the leader's memory, so the next leader has to assume that
// every lease was just renewed. If that were all, a silent lease would never expire while leaders
// keep changing. The leader therefore writes checkpoints to the log: the lease clock, and the
// deadline of each lease that it inherited or that has been silent for half its TTL. The next
// leader continues from there. In return, the first keep-alive after a lease's checkpoint must
// clear that checkpoint in the log before it is acknowledged. A holder that renews on time causes
// no log writes, apart from one after each election.
class LeaseCountdown {
 public:
  // Creates a countdown that is inactive until start(). Keeps a reference to `options`, which must
  // outlive this object.
  explicit LeaseCountdown(const Options& options) : options_(options) {}

  // Starts a timer for each of `leases`, from the deadline that an earlier leader saved in the log
  // or else with the full TTL. Requires: this member is the leader and has applied all entries of
  // earlier terms.
  void start(const kv::Leases& leases, Instant now);
  // Drops all timers. The countdown stays inactive until the next start().
  void stop();

  // Returns true from start(), when this member begins to time leases as the leader, until stop().
  bool is_started() const { return is_started_; }

  // Returns true if no lease has a timer.
  bool empty() const { return timers_.empty(); }

  // Advances the clock on which leases expire by the time since the previous call, but by at most
  // two heartbeat intervals. The clock stands still if `has_quorum` is false. Whenever time has
  // passed, call this before the other functions.
  void advance(Instant now, bool has_quorum);

  // Returns when the caller should next run drain_expired() and poll_checkpoint(). That is the
  // earliest lease expiry or, early in a term, an earlier checkpoint check. Returns nullopt if no
  // timer is running, the leader has no quorum, or a lease is already overdue.
  std::optional<Instant> next_deadline() const;

  // Starts the timer of a lease with its full TTL.
  void grant(LeaseId id, Duration ttl);
  // Drops the timer of a lease, if it has one.
  void remove(LeaseId id);
  // Returns the remaining time of a lease, or nullopt if the lease is unknown or drain_expired()
  // has removed its timer.
  std::optional<Duration> time_left(LeaseId id) const;

  // Handles a keep-alive by restarting the lease's timer with its full TTL. `applied` is the
  // leader's applied index. Returns nullopt if the keep-alive may be acknowledged at once. If the
  // log holds a deadline for the lease, returns a checkpoint entry that clears it and must be
  // committed first. Requires: time_left(id) has a value.
  std::optional<kv::LeaseCheckpoint> renew(LeaseId id, const kv::Lease& lease, Index applied);

  // Stops the timer of a lease while its keep-alive waits for the log entry at index `renewal`, so
  // that a slow commit does not use up the TTL. resume() restarts the timer once that entry is
  // applied. Requires: the lease has a timer.
  void suspend(LeaseId id, Index renewal);
  // Restarts, with its full TTL, the timer of each lease that suspend() stopped for an entry at or
  // before the applied index `applied`.
  void resume(const kv::Leases& leases, Index applied);

  // Removes and returns up to `limit` expired leases. The caller must propose their revocation.
  std::vector<LeaseId> drain_expired(std::size_t limit);
  // Returns a checkpoint if one is due, otherwise nullopt. A checkpoint is a log entry that saves
  // lease deadlines and the elapsed lease time for the next leader. `applied` is the leader's
  // applied index. The caller must propose the checkpoint as the entry at `index`.
  std::optional<kv::LeaseCheckpoint> poll_checkpoint(Index applied, Index index);

 private:
  // All times are on the lease clock.
  struct Timer {
    Duration expiry{};
    std::optional<Duration> checkpoint_due{};  // nullopt once the lease has a checkpoint.
    // The index of the last checkpoint that this leader proposed for the lease, or 0.
    Index checkpoint_index{};
    Index renewal{};  // The entry for which the timer is suspended, or 0.
  };

  using Queue = std::set<std::pair<Duration, LeaseId>>;

  void set_timer(LeaseId id, const Timer& timer);
  // Restarts the timer with `ttl`, keeping its checkpoint_index.
  void restart(LeaseId id, Duration ttl);
  // Returns the time between two checks for whether a checkpoint is due.
  Duration check_interval() const;

  const Options& options_;
  bool is_started_ = false;
  bool is_running_ = false;  // The leader had a quorum at the last advance().
  Instant advanced_at_;
  Duration clock_{};         // The lease clock.
  Duration started_at_{};    // The lease clock at start().
  Duration logged_clock_{};  // The lease clock in the last periodic checkpoint.
  Duration next_check_{};    // When poll_checkpoint() next considers a checkpoint.
  std::map<LeaseId, Timer> timers_;
  Queue by_expiry_;
  Queue by_checkpoint_due_;
  std::deque<std::pair<Index, LeaseId>> renewals_;  // The suspended leases, in log order.
};

}  // namespace graftd::replica
