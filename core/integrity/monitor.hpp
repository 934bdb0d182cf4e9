#pragma once

#include "core/integrity/comparison.hpp"
#include "core/integrity/fault.hpp"
#include "core/integrity/record.hpp"
#include "core/raft/raft.hpp"

// Decides whether a member's state can be trusted, and how it is repaired.
//
// Problem. Raft makes the logs equal, and assumes that equal logs yield equal states. A bug, a bit
// flip or a failing disk breaks that silently. See Alagappan et al., "Protocol-Aware Recovery for
// Consensus-Based Storage", FAST 2018.
//
// Comparison. Once per interval, the leader announces the index of its last entry. Each member
// takes a digest when it has applied that entry, and reports it. The leader relays the digests with
// its next announcement, and each member checks only itself (comparison.hpp). None of this uses the
// log. Checksums are the second source of evidence, which reads and the scrub supply.
//
//   Fault        Condition                         Repair
//   state_file   intact                            writes state.db again from memory
//   log_file     intact                            writes the log again from memory
//   values       intact, or degraded               fetches them from any member
//   memory       reloading                         starts again from its disk
//   unreadable   repairing                         a snapshot from the leader
//   outvoted     repairing, reloading, verifying   a backup, a snapshot, and a start from that
//
// Rules.
//   * A damaged value needs a snapshot only if an entry compares it, and the others have moved on.
//   * A member that waits for a snapshot applies no entries, but still votes and stores them. As
//     the leader, it hands over as soon as an intact voter has its log.
//   * A dispute outlasts restarts. It ends with a majority, or if either side is replaced or
//   leaves.
//   * An outvoted member serves again only after a majority has confirmed it, even if it restarts.
//   * Without a majority, nothing is repaired. CORRUPT is raised only if none is possible.
//   * A snapshot is completed only once a majority has confirmed its sender. If the voters that
//     could do so are missing, an earlier majority that the receiver has seen suffices. So does the
//     absence of a known difference, but only if the quorum needs the receiver or no voter is left.
//   * After repairs_in_a_row_max repairs, a member stays out while the others have a quorum.

namespace graftd::integrity {

// What asking the other members for the damaged values has left over.
enum class MissingValues : std::uint8_t {
  none,
  some,
  needed,  // The next entry needs one, and only a snapshot could replace that entry.
};

// Reloads and snapshots are "in a row" unless a whole scrub between them has found nothing. After a
// reload, which is followed by a scrub at once, it takes this many.
constexpr int probation_scrubs = 3;
constexpr std::uint64_t repairs_in_a_row_max = 5;

// The rules above, for one member. It does no I/O and reads no clock. Not thread-safe.
class Monitor {
 public:
  // `record` is the latest raft::LogWrite::integrity_record. With an `interval` of 0, this member
  // starts no comparisons. `raft` and `recorder` must outlive this object.
  Monitor(const NodeId& self,
          Duration interval,
          std::string_view record,
          raft::Raft& raft,
          event::Recorder& recorder);

  // ---- Inputs ----

  void on_check(raft::StepContext& ctx, const raft::Message& message, const Check& check);

  // Returns true if the caller must call on_digest() when it has applied the entry at `index`.
  bool awaits_digest(Index index) const { return comparison_.awaits(index) && may_apply(); }

  void on_digest(raft::StepContext& ctx, Index index, const StateDigest& digest);
  // `description` is a clause for the operator. Repeating a fault has no further effect.
  void on_fault(raft::StepContext& ctx, Fault fault, const std::string& description);

  void on_fault_gone(Fault fault) { faults_.erase(fault); }

  // Reports how the fetching of values stands. Requires: has(Fault::values), unless none is
  // missing.
  void set_missing_values(MissingValues missing) { missing_values_ = missing; }

  // Reports that a snapshot from the leader is durable and has replaced the state.
  void on_state_replaced(raft::StepContext& ctx);

  // Reports that `peer` has the snapshot that it wanted, which it may not have said yet.
  void on_snapshot_sent(const NodeId& peer) { reports_.erase(peer); }

  // Makes the leader start the next comparison at once.
  void compare_now(Instant now) { next_check_ = now; }

