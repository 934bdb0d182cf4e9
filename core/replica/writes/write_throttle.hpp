#pragma once

#include "core/kv/request.hpp"
#include "core/kv/state_machine.hpp"
#include "core/raft/state.hpp"
#include "core/replica/base/options.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

// Backpressure: keeps the log small by delaying client writes instead of rejecting them.
//
// A log entry stays in memory until a snapshot includes it. Each member therefore measures how fast
// it saves snapshots, and derives from that and from its backlog the write rate that it can sustain
// (SnapshotPacer). Followers report the rate in their replies to AppendEntries. The leader proposes
// client writes no faster than it and a quorum can sustain (WriteThrottle).
//
// The rate follows the measured speed because a backlog shrinks only when a whole save completes. A
// fixed limit would alternate between full speed and stalls as long as one save.

namespace graftd::replica {

// Computes the write rate that this member's snapshots can keep up with.
class SnapshotPacer {
 public:
  // `options` must outlive this object.
  explicit SnapshotPacer(const Options& options)
      : options_(options), save_rate_(backlog_bytes_max(options)) {}

  // Returns the backlog at which writes stop: Options::unsaved_bytes_max, but enough for a save to
  // be due well before writes are slowed.
  static std::uint64_t backlog_bytes_max(const Options& options);

  // Records the start of a save that covers `bytes` of log entries.
  void on_save_started(Instant now, std::uint64_t bytes);
  void on_save_finished(Instant now);

  // Returns the size of the log entries that the save in progress covers, or 0.
  std::uint64_t saving_bytes() const { return saving_bytes_; }

  // Returns the sustainable rate in bytes per second, given the `unsaved_bytes` that were applied
  // after the latest save started. It is raft::unlimited_rate below a quarter of
  // backlog_bytes_max(). From there it falls from twice the speed of saving to a quarter of that
  // speed, which it reaches at about half of the limit. At the limit it is 0.
  std::uint64_t write_rate(Instant now, std::uint64_t unsaved_bytes) const;

 private:
  // Returns the speed of the save in progress if it completed at `now`.
  std::optional<std::uint64_t> measure(Instant now) const;

  const Options& options_;
  std::uint64_t save_rate_;  // In bytes of log entries per second. A guess before the first save.
  std::uint64_t saving_bytes_ = 0;
  Instant save_started_at_{};
};

// Decides when the leader may propose the next client write. It is a token bucket that can go into
// debt, so a write of any size passes, and the next one waits for correspondingly long.
class WriteThrottle {
 public:
  // The arguments must outlive this object.
  WriteThrottle(const Options& options, const raft::State& raft) : options_(options), raft_(raft) {}

  // Returns true and counts `bytes` if a write may be proposed now. Leader only.
  bool try_admit(Instant now, std::uint64_t bytes);

  // After try_admit() has returned false, returns when to call it again. Returns nullopt if only a
  // commit, a completed save or a follower's reply can change its result.
  std::optional<Instant> retry_at() const { return retry_at_; }

 private:
  const Options& options_;
  const raft::State& raft_;
  std::int64_t credit_ = 0;  // In millionths of a byte.
  Instant credited_at_{};
  std::optional<Instant> retry_at_;
};

// Shares the time for applying entries among users. Every write waits for the entries before it, so
// the leader lets each user have only a few potentially expensive operations unapplied. Those that
// look cheap count a little too, because earlier entries can change what they cost.
class ApplyShares {
 public:
  // Returns the part of its user's share that `request` takes. It grows with the bytes that
  // applying the request reads and hashes.
  static std::size_t weight_of(const kv::Request& request, const kv::StateMachine& store);

  // Returns true if `user` may append another entry, of any weight.
  bool has_room(const std::string& user) const;

  // Counts the entry at `index` toward the share of `user`.
  void add(Index index, const std::string& user, std::size_t weight);

  // Keeps the entry at `index` counted until `time`, even if it is applied.
  void extend(Index index, Instant time);

  // Releases the entries up to `applied`. Returns true if there were any.
  bool release(Index applied, Instant now);

  // Returns when release() must run again, or Instant::max().
  Instant next_deadline() const { return next_deadline_; }

 private:
  struct Use {
    std::string user;
    std::size_t weight = 0;
    Instant extended_to = Instant::min();
  };

  std::map<Index, Use> uses_;
  std::map<std::string, std::size_t> totals_;  // By user.
  Instant next_deadline_ = Instant::max();
};

}  // namespace graftd::replica
