#pragma once

#include "core/replica/replica.hpp"
#include "core/replica/replica_loop.hpp"
#include "viz/raft/scenarios/network.hpp"
#include "viz/raft/sim/disk.hpp"

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace graftd::scenarios {

// The replicas, disks and clocks of a scenario. Nothing happens spontaneously: each server has its
// own clock, which advances only on request, and messages stay in `network` until the caller
// delivers them. Disk writes complete immediately unless they are held.
//
// Unless stated otherwise, a method throws std::out_of_range if the server `id` has not been added.
// Inputs to a server that is down are discarded. Not thread-safe.
class ScenarioCluster {
 public:
  // The time that a message takes during play().
  static constexpr Duration latency = std::chrono::milliseconds(25);

  // `observer` must outlive this object.
  explicit ScenarioCluster(Observer& observer) : network(observer), observer_(observer) {
    options.rules = &rules_;
  }

  replica::Options options;             // Used by later calls of start().
  bool carries_commit_notices = false;  // If false, the network loses them.
  bool evicts_values = false;           // If true, reads of saved values can need finish_load().

  // Removes all servers, messages and cuts, restores a missing rule, and sets now() to 0.
  void clear();
  // Takes `rule` out of all servers, including those that are running.
  void omit(Rule rule);

  std::optional<Rule> missing_rule() const { return rules_.missing; }

  // Adds a stopped server whose disk holds `content`, replacing any server with this ID. The new
  // server continues the incarnation numbers of the old one but has no record of them, like an old
  // copy of a data directory.
  void add(const NodeId& id, StorageId storage_id, replica::RecoveredState content);

  bool contains(const NodeId& id) const { return servers_.contains(id); }

  // Creates the server's replica from its disk, with a new incarnation and the current `options`.
  void start(const NodeId& id);
  // Stops the server and discards its incomplete writes. Its disk and clock are retained.
  void crash(const NodeId& id);
  // Stops the server and gives it an empty disk with a new storage ID.
  void wipe(const NodeId& id);
  // Stops the server and rolls its disk back to `disk`, an earlier copy of disk_of(id).
  void restore_disk(const NodeId& id, sim::Disk disk);

  // Returns how far the next three methods have advanced all clocks together.
  Duration now() const { return now_; }

  // Advances all clocks by `duration` without running any timer.
  void pause(Duration duration);
  // Advances all clocks by `duration`. On the way, runs each timer when it is due, and delivers
  // each message when it has been in flight for `latency`.
  void play(Duration duration);
  // Advances all clocks to the earliest time at which the server's election timer could expire, and
  // makes it expire, as if the server had drawn the shortest timeout. For a leader, advances them
  // to its next heartbeat or quorum check. No other server's timer runs. Requires: the server is
  // running.
  void fire_timer(const NodeId& id);

  // Returns the reading of the server's monotonic clock.
  Instant clock_of(const NodeId& id) const { return Instant(servers_.at(id).time); }

  // Advances the server's clock to its next timer deadline, unless that has passed, and runs the
  // due timers.
  void tick(const NodeId& id);
  // Sets the server's wall clock to its monotonic clock plus `offset`.
  void set_wall_clock(const NodeId& id, Duration offset);
  // Advances the server's clock by `duration` without running its timers.
  void sleep(const NodeId& id, Duration duration);
  // Advances the server's clock by `duration` and runs each timer that becomes due on the way.
  void wait(const NodeId& id, Duration duration);
  // Notifies the server that its connection to `peer` is up or down, after a handshake() if it is
  // up. Does not affect the delivery of messages.
  void set_link(const NodeId& id, const NodeId& peer, bool up);
  // Performs the peer handshake, in which two servers exchange storage IDs and incarnations. Does
  // nothing if either server is unknown or down, or if their current incarnations have already done
  // so. deliver() calls this before it delivers a message.
  void handshake(const NodeId& a, const NodeId& b);
  // Submits a client request that expires after `timeout` on the server's clock. The response is
  // appended to `output` when the server produces it.
  void submit(const NodeId& id, kv::Request request, Duration timeout);

  // While `held` is true, the server's log writes stay pending until finish_log_write(). Setting it
  // to false completes the pending write.
  void hold_log_writes(const NodeId& id, bool held);
  // Completes the server's pending log write, if there is one. Does not release the hold.
  void finish_log_write(const NodeId& id);
  // While `held` is true, the server's snapshot writes stay pending until finish_snapshot_write().
  // Setting it to false completes the pending write.
  void hold_snapshot_writes(const NodeId& id, bool held);
  // Completes the server's pending snapshot write, if there is one. Does not release the hold.
  void finish_snapshot_write(const NodeId& id);
  // Ends the server's oldest load of values that are not cached, or returns false if there is none.
  bool finish_load(const NodeId& id, bool fails = false);
  // Reports the free disk space to the server. DiskSpace::none also holds its log and snapshot
  // writes; any other value releases both holds.
  void set_disk_space(const NodeId& id, DiskSpace space);

  // Delivers a message and prints it to `output`. Discards it silently if its link is cut or the
  // receiver is unknown or down, and with an "x" line if the storage IDs do not match (see
  // sim::accepts_message()).
  void deliver(Packet packet);
  // Reports the loss of a message that the caller has taken out of the network.
  void drop(const Packet& packet);
  // Reports that the caller has taken a message out of the network in order to deliver it later.
  void hold(const Packet& packet);
  // Puts a copy of a message in flight.
  void duplicate(Packet packet);

  // Returns the server's response to a status request, or a default value if the server is down.
  kv::StatusResponse status_of(const NodeId& id);

  // Returns the server's disk, which contains only the completed writes.
  const sim::Disk& disk_of(const NodeId& id) const { return servers_.at(id).disk; }

  std::vector<NodeId> node_ids() const;

  bool is_running(const NodeId& id) const { return servers_.at(id).loop != nullptr; }

  void step(const NodeId& id, replica::Input input);

  // Requires: the server is running.
  replica::Replica& replica_of(const NodeId& id) { return *servers_.at(id).replica; }

  const replica::Replica& replica_of(const NodeId& id) const { return *servers_.at(id).replica; }

  // Appends a line to `output`, unless it is empty.
  void print_line(const std::string& line);

  Network network;
  std::string output;  // One line per delivered message, event and client response.

 private:
  struct Server {
    sim::Disk disk;
    Duration time{};  // The monotonic clock.
    Duration wall_offset{};
    bool log_held = false;
    bool snapshot_held = false;
    std::optional<raft::LogWrite> log_write;          // The pending log write.
    std::optional<kv::SnapshotWrite> snapshot_write;  // The pending snapshot write.
    std::unique_ptr<replica::Replica> replica;
    std::unique_ptr<replica::Loop> loop;  // Null while the server is down.
    Instant deadline;                     // When the replica needs its next tick.
    std::list<kv::SharedValueLoad> loads{};
    bool flush_due = false;
  };

  void reset_handshakes(const NodeId& id);
  replica::Callbacks make_callbacks(const NodeId& id, Server& server);
  void send(const Server& server, raft::Message message);
  void advance_clocks(Duration duration);

  // Flushes the server's loop and completes the writes that are not held, until no work remains.
  void run_until_idle(Server& server);
  static void complete_log_write(Server& server);
  void complete_snapshot_write(Server& server) const;

  Observer& observer_;
  Omissions rules_;
  Duration now_{};
  std::map<NodeId, Server> servers_;
  std::set<std::pair<NodeId, NodeId>> handshakes_;  // Contains each pair in both orders.
  std::optional<kv::StatusResponse> last_status_;
  std::uint64_t last_request_id_ = 0;
  std::uint64_t last_storage_id_ = 100;  // wipe() assigns the IDs above this one.
};

}  // namespace graftd::scenarios
