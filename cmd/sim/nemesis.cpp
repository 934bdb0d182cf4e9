#include "cmd/sim/nemesis.hpp"

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

namespace graftd::sim {

using std::chrono::milliseconds;

Nemesis::Nemesis(Cluster& cluster, Administrator& administrator)
    : cluster_(cluster), administrator_(administrator) {
  cluster.on_death = [this](std::size_t number) { restart_later(number); };
}

void Nemesis::start() { rest(); }

void Nemesis::rest() {
  const Plan& plan = cluster_.plan;
  cluster_.schedule.after(cluster_.chance.time(plan.fault_pause_min, plan.fault_pause_max),
                          [this] { act(); });
}

void Nemesis::act() {
  if (stopped_) {
    return;
  }
  inflict(draw_fault());
  rest();
}

void Nemesis::stop() {
  stopped_ = true;
  for (auto& [number, undo] : std::exchange(undo_, {})) {
    undo();
  }
  cluster_.network.calm_down();
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    Node& node = *cluster_.nodes[i];
    node.disarm();
    node.calm_disk();
    node.set_space(DiskSpace::enough);
    node.disk_blocked_until = {};
    node.resume();
    if (!node.running() && node.life() > 0) {
      cluster_.start(i);
    }
  }
}

FaultKind Nemesis::draw_fault() {
  const auto& weights = cluster_.plan.fault_weights;
  std::uint64_t at =
      cluster_.chance.below(std::accumulate(weights.begin(), weights.end(), std::uint64_t{0}));
  std::size_t kind = 0;
  while (at >= weights[kind]) {
    at -= weights[kind++];
  }
  return static_cast<FaultKind>(kind);
}

