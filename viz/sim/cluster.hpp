#pragma once

#include "test/sim/checked/checker.hpp"
#include "test/sim/checked/trace_hash.hpp"
#include "viz/sim/event_lines.hpp"
#include "viz/sim/network.hpp"
#include "viz/sim/plan.hpp"
#include "viz/sim/request_tracker.hpp"

#include <functional>
#include <map>
#include <string>
#include <utility>

// The deterministic simulator. It runs a whole cluster in one thread and in simulated time. The
// nodes run the production code of core/; only the network, disks and clocks are simulated. The
// Raft lessons (cmd/vizor/lessons) run on it, and so do the tests in test/sim and test/scenarios.
//
// The main types are:
//   Plan            all parameters of a run, including the seed (plan.hpp)
//   Scheduler       the event queue and simulated time (schedule.hpp)
//   Cluster         owns and connects the nodes, the network and the checker
//   Node            one replica with its clock, its disk and its crash points
//   Disk, Storage   a model of durable state, and optionally the real storage code as well
//   Network         lossy links that can be cut
//   Coverage        counts the situations that a run has exercised
//   Checker         Raft invariants, checked on every message, disk write and event
//   TraceHash       a hash of the run, for testing determinism
//
// describe.hpp formats a run as a trace, and event_lines.hpp as the events that vizor reads.
//
// Rules for this module: do not read real clocks or use unseeded randomness, and do not let the
// iteration order of a hash table affect a run. An additional draw from a shared Rng changes the
// run of every seed. Nothing here is thread-safe, but separate runs are independent. Scheduled
// actions refer to the objects that scheduled them, so those objects must live as long as the
// scheduler runs.
//
// Sockets, TLS, the HTTP and gRPC APIs, authentication and threads are not simulated.

namespace graftd::sim {

// A simulated cluster: the nodes, the network between them, the scheduler that drives them, and the
// checker. The cluster routes each node's output to the network, the clients and the checker. Nodes
// are addressed by their index in `nodes`. Any call that runs a node or the scheduler can throw
// InvariantViolation.
class Cluster final : public NodeObserver {
 public:
  // Creates the plan's voters and spare nodes, all down and with empty disks. If `storage_factory`
  // is empty, the nodes keep their data only in the in-memory Disk model and do not run the
  // production storage code.
  explicit Cluster(const Plan& plan, StorageFactory storage_factory = {});

  // Gives the initial voters their first configuration and starts them. If
  // Plan::starts_with_one_node is set, only node 0 is bootstrapped. Must be called only once.
  void boot();
  // Recovers a node from its disk, starts it, and performs the peer handshake with every reachable
  // node. Requires: the node is down.
  void start(std::size_t node_index);
  // Gives a node an empty disk with a new storage ID; the node ID stays the same. The node thus
  // forgets its votes and the entries that it acknowledged. Requires: the node is down.
  void wipe(std::size_t node_index);
  // Returns true if the node's disk can be replaced with an older copy and the cluster would detect
  // that. This is the case if the node is running, a copy of its current disk from before a restart
  // exists, and every other member is reachable and has stored the number of the node's latest
  // start. Always false if the cluster has a StorageFactory, because no copies are taken then.
  bool can_roll_back_disk(std::size_t node_index) const;
  // Replaces a node's disk with the copy made before its last start. Requires: can_roll_back_disk()
  // returned true and the node has been crashed since.
  void roll_back_disk(std::size_t node_index);
  // Corrupts a node's files and checks that recovery either fails or returns the complete data.
  // Does nothing unless the cluster has a StorageFactory, because the Disk model has no files.
  // Requires: the node is down, and is wiped before it starts again.
  void recover_corrupted_disk(std::size_t node_index);
  // Notifies node `to`, after a random network delay, that its connection to node `peer` came up or
  // went down. Does not affect the delivery of messages.
  void notify_link_change(std::size_t to, std::size_t peer, bool up);

