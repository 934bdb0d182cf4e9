#pragma once

#include "core/base/types.hpp"
#include "core/cluster/server_state.hpp"
#include "core/raft/message.hpp"
#include "core/raft/options.hpp"

#include <cstdint>
#include <optional>

namespace graftd::raft {

// What Raft knows about this server's disk: how full it is, and how long writes have been waiting.
//
// In the paper, a server writes to its disk and then replies. A real write can take seconds, and
// the peers would take the silence for a failure and start an election. A server whose reply waits
// for its disk therefore sends a notice, WriteInProgress, and this class decides when. A notice
// reports no vote and no entry, but it can confirm a read. Raft also asks this class whether the
// term and the vote are durable, before it lets a reply leave at once.
//
// Invariants:
//   * A notice to the candidate is scheduled only while the hard state (term and vote) is pending.
//   * While the hard state is pending, a write is pending.
//   * The notices and the echoed heartbeat round belong to the current term.
//
// Not thread-safe.
class DiskState {
 public:
  // `options` must outlive this object.
  explicit DiskState(const Options& options) : options_(options) {}

  // ---- Space and speed, which the replica measures ----

  DiskSpace space() const { return space_; }

  void set_space(DiskSpace space) { space_ = space; }

  // Returns true if this server cannot write at all, not even a vote.
  bool is_full() const { return space_ == DiskSpace::none; }

  // Returns true if no more than a reserve is left.
  bool lacks_space() const { return space_ != DiskSpace::enough; }

  // Returns the bytes of entries per second that this server can sustain, or unlimited_rate.
  std::uint64_t write_rate() const { return write_rate_; }

  void set_write_rate(std::uint64_t rate) { write_rate_ = rate; }

  // ---- Pending writes ----

  // Reports that an entry was added to the next write.
  void on_entry_queued(Instant now) { write_pending_since_ = write_pending_since_.value_or(now); }

  // Reports that the term and the vote were added to the next write.
  void on_hard_state_queued(Instant now);
  // Reports that the current term and vote are durable.
  void on_hard_state_persisted();
  // Reports that a write has completed. The wait for any later one is measured from `now`.
  void on_write_completed(Instant now, bool has_pending_entries);

  // Returns true if the current term or vote is not durable yet.
  bool is_hard_state_pending() const { return hard_state_pending_since_.has_value(); }

  // Returns true if the term or the vote has been pending for over half a heartbeat interval.
  bool is_hard_state_slow(Instant now) const;

  // Returns for how long the disk has been busy without finishing a write, or 0 if it is idle.
  Duration write_wait(Instant now) const { return now - write_pending_since_.value_or(now); }

  // Returns true if that wait exceeds Options::disk_stall_timeout.
  bool is_stalled(Instant now) const { return write_wait(now) > options_.disk_stall_timeout; }

  // ---- Notices ----

  // Forgets the notices and the heartbeat rounds of the previous term.
  void on_new_term();

  // Starts the notices to the candidate that this server has voted for. Requires:
  // is_hard_state_pending().
  void schedule_vote_notices(Instant now);

  void cancel_vote_notices() { vote_notice_due_.reset(); }

  // Returns when take_vote_notice() must be called next, or nullopt if it must not be called.
  std::optional<Instant> vote_notice_due() const { return vote_notice_due_; }

  // Returns the notice that is due, and schedules the next one. If the disk is full or seems to
  // hang, returns nullopt and ends the notices, so that the candidate can try other voters.
  std::optional<WriteInProgress> take_vote_notice(Instant now);

  // Reports that a reply to the leader's heartbeat round `round` has left without a wait.
  void on_round_echoed(std::uint64_t round);
  // Returns the notice to send ahead of a reply to `round` that must wait for the disk, or nullopt
  // if it would tell the leader nothing.
  std::optional<WriteInProgress> take_reply_notice(Instant now, std::uint64_t round);

 private:
  const Options& options_;
  DiskSpace space_ = DiskSpace::enough;
  std::uint64_t write_rate_ = unlimited_rate;
  std::optional<Instant> write_pending_since_;
  std::optional<Instant> hard_state_pending_since_;
  std::optional<Instant> vote_notice_due_;
  std::uint64_t echoed_round_ = 0;  // The newest round that the leader has been told of.
};

}  // namespace graftd::raft
