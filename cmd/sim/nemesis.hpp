#pragma once

#include "cmd/sim/administrator.hpp"
#include "cmd/sim/cluster.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::sim {

// Does to the cluster what a plan allows, one fault after another, several at a time.
class Nemesis {
 public:
  Nemesis(Cluster& cluster, Administrator& administrator);

  void start();
  // Ends all faults and begins no others; servers that are down come back.
  void stop();

 private:
  void schedule_next();
  void inject_next();
  FaultKind random_fault();
  void inject(FaultKind fault);

  std::size_t random_target();
  Duration random_duration();
  // What whoever watches is told of: by these numbers it ends.
  using FaultIds = std::vector<std::uint64_t>;
  FaultIds emit_fault(std::string_view kind, std::size_t target);
  FaultIds emit_partition(const std::set<std::pair<std::size_t, std::size_t>>& cuts);
  // Undone after a while, or by stop().
  void undo_later(FaultIds fault_ids, std::function<void()> undo);
  void undo_after(Duration duration, FaultIds fault_ids, std::function<void()> undo);

  void crash_all();
  void isolate(bool one_way);
  void partition_halves(bool with_bridge);
  void partition_random_links();
  void partition(const std::function<bool(std::size_t, std::size_t)>& is_cut);
  void pause();
  void slow_disk();
  void full_disk();
  void change_clock(bool changes_rate);
  void flap_link();
  void forge_messages();
  void storm();
  void restart_later(std::size_t node_index);

  Cluster& cluster_;
  Administrator& administrator_;
  std::map<std::uint64_t, std::function<void()>> undo_;
  std::uint64_t last_undo_id_ = 0;
  bool stopped_ = false;
};

}  // namespace graftd::sim
