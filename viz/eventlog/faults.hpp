#pragma once

#include "viz/ingest/event.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace graftd::viz::eventlog {

// Tracks the injected faults that are currently active. A fault can be reported twice under the
// same ID: by the injector (`graftd chaos`) and by the node that executes the fault. The tracker
// merges the two reports into one fault that has the injector's description and the node's name.
// Not thread-safe.
class FaultTracker {
 public:
  // The maximum number of active faults. Further ones are ignored.
  static constexpr std::size_t faults_max = 64;

  // Records that `fault` began or ended. `reporter` is the source of the report: a node name, or
  // "chaos" for the injector. Returns true if a fault was added or removed, and false if the report
  // only updated a known fault or was ignored.
  bool apply(const ingest::FaultChange& fault, const std::string& reporter);
  // Removes the faults that `node` reported. Call it when the node starts: in-process faults end
  // with the previous process, and no event reports that.
  void on_node_started(const std::string& node);

  // Returns the active faults, in the order in which they were first reported.
  std::vector<ingest::FaultChange> active() const;

 private:
  struct ActiveFault {
    std::string reporting_node;  // Empty if no node has reported the fault.
    bool reported_by_injector = false;
    std::vector<std::string> targets;  // The nodes named in the injector's report.
    ingest::FaultChange fault;
  };

  bool activate(const ingest::FaultChange& fault, const std::string& reporter);

  std::vector<ActiveFault> faults_;
};

}  // namespace graftd::viz::eventlog
