#pragma once

#include "cmd/node/monitoring/health_reporter.hpp"
#include "test/simulation/simulator/checked/checked_cluster.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::sim {

// Makes simulated servers emit what real ones do: their events, with a health report in each
// `node.stat`. It stands in for cmd/node/health_publisher.cpp and for the probes of net/peers.
class Reporters {
 public:
  // Receives event lines of one server, each with its newline.
  using Output = std::function<void(std::size_t server, const std::string& lines)>;

  // Becomes the event emitter of `cluster`, which must not run after this object is destroyed.
  Reporters(CheckedCluster& cluster, Output output);

  // Lets `server` probe its peers, unless it is down or paused. It also reports if `is_report_due`,
  // or if its role, its leader, its peers or a connection has changed. Call it several times per
  // second.
  void poll(std::size_t server, bool is_report_due);

 private:
  struct Process {
    std::uint64_t generation = 0;
    std::optional<node::HealthReporter> reporter;
    std::map<NodeId, peers::LinkHealth> links;
    health::MemberReport report;
    Instant polled_at;
    bool has_changed = false;
  };

  void add_line(const EventLine& line);
  void probe_peers(std::size_t server);
  void report(std::size_t server, bool is_periodic);

  CheckedCluster& cluster_;
  Output output_;
  EventEmitter emitter_;
  std::vector<Process> processes_;
};

}  // namespace graftd::sim
