#pragma once

#include "net/health/member_report.hpp"
#include "viz/health/timeline/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>

namespace graftd::viz::eventlog {

// Removes from the health reports what only repeats an injected fault.
//
// A report looks back on up to 20 minutes, and a member cannot know that an election, a restart or
// a warning was the purpose of an experiment. vizor knows when the faults were active, so:
//
//   * An election that a fault provoked, and a restart after an injected kill, are not counted.
//   * A symptom that began under a fault ends with that fault, unless it occurs again afterward.
//
// Faults toward clients and mild delays provoke nothing. Not thread-safe.
class FaultSymptoms {
 public:
  using Injections = std::deque<timeline::Injection>;

  // Records that the election of `term` is a leadership transfer, which no member counts.
  void add_transfer(std::uint64_t term);

  // Edits `report`, which was made at `at_us` on the clock of `injections`. Pass each member's
  // reports in order.
  void remove_from(health::MemberReport& report, std::int64_t at_us, const Injections& injections);

 private:
  static constexpr std::size_t members_max = 64;
  static constexpr std::size_t terms_max = 1000;

  struct Symptom {
    std::int64_t extent = 0;     // A measure that grows with each occurrence.
    std::int64_t latest_us = 0;  // The time of the latest occurrence.
    bool is_real = false;        // The symptom has occurred without a fault.
  };

  using Symptoms = std::map<std::string, Symptom>;

  // What the earlier reports of one process have shown.
  struct Member {
    std::int64_t reported_us = 0;
    std::int64_t uptime_us = 0;
    std::int64_t leader_term = 0;  // The latest term in which the member knew a leader.
    // When the member learned of the leader of each later term, within health::election_window_us.
    std::map<std::uint64_t, std::int64_t> elections{};
    Symptoms symptoms{};
  };

  class Filter;

  Member& member_of(const health::MemberReport& report, std::int64_t at_us);

  std::map<std::string, Member> members_;
  std::set<std::uint64_t> transfers_;
};

}  // namespace graftd::viz::eventlog