  // Sets the callback that receives each line of the human-readable trace, prefixed with the
  // simulated time. An empty callback disables tracing.
  void set_trace_printer(std::function<void(const std::string&)> print) {
    print_ = std::move(print);
  }

  // Sends the nodes' events to `emitter`, which must outlive the run. `stream_checker_only` tests
  // the invariant checker of vizor, the web UI: the simulator then ignores the violations that its
  // own Checker finds in messages, events and log writes, so vizor must find them in the events.
  void set_event_emitter(EventEmitter& emitter, bool stream_checker_only) {
    event_emitter_ = &emitter;
    stream_checker_only_ = stream_checker_only;
    for (const std::unique_ptr<Node>& node : nodes) {
      node->record_step_times();
    }
  }

  // Reports injected faults to `emitter`, which must outlive the run.
  void set_fault_emitter(FaultEmitter& emitter) { fault_emitter = &emitter; }

  // Adds `text` as one line to the trace. Does nothing if no trace printer is set.
  void trace(const std::string& text);

  // Returns a random running node, which may be paused, or null if all nodes are down.
  Node* random_running_node();
  // Returns the request that adds the node to the cluster with its current addresses and storage
  // ID.
  kv::JoinRequest make_join_request(std::size_t node_index) const;
  // Returns a join request from a nonexistent second node that has this node's ID, but different
  // addresses and a new storage ID.
  kv::JoinRequest make_duplicate_join_request(std::size_t node_index);

  const Plan plan;
  Scheduler scheduler;
  Rng rng;
  Coverage coverage;
  Nodes nodes;  // The initial voters, followed by the spare nodes.
  Network network;
  // The peer address that each node announces. Messages find a node wherever it is.
  std::vector<std::string> addresses;
  Checker checker;
  RequestTracker requests;
  TraceHash trace_hash;
  // Called after a node has crashed or shut down. Must be set before the first crash.
  std::function<void(std::size_t node_index)> crash_handler;
  // Let a test examine the output of the nodes first. A message is dropped if its filter returns
  // false.
  std::function<bool(Node&, const raft::Message&)> message_filter;
  std::function<void(Node&, replica::ClientResponse&)> response_filter;
  std::function<void(Node&, const event::Event&)> event_handler;
  FaultEmitter* fault_emitter = nullptr;  // Null if faults are not reported.

 private:
  void on_send(Node& node, const raft::Message& message) override;
  void on_response(Node& node, replica::ClientResponse response) override;
  void on_events(Node& node, std::vector<event::Event> events) override;
  void on_log_written(Node& node, const raft::LogWrite& write) override;
  void on_snapshot_written(Node& node, const kv::SnapshotWrite& write) override;
  void on_crash(Node& node, std::string_view reason) override;
  void on_unreported_write(Node& node) override;
  void on_no_space(Node& node) override;
  void on_loaded(Node& node, const replica::ValuesLoaded& loaded) override;
  void deliver(const Packet& packet);
  void handshake(std::size_t a, std::size_t b);
  template <class Check>
  void run_check(const Check& check);
  void make_nodes();
  void install_disk(Node& node, Disk disk, const replica::RecoveredState& content);
  Member make_member(std::size_t node_index, MemberRole role) const;

  void print(const std::string& text);

  StorageFactory storage_factory_;
  std::string encoded_;  // Reused buffer for encoding messages.
  std::function<void(const std::string&)> print_;
  EventEmitter* event_emitter_ = nullptr;
  bool stream_checker_only_ = false;
  std::uint64_t last_storage_id_ = 0;
  std::map<std::size_t, Disk> disk_copies_;  // Each node's disk as it was before its last start.
  // For each pair of node indexes (smaller first), the nodes' generations at their last handshake.
  std::map<std::pair<std::size_t, std::size_t>, std::pair<std::uint64_t, std::uint64_t>>
      handshakes_;
  // Node index -> ID of its active "kill" fault.
  std::map<std::size_t, std::uint64_t> kill_faults_;
};

}  // namespace graftd::sim
