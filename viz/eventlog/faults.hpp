#pragma once

#include "viz/ingest/event.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace graftd::viz::eventlog {

// Tracks the injected faults that are currently active. A node reports its in-process faults, and
// `graftd chaos` reports kernel and process faults. Not thread-safe.
class FaultTracker {
 public:
  // The maximum number of active faults. Further ones are ignored.
  static constexpr std::size_t faults_max = 64;

  // Records that `fault` began or ended, as `event` reports.
  void apply(const ingest::FaultChange& fault, const ingest::StoredEvent& event);
  // Removes the faults that a member's `event` proves to be over, although nothing reported their
  // end: in-process faults end with their process, and anybody can restart or resume a node.
  void on_member_event(const ingest::StoredEvent& event);

  // Returns the active faults, in the order in which they began.
  std::vector<ingest::FaultChange> active() const;

 private:
  struct ActiveFault {
    std::string reporter;       // A node's name, or "chaos".
    std::int64_t began_us = 0;  // By the reporter's wall clock.
    ingest::FaultChange fault;
  };

  void end_with_process(const std::string& node, std::int64_t wall_us);

  std::vector<ActiveFault> faults_;
};

}  // namespace graftd::viz::eventlog
