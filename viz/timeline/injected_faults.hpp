#pragma once

#include "viz/diagnosis/finding.hpp"
#include "viz/timeline/observation.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace graftd::viz::timeline {

// Remembers the latest injected faults. A member's health report lists only the faults inside its
// process, so signals and kernel faults are known only from the events of `graftd chaos`.
class InjectedFaults {
 public:
  // Records `obs` if it begins or ends a fault. If it is the start of a process, returns the ends
  // of the faults that went away with the previous process, for which there is no event.
  std::vector<Observation> observe(const Observation& obs);

  // Names a signal or a kernel fault in `finding`, if the fault has that symptom and both began
  // together.
  void explain(diagnosis::Finding& finding) const;

  // Returns the number of leaders that an injected fault has hit since `since_us`.
  std::int64_t count_leaders_hit(std::int64_t since_us) const;

 private:
  static constexpr std::size_t faults_max = 256;

  struct Injection {
    Fault fault;
    std::string reporter;  // Empty for `graftd chaos`.
    std::int64_t at_us = 0;
    std::uint64_t term_hit = 0;  // The term whose leader the fault affected, or 0.
  };

  std::deque<Injection> injections_;  // The newest first.
  std::string leader_;
  std::uint64_t term_ = 0;  // That of `leader_`.
};

}  // namespace graftd::viz::timeline
