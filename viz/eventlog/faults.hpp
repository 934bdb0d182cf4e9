#pragma once

#include "viz/ingest/event.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace graftd::viz::eventlog {

// The faults in force. Who makes a fault tells of it, and the node that carries it out does too, by
// the same id: that is one fault, in the words of who makes it and with the node's own name.
class FaultTracker {
 public:
  // The next ones are left out.
  static constexpr std::size_t faults_max = 64;

  // `by` is who tells it: a node, or "chaos". Returns whether that is news.
  bool apply(const ingest::FaultChange& fault, const std::string& reporter);
  // What a process does to its own links ends with it, and nobody tells.
  void on_node_started(const std::string& node);

  std::vector<ingest::FaultChange> active() const;

 private:
  struct ActiveFault {
    std::string reporting_node;         // the node that told it; empty: none did
    bool reported_by_injector = false;  // its maker told it,
    std::vector<std::string> targets;   // as one on these
    ingest::FaultChange fault;
  };

  bool activate(const ingest::FaultChange& fault, const std::string& reporter);

  std::vector<ActiveFault> faults_;
};

}  // namespace graftd::viz::eventlog
