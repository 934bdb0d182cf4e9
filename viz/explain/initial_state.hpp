#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace graftd::viz::explain {

// Reconstructs the state of the cluster at the beginning of partial logs, which do not begin with a
// process start. A member that logs the loss of a leader must have followed that leader before, and
// the peers that a candidate asks for votes must be voters.
//
// Pass every record to observe(), call finalize(), and then read the results. Not thread-safe.
class InitialStates {
 public:
  // Maximum number of logs whose beginnings are tracked. Further logs get no initial state.
  static constexpr std::size_t logs_max = 4096;
  // Maximum number of terms for which a logged election win is remembered. Further wins are
  // ignored.
  static constexpr std::size_t terms_max = 4096;

  // The leader that a member followed, and the member's term, when the member's log began.
  struct InitialState {
    MemberKey leader = 0;
    std::uint64_t term = 0;
    // How far, in microseconds, this state must be dated back from the member's first record to
    // precede the events that its first records describe. An event can begin before it is logged.
    std::int64_t lookback_us = 0;
  };

  // Notes what `record` reveals about the start of its log: an earlier leader, a term or the
  // voters. `run` identifies the record's log (see RecordSpool::begin_run()). Requires: the records
  // of each run are passed in log order.
  void observe(std::uint32_t run, const LogRecord& record);
  // Computes the initial state of each member for find(). Call it after the last observe() and
  // after MemberNames::finalize().
  void finalize(const MemberNames& names);

  // Returns the leader and term that `member` had when its log began. Returns null if the log shows
  // no such leader, for example because it begins with a process start. Also returns null if that
  // leader's election is itself in the logs. `member` must be a result of MemberNames::resolve().
  // Valid after finalize().
  const InitialState* find(MemberKey member) const;

  // Returns the candidate of the earliest logged election, followed by the peers from which it
  // requested votes. These are taken to be the initial voters. Empty if no vote request was logged.
  const std::vector<MemberKey>& voters() const { return first_round_.voters; }

 private:
  // The evidence from the beginning of one log.
  struct LogStart {
    std::int64_t first_us = 0;  // The time of the first record.
    std::int64_t known_us = 0;  // The time of the record that determined `state`; 0 until then.
    bool stepped_down = false;  // True if the member stepped down as leader, keeping its term.
    InitialState state;
  };

  // The vote requests of one candidate in one term.
  struct VoteRound {
    std::int64_t logged_us = 0;
    std::uint64_t term = 0;
    std::vector<MemberKey> voters;  // The candidate comes first.
  };

  static void update_start(const LogRecord& record, LogStart& start);
  void observe_vote_request(const LogRecord& record);

  std::map<std::pair<std::uint32_t, MemberKey>, LogStart> log_starts_;  // By run and source.
  std::set<std::uint64_t> won_terms_;  // The terms whose election win is in the logs.
  VoteRound first_round_;              // The earliest round in all logs.
  std::map<MemberKey, InitialState> members_;
};

}  // namespace graftd::viz::explain
