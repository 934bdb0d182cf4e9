#pragma once

#include "viz/explain/initial_state.hpp"
#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"
#include "viz/explain/order.hpp"
#include "viz/timeline/observation.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::explain {

// Converts the time-ordered LogRecords of all members into timeline::Observations. Many records
// have a meaning only in context, so the correlator keeps state for each member and
// * merges the several lines of a startup into one observation,
// * ignores membership changes that a starting member merely replays from its Raft log,
// * reports a membership change once, although every member logs it,
// * attaches a logged reason, such as a lost quorum, to the role change that follows, and
// * distinguishes a member that was paused from a member whose peers were unreachable.
//
// Observations are delayed, and are delivered in the order in which their events began. Not
// thread-safe.
class Correlator {
 public:
  // Returns the file name and line number of a record, such as "node0.log:17".
  using LocationFormatter = std::function<std::string(const LogRecord&)>;

  // Creates a correlator that delivers its results to `on_observation`, from within its own
  // methods. `format_location` supplies each observation's evidence field. `names` and
  // `initial_states` must be finalized and must outlive this object.
  Correlator(const MemberNames& names,
             const InitialStates& initial_states,
             LocationFormatter format_location,
             ObservationSorter::ObservationCallback on_observation);

  // Processes the next record, which may deliver observations to the callback. Requires: records
  // are added in the order of `logged_us`.
  void add(const LogRecord& record);
  // Queues an InvariantViolated observation at the time and location of `record`, the line that
  // proves the violation. `invariant` is the name of the Raft invariant, and `text` describes the
  // violation.
  void emit_violation(const LogRecord& record, std::string_view invariant, std::string text);
  // Processes the records that are still waiting for later log lines, such as those of an
  // unfinished startup, and passes all remaining observations to the callback. Call it once, after
  // the last add().
  void finish();

 private:
  enum class LinkState : std::uint8_t { unknown, up, down };

  // The state of one member's connection to one peer.
  struct PeerConnection {
    LinkState state = LinkState::unknown;
    // Valid if `state` is down.
    timeline::Connection::Loss loss = timeline::Connection::Loss::other;
    timeline::TimeRange since;  // When the connection went down.
  };

  // A process start that has not been emitted yet, because later lines may add details.
  struct PendingStart {
    std::int64_t logged_us = 0;
    timeline::Observation observation;
    PriorData prior_data = PriorData::unknown;
    bool expects_second_line = false;  // True if the next `started` record is part of this start.
  };

  // The known state of one member's current process. In this class, a "silence" is a record of a
  // timed-out connection to a peer.
  struct Member {
    std::optional<std::int64_t> first_line_us;  // The time of the member's first record in any log.
    std::optional<PendingStart> start;
    // True during startup, when membership lines repeat old changes from the Raft log.
    bool is_replaying = false;
    bool exited = false;
    std::uint64_t term = 0;
    // The last index of the member's Raft log, as far as it is known.
    std::uint64_t last_index = 0;
    // The logged reason for the member's next role change.
    timeline::RoleChanged::Reason reason = timeline::RoleChanged::Reason::unknown;
    MemberKey triggered_by = 0;    // The peer that caused `reason`, or 0.
    bool is_transferring = false;  // True while the member transfers its leadership.
    // True once removed from the cluster; lost connections are then ignored.
    bool is_removed = false;
    std::vector<MemberKey> votes;  // The members that granted a vote in the current campaign.
    std::vector<MemberKey> voters;
    MemberKey newest_voter = 0;         // The voter that the latest list added to `voters`, or 0.
    std::optional<std::string> leader;  // The leader's name; empty if none, nullopt if unknown.
    std::map<MemberKey, PeerConnection> connections;
    timeline::TimeRange last_active;      // The time of the latest record other than a silence.
    std::int64_t previous_active_us = 0;  // The end of the previous value of `last_active`.
    std::optional<LogRecord> pending_shutdown;  // A requested exit that has not been emitted yet.
    std::int64_t active_before_silence_us = 0;  // The time of the last record before `silences`.
    // Silences that are not classified yet: either the peers were unreachable or this member was
    // paused.
    std::vector<LogRecord> silences;
    std::optional<std::string> leader_before_silence;  // `leader` at the first of `silences`.
    // `connected` records that followed `silences` and are deferred with them.
    std::vector<LogRecord> reconnects;
    // When the member sent its last heartbeat before `silences`, according to a later warning about
    // a late heartbeat. 0 if unknown.
    std::int64_t last_heartbeat_us = 0;
  };

  void emit(const LogRecord& record, timeline::Body body, std::uint64_t term = 0);
  std::vector<std::string> names_of(const std::vector<MemberKey>& keys) const;

  void emit_initial_state(const LogRecord& first, Member& member);
  void emit_unlogged_exit(const LogRecord& start_record, const Member& member);
  void dispatch(const LogRecord& record, Member& member);
  void on_start(const LogRecord& record, Member& member);
  void on_role_change(const LogRecord& record, Member& member);
  void on_role_reason(const LogRecord& record, Member& member);
  void on_following(const LogRecord& record, Member& member);
  void on_vote(const LogRecord& record, Member& member);
  void on_connection(const LogRecord& record, Member& member);
  void mark_connected(const LogRecord& record, Member& member);
  void defer_silence(const LogRecord& record, Member& member);
  void resolve_deferred(Member& member);
  void classify_silences(Member& member, const std::vector<LogRecord>& reconnects);
  bool was_paused(const Member& member, const std::map<MemberKey, LogRecord>& silences) const;
  void mark_disconnected(const LogRecord& record, Member& member, timeline::Connection::Loss loss);
  void on_transfer(const LogRecord& record, Member& member);
  void learn_voters(const std::vector<MemberKey>& voters, const LogRecord& record, Member& member);
  bool is_corroborated(const LogRecord& change);
  bool is_duplicate_change(const LogRecord& change);
  void emit_join(const LogRecord& record, const Member& member);
  void on_membership(const LogRecord& record, Member& member);
  void on_running(const LogRecord& record);
  void on_exit(const LogRecord& record, Member& member);
  void emit_shutdown(Member& member);
  void flush_expired(const LogRecord& record);
  void on_native(const LogRecord& record);
  void on_other(const LogRecord& record, Member& member);
  void emit_start(Member& member);

  const MemberNames* names_;
  const InitialStates* initial_states_;
  LocationFormatter format_location_;
  ObservationSorter sorter_;
  std::map<MemberKey, Member> members_;  // By resolved key.
  std::map<MemberKey, bool> is_member_;  // Cluster membership according to the latest change.
  std::set<MemberKey> voters_;    // The members known to have been added or promoted as voters.
  std::set<MemberKey> learners_;  // The members that were added as learners and still are.
  // When the voters were learned from a list that may include a member whose addition is logged
  // next. 0 if there is no such list.
  std::int64_t voters_learned_us_ = 0;
  // For each member named in a membership change: the member that first logged the change, and
  // when.
  std::map<MemberKey, std::pair<MemberKey, std::int64_t>> reported_joins_;
  std::int64_t logged_us_ = 0;      // The latest `logged_us` of all records so far.
  std::int64_t last_start_us_ = 0;  // The time of the latest process start of any member.
  // The first start in the latest group of closely spaced starts.
  std::int64_t group_start_us_ = 0;
  // For each member that timed out: the latest time at which any peer still had contact with it.
  std::map<MemberKey, std::int64_t> last_contact_us_;
  // The total number of silences, reconnects and pending shutdowns in members_.
  std::size_t deferred_count_ = 0;
};

}  // namespace graftd::viz::explain
