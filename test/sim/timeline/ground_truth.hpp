#pragma once

#include "cmd/sim/administrator.hpp"
#include "cmd/sim/cluster.hpp"
#include "test/sim/timeline/leader_faults.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

namespace graftd::sim {

// Sees what the servers of a run really are, whatever anybody tells of it.
class GroundTruth {
 public:
  GroundTruth(Cluster& cluster, const Administrator& administrator);

  void start() { sample(); }

  // What has kept a server from leading at any time between the two.
  LeaderFaults faults_between(std::size_t server, Duration from, Duration to) const;
  // ... since it led last, when another took over at this time.
  LeaderFaults faults_before_failover(std::size_t leader, Duration at) const;
  // When it was killed, if it stood still or was cut off at this time, and until then.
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
  bool is_working(std::size_t server) const;
  std::vector<std::size_t> voters() const;
  void record_fault(std::size_t server, LeaderFault fault);
  void extend(std::vector<Interval>& intervals) const;

  Cluster& cluster_;
  const Administrator& administrator_;
  std::vector<std::size_t> voters_;              // at the last look
  std::vector<std::uint64_t> last_generations_;  // in which each was seen last
  std::vector<std::optional<std::uint64_t>> exited_;
  std::vector<std::array<std::vector<Interval>, leader_fault_count>> fault_intervals_;
  std::vector<std::vector<Interval>> healthy_leaderships_;  // without any of them
  bool has_fault_ = false;                                  // who is being looked at
};

}  // namespace graftd::sim
