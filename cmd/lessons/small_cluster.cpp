#include "cmd/lessons/small_cluster.hpp"

#include <algorithm>
#include <utility>

namespace graftd::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A healthy server reports at least so often; vizor calls one silent that does not.
constexpr Duration figures_interval = seconds(1);
constexpr Duration patience = seconds(5);
// A server that joins is a voter only when it has caught up, which takes election timeouts.
constexpr Duration join_patience = seconds(20);
constexpr Duration before_retry = seconds(1);

// The same each time: a class sees one picture. All that waits for answers is slower by as much as
// messages are, so that the protocol behaves as it does in a real cluster.
Plan plan_of_lessons(Duration clocks_start) {
  Plan plan;
  plan.seed = 1;
  plan.called = "node";
  plan.voters = SmallCluster::voters_first;
  plan.spares = SmallCluster::servers - SmallCluster::voters_first;
  plan.options.heartbeat_interval = milliseconds(700);
  plan.options.election_timeout = seconds(3);
  plan.options.broken_link_delay_max = seconds(1);
  plan.options.disk_stall_max = seconds(6);
  plan.options.trace = Trace::full;
  plan.options.seed = plan.seed;
  plan.pace = {.write_min = milliseconds(1),
               .write_max = milliseconds(3),
               .state_write_max = milliseconds(5),
               .gather_max = {}};
  plan.network.delay_min = milliseconds(80);
  plan.network.delay_max = milliseconds(140);
  plan.network.in_order = true;
  plan.link_hints = 1'000'000;
  plan.wall_start = clocks_start;
  plan.wall_spread = {};
  return plan;
}

}  // namespace

SmallCluster::SmallCluster(Duration clocks_start, EventLines::Tell tell)
    : cluster_(plan_of_lessons(clocks_start)),
      lines_(cluster_.schedule, tell, clocks_start),
      faults_(cluster_.schedule, tell, clocks_start) {
  cluster_.on_death = [](std::size_t) {};
  cluster_.tell(lines_, false);
  cluster_.tell_faults(faults_);
  cluster_.boot();
  std::fill_n(there_.begin(), voters_first, true);
  report_figures();
}

void SmallCluster::report_figures() {
  for (const std::unique_ptr<Node>& node : cluster_.nodes) {
    if (node->running() && !node->paused()) {
      node->take(Report{event::NodeStat{}});
    }
  }
  cluster_.schedule.after(figures_interval, [this] { report_figures(); });
}

void SmallCluster::stop(std::size_t number) {
  resume(number);
  cluster_.nodes[number]->crash("killed");
}

void SmallCluster::start(std::size_t number) {
  if (there_[number] && !server(number).running()) {
    cluster_.start(number);
  }
}

void SmallCluster::pause(std::size_t number) {
  if (server(number).running() && !server(number).paused()) {
    cluster_.nodes[number]->pause();
    pauses_.emplace(number, faults_.begins("pause", server(number).id().text));
  }
}

void SmallCluster::resume(std::size_t number) {
  if (const auto pause = pauses_.extract(number); !pause.empty()) {
    faults_.ends(pause.mapped());
    cluster_.nodes[number]->resume();
  }
}

void SmallCluster::set_links(const Cut& cut, bool open) {
  for (const std::size_t peer : cut.peers) {
    for (const auto& [from, to] : {std::pair(cut.node, peer), std::pair(peer, cut.node)}) {
      if (open) {
        cluster_.network.heal(from, to);
      } else {
        cluster_.network.cut(from, to);
      }
    }
  }
}

void SmallCluster::cut_off(std::size_t number, std::optional<std::size_t> peer) {
  Cut cut{.node = number, .peers = {}, .fault = 0};
  for (std::size_t i = 0; i < servers; ++i) {
    if (i != number && i == peer.value_or(i)) {
      cut.peers.push_back(i);
    }
  }
  const auto is_same = [&](const Cut& other) {
    return other.node == number && other.peers == cut.peers;
  };
  if (cut.peers.empty() || std::any_of(cuts_.begin(), cuts_.end(), is_same)) {
    return;
  }
  const std::string& name = server(number).id().text;
  cut.fault = peer ? faults_.begins("partition", name, server(*peer).id().text)
                   : faults_.begins("isolate", name);
  set_links(cut, false);
  cuts_.push_back(std::move(cut));
}

void SmallCluster::connect(std::size_t number) {
  std::erase_if(cuts_, [&](const Cut& cut) {
    const bool concerned = cut.node == number || cut.peers == std::vector{number};
    if (concerned) {
      set_links(cut, true);
      faults_.ends(cut.fault);
    }
    return concerned;
  });
}

