#pragma once

#include "cmd/sim/check/checker.hpp"
#include "cmd/sim/check/trace_hash.hpp"
#include "cmd/sim/clients.hpp"
#include "cmd/sim/discovery.hpp"
#include "cmd/sim/network.hpp"
#include "cmd/sim/output/event_lines.hpp"
#include "cmd/sim/plan.hpp"

#include <functional>
#include <map>
#include <string>
#include <utility>

namespace graftd::sim {

// All servers, the network between them, and everybody who watches.
class Cluster final : public NodeObserver {
 public:
  // Without a maker of storages the servers have the model of a disk alone.
  explicit Cluster(const Plan& plan, StorageFactory storage_factory = {});

  // The first servers, as the plan wants them.
  void boot();
  void start(std::size_t node_index);
  // Starts with nothing, under the same name (catalogue M16). It must not be running.
  void wipe(std::size_t node_index);
  // To what its disk was before its last start: when it was, and all others, who are reached, have
  // that start on their disks.
  bool can_roll_back_disk(std::size_t node_index) const;
  void roll_back_disk(std::size_t node_index);
  // Of one that is down: its disk is of no use after that.
  void recover_corrupted_disk(std::size_t node_index);
  void notify_link_change(std::size_t to, std::size_t peer, bool up);

  // Each line of the trace as it comes.
  void set_trace_printer(std::function<void(const std::string&)> print) {
    print_ = std::move(print);
  }

  // The events are told as lines, too. With `only`, nobody but their reader judges: what the
  // simulator's own checker finds does not count.
  void set_event_emitter(EventEmitter& emitter, bool stream_checker_only) {
    event_emitter_ = &emitter;
    stream_checker_only_ = stream_checker_only;
    for (const std::unique_ptr<Node>& node : nodes) {
      node->record_step_times();
    }
  }

  // So is what is done to it.
  void set_fault_emitter(FaultEmitter& emitter) { fault_emitter = &emitter; }

  void trace(const std::string& text);

  Node* random_running_node();
  void deliver_forged_message(std::size_t node_index, std::size_t claimed_sender);
  kv::JoinRequest make_join_request(std::size_t node_index) const;
  // Of another server that has the same name.
  kv::JoinRequest make_duplicate_join_request(std::size_t node_index);

  const Plan plan;
  Scheduler scheduler;
  Rng rng;
  Coverage coverage;
  Nodes nodes;
  Network network;
  Discovery discovery;
  Checker checker;
  RequestTracker requests;
  TraceHash trace_hash;
  std::function<void(std::size_t node_index)> crash_handler;
  FaultEmitter* fault_emitter = nullptr;  // nobody watches

 private:
  void on_send(Node& node, const raft::Message& message) override;
  void on_response(Node& node, replica::ClientResponse response) override;
  void on_events(Node& node, std::vector<event::Event> events) override;
  void on_log_written(Node& node, const raft::LogWrite& write) override;
  void on_snapshot_written(Node& node, const kv::SnapshotWrite& write) override;
  void on_crash(Node& node, std::string_view reason) override;
  void on_unreported_write(Node& node) override;
  void on_no_space(Node& node) override;
  void deliver(const Packet& packet);
  void handshake(std::size_t a, std::size_t b);
  template <class Check>
  void run_check(const Check& check);
  void make_nodes();
  void install_disk(Node& node, Disk disk, const replica::RecoveredState& content);
  Member make_member(std::size_t node_index, MemberRole role) const;

  void print(const std::string& text);

  StorageFactory storage_factory_;
  std::string encoded_;
  std::function<void(const std::string&)> print_;
  EventEmitter* event_emitter_ = nullptr;
  bool stream_checker_only_ = false;
  std::uint64_t last_storage_id_ = 0;
  std::map<std::size_t, Disk> disk_copies_;  // of each server's disk, before its last start
  // The lives in which two servers have met, by their numbers, the smaller first.
  std::map<std::pair<std::size_t, std::size_t>, std::pair<std::uint64_t, std::uint64_t>>
      handshakes_;
  std::map<std::size_t, std::uint64_t> kill_faults_;  // by the number of the server
};

}  // namespace graftd::sim
