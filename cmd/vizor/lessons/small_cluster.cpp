#include "cmd/vizor/lessons/small_cluster.hpp"

#include <algorithm>
#include <utility>

namespace graftd::lessons {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Nodes emit a NodeStat event this often, because vizor reports a node without events as silent.
constexpr Duration stats_interval = seconds(1);
constexpr Duration request_timeout = seconds(5);
// A join completes only when the node has caught up and become a voter, which can take several
// election timeouts.
constexpr Duration join_timeout = seconds(20);
constexpr Duration retry_delay = seconds(1);

// The seed is fixed, so that all students in a class see the same run. The timeouts are scaled up
// along with the message delays, so that the protocol behaves as it does in a real cluster.
sim::ClusterPlan make_lesson_plan(Duration wall_start) {
  sim::ClusterPlan plan;
  plan.seed = 1;
  plan.node_id_prefix = "node";
  plan.voters = SmallCluster::initial_voters;
  plan.spares = SmallCluster::node_count - SmallCluster::initial_voters;
  plan.options.heartbeat_interval = milliseconds(700);
  plan.options.election_timeout = seconds(3);
  plan.options.broken_link_delay_max = seconds(1);
  plan.options.disk_stall_timeout = seconds(6);
  plan.options.trace = event::TraceLevel::full;
  plan.options.seed = plan.seed;
  plan.latencies = {.write_min = milliseconds(1),
                    .write_max = milliseconds(3),
                    .snapshot_write_max = milliseconds(5),
                    .batch_delay_max = {}};
  plan.network.delay_min = milliseconds(80);
  plan.network.delay_max = milliseconds(140);
  plan.network.in_order = true;
  plan.link_notification_ppm = 1'000'000;
  plan.wall_start = wall_start;
  plan.wall_spread = {};
  return plan;
}

}  // namespace

SmallCluster::SmallCluster(Duration wall_start, const sim::EventEmitter::LineCallback& on_line)
    : cluster_(make_lesson_plan(wall_start)),
      event_emitter_(cluster_.scheduler, on_line, wall_start),
      fault_emitter_(cluster_.scheduler, on_line, wall_start) {
  cluster_.set_event_emitter(event_emitter_);
  cluster_.set_fault_emitter(fault_emitter_);
  cluster_.boot();
  std::fill_n(started_.begin(), initial_voters, true);
  emit_stats();
}

void SmallCluster::emit_stats() {
  for (const std::unique_ptr<sim::Node>& node : cluster_.nodes) {
    if (node->running() && !node->paused()) {
      node->step(replica::ExternalEvent{event::NodeStat{}});
    }
  }
  cluster_.scheduler.after(stats_interval, [this] { emit_stats(); });
}

void SmallCluster::stop(std::size_t node_index) {
  resume(node_index);
  cluster_.nodes[node_index]->crash("killed");
}

void SmallCluster::start(std::size_t node_index) {
  if (started_[node_index] && !node(node_index).running()) {
    cluster_.start(node_index);
  }
}

void SmallCluster::pause(std::size_t node_index) {
  if (node(node_index).running() && !node(node_index).paused()) {
    cluster_.nodes[node_index]->pause();
    pause_faults_.emplace(node_index,
                          fault_emitter_.emit_begin("pause", node(node_index).id().text));
  }
}

void SmallCluster::resume(std::size_t node_index) {
  if (const auto pause = pause_faults_.extract(node_index); !pause.empty()) {
    fault_emitter_.emit_end(pause.mapped());
    cluster_.nodes[node_index]->resume();
  }
}

void SmallCluster::set_links(const Partition& partition, bool connected) {
  for (const std::size_t peer : partition.peers) {
    for (const auto& [from, to] :
         {std::pair(partition.node, peer), std::pair(peer, partition.node)}) {
      if (connected) {
        cluster_.network.heal(from, to);
      } else {
        cluster_.network.cut(from, to);
      }
    }
  }
}

void SmallCluster::partition(std::size_t node_index, std::optional<std::size_t> peer) {
  Partition added{.node = node_index, .peers = {}, .fault_id = 0};
  for (std::size_t i = 0; i < node_count; ++i) {
    if (i != node_index && i == peer.value_or(i)) {
      added.peers.push_back(i);
    }
  }
  const auto is_same = [&](const Partition& other) {
    return other.node == node_index && other.peers == added.peers;
  };
  if (added.peers.empty() || std::any_of(partitions_.begin(), partitions_.end(), is_same)) {
    return;
  }
  const std::string& name = node(node_index).id().text;
  added.fault_id = peer ? fault_emitter_.emit_begin("partition", name, node(*peer).id().text)
                        : fault_emitter_.emit_begin("isolate", name);
  set_links(added, false);
  partitions_.push_back(std::move(added));
}

void SmallCluster::reconnect(std::size_t node_index) {
  std::erase_if(partitions_, [&](const Partition& partition) {
    const bool affected =
        partition.node == node_index || partition.peers == std::vector{node_index};
    if (affected) {
      set_links(partition, true);
      fault_emitter_.emit_end(partition.fault_id);
    }
    return affected;
  });
}

void SmallCluster::restore(std::size_t node_index) {
  reconnect(node_index);
  resume(node_index);
  start(node_index);
}

void SmallCluster::restore_all() {
  for (std::size_t i = 0; i < node_count; ++i) {
    restore(i);
  }
}

