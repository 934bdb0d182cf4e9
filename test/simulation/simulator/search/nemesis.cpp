#include "test/simulation/simulator/search/nemesis.hpp"

#include "test/simulation/simulator/search/forged_messages.hpp"
#include "viz/raft/sim/describe.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

namespace graftd::sim {

using std::chrono::milliseconds;

Nemesis::Nemesis(CheckedCluster& cluster, Administrator& administrator)
    : cluster_(cluster), administrator_(administrator) {
  cluster.crash_handler = [this](std::size_t node_index) { restart_later(node_index); };
}

void Nemesis::start() { schedule_next(); }

void Nemesis::schedule_next() {
  const Plan& plan = cluster_.plan;
  cluster_.scheduler.after(cluster_.rng.duration(plan.fault_interval_min, plan.fault_interval_max),
                           [this] { inject_next(); });
}

void Nemesis::inject_next() {
  if (stopped_) {
    return;
  }
  if (const FaultKind fault = random_fault(); !admits || admits(fault)) {
    inject(fault);
  }
  schedule_next();
}

void Nemesis::stop() {
  stopped_ = true;
  for (auto& [undo_id, undo] : std::exchange(undo_, {})) {
    undo();
  }
  cluster_.network.stop_faults();
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    Node& node = *cluster_.nodes[i];
    node.disarm_crash();
    node.stop_disk_faults();
    node.set_space(DiskSpace::enough);
    node.disk_blocked_until = {};
    node.resume();
    if (!node.running() && node.generation() > 0) {
      cluster_.start(i);
    }
  }
}

FaultKind Nemesis::random_fault() {
  const auto& weights = cluster_.plan.fault_weights;
  std::uint64_t choice =
      cluster_.rng.below(std::accumulate(weights.begin(), weights.end(), std::uint64_t{0}));
  std::size_t kind = 0;
  while (choice >= weights[kind]) {
    choice -= weights[kind++];
  }
  return static_cast<FaultKind>(kind);
}

