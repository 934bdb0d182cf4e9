#pragma once

#include "viz/health/diagnosis/finding.hpp"
#include "viz/health/diagnosis/verdict.hpp"
#include "viz/health/timeline/timeline.hpp"
#include "viz/server/ingest/event.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace graftd::viz::eventlog {

// A process can emit events for this long after it was signaled, or has announced its exit.
inline constexpr std::int64_t last_output_us = 500'000;

// Returns true if `a` and `b` are parts of one fault, such as two links of a split.
bool is_same_injection(const timeline::ActiveFault& a, const timeline::ActiveFault& b);

// Tracks the injected faults. A node reports its in-process faults, one for each link, and
// `graftd chaos` reports kernel and process faults. Not thread-safe.
class FaultTracker {
 public:
  static constexpr std::size_t active_max = 128;      // Further ones are ignored.
  static constexpr std::size_t injections_max = 256;  // The oldest that has ended is dropped.

  // Records that `fault` began or ended at `mark`, as `event` reports.
  void apply(const ingest::FaultChange& fault,
             const ingest::StoredEvent& event,
             const timeline::Mark& mark);
  // Ends the faults that a member's `event` proves to be over, although nothing reported their end:
  // in-process faults end with their process, and any program can restart or resume a node.
  void on_member_event(const ingest::StoredEvent& event, const timeline::Mark& mark);

  // Returns the active faults, in the order in which they began.
  std::vector<timeline::ActiveFault> active() const;

  // Returns the past and present faults, in the order in which they were reported.
  const std::deque<timeline::Injection>& injections() const { return injections_; }

  // Returns the end of the latest injection that was dropped, or 0.
  std::int64_t dropped_until_us() const { return dropped_until_us_; }

  // Returns the members that are killed, paused, or cut off from a majority of `voters`.
  diagnosis::Standings standings(const diagnosis::NameSet& voters) const;

  // Names a signal or a kernel fault in `finding`, if the fault has that symptom and both began
  // together. A member's own report lists only the faults inside its process.
  void explain(diagnosis::Finding& finding) const;

 private:
  struct Entry {
    timeline::ActiveFault fault;
    std::string reporter;       // A node's name, or "chaos".
    std::int64_t began_us = 0;  // By the reporter's wall clock.
  };

  void add_to_injection(const timeline::ActiveFault& fault, const timeline::Mark& mark);
  void end_if(const timeline::Mark& mark, const auto& has_ended);
  void end_with_process(const std::string& node, std::int64_t wall_us, const timeline::Mark& mark);
  bool is_cut(const std::string& a, const std::string& b) const;

  std::vector<Entry> entries_;
  std::deque<timeline::Injection> injections_;
  std::int64_t dropped_until_us_ = 0;
};

}  // namespace graftd::viz::eventlog