void SmallCluster::mend(std::size_t number) {
  connect(number);
  resume(number);
  start(number);
}

void SmallCluster::mend_all() {
  for (std::size_t i = 0; i < servers; ++i) {
    mend(i);
  }
}

void SmallCluster::write(std::size_t number, const KeyValue& pair, Told told) {
  const std::size_t operation = ++operations_;
  const Request request = PutRequest{{pair}};
  lines_.called(operation, request);
  cluster_.desk.ask(*cluster_.nodes[number],
                    request,
                    patience,
                    [this, operation, request, told = std::move(told)](const auto& outcome) {
                      lines_.returned(operation, request, outcome);
                      told(outcome);
                    });
}

std::size_t SmallCluster::add() {
  const auto free = std::find(there_.begin(), there_.end(), false);
  if (free == there_.end()) {
    if (!std::exchange(leaving_, true)) {
      leave_and_join(servers - 1);
    }
    return servers - 1;
  }
  *free = true;
  const auto number = static_cast<std::size_t>(free - there_.begin());
  cluster_.start(number);
  ask_to_join(number);
  return number;
}

// Through the leader, as long as it takes.
void SmallCluster::ask_to_join(std::size_t number) {
  const auto again = [this, number] {
    cluster_.schedule.after(before_retry, [this, number] { ask_to_join(number); });
  };
  const std::optional<std::size_t> through = leader();
  if (!through || !server(number).running()) {
    again();
    return;
  }
  cluster_.desk.ask(*cluster_.nodes[*through],
                    cluster_.join_request_of(number),
                    join_patience,
                    [again](const std::optional<Outcome>& outcome) {
                      if (!outcome || !std::holds_alternative<Applied>(*outcome)) {
                        again();
                      }
                    });
}

// When the others have agreed that it is gone, and not before: it might lead them.
void SmallCluster::leave_and_join(std::size_t number) {
  const std::optional<std::size_t> through = leader();
  if (through && through != number && server(*through).replica().configuration_is_committed() &&
      !server(*through).configuration().contains(server(number).id())) {
    leaving_ = false;
    stop(number);
    cluster_.wipe(number);
    cluster_.start(number);
    ask_to_join(number);
    return;
  }
  if (through) {
    cluster_.desk.ask(*cluster_.nodes[*through],
                      RemoveRequest{server(number).id()},
                      patience,
                      [](const std::optional<Outcome>&) {});
  }
  cluster_.schedule.after(before_retry, [this, number] { leave_and_join(number); });
}

std::optional<StatusReport> SmallCluster::status(std::size_t number) const {
  const Node& node = server(number);
  return node.running() ? std::optional(node.replica().status(node.now().mono)) : std::nullopt;
}

std::vector<std::string> SmallCluster::names() const {
  std::vector<std::string> names;
  for (std::size_t i = 0; i < servers; ++i) {
    if (there_[i]) {
      names.push_back(server(i).id().text);
    }
  }
  return names;
}

std::optional<std::size_t> SmallCluster::number_called(std::string_view name) const {
  for (std::size_t i = 0; i < servers; ++i) {
    if (there_[i] && server(i).id().text == name) {
      return i;
    }
  }
  return std::nullopt;
}

std::optional<std::size_t> SmallCluster::leader() const {
  std::optional<std::size_t> leader;
  Term latest;
  for (std::size_t i = 0; i < servers; ++i) {
    const std::optional<StatusReport> it = server(i).paused() ? std::nullopt : status(i);
    if (it && it->role == RoleName::leader && it->term > latest) {
      latest = it->term;
      leader = i;
    }
  }
  return leader;
}

bool SmallCluster::is_cut_off(std::size_t number) const {
  return std::any_of(
      cuts_.begin(), cuts_.end(), [&](const Cut& cut) { return cut.node == number; });
}

bool SmallCluster::follows(std::size_t number, const StatusReport& leader) const {
  const std::optional<StatusReport> it = server(number).paused() ? std::nullopt : status(number);
  return it && it->leader == leader.id && it->term == leader.term && it->commit == leader.last &&
         it->last == leader.last;
}

bool SmallCluster::is_well() const {
  const std::optional<std::size_t> first = leader();
  if (!first || !cuts_.empty()) {
    return false;
  }
  const StatusReport leading = *status(*first);
  const Configuration& members = server(*first).configuration();
  return std::all_of(members.members.begin(), members.members.end(), [&](const auto& member) {
    const std::optional<std::size_t> number = number_called(member.first.text);
    return number && follows(*number, leading);
  });
}

}  // namespace graftd::sim
