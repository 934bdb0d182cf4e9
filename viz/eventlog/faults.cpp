#include "viz/eventlog/faults.hpp"

#include <algorithm>

namespace graftd::viz::eventlog {
namespace {

constexpr const char* injector_name = "chaos";

}  // namespace

bool FaultTracker::apply(const ingest::FaultChange& fault, const std::string& reporter) {
  if (fault.begins) {
    return activate(fault, reporter);
  }
  return std::erase_if(faults_, [&](const ActiveFault& entry) {
           const bool matches = reporter == injector_name
                                    ? entry.reported_by_injector &&
                                          (fault.nodes.empty() || entry.targets == fault.nodes)
                                    : entry.reporting_node == reporter;
           return entry.fault.id == fault.id && matches;
         }) > 0;
}

// A repeated report from the same reporter replaces the earlier one. Otherwise the report is merged
// with an entry of the same ID that only the other side (injector or node) has reported.
bool FaultTracker::activate(const ingest::FaultChange& fault, const std::string& reporter) {
  const bool from_injector = reporter == injector_name;
  const auto find = [&](auto predicate) {
    return std::find_if(faults_.begin(), faults_.end(), [&](const ActiveFault& entry) {
      return entry.fault.id == fault.id && predicate(entry);
    });
  };
  auto existing = find([&](const ActiveFault& entry) {
    return from_injector ? entry.reported_by_injector && entry.targets == fault.nodes
                         : entry.reporting_node == reporter;
  });
  if (existing == faults_.end()) {
    existing = find([&](const ActiveFault& entry) {
      return from_injector ? !entry.reported_by_injector : entry.reporting_node.empty();
    });
  }
  const bool is_new = existing == faults_.end();
  if (is_new) {
    if (faults_.size() >= faults_max) {
      return false;
    }
    existing = faults_.emplace(faults_.end());
  }
  if (from_injector || !existing->reported_by_injector) {
    existing->fault = fault;
  }
  if (from_injector) {
    existing->reported_by_injector = true;
    existing->targets = fault.nodes;
  } else {
    existing->reporting_node = reporter;
  }
  if (!existing->reporting_node.empty()) {
    existing->fault.nodes = {existing->reporting_node};
  }
  return is_new;
}

void FaultTracker::on_node_started(const std::string& node) {
  std::erase_if(faults_, [&](const ActiveFault& entry) { return entry.reporting_node == node; });
}

std::vector<ingest::FaultChange> FaultTracker::active() const {
  std::vector<ingest::FaultChange> faults;
  for (const ActiveFault& entry : faults_) {
    faults.push_back(entry.fault);
  }
  return faults;
}

}  // namespace graftd::viz::eventlog