void Nemesis::inject(FaultKind fault) {
  switch (fault) {
    case FaultKind::crash:
      return cluster_.nodes[random_target()]->crash("killed");
    case FaultKind::armed_crash:
      return cluster_.nodes[random_target()]->arm_crash(
          static_cast<CrashPoint>(cluster_.rng.below(crash_point_count)));
    case FaultKind::crash_all:
      return cluster_.rng.chance(300'000) ? crash_all() : void();
    case FaultKind::isolate:
      return isolate(false);
    case FaultKind::isolate_one_way:
      return isolate(true);
    case FaultKind::partition_halves:
      return partition_halves(false);
    case FaultKind::partition_bridge:
      return partition_halves(true);
    case FaultKind::partition_random_links:
      return partition_random_links();
    case FaultKind::pause:
      return pause();
    case FaultKind::slow_disk:
      return slow_disk();
    case FaultKind::wall_clock_jump:
      return change_clock(false);
    case FaultKind::clock_rate_change:
      return change_clock(true);
    case FaultKind::link_flap:
      return flap_link();
    case FaultKind::storm:
      return storm();
    case FaultKind::transfer_leadership:
      return administrator_.transfer_leadership();
    case FaultKind::add_member:
      return administrator_.add_member();
    case FaultKind::remove_member:
      return administrator_.remove_member();
    case FaultKind::wipe_member:
      return administrator_.wipe_member();
    case FaultKind::full_disk:
      return full_disk();
    case FaultKind::disk_corruption:
      return administrator_.corrupt_member_disk();
    case FaultKind::disk_rollback:
      return administrator_.roll_back_member_disk();
    case FaultKind::forged_messages:
      return forge_messages();
    case FaultKind::slow_links:
      return slow_links();
    case FaultKind::clean_shutdown:
      return administrator_.stop_member(random_target());
    case FaultKind::address_change:
      return administrator_.change_addresses();
    case FaultKind::duplicate_id:
      return administrator_.join_duplicate_id();
  }
}

// Prefers the most recently elected leader, because faults on the leader are the most revealing.
std::size_t Nemesis::random_target() {
  const auto leader = cluster_.checker.last_leader();
  return leader && cluster_.rng.chance(400'000) ? *leader
                                                : cluster_.rng.below(cluster_.nodes.size());
}

Duration Nemesis::random_duration() {
  const Plan& plan = cluster_.plan;
  return cluster_.rng.skewed_duration(plan.fault_duration_min, plan.fault_duration_max);
}

Nemesis::FaultIds Nemesis::emit_fault(std::string_view kind, std::size_t target) {
  return cluster_.fault_emitter == nullptr ? FaultIds{}
                                           : FaultIds{cluster_.fault_emitter->emit_begin(
                                                 kind, cluster_.nodes[target]->id().text)};
}

// Reports the isolation of a single node as one link to all peers, and any other partition as one
// link per pair of nodes.
Nemesis::FaultIds Nemesis::emit_partition(
    const std::set<std::pair<std::size_t, std::size_t>>& cuts) {
  FaultIds fault_ids;
  if (cluster_.fault_emitter == nullptr || cuts.empty()) {
    return fault_ids;
  }
  const auto emit = [&](std::size_t node, std::string_view peer) {
    const std::string& name = cluster_.nodes[node]->id().text;
    if (fault_ids.empty()) {
      fault_ids.push_back(cluster_.fault_emitter->emit_begin("partition", name, peer));
    } else {
      cluster_.fault_emitter->emit_link(fault_ids.front(), name, peer);
    }
  };
  for (std::size_t isolated = 0; isolated < cluster_.nodes.size(); ++isolated) {
    const bool is_isolated = std::all_of(cuts.begin(), cuts.end(), [&](const auto& cut) {
      return cut.first == isolated || cut.second == isolated;
    });
    if (is_isolated && cuts.size() + 1 >= cluster_.nodes.size()) {
      emit(isolated, "*");
      return fault_ids;
    }
  }
  for (const auto& [from, to] : cuts) {
    if (from < to || !cuts.contains({to, from})) {
      emit(from, cluster_.nodes[to]->id().text);
    }
  }
  return fault_ids;
}

void Nemesis::undo_later(FaultIds fault_ids, std::function<void()> undo) {
  undo_after(random_duration(), std::move(fault_ids), std::move(undo));
}

void Nemesis::undo_after(Duration duration, FaultIds fault_ids, std::function<void()> undo) {
  const std::uint64_t undo_id = ++last_undo_id_;
  undo_.emplace(undo_id, [this, fault_ids = std::move(fault_ids), undo = std::move(undo)] {
    undo();
    for (const std::uint64_t fault : fault_ids) {
      cluster_.fault_emitter->emit_end(fault);
    }
  });
  cluster_.scheduler.after(duration, [this, undo_id] {
    if (const auto found = undo_.extract(undo_id); !found.empty()) {
      found.mapped()();
    }
  });
}

void Nemesis::restart_later(std::size_t node_index) {
  cluster_.scheduler.after(stopped_ ? milliseconds(1) : random_duration(), [this, node_index] {
    if (!cluster_.nodes[node_index]->running()) {
      cluster_.start(node_index);
    }
  });
}

void Nemesis::crash_all() {
  for (const auto& node : cluster_.nodes) {
    node->crash("killed");
  }
}

void Nemesis::partition(const std::function<bool(std::size_t, std::size_t)>& is_cut) {
  std::set<std::pair<std::size_t, std::size_t>> cuts;
  std::string text = "# partition";
  for (std::size_t from = 0; from < cluster_.nodes.size(); ++from) {
    for (std::size_t to = 0; to < cluster_.nodes.size(); ++to) {
      if (from != to && is_cut(from, to)) {
        cluster_.network.cut(from, to);
        cuts.emplace(from, to);
        text += fmt::format(" {}>{}", from, to);
      }
    }
  }
  cluster_.coverage.add(Counter::partitions);
  cluster_.trace(text);
  FaultIds fault_ids = emit_partition(cuts);
  undo_later(std::move(fault_ids), [this, cuts = std::move(cuts)] {
    for (const auto& [from, to] : cuts) {
      cluster_.network.heal(from, to);
    }
  });
}

void Nemesis::isolate(bool one_way) {
  const std::size_t target = random_target();
  const bool inbound = !one_way || cluster_.rng.chance(500'000);
  const bool outbound = !one_way || !inbound;
  partition([&](std::size_t from, std::size_t to) {
    return (inbound && to == target) || (outbound && from == target);
  });
}

// With a bridge, one node can reach both halves. A leader that has lost its quorum must not keep
// that node from voting.
void Nemesis::partition_halves(bool with_bridge) {
  std::vector<bool> left;
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    left.push_back(cluster_.rng.chance(500'000));
  }
  const std::size_t bridge = with_bridge ? random_target() : cluster_.nodes.size();
  partition([&](std::size_t from, std::size_t to) {
    return from != bridge && to != bridge && left[from] != left[to];
  });
}

void Nemesis::partition_random_links() {
  const std::uint64_t probability = cluster_.rng.between(50'000, 600'000);
  partition([&](std::size_t, std::size_t) { return cluster_.rng.chance(probability); });
}

void Nemesis::slow_links() {
  const std::size_t target = random_target();
  cluster_.trace(fmt::format("# the links of {} are slow", cluster_.nodes[target]->id().text));
  cluster_.network.shape_links(target,
                               {.delay = cluster_.rng.skewed_duration({}, milliseconds(250)),
                                .bytes_per_second = cluster_.rng.skewed(5000, 250'000)});
  undo_later({}, [this, target] { cluster_.network.shape_links(target, {}); });
}

void Nemesis::pause() {
  const std::size_t target = random_target();
  Node& node = *cluster_.nodes[target];
  if (!node.running() || node.paused()) {
    return;
  }
  cluster_.coverage.add(Counter::pauses);
  cluster_.trace(fmt::format("# {} is paused", node.id().text));
  node.pause();
  undo_later(emit_fault("pause", target), [&node, generation = node.generation()] {
    if (node.generation() == generation) {
      node.resume();
    }
  });
}

// Either stalls a node's disk completely or raises its maximum log write latency 30-fold.
void Nemesis::slow_disk() {
  const std::size_t target = random_target();
  Node& node = *cluster_.nodes[target];
  cluster_.coverage.add(Counter::slow_disks);
  if (cluster_.rng.chance(500'000)) {
    node.disk_blocked_until = cluster_.scheduler.now() + random_duration();
    if (cluster_.fault_emitter != nullptr) {
      cluster_.fault_emitter->emit_interval("disk-slow", node.id().text, node.disk_blocked_until);
    }
    return;
  }
  node.latencies.write_max = cluster_.plan.latencies.write_max * 30;
  undo_later(emit_fault("disk-slow", target),
             [this, &node] { node.latencies = cluster_.plan.latencies; });
}

// Several nodes can be short of space at the same time. Their writes wait for space or are
// rejected.
void Nemesis::full_disk() {
  const std::size_t target = random_target();
  Node& node = *cluster_.nodes[target];
  if (node.space() != DiskSpace::enough) {
    return;
  }
  const DiskSpace space = cluster_.rng.chance(700'000) ? DiskSpace::none : DiskSpace::low;
  cluster_.coverage.add(Counter::full_disks);
  cluster_.trace(
      fmt::format("# free disk space of {}: {}", node.id().text, graftd::name_of(space)));
  node.set_space(space);
  const Duration duration =
      cluster_.rng.duration(cluster_.plan.fault_duration_min, 4 * cluster_.plan.fault_duration_max);
  undo_after(duration, emit_fault("disk-full", target), [this, &node] {
    cluster_.trace(fmt::format("# free disk space of {}: enough", node.id().text));
    node.set_space(DiskSpace::enough);
  });
}

void Nemesis::change_clock(bool changes_rate) {
  Node& node = *cluster_.nodes[random_target()];
  cluster_.coverage.add(Counter::clock_changes);
  if (changes_rate) {
    const std::uint64_t spread = cluster_.plan.clock_drift_ppm;
    node.set_clock_rate(
        static_cast<std::int64_t>(1'000'000 - spread + cluster_.rng.below(2 * spread + 1)));
  } else {
    const bool is_large_jump = cluster_.rng.chance(100'000);
    const Duration jump_max = is_large_jump ? std::chrono::minutes(60) : std::chrono::seconds(20);
    node.jump_wall(cluster_.rng.duration(-jump_max, jump_max));
  }
}

// Notifies a node that a peer connection came up or broke, although the peer did not start or
// crash.
void Nemesis::flap_link() {
  const std::size_t to = cluster_.rng.below(cluster_.nodes.size());
  const std::size_t peer = random_target();
  if (to != peer) {
    const bool up = cluster_.rng.chance(300'000);
    cluster_.notify_link_change(to, peer, up);
    if (!up) {
      cluster_.notify_link_change(to, peer, true);
    }
  }
}

// Sends one node a burst of up to 30 forged messages under the ID of another node.
void Nemesis::forge_messages() {
  const std::size_t to = random_target();
  const std::size_t claimed_sender = cluster_.rng.below(cluster_.nodes.size());
  for (std::uint64_t remaining = cluster_.rng.skewed(1, 30); remaining > 0 && to != claimed_sender;
       --remaining) {
    cluster_.scheduler.after(
        cluster_.rng.duration(Duration(1), milliseconds(100)),
        [this, to, claimed_sender] { deliver_forged_message(to, claimed_sender); });
  }
}

void Nemesis::deliver_forged_message(std::size_t node_index, std::size_t claimed_sender) {
  Node& to = *cluster_.nodes[node_index];
  if (!to.running()) {
    return;
  }
  const raft::HardState& state = to.disk().hard_state();
  raft::Message message = forge_message(cluster_.rng,
                                        cluster_.nodes[claimed_sender]->id(),
                                        to.id(),
                                        state.term,
                                        to.disk().last_index());
  const StorageId storage_id{~std::uint64_t{0}};
  const Endpoints endpoints{.from = message.from,
                            .from_storage_id = storage_id,
                            .to_storage_id = to.disk().storage_id(),
                            .expected_storage_id = {}};
  if (accepts_message(endpoints, to.configuration(), message.body)) {
    cluster_.coverage.add(Counter::forged_messages);
    cluster_.trace("> forged: " + describe(message));
    to.step(raft::ReceivedMessage{std::move(message), storage_id});
  }
}

void Nemesis::storm() {
  NetworkPlan conditions = cluster_.plan.network;
  conditions.in_order = false;
  conditions.loss_ppm = cluster_.rng.between(0, 400'000);
  conditions.duplicate_ppm = cluster_.rng.between(0, 300'000);
  conditions.late_ppm = cluster_.rng.between(0, 400'000);
  cluster_.coverage.add(Counter::storms);
  cluster_.network.begin_storm(conditions);
  FaultIds fault_ids;
  for (std::size_t i = 0; i < cluster_.nodes.size() && cluster_.fault_emitter != nullptr; ++i) {
    fault_ids.push_back(cluster_.fault_emitter->emit_begin("loss", cluster_.nodes[i]->id().text));
  }
  undo_later(std::move(fault_ids), [this] { cluster_.network.end_storm(); });
}

}  // namespace graftd::sim