  // Reports that all of the memory and the files has been verified since `started_at`.
  void on_scrubbed(raft::StepContext& ctx, WallInstant started_at);
  // Call it in every pass of the replica, and no later than deadline(). `has_alarm` means that
  // CORRUPT is active.
  void advance(raft::StepContext& ctx, bool has_alarm);

  // ---- Decisions ----

  Instant deadline() const { return is_leading_ ? next_check_ : Instant::max(); }

  Condition condition() const {
    return faults_.empty() && !record_.needs_confirmation && !must_reload_ ? Condition::intact
                                                                           : impaired_condition();
  }

  bool has(Fault fault) const { return faults_.contains(fault); }

  // Returns true if the member may answer clients, and propose entries that derive from its state.
  bool may_serve() const { return condition() <= Condition::degraded; }

  // Returns true if the member may apply entries and save its state.
  bool may_apply() const { return may_serve() || condition() == Condition::verifying; }

  // Returns true if another voter is believed to be intact and able to lead.
  bool can_be_replaced() const { return other_intact_voters() > 0; }

  // Returns true while a voter differs and no majority has decided. The log should then be kept,
  // because a missing voter can decide only by applying it.
  bool is_disputed() const { return !comparison_.differences().empty(); }

  // Returns true while too few scrubs have passed since the latest damage or repair.
  bool is_on_probation() const { return probation_left_ > 0; }

  // Returns the peers to which the leader should send a snapshot, for their log or as a repair.
  std::vector<NodeId> snapshot_receivers() const;
  // Returns true if the leader may complete a snapshot at `index` for `peer`, for which it has
  // waited since `since`.
  bool vouch_for(const NodeId& peer, Index index, Instant since, Instant now);

  IntegrityStatus status() const;

 private:
  bool compares() const;
  std::size_t other_intact_voters() const;
  Condition condition_of(const NodeId& peer) const;
  Condition impaired_condition() const;
  Condition reported_condition() const;
  std::string exposure_of(Fault fault) const;
  Incident incident_of(Fault fault, WallInstant now) const;
  void lead(raft::StepContext& ctx, bool has_alarm);
  void find_intact_voters(Instant now);
  void hand_over(raft::StepContext& ctx);
  void evaluate(raft::StepContext& ctx);
  void report_to_leader(raft::StepContext& ctx);
  void check_invariants() const;

  // The transitions.
  void enter(raft::StepContext& ctx, Condition next);
  void become_degraded(raft::StepContext& ctx);
  void begin_repair(raft::StepContext& ctx);
  void begin_reload(raft::StepContext& ctx);
  void become_excluded(raft::StepContext& ctx);
  void close_incident(raft::StepContext& ctx);
  void on_confirmed(raft::StepContext& ctx, Timestamps taken_at);
  void begin_leading(Instant now);

  void forget_replaced_opponents();
  void save_opponents(raft::StepContext& ctx);
  void track_dispute(raft::StepContext& ctx);
  void send(raft::StepContext& ctx, const NodeId& to, const Check& check);
  void save(raft::StepContext& ctx) const;
  void log(raft::StepContext& ctx,
           std::string level,
           std::string message,
           std::string hint,
           std::string_view code = {});

  const NodeId self_;
  const Duration interval_;
  raft::Raft& raft_;
  event::Recorder& recorder_;
  Record record_;
  std::map<Fault, std::string> faults_;
  MissingValues missing_values_ = MissingValues::none;
  bool must_reload_ = false;
  Condition entered_ = Condition::intact;  // The condition at the latest advance().
  Comparison comparison_;
  std::vector<NodeId> intact_voters_ = raft_.state().configuration().voters();
  bool owes_report_ = false;
  Index decided_at_;
  bool is_leader_wrong_ = false;
  int disputed_rounds_ = 0;
  int probation_left_ = 0;  // In scrubs.
  Timestamps agreed_at_{};
  WallInstant scrub_started_at_;  // Of the latest complete scrub.
  WallInstant scrubbed_at_;

  // The leader's state.
  bool is_leading_ = false;
  Instant leading_since_;
  Instant next_check_;
  std::map<NodeId, Check> reports_;  // The latest of each peer.
  NodeId last_successor_;
  Index split_at_;  // The index of the latest verdict if that is a split, and otherwise 0.
  Index alarm_index_;
};

}  // namespace graftd::integrity
