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

// Puts the facts of all members together and makes signs of them: what a start reads again is no
// change, what several members say is told once, and a reason belongs to what follows from it.
class Correlator {
 public:
  // "node0.log:17"
  using LocationFormatter = std::function<std::string(const LogRecord&)>;

  Correlator(const MemberNames& names,
             const InitialStates& initial_states,
             LocationFormatter format_location,
             ObservationSorter::ObservationCallback on_observation);

  // In the order of `told_us`.
  void add(const LogRecord& record);
  // The line proves that a rule of Raft did not hold.
  void emit_violation(const LogRecord& record, std::string_view invariant, std::string text);
  void finish();

 private:
  enum class LinkState : std::uint8_t { unknown, up, down };

  struct PeerConnection {
    LinkState state = LinkState::unknown;
    timeline::Connection::Loss loss = timeline::Connection::Loss::other;
    timeline::TimeRange since;
  };

  struct PendingStart {
    std::int64_t logged_us = 0;
    timeline::Observation observation;
    PriorData prior_data = PriorData::unknown;
    bool expects_second_line = false;  // another first line follows
  };

  struct Member {
    std::optional<std::int64_t> first_line_us;  // its first line
    std::optional<PendingStart> start;          // not told yet: its lines still say with what
    bool is_replaying = false;                  // what it says of members is what it knew before
    bool exited = false;
    std::uint64_t term = 0;
    std::uint64_t last_index = 0;  // entry of its log, as far as it is known
    timeline::RoleChanged::Reason reason = timeline::RoleChanged::Reason::unknown;
    MemberKey triggered_by = 0;
    bool is_transferring = false;
    bool is_removed = false;  // it was removed: whom it loses then says nothing
    std::vector<MemberKey> votes;
    std::vector<MemberKey> voters;
    std::optional<std::string> leader;
    std::map<MemberKey, PeerConnection> connections;
    timeline::TimeRange last_active;      // it said something then
    std::int64_t previous_active_us = 0;  // and before that
    std::optional<LogRecord> pending_shutdown;
    std::int64_t active_before_silence_us = 0;  // before it heard of silences
    std::vector<LogRecord> silences;  // of others, as it says: it may have stood still itself
    std::optional<std::string> leader_before_silence;  // when it told the first of them
    std::vector<LogRecord> reconnects;   // connections since then: what they mean is open too
    std::int64_t last_heartbeat_us = 0;  // it sent its last heartbeat then, as it says afterwards
  };

  void emit(const LogRecord& record, timeline::Body body, std::uint64_t term = 0);
  std::vector<std::string> names_of(const std::vector<MemberKey>& keys) const;

  void emit_initial_state(const LogRecord& first, Member& member);
  void emit_unlogged_exit(const LogRecord& start_record, const Member& member);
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
  std::map<MemberKey, Member> members_;
  std::map<MemberKey, bool> is_member_;  // to the cluster, as the last change says
  std::set<MemberKey> voters_;           // who may vote, as far as that was told
  std::int64_t voters_learned_us_ = 0;   // by a line that another one may explain
  std::map<MemberKey, std::pair<MemberKey, std::int64_t>>
      reported_joins_;  // who was said to be new, by whom and when
  std::int64_t logged_us_ = 0;
  std::int64_t last_start_us_ = 0;   // the last process
  std::int64_t group_start_us_ = 0;  // of those that began with it
  std::map<MemberKey, std::int64_t>
      last_contact_us_;  // when a member that fell silent was heard last, by anyone
  std::size_t deferred_count_ =
      0;  // silences, what is reached after them and farewells: not told yet
};

}  // namespace graftd::viz::explain
