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

// What logs that begin in the middle tell of the time before. A member names the leader that it
// loses, so it followed that one; and a candidate asks all others, so they belong to the cluster.
class InitialStates {
 public:
  // Further logs are taken as if nothing was known of the time before.
  static constexpr std::size_t logs_max = 4096;
  static constexpr std::size_t terms_max = 4096;

  struct InitialState {
    MemberKey leader = 0;
    std::uint64_t term = 0;
    std::int64_t lookback_us = 0;  // its first lines tell of what began so long before them
  };

  // Each fact, in the order of its log.
  void observe(std::uint32_t run, const LogRecord& record);
  // Call it when names are settled.
  void finalize(const MemberNames& names);

  // Null when the log begins with a start, or does not say it.
  const InitialState* find(MemberKey member) const;

  const std::vector<MemberKey>& voters() const { return first_round_.voters; }

 private:
  struct LogStart {
    std::int64_t first_us = 0;
    std::int64_t known_us = 0;  // since when the rest is known
    bool stepped_down = false;  // it led, and keeps its term
    InitialState state;
  };

  struct VoteRound {
    std::int64_t logged_us = 0;
    std::uint64_t term = 0;
    std::vector<MemberKey> voters;  // who asks comes first
  };

  static void update_start(const LogRecord& record, LogStart& start);
  void observe_vote_request(const LogRecord& record);

  std::map<std::pair<std::uint32_t, MemberKey>, LogStart> log_starts_;
  std::set<std::uint64_t> won_terms_;  // terms whose election is in these logs
  VoteRound first_round_;              // the first of all
  std::map<MemberKey, InitialState> members_;
};

}  // namespace graftd::viz::explain
