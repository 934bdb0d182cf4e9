#pragma once

#include "test/sim/checked/checked_cluster.hpp"
#include "test/sim/search/administrator.hpp"
#include "test/sim/timeline/leader_faults.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

namespace graftd::sim {

// Records which faults really affected each server of a simulated run, by sampling the simulator's
// state every 5 ms. It does not depend on the events that the servers emit.
//
// Servers are identified by their index in Cluster::nodes. Times are simulated times since the
// start of the run.
class GroundTruth {
 public:
  // Both arguments must outlive this object.
  GroundTruth(CheckedCluster& cluster, const Administrator& administrator);

  // Takes the first sample and schedules the following ones. The cluster's scheduler must not run
  // after this object is destroyed.
  void start() { sample(); }

  // Returns the faults that affected `server` at any time from `from` to `to` inclusive.
  LeaderFaults faults_between(std::size_t server, Duration from, Duration to) const;
  // Returns the faults that may have caused `leader` to be replaced at time `at`: all that affected
  // it since it last led without a fault for a full election timeout.
  LeaderFaults faults_before_failover(std::size_t leader, Duration at) const;
  // If `server` was paused or partitioned at time `at` and was killed before that fault ended,
  // returns the time of the kill. Otherwise returns nullopt.
  std::optional<Duration> killed_while_unreachable(std::size_t server, Duration at) const;

 private:
  struct Interval {
    Duration from{};
    Duration to{};
  };

  void sample();
  void sample_server(std::size_t server);
  void sample_quorum(std::size_t server);
  std::optional<std::uint64_t> detect_exit(std::size_t server);
  // Returns true if the server is running and not paused, and its disk can complete writes.
  bool is_working(std::size_t server) const;
  std::vector<std::size_t> voters() const;
  void record_fault(std::size_t server, LeaderFault fault);
  // Extends the last interval to the current time, or begins a new one if a sample was skipped.
  void extend(std::vector<Interval>& intervals) const;

  CheckedCluster& cluster_;
  const Administrator& administrator_;
  std::vector<std::size_t> voters_;  // As of the latest sample.
  // Each server's Node::generation() when last sampled.
  std::vector<std::uint64_t> last_generations_;
  std::vector<std::optional<std::uint64_t>> exited_;  // Each server's latest detect_exit() result.
  // Indexed by server and then by LeaderFault.
  std::vector<std::array<std::vector<Interval>, leader_fault_count>> fault_intervals_;
  // For each server, the periods in which it was the leader and had no fault.
  std::vector<std::vector<Interval>> healthy_leaderships_;
  bool has_fault_ = false;  // Whether the server being sampled has a fault.
};

}  // namespace graftd::sim