void Nemesis::inflict(FaultKind fault) {
  switch (fault) {
    case FaultKind::crash:
      return cluster_.nodes[draw_target()]->crash("killed");
    case FaultKind::armed_crash:
      return cluster_.nodes[draw_target()]->arm(
          static_cast<CrashPoint>(cluster_.chance.below(crash_points)));
    case FaultKind::crash_all:
      return cluster_.chance.happens(300'000) ? crash_all() : void();
    case FaultKind::isolate:
      return isolate(false);
    case FaultKind::isolate_one_way:
      return isolate(true);
    case FaultKind::halves:
      return halves(false);
    case FaultKind::bridge:
      return halves(true);
    case FaultKind::random_cuts:
      return random_cuts();
    case FaultKind::pause:
      return pause();
    case FaultKind::slow_disk:
      return slow_disk();
    case FaultKind::wall_jump:
      return change_clock(false);
    case FaultKind::rate_change:
      return change_clock(true);
    case FaultKind::link_hint:
      return hint();
    case FaultKind::storm:
      return storm();
    case FaultKind::transfer:
      return administrator_.transfer();
    case FaultKind::add_member:
      return administrator_.add_member();
    case FaultKind::remove_member:
      return administrator_.remove_member();
    case FaultKind::wipe_member:
      return administrator_.wipe_member();
    case FaultKind::full_disk:
      return full_disk();
    case FaultKind::damaged_disk:
      return administrator_.damage_member();
    case FaultKind::old_copy:
      return administrator_.put_back_member();
    case FaultKind::stranger:
      return call_stranger();
    case FaultKind::orderly_stop:
      return administrator_.stop_member(draw_target());
    case FaultKind::move_members:
      return administrator_.move_members();
    case FaultKind::namesake:
      return administrator_.call_namesake();
  }
}

// Whoever leads is the most interesting.
std::size_t Nemesis::draw_target() {
  const auto leader = cluster_.checker.last_leader();
  return leader && cluster_.chance.happens(400'000) ? *leader
                                                    : cluster_.chance.below(cluster_.nodes.size());
}

Duration Nemesis::draw_length() {
  const Plan& plan = cluster_.plan;
  return cluster_.chance.skewed_time(plan.fault_length_min, plan.fault_length_max);
}

Nemesis::Shown Nemesis::show(std::string_view kind, std::size_t target) {
  return cluster_.faults_told == nullptr
             ? Shown{}
             : Shown{cluster_.faults_told->begins(kind, cluster_.nodes[target]->id().text)};
}

// A server that is cut off from all others is one fault; else it is one for each pair.
Nemesis::Shown Nemesis::show_cuts(const std::set<std::pair<std::size_t, std::size_t>>& cuts) {
  Shown shown;
  if (cluster_.faults_told == nullptr || cuts.empty()) {
    return shown;
  }
  const auto begin = [&](std::size_t node, std::string_view peer) {
    shown.push_back(
        cluster_.faults_told->begins("partition", cluster_.nodes[node]->id().text, peer));
  };
  for (std::size_t alone = 0; alone < cluster_.nodes.size(); ++alone) {
    const bool all = std::all_of(cuts.begin(), cuts.end(), [&](const auto& cut) {
      return cut.first == alone || cut.second == alone;
    });
    if (all && cuts.size() + 1 >= cluster_.nodes.size()) {
      begin(alone, "*");
      return shown;
    }
  }
  for (const auto& [from, to] : cuts) {
    if (from < to || !cuts.contains({to, from})) {
      begin(from, cluster_.nodes[to]->id().text);
    }
  }
  return shown;
}

void Nemesis::for_a_while(Shown shown, std::function<void()> undo) {
  for_length(draw_length(), std::move(shown), std::move(undo));
}

void Nemesis::for_length(Duration length, Shown shown, std::function<void()> undo) {
  const std::uint64_t number = ++inflicted_;
  undo_.emplace(number, [this, shown = std::move(shown), undo = std::move(undo)] {
    undo();
    for (const std::uint64_t fault : shown) {
      cluster_.faults_told->ends(fault);
    }
  });
  cluster_.schedule.after(length, [this, number] {
    if (const auto found = undo_.extract(number); !found.empty()) {
      found.mapped()();
    }
  });
}

void Nemesis::restart_later(std::size_t number) {
  cluster_.schedule.after(stopped_ ? milliseconds(1) : draw_length(), [this, number] {
    if (!cluster_.nodes[number]->running()) {
      cluster_.start(number);
    }
  });
}

void Nemesis::crash_all() {
  for (const auto& node : cluster_.nodes) {
    node->crash("killed");
  }
}

void Nemesis::cut_between(const std::function<bool(std::size_t, std::size_t)>& is_cut) {
  std::set<std::pair<std::size_t, std::size_t>> cuts;
  std::string text = "# cut";
  for (std::size_t from = 0; from < cluster_.nodes.size(); ++from) {
    for (std::size_t to = 0; to < cluster_.nodes.size(); ++to) {
      if (from != to && is_cut(from, to)) {
        cluster_.network.cut(from, to);
        cuts.emplace(from, to);
        text += " " + std::to_string(from) + ">" + std::to_string(to);
      }
    }
  }
  cluster_.counts.add(Mark::cuts);
  cluster_.note(text);
  Shown shown = show_cuts(cuts);
  for_a_while(std::move(shown), [this, cuts = std::move(cuts)] {
    for (const auto& [from, to] : cuts) {
      cluster_.network.heal(from, to);
    }
  });
}

void Nemesis::isolate(bool one_way) {
  const std::size_t target = draw_target();
  const bool inbound = !one_way || cluster_.chance.happens(500'000);
  const bool outbound = !one_way || !inbound;
  cut_between([&](std::size_t from, std::size_t to) {
    return (inbound && to == target) || (outbound && from == target);
  });
}

// With a bridge, one server hears both halves (catalogue V15).
void Nemesis::halves(bool with_bridge) {
  std::vector<bool> left;
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    left.push_back(cluster_.chance.happens(500'000));
  }
  const std::size_t bridge = with_bridge ? draw_target() : cluster_.nodes.size();
  cut_between([&](std::size_t from, std::size_t to) {
    return from != bridge && to != bridge && left[from] != left[to];
  });
}

void Nemesis::random_cuts() {
  const std::uint64_t share = cluster_.chance.number(50'000, 600'000);
  cut_between([&](std::size_t, std::size_t) { return cluster_.chance.happens(share); });
}

void Nemesis::pause() {
  const std::size_t target = draw_target();
  Node& node = *cluster_.nodes[target];
  if (!node.running() || node.paused()) {
    return;
  }
  cluster_.counts.add(Mark::pauses);
  cluster_.note("# " + node.id().text + " is paused");
  node.pause();
  for_a_while(show("pause", target), [&node, life = node.life()] {
    if (node.life() == life) {
      node.resume();
    }
  });
}

void Nemesis::slow_disk() {
  const std::size_t target = draw_target();
  Node& node = *cluster_.nodes[target];
  cluster_.counts.add(Mark::slow_disks);
  if (cluster_.chance.happens(500'000)) {
    node.disk_blocked_until = cluster_.schedule.now() + draw_length();
    if (cluster_.faults_told != nullptr) {
      cluster_.faults_told->lasts("disk-slow", node.id().text, node.disk_blocked_until);
    }
    return;
  }
  node.pace.write_max = cluster_.plan.pace.write_max * 30;
  for_a_while(show("disk-slow", target), [this, &node] { node.pace = cluster_.plan.pace; });
}

// Of several at once, too; whatever is written there waits, or is refused.
void Nemesis::full_disk() {
  const std::size_t target = draw_target();
  Node& node = *cluster_.nodes[target];
  if (node.space() != DiskSpace::enough) {
    return;
  }
  const DiskSpace space = cluster_.chance.happens(700'000) ? DiskSpace::none : DiskSpace::low;
  cluster_.counts.add(Mark::full_disks);
  cluster_.note("# the disk of " + node.id().text + " has space: " + std::string(name_of(space)));
  node.set_space(space);
  const Duration length =
      cluster_.chance.time(cluster_.plan.fault_length_min, 4 * cluster_.plan.fault_length_max);
  for_length(length, show("disk-full", target), [this, &node] {
    cluster_.note("# the disk of " + node.id().text + " has space again");
    node.set_space(DiskSpace::enough);
  });
}

void Nemesis::change_clock(bool rate) {
  Node& node = *cluster_.nodes[draw_target()];
  cluster_.counts.add(Mark::clock_changes);
  if (rate) {
    const std::uint64_t spread = cluster_.plan.clock_rate_spread;
    node.set_clock_rate(
        static_cast<std::int64_t>(1'000'000 - spread + cluster_.chance.below(2 * spread + 1)));
  } else {
    const bool is_wrong_hour = cluster_.chance.happens(100'000);
    const Duration most = is_wrong_hour ? std::chrono::minutes(60) : std::chrono::seconds(20);
    node.jump_wall(cluster_.chance.time(-most, most));
  }
}

// A link that was opened or broke although nobody died.
void Nemesis::hint() {
  const std::size_t to = cluster_.chance.below(cluster_.nodes.size());
  const std::size_t about = draw_target();
  if (to != about) {
    const bool up = cluster_.chance.happens(300'000);
    cluster_.hint(to, about, up);
    if (!up) {
      cluster_.hint(to, about, true);
    }
  }
}

// He calls one server, under the name of a member, and talks for a while.
void Nemesis::call_stranger() {
  const std::size_t to = draw_target();
  const std::size_t as = cluster_.chance.below(cluster_.nodes.size());
  for (std::uint64_t left = cluster_.chance.skewed(1, 30); left > 0 && to != as; --left) {
    cluster_.schedule.after(cluster_.chance.time(Duration(1), milliseconds(100)),
                            [this, to, as] { cluster_.deliver_from_stranger(to, as); });
  }
}

void Nemesis::storm() {
  NetworkPlan weather = cluster_.plan.network;
  weather.in_order = false;
  weather.loss = cluster_.chance.number(0, 400'000);
  weather.duplicate = cluster_.chance.number(0, 300'000);
  weather.late = cluster_.chance.number(0, 400'000);
  cluster_.counts.add(Mark::storms);
  cluster_.network.begin_storm(weather);
  Shown shown;
  for (std::size_t i = 0; i < cluster_.nodes.size() && cluster_.faults_told != nullptr; ++i) {
    shown.push_back(cluster_.faults_told->begins("loss", cluster_.nodes[i]->id().text));
  }
  for_a_while(std::move(shown), [this] { cluster_.network.end_storm(); });
}

}  // namespace graftd::sim
