#pragma once

#include "cmd/sim/cluster.hpp"
#include "cmd/sim/output/event_lines.hpp"

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::lessons {

// Three simulated servers, and two that may join them, for people who learn. Their clocks are right
// and their messages slow, so that one can watch. Nothing happens to them but what is asked for
// here.
class SmallCluster {
 public:
  static constexpr std::size_t initial_voters = 3;
  static constexpr std::size_t node_count = 5;
  // Of simulated time: by then it has a leader.
  static constexpr Duration bootstrap_time = std::chrono::seconds(8);

  // `clocks_start` is what the servers' wall clocks show at its beginning.
  SmallCluster(Duration wall_start, sim::EventEmitter::LineCallback on_line);

  void run_until(Duration time) { cluster_.scheduler.run_until(time); }

  Duration now() const { return cluster_.scheduler.now(); }

  // ---- what may be done to it; what is so already is left as it is ----

  void stop(std::size_t node_index);
  void start(std::size_t node_index);
  void pause(std::size_t node_index);
  void resume(std::size_t node_index);
  // From all others, or from one.
  void partition(std::size_t node_index, std::optional<std::size_t> peer = std::nullopt);
  void reconnect(std::size_t node_index);
  // Undoes all of these.
  void restore(std::size_t node_index);
  void restore_all();
  // The server must run.
  void write(
      std::size_t node_index,
      const kv::PutOp& pair,
      sim::ResponseCallback on_response = [](const auto&) {});
  // Returns who joins: the first that is no member; when all are, the last one leaves before, and
  // comes back with nothing.
  std::size_t add_node();

  // ---- what it is like ----

  const sim::Node& node(std::size_t node_index) const { return *cluster_.nodes[node_index]; }

  // Nothing while it is down.
  std::optional<kv::StatusResponse> status(std::size_t node_index) const;

  // Of all that were started ever.
  std::vector<std::string> names() const;

  std::optional<std::size_t> find_node(std::string_view name) const;
  // The one that leads in the highest term, whether or not others hear it.
  std::optional<std::size_t> leader() const;
  bool is_partitioned(std::size_t node_index) const;
  // All members run, hear each other, follow one leader, and have what it has.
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
  std::map<std::size_t, std::uint64_t> pause_faults_;  // by the number of the server; the fault
  std::array<bool, node_count> started_{};
  bool leaving_ = false;  // the last one, to join anew
  std::size_t last_operation_ = 0;
};

}  // namespace graftd::lessons