void SmallCluster::write(std::size_t node_index,
                         const kv::PutOp& pair,
                         sim::ResponseCallback on_response) {
  const std::size_t operation = ++last_operation_;
  const kv::Request request = kv::PutRequest{{pair}};
  event_emitter_.emit_invoke(operation, request);
  cluster_.requests.submit(
      *cluster_.nodes[node_index],
      request,
      request_timeout,
      [this, operation, request, on_response = std::move(on_response)](const auto& response) {
        event_emitter_.emit_return(operation, request, response);
        on_response(response);
      });
}

void SmallCluster::read(std::size_t node_index,
                        kv::Request request,
                        sim::ResponseCallback on_response) {
  cluster_.requests.submit(
      *cluster_.nodes[node_index], std::move(request), request_timeout, std::move(on_response));
}

std::size_t SmallCluster::add_node() {
  const auto unused = std::find(started_.begin(), started_.end(), false);
  if (unused == started_.end()) {
    if (!leaving_) {
      leaving_ = true;
      remove_and_rejoin(node_count - 1);
    }
    return node_count - 1;
  }
  *unused = true;
  const auto node_index = static_cast<std::size_t>(unused - started_.begin());
  cluster_.start(node_index);
  try_join(node_index);
  return node_index;
}

// Sends join requests to the leader until one succeeds.
void SmallCluster::try_join(std::size_t node_index) {
  const auto retry = [this, node_index] {
    cluster_.scheduler.after(retry_delay, [this, node_index] { try_join(node_index); });
  };
  const std::optional<std::size_t> contact = leader();
  if (!contact || !node(node_index).running()) {
    retry();
    return;
  }
  cluster_.requests.submit(
      *cluster_.nodes[*contact],
      cluster_.make_join_request(node_index),
      join_timeout,
      [retry](const std::optional<kv::Response>& response) {
        if (!response || !std::holds_alternative<kv::AppliedResponse>(*response)) {
          retry();
        }
      });
}

// Requests the node's removal until another leader has committed it, then wipes the node and joins
// it again. Wiping it any earlier is unsafe, because it might be the leader.
void SmallCluster::remove_and_rejoin(std::size_t node_index) {
  const std::optional<std::size_t> contact = leader();
  if (contact && contact != node_index && node(*contact).replica().configuration_is_committed() &&
      !node(*contact).configuration().contains(node(node_index).id())) {
    leaving_ = false;
    stop(node_index);
    cluster_.wipe(node_index);
    cluster_.start(node_index);
    try_join(node_index);
    return;
  }
  if (contact) {
    cluster_.requests.submit(*cluster_.nodes[*contact],
                             kv::removal_of(node(node_index).id()),
                             request_timeout,
                             [](const std::optional<kv::Response>&) {});
  }
  cluster_.scheduler.after(retry_delay, [this, node_index] { remove_and_rejoin(node_index); });
}

std::optional<kv::StatusResponse> SmallCluster::status(std::size_t node_index) const {
  const sim::Node& target = node(node_index);
  return target.running() ? std::optional(target.replica().status(target.now().mono))
                          : std::nullopt;
}

std::vector<std::string> SmallCluster::names() const {
  std::vector<std::string> names;
  for (std::size_t i = 0; i < node_count; ++i) {
    if (started_[i]) {
      names.push_back(node(i).id().text);
    }
  }
  return names;
}

std::optional<std::size_t> SmallCluster::find_node(std::string_view name) const {
  for (std::size_t i = 0; i < node_count; ++i) {
    if (started_[i] && node(i).id().text == name) {
      return i;
    }
  }
  return std::nullopt;
}

std::optional<std::size_t> SmallCluster::leader() const {
  std::optional<std::size_t> leader;
  Term highest_term;
  for (std::size_t i = 0; i < node_count; ++i) {
    const std::optional<kv::StatusResponse> node_status =
        node(i).paused() ? std::nullopt : status(i);
    if (node_status && node_status->role == RaftRole::leader && node_status->term > highest_term) {
      highest_term = node_status->term;
      leader = i;
    }
  }
  return leader;
}

bool SmallCluster::is_partitioned(std::size_t node_index) const {
  return std::any_of(partitions_.begin(), partitions_.end(), [&](const Partition& partition) {
    return partition.node == node_index;
  });
}

bool SmallCluster::is_caught_up_with(std::size_t node_index,
                                     const kv::StatusResponse& leader) const {
  const std::optional<kv::StatusResponse> node_status =
      node(node_index).paused() ? std::nullopt : status(node_index);
  return node_status && node_status->leader == leader.id && node_status->term == leader.term &&
         node_status->commit_index == leader.last_index &&
         node_status->last_index == leader.last_index;
}

bool SmallCluster::is_healthy() const {
  const std::optional<std::size_t> leader_index = leader();
  if (!leader_index || !partitions_.empty()) {
    return false;
  }
  const kv::StatusResponse leader_status = *status(*leader_index);
  const Configuration& configuration = node(*leader_index).configuration();
  return std::all_of(
      configuration.members.begin(), configuration.members.end(), [&](const auto& member) {
        const std::optional<std::size_t> node_index = find_node(member.first.text);
        return node_index && is_caught_up_with(*node_index, leader_status);
      });
}

}  // namespace graftd::lessons
