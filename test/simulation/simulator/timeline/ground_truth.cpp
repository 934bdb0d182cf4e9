#include "test/simulation/simulator/timeline/ground_truth.hpp"

#include <boost/algorithm/cxx11/any_of.hpp>
#include <boost/range/irange.hpp>

#include <algorithm>
#include <utility>

namespace graftd::sim {

bool GroundTruth::had(const std::string& server,
                      ServerFault fault,
                      Duration from,
                      Duration to) const {
  const auto found = faults.find(server);
  return found != faults.end() &&
         std::ranges::any_of(found->second[static_cast<std::size_t>(fault)],
                             [&](const Interval& interval) {
                               return interval.from <= to + sample_interval &&
                                      interval.to >= from - sample_interval;
                             });
}

FaultSampler::FaultSampler(CheckedCluster& cluster,
                           const Administrator& administrator,
                           GroundTruth& truth)
    : cluster_(cluster),
      administrator_(administrator),
      truth_(truth),
      last_generations_(cluster.nodes.size()),
      exited_(cluster.nodes.size()) {}

void FaultSampler::start() {
  sample();
  cluster_.scheduler.after(GroundTruth::sample_interval, [this] { start(); });
}

void FaultSampler::sample() {
  voters_ = voters();
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    exited_[i] = detect_exit(i);
  }
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    sample_server(i);
  }
}

void FaultSampler::sample_server(std::size_t server) {
  const Node& node = *cluster_.nodes[server];
  const std::uint64_t generation = exited_[server].value_or(node.generation());
  const bool shutdown_requested = administrator_.is_shutdown_requested(server, generation);
  if (shutdown_requested) {
    record_fault(server, ServerFault::shutdown);
  }
  if (exited_[server] || administrator_.has_emitted_stop(server, generation)) {
    record_fault(server, ServerFault::down);
  }
  if (exited_[server] && !administrator_.has_emitted_stop(server, generation)) {
    record_fault(server, ServerFault::killed);
  }
  if (node.paused()) {
    record_fault(server, ServerFault::paused);
  }
  sample_links(server);
  const Duration write_max = cluster_.plan.latencies.write_max;
  if (node.disk_blocked_until > cluster_.scheduler.now() || node.latencies.write_max > write_max ||
      (node.space() != DiskSpace::none && node.pending_write_time() > write_max)) {
    record_fault(server, ServerFault::slow_disk);
  }
  if (node.space() != DiskSpace::enough || node.reported_space() != DiskSpace::enough) {
    record_fault(server, ServerFault::full_disk);
  }
  if (std::find(voters_.begin(), voters_.end(), server) == voters_.end()) {
    record_fault(server, ServerFault::removed);
  }
  if (administrator_.last_transfer_time() >=
      cluster_.scheduler.now() - GroundTruth::sample_interval) {
    record_fault(server, ServerFault::transfer_requested);
  }
}

// Returns the generation of the process that exited if the server is down or has restarted since
// the last sample; otherwise nullopt. Node::generation() increases with every start and every exit.
std::optional<std::uint64_t> FaultSampler::detect_exit(std::size_t server) {
  const Node& node = *cluster_.nodes[server];
  const std::uint64_t before = std::exchange(last_generations_[server], node.generation());
  if (!node.running()) {
    return node.generation() == 0 ? 0 : node.generation() - 1;
  }
  return before != 0 && before != node.generation() ? std::optional(node.generation() - 2)
                                                    : std::nullopt;
}

bool FaultSampler::is_working(std::size_t server) const {
  const Node& node = *cluster_.nodes[server];
  return !exited_[server] && !node.paused() && node.space() != DiskSpace::none &&
         node.disk_blocked_until <= cluster_.scheduler.now();
}

void FaultSampler::sample_links(std::size_t server) {
  const auto is_cut = [&](std::size_t other) {
    return cluster_.network.is_cut(server, other) || cluster_.network.is_cut(other, server);
  };
  if (boost::algorithm::any_of(boost::irange(cluster_.nodes.size()), is_cut)) {
    record_fault(server, ServerFault::link_cut);
  }
  if (2 * std::ranges::count_if(voters_, is_cut) >= std::ssize(voters_)) {
    record_fault(server, ServerFault::cut_off);
  }
  const auto is_missing = [&](std::size_t voter) { return is_cut(voter) || !is_working(voter); };
  if (2 * std::ranges::count_if(voters_, is_missing) >= std::ssize(voters_)) {
    record_fault(server, ServerFault::no_quorum);
  }
}

// Returns the voters in the configuration of the most recent leader. Reads that leader's disk only
// if the leader is down, because the disk may lag.
std::vector<std::size_t> FaultSampler::voters() const {
  const Node& leader = *cluster_.nodes[cluster_.checker.last_leader().value_or(0)];
  const Configuration configuration =
      leader.running() ? leader.configuration() : leader.disk().configuration().configuration;
  std::vector<std::size_t> numbers;
  for (const NodeId& voter : configuration.voters()) {
    numbers.push_back(node_index_of(voter));
  }
  return numbers;
}

void FaultSampler::record_fault(std::size_t server, ServerFault fault) {
  auto& intervals =
      truth_.faults[cluster_.nodes[server]->id().text][static_cast<std::size_t>(fault)];
  const Duration now = cluster_.scheduler.now();
  if (intervals.empty() || intervals.back().to + GroundTruth::sample_interval < now) {
    intervals.push_back({now, now});
  }
  intervals.back().to = now;
}

}  // namespace graftd::sim
