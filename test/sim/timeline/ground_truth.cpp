#include "test/sim/timeline/ground_truth.hpp"

#include <algorithm>
#include <utility>

namespace graftd::sim {

namespace {

// A fault that is shorter than this interval cannot depose a leader.
constexpr Duration sample_interval = std::chrono::milliseconds(5);

}  // namespace

GroundTruth::GroundTruth(CheckedCluster& cluster, const Administrator& administrator)
    : cluster_(cluster),
      administrator_(administrator),
      last_generations_(cluster.nodes.size()),
      exited_(cluster.nodes.size()),
      fault_intervals_(cluster.nodes.size()),
      healthy_leaderships_(cluster.nodes.size()) {}

// Once the leader has led without a fault for an election timeout, earlier faults cannot be the
// cause.
LeaderFaults GroundTruth::faults_before_failover(std::size_t leader, Duration at) const {
  Duration from{};
  for (const Interval& leadership : healthy_leaderships_[leader]) {
    const Duration to = std::min(leadership.to, at);
    if (to - leadership.from >= cluster_.plan.options.election_timeout) {
      from = to;
    }
  }
  return faults_between(leader, from, at);
}

LeaderFaults GroundTruth::faults_between(std::size_t server, Duration from, Duration to) const {
  LeaderFaults found;
  for (std::size_t i = 0; i < leader_fault_count; ++i) {
    const std::vector<Interval>& intervals = fault_intervals_[server][i];
    if (std::any_of(intervals.begin(), intervals.end(), [&](const Interval& interval) {
          return interval.from <= to + sample_interval &&
                 interval.to >= from;  // The fault may have begun between two samples.
        })) {
      found.insert(static_cast<LeaderFault>(i));
    }
  }
  return found;
}

std::optional<Duration> GroundTruth::killed_while_unreachable(std::size_t server,
                                                              Duration at) const {
  for (const LeaderFault fault : {LeaderFault::paused, LeaderFault::partitioned}) {
    for (const Interval& interval : fault_intervals_[server][static_cast<std::size_t>(fault)]) {
      const bool is_ongoing = interval.from <= at && at <= interval.to;
      for (const Interval& killed :
           fault_intervals_[server][static_cast<std::size_t>(LeaderFault::killed)]) {
        if (is_ongoing && killed.from >= at && killed.from <= interval.to + 2 * sample_interval) {
          return killed.from;
        }
      }
    }
  }
  return std::nullopt;
}

void GroundTruth::sample() {
  voters_ = voters();
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    exited_[i] = detect_exit(i);
  }
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    sample_server(i);
  }
  cluster_.scheduler.after(sample_interval, [this] { sample(); });
}

void GroundTruth::sample_server(std::size_t server) {
  const Node& node = *cluster_.nodes[server];
  has_fault_ = false;
  const std::uint64_t generation = exited_[server].value_or(node.generation());
  const bool shutdown_requested = administrator_.is_shutdown_requested(server, generation);
  if (shutdown_requested) {
    record_fault(server, LeaderFault::shutdown);
  }
  if (exited_[server] && !administrator_.has_emitted_stop(server, generation)) {
    record_fault(server, LeaderFault::killed);
    if (shutdown_requested) {
      // The shutdown may have got only as far as its leadership transfer.
      record_fault(server, LeaderFault::transfer_requested);
    }
  }
  if (node.paused()) {
    record_fault(server, LeaderFault::paused);
  }
  sample_quorum(server);
  const Duration write_max = cluster_.plan.latencies.write_max;
  if (node.disk_blocked_until > cluster_.scheduler.now() || node.latencies.write_max > write_max ||
      (node.space() != DiskSpace::none && node.pending_write_time() > write_max)) {
    record_fault(server, LeaderFault::slow_disk);
  }
  if (node.space() != DiskSpace::enough || node.reported_space() != DiskSpace::enough) {
    record_fault(server, LeaderFault::full_disk);
  }
  if (std::find(voters_.begin(), voters_.end(), server) == voters_.end()) {
    record_fault(server, LeaderFault::removed);
  }
  if (administrator_.last_transfer_time() >= cluster_.scheduler.now() - sample_interval) {
    record_fault(server, LeaderFault::transfer_requested);
  }
  if (!has_fault_ && cluster_.checker.last_leader() == server &&
      node.replica().status(node.now().mono).role == RaftRole::leader) {
    extend(healthy_leaderships_[server]);
  }
}

// Returns the generation of the process that exited if the server is down or has restarted since
// the last sample; otherwise nullopt. Node::generation() increases with every start and every exit.
std::optional<std::uint64_t> GroundTruth::detect_exit(std::size_t server) {
  const Node& node = *cluster_.nodes[server];
  const std::uint64_t before = std::exchange(last_generations_[server], node.generation());
  if (!node.running()) {
    return node.generation() == 0 ? 0 : node.generation() - 1;
  }
  return before != 0 && before != node.generation() ? std::optional(node.generation() - 2)
                                                    : std::nullopt;
}

bool GroundTruth::is_working(std::size_t server) const {
  const Node& node = *cluster_.nodes[server];
  return !exited_[server] && !node.paused() && node.space() != DiskSpace::none &&
         node.disk_blocked_until <= cluster_.scheduler.now();
}

// Records a fault if `server` lacks a quorum of working voters that it can reach in both
// directions.
void GroundTruth::sample_quorum(std::size_t server) {
  std::size_t partitioned = 0;
  std::size_t unavailable = 0;
  std::size_t down = 0;  // The unavailable voters whose process has exited.
  for (const std::size_t other : voters_) {
    if (other == server) {
      continue;
    }
    if (cluster_.network.is_cut(server, other) || cluster_.network.is_cut(other, server)) {
      ++partitioned;
    } else if (!is_working(other)) {
      ++unavailable;
      down += exited_[other] ? 1U : 0U;
    }
  }
  if (partitioned > 0 && 2 * (partitioned + unavailable) >= voters_.size()) {
    record_fault(server, LeaderFault::partitioned);
  }
  unavailable += is_working(server) ? 0U : 1U;
  down += exited_[server] ? 1U : 0U;
  if (unavailable > 0 && 2 * (partitioned + unavailable) >= voters_.size()) {
    const bool is_quorum_down = down > 0 && 2 * (partitioned + down) >= voters_.size();
    record_fault(server, is_quorum_down ? LeaderFault::quorum_down : LeaderFault::quorum_stalled);
  }
}

// Returns the voters in the configuration of the most recent leader. Reads that leader's disk only
// if the leader is down, because the disk may lag.
std::vector<std::size_t> GroundTruth::voters() const {
  const Node& leader = *cluster_.nodes[cluster_.checker.last_leader().value_or(0)];
  const Configuration configuration =
      leader.running() ? leader.configuration() : leader.disk().configuration().configuration;
  std::vector<std::size_t> numbers;
  for (const NodeId& voter : configuration.voters()) {
    numbers.push_back(node_index_of(voter));
  }
  return numbers;
}

void GroundTruth::record_fault(std::size_t server, LeaderFault fault) {
  has_fault_ = true;
  extend(fault_intervals_[server][static_cast<std::size_t>(fault)]);
}

void GroundTruth::extend(std::vector<Interval>& intervals) const {
  const Duration now = cluster_.scheduler.now();
  if (intervals.empty() || intervals.back().to + sample_interval < now) {
    intervals.push_back({now, now});
  }
  intervals.back().to = now;
}

}  // namespace graftd::sim
