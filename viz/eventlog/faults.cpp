#include "viz/eventlog/faults.hpp"

#include <algorithm>

namespace graftd::viz::eventlog {
namespace {

// A process fault is stamped before its signal is sent, by the clock of the node's own machine.
constexpr std::int64_t signal_delay_max_us = 500'000;

bool stops_process(const ingest::FaultChange& fault, const std::string& node) {
  return (fault.kind == "kill" || fault.kind == "pause") &&
         std::ranges::count(fault.nodes, node) > 0;
}

}  // namespace

void FaultTracker::apply(const ingest::FaultChange& fault, const ingest::StoredEvent& event) {
  std::erase_if(faults_, [&](const ActiveFault& entry) {
    return entry.reporter == event.node && entry.fault.id == fault.id;
  });
  if (!fault.begins) {
    return;
  }
  if (fault.kind == "kill" && !fault.nodes.empty()) {
    end_with_process(fault.nodes.front(), event.wall_us);
  }
  if (faults_.size() < faults_max) {
    faults_.push_back({.reporter = event.node, .began_us = event.wall_us, .fault = fault});
  }
}

void FaultTracker::on_member_event(const ingest::StoredEvent& event) {
  if (event.change.started) {
    end_with_process(event.node, event.wall_us);
  }
  std::erase_if(faults_, [&](const ActiveFault& entry) {
    return stops_process(entry.fault, event.node) &&
           event.wall_us - signal_delay_max_us > entry.began_us;
  });
}

void FaultTracker::end_with_process(const std::string& node, std::int64_t wall_us) {
  std::erase_if(faults_, [&](const ActiveFault& entry) {
    return entry.reporter == node ||
           (stops_process(entry.fault, node) && entry.began_us <= wall_us);
  });
}

std::vector<ingest::FaultChange> FaultTracker::active() const {
  std::vector<ingest::FaultChange> faults;
  for (const ActiveFault& entry : faults_) {
    faults.push_back(entry.fault);
  }
  return faults;
}

}  // namespace graftd::viz::eventlog
