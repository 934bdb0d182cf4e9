#pragma once

#include "viz/sim/cluster.hpp"
#include "viz/sim/event_lines.hpp"

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::lessons {

// The simulated cluster of the Raft lessons: three voters and two spare nodes that can join. Clocks
// are exact, and messages are slow enough to watch. No faults occur except those requested through
// this class. Nodes are addressed by an index below node_count and are named "node0" to "node4".
class SmallCluster {
 public:
  // The number of nodes that are members from the start.
  static constexpr std::size_t initial_voters = 3;
  // The number of nodes, including the spare ones.
  static constexpr std::size_t node_count = 5;
  // The simulated time by which the cluster has elected its first leader.
  static constexpr Duration bootstrap_time = std::chrono::seconds(8);

  // Starts the initial voters. `wall_start` is the nodes' wall-clock time, since the Unix epoch, at
  // simulated time 0. `on_line` receives every event of the nodes, the clients and the faults as a
  // line of JSON.
  SmallCluster(Duration wall_start, const sim::EventEmitter::LineCallback& on_line);

  // Runs the simulation up to the simulated time `time`. Throws sim::InvariantViolation if a
  // node violates the contract of its simulated disk or of its event loop.
  void run_until(Duration time) { cluster_.scheduler.run_until(time); }

  // Returns the simulated time since the cluster was created.
  Duration now() const { return cluster_.scheduler.now(); }

  // ---- Faults and operations ----

  // Kills the node, which stays down until start() or restore(). Does nothing if it is already
  // down.
  void stop(std::size_t node_index);
  // Restarts a node that was stopped. Does nothing if the node is running or is a spare that was
  // never added.
  void start(std::size_t node_index);
  // Suspends the node, as SIGSTOP does. Does nothing if it is down or already paused.
  void pause(std::size_t node_index);
  // Ends a pause(). Does nothing if the node is not paused.
  void resume(std::size_t node_index);
  // Cuts the links in both directions between the node and `peer`, or between the node and all
  // other nodes if `peer` is nullopt. Does nothing if that partition already exists.
  void partition(std::size_t node_index, std::optional<std::size_t> peer = std::nullopt);
  // Heals the partitions created by partition() calls that named this node, as either argument. The
  // node still cannot reach a node that was itself cut off from all others.
  void reconnect(std::size_t node_index);
  // Undoes the node's faults: heals its partitions, resumes it, and restarts it if it was stopped.
  void restore(std::size_t node_index);
  // Undoes all faults: heals all partitions, resumes paused nodes and restarts stopped ones.
  void restore_all();
  // Submits a put of `pair` to the node, with a timeout of 5 simulated seconds. The optional
  // `on_response` runs once with the response, or with nullopt if the node goes down first.
  // Requires: the node is running.
  void write(
      std::size_t node_index,
      const kv::PutOp& pair,
      sim::ResponseCallback on_response = [](const auto&) {});
  // Like write(), for a read, which is not reported as a client operation.
  void read(std::size_t node_index, kv::Request request, sim::ResponseCallback on_response);
  // Starts the next spare node, begins joining it to the cluster, and returns its index. If no
  // spare is left, the last node is removed, wiped and joined again. The join completes as
  // simulated time passes.
  std::size_t add_node();

  // ---- State ----

  // Returns the simulated node with this index, whether or not it is running.
  const sim::Node& node(std::size_t node_index) const { return *cluster_.nodes[node_index]; }

  // Returns the node's Raft status, or nullopt if the node is down.
  std::optional<kv::StatusResponse> status(std::size_t node_index) const;

  // Returns the IDs of all nodes that have ever been started, in index order.
  std::vector<std::string> names() const;

  // Returns the index of the node with the ID `name`, or nullopt if no such node has ever been
  // started.
  std::optional<std::size_t> find_node(std::string_view name) const;
  // Returns the index of the node that considers itself leader in the highest term, even if it is
  // partitioned. Ignores paused nodes. Returns nullopt if there is no leader.
  std::optional<std::size_t> leader() const;
  // Returns true if a partition created by partition(node_index, ...) is still in effect. Being the
  // `peer` of another node's partition does not count.
  bool is_partitioned(std::size_t node_index) const;
  // Returns true if there is a leader and no partition, and every member is running, is not paused,
  // follows that leader, and has committed the leader's whole log.
  bool is_healthy() const;

 private:
  struct Partition {
    std::size_t node = 0;
    std::vector<std::size_t> peers;
    std::uint64_t fault_id = 0;
  };

  void set_links(const Partition& partition, bool connected);
  void try_join(std::size_t node_index);
  void remove_and_rejoin(std::size_t node_index);
  void emit_stats();
  bool is_caught_up_with(std::size_t node_index, const kv::StatusResponse& leader) const;

  sim::Cluster cluster_;
  sim::EventEmitter event_emitter_;
  sim::FaultEmitter fault_emitter_;
  std::vector<Partition> partitions_;
  std::map<std::size_t, std::uint64_t> pause_faults_;  // Node index -> fault ID.
  std::array<bool, node_count> started_{};             // Whether each node has ever been started.
  bool leaving_ = false;  // The last node is being removed so that it can join again.
  std::size_t last_operation_ = 0;
};

}  // namespace graftd::lessons
