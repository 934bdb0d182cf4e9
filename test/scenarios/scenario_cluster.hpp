#pragma once

#include "cmd/sim/disk.hpp"
#include "core/replica/replica.hpp"
#include "core/replica/replica_loop.hpp"

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace graftd::scenarios {

// The servers of a story. Nothing happens by itself: each has its own clock, which stands still,
// and messages wait until they are delivered. What is told gathers in `output`.
class ScenarioCluster {
 public:
  struct Packet {
    raft::Message message;
    StorageId from_storage_id;
    StorageId expected_storage_id;
  };

  replica::Options options;  // of servers that start from now on

  // No servers; the next ones never met those that there were.
  void clear();
  void add(const NodeId& id, StorageId storage_id, replica::RecoveredState content);

  bool contains(const NodeId& id) const { return servers_.contains(id); }

  void start(const NodeId& id);
  void crash(const NodeId& id);
  void wipe(const NodeId& id);
  // It is down then, and has this disk, which it had once.
  void restore_disk(const NodeId& id, sim::Disk disk);

  // Moves the server's clock to its deadline.
  void tick(const NodeId& id);
  // Its wall clock shows so much more than time has passed.
  void set_wall_clock(const NodeId& id, Duration offset);
  void sleep(const NodeId& id, Duration duration);
  // The same, and ticks at each deadline on the way.
  void wait(const NodeId& id, Duration duration);
  void set_link(const NodeId& id, const NodeId& peer, bool up);
  // Links come about: servers tell each other who they are, once for each pair of their lives. Also
  // before the first message between two.
  void handshake(const NodeId& a, const NodeId& b);
  void submit(const NodeId& id, kv::Request request, Duration timeout);
  // The same, and what the server asks the others then is answered at once, and not told: before a
  // leader counts on its members, it asks whether they are there (catalogue M24).
  void submit_and_confirm(const NodeId& id, kv::Request request, Duration timeout);

  // Writes end at once, or when they are let.
  void hold_log_writes(const NodeId& id, bool held);
  void finish_log_write(const NodeId& id);
  // The same of the state.
  void hold_snapshot_writes(const NodeId& id, bool held);
  void finish_snapshot_write(const NodeId& id);
  // Without any, writes are held, too.
  void set_disk_space(const NodeId& id, DiskSpace space);

  // To a server that is down, or to another directory than was meant: lost.
  void deliver(Packet packet);

  kv::StatusResponse status_of(const NodeId& id);

  const sim::Disk& disk_of(const NodeId& id) const { return servers_.at(id).disk; }

  std::vector<NodeId> node_ids() const;

  bool is_running(const NodeId& id) const { return servers_.at(id).loop != nullptr; }

  std::list<Packet> in_flight;
  std::string output;

 private:
  struct Server {
    sim::Disk disk;
    Duration time{};
    Duration wall_offset{};
    bool log_held = false;
    bool snapshot_held = false;
    std::optional<raft::LogWrite> log_write;
    std::optional<kv::SnapshotWrite> snapshot_write;
    std::unique_ptr<replica::Replica> replica;
    std::unique_ptr<replica::Loop> loop;
    Instant deadline;
    bool flush_due = false;
  };

  void reset_handshakes(const NodeId& id);
  replica::Callbacks make_callbacks(const NodeId& id, Server& server);
  void step(const NodeId& id, replica::Input input);
  void run_until_idle(Server& server);
  static void complete_log_write(Server& server);
  static void complete_snapshot_write(Server& server);
  void print_line(const std::string& line);

  std::map<NodeId, Server> servers_;
  std::set<std::pair<NodeId, NodeId>> handshakes_;  // both orders
  std::optional<kv::StatusResponse> last_status_;
  std::uint64_t last_request_id_ = 0;
  std::uint64_t last_storage_id_ = 100;
};

}  // namespace graftd::scenarios
