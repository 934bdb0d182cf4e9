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
  explicit LeaseCountdown(const Options& options) : options_(options) {}

  // Starts the countdown. The caller leads and has applied all entries of earlier terms.
  void start(const kv::Leases& leases, Instant now);
  // Drops all timers.
  void stop();

  bool is_started() const { return is_started_; }

  bool empty() const { return timers_.empty(); }

  // Moves the lease clock. Must be called before the other functions whenever time has passed.
  void advance(Instant now, bool has_quorum);

  // When the next lease expires or an early checkpoint is due, if the clock is running and that is
  // in the future.
  std::optional<Instant> next_deadline() const;

  // Starts the timer of a lease with its full TTL.
  void grant(LeaseId id, Duration ttl);
  // Drops the timer of a lease, if it has one.
  void remove(LeaseId id);
  // Returns nullopt if the lease is unknown or has expired.
  std::optional<Duration> time_left(LeaseId id) const;

  // Restarts the countdown of a lease for which time_left() has a value. If this returns a
  // checkpoint, the keep-alive may be acknowledged only after that checkpoint was committed.
  std::optional<kv::LeaseCheckpoint> renew(LeaseId id, const kv::Lease& lease, Index applied);

  // Stops the countdown until the entry `renewal` is applied. The holder is waiting for that entry,
  // so a slow commit must not use up its TTL.
  void suspend(LeaseId id, Index renewal);
  // Restarts the countdown of each suspended lease whose renewal is applied.
  void resume(const kv::Leases& leases, Index applied);

  // Removes and returns up to `limit` expired leases. The caller must propose their end.
  std::vector<LeaseId> drain_expired(std::size_t limit);
  // Returns a checkpoint if one is due. The caller must propose it as the entry `index`.
  std::optional<kv::LeaseCheckpoint> poll_checkpoint(Index applied, Index index);

 private:
  // All times are on the lease clock.
  struct Timer {
    Duration expiry{};
    std::optional<Duration> checkpoint_due{};  // nullopt once the lease has a checkpoint
    Index checkpoint_index{};                  // of the last one that this leader proposed for it
    Index renewal{};  // the entry for which the countdown is suspended, or 0
  };

  using Queue = std::set<std::pair<Duration, LeaseId>>;

  void set_timer(LeaseId id, const Timer& timer);
  void restart(LeaseId id, Duration ttl);
  Duration check_interval() const;

  const Options& options_;
  bool is_started_ = false;
  bool is_running_ = false;
  Instant advanced_at_;
  Duration clock_{};
  Duration started_at_{};
  Duration logged_clock_{};
  Duration next_check_{};  // for a checkpoint
  std::map<LeaseId, Timer> timers_;
  Queue by_expiry_;
  Queue by_checkpoint_due_;
  std::deque<std::pair<Index, LeaseId>> renewals_;  // in log order
};

}  // namespace graftd::replica
