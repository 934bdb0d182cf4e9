#include "test/simulation/simulator/checked/checked_cluster.hpp"

#include "viz/raft/sim/describe.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <utility>

namespace graftd::sim {

namespace {

// A response may be this much later than the deadline, because a node batches inputs before it
// flushes.
constexpr Duration deadline_slack = std::chrono::milliseconds(20);

bool has_damaged_values(const Node& node) {
  return node.replica().status(node.now().mono).integrity.incident.is_open() ||
         !kv::find_damaged_values(node.replica().store()).empty();
}

}  // namespace

CheckedCluster::CheckedCluster(const Plan& run_plan, StorageFactory storage_factory)
    : Cluster(run_plan),
      plan(run_plan),
      checker(nodes, nodes.size(), coverage),
      storage_factory_(std::move(storage_factory)) {
  for (const std::unique_ptr<Node>& node : nodes) {
    node->read_failure_ppm = plan.read_failure_ppm;
    install_storage(*node, replica::RecoveredState());
  }
}

// The storages refer to `coverage`, so the nodes that own them must be destroyed first.
CheckedCluster::~CheckedCluster() { nodes.clear(); }

void CheckedCluster::install_storage(Node& node, const replica::RecoveredState& content) {
  if (!storage_factory_) {
    return;
  }
  const Disk& disk = node.disk();
  StorageSpec spec{.node = node.id(),
                   .storage_id = disk.storage_id(),
                   .last_incarnation = disk.incarnation(),
                   .initial_state = content,
                   .seed = plan.seed * 0x2545f4914f6cdd1dU + disk.storage_id().value,
                   .coverage = &coverage,
                   .has_faulty_memory = plan.damages_state};
  auto storage = std::make_unique<CheckedStorage>(
      storage_factory_(std::move(spec)), node, *this, [this, &node] { on_unreported_write(node); });
  storages_[node.id()] = storage.get();
  node.set_storage(std::move(storage));
}

bool CheckedCluster::can_roll_back_disk(std::size_t node_index) const {
  const Node& node = *nodes[node_index];
  const auto copy = disk_copies_.find(node_index);
  if (!node.running() || copy == disk_copies_.end() ||
      copy->second.storage_id() != node.disk().storage_id() ||
      copy->second.incarnations().empty()) {
    return false;
  }
  // The only voter elects itself before any handshake could reveal the rollback.
  const Configuration& copied = copy->second.configuration().configuration;
  if (copied.is_voter(node.id()) && copied.voters().size() == 1) {
    return false;
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const raft::PeerIncarnations& known = nodes[i]->disk().peer_incarnations();
    const auto peer = known.find(node.id());
    if (i != node_index && node.configuration().contains(nodes[i]->id()) &&
        (nodes[i]->paused() || network.is_cut(i, node_index) || network.is_cut(node_index, i) ||
         peer == known.end() || peer->second.incarnation != node.disk().incarnation())) {
      return false;
    }
  }
  return true;
}

void CheckedCluster::roll_back_disk(std::size_t node_index) {
  Disk old_disk = disk_copies_.at(node_index);
  old_disk.mark_rolled_back(nodes[node_index]->disk());
  trace(fmt::format("# rolling back the disk of {}", nodes[node_index]->id().text));
  nodes[node_index]->replace_disk(std::move(old_disk));
  coverage.add(Counter::disk_rollbacks);
}

void CheckedCluster::recover_corrupted_disk(std::size_t node_index) {
  if (storage_factory_) {
    storages_.at(nodes[node_index]->id())->recover_corrupted_disk(simulated_cluster_id);
  }
}

Node* CheckedCluster::random_running_node() {
  std::vector<Node*> running;
  for (const auto& node : nodes) {
    if (node->running()) {
      running.push_back(node.get());
    }
  }
  return running.empty() ? nullptr : rng.pick(running);
}

kv::JoinRequest CheckedCluster::make_duplicate_join_request(std::size_t node_index) {
  return {.id = nodes[node_index]->id(),
          .raft_address = "elsewhere:12000",
          .http_address = "elsewhere:11000",
          .storage_id = next_storage_id(),
          .add_only = true};
}

// Runs `check`, and ignores a violation if only the stream checker is enabled.
template <class Check>
void CheckedCluster::run_check(const Check& check) {
  if (!stream_checker_only) {
    check();
    return;
  }
  try {
    check();
  } catch (const InvariantViolation&) {
    // The stream checker must find this violation on its own.
  }
}

void CheckedCluster::on_new_disk(Node& node, const replica::RecoveredState& content) {
  if (content.entries.empty()) {  // The disks from boot() hold the first configuration.
    coverage.add(Counter::wipes);
  }
  checker.record_entries(content.entries);
  install_storage(node, content);
}

void CheckedCluster::on_recovering(Node& node) {
  if (plan.fault_weights[static_cast<std::size_t>(FaultKind::disk_rollback)] > 0 &&
      !storage_factory_) {
    disk_copies_.insert_or_assign(node_index_of(node.id()), node.disk());
  }
}

void CheckedCluster::on_recovered(Node& node) {
  checker.on_start(node);
  coverage.add(Counter::restarts);
}

void CheckedCluster::on_send(Node& node, const raft::Message& message) {
  if (message_filter && !message_filter(node, message)) {
    return;
  }
  if (print_) {
    trace("  " + describe(message));
  }
  run_check([&] { checker.on_send(node, message); });
  if (std::holds_alternative<raft::ForwardRequest>(message.body)) {
    coverage.add(Counter::requests_forwarded);
  } else if (std::holds_alternative<raft::ReadIndexReply>(message.body)) {
    coverage.add(Counter::follower_read_indexes);
  }
  Cluster::on_send(node, message);
}

void CheckedCluster::on_packet(std::string_view bytes) { trace_hash.add(bytes); }

void CheckedCluster::on_arrival(const raft::Message& message, bool is_accepted) {
  if (!is_accepted) {
    coverage.add(Counter::wrong_storage_id);
  } else if (print_) {
    trace("> " + describe(message));
  }
}

void CheckedCluster::on_link_change() { coverage.add(Counter::link_notifications); }

void CheckedCluster::on_request(std::uint64_t id) {
  coverage.add(Counter::requests);
  const RequestTracker::PendingRequest& pending = requests.pending().at(id);
  scheduler.at(pending.node->to_sim_time(pending.deadline) + deadline_slack,
               [this, id] { check_deadline(id); });
}

// A response may be late if the node was paused, reads its disk, fetches values, or has a slower
// clock. In those cases the check is repeated later.
void CheckedCluster::check_deadline(std::uint64_t id) {
  const auto found = requests.pending().find(id);
  if (found == requests.pending().end()) {
    return;
  }
  const RequestTracker::PendingRequest& pending = found->second;
  if (pending.node->paused() || pending.node->is_loading() || has_damaged_values(*pending.node)) {
    scheduler.after(std::chrono::milliseconds(500), [this, id] { check_deadline(id); });
    return;
  }
  if (pending.node->now().mono < pending.deadline + deadline_slack / 2 ||
      scheduler.now() < pending.node->resumed_at() + deadline_slack) {
    scheduler.after(deadline_slack, [this, id] { check_deadline(id); });
    return;
  }
  throw InvariantViolation("each request gets a response by its deadline",
                           fmt::format("{} request {}", pending.node->id().text, id));
}

void CheckedCluster::on_response(Node& node, replica::ClientResponse response) {
  if (response_filter) {
    response_filter(node, response);
  }
  if (print_) {
    trace(fmt::format(
        "  {} responds to {}: {}", node.id().text, response.id.value, describe(response.body)));
  }
  run_check([&] { checker.on_response(node, response, requests.last_request_id()); });
  coverage.add(Counter::responses);
  Cluster::on_response(node, std::move(response));
}

void CheckedCluster::on_events(Node& node, const std::vector<event::Event>& events) {
  Cluster::on_events(node, events);
  run_check([&] { checker.on_events(node, events); });
  if (plan.quota_bytes != 0 && node.running() && !node.is_diverged &&
      node.replica().condition() == Condition::intact) {
    run_check([&] { checker.check_quota(node); });
  }
  for (const event::Event& event : events) {
    if (std::holds_alternative<event::NodeStop>(event.body)) {  // A process exits after this event.
      scheduler.after(Duration(0), [&node, generation = node.generation()] {
        if (node.generation() == generation) {
          node.crash(clean_shutdown_reason);
        }
      });
    }
    if (event_handler) {
      event_handler(node, event);
    }
    trace_hash.add(event);
    if (print_) {
      print(describe(event));
    }
  }
}

void CheckedCluster::on_log_written(Node& node, const raft::LogWrite& write) {
  run_check([&] { checker.on_log_written(node, write); });
}

void CheckedCluster::on_snapshot_written(Node& node, const kv::SnapshotWrite& write) {
  run_check([&] { checker.on_snapshot_written(node, write); });
}

void CheckedCluster::on_crash(Node& node, std::string_view reason) {
  const bool is_between_batches = reason == "killed" || reason == clean_shutdown_reason;
  coverage.add(is_between_batches ? Counter::crashes : Counter::crashes_in_batch);
  trace(fmt::format("! {} stops: {}", node.id().text, reason));
  for (const auto& [id, pending] : requests.pending()) {
    if (pending.node == &node) {
      coverage.add(Counter::requests_lost_in_crash);
    }
  }
  Cluster::on_crash(node, reason);
  crash_handler(node_index_of(node.id()));
}

void CheckedCluster::on_unreported_write(Node& node) {
  coverage.add(Counter::unreported_writes);
  trace(fmt::format("# {} recovered a write that was never reported as durable", node.id().text));
}

void CheckedCluster::on_no_space(Node&) { coverage.add(Counter::no_space_retries); }

void CheckedCluster::on_loaded(Node&, const replica::ValuesLoaded& loaded) {
  coverage.add(loaded.load->is_urgent ? Counter::cold_comparisons : Counter::cold_reads);
  coverage.add(Counter::failed_reads, loaded.has_failed ? 1 : 0);
}

void CheckedCluster::trace(const std::string& text) {
  if (print_) {
    print(text);
  }
}

// Skips empty text, which describe() returns for events that are not traced.
void CheckedCluster::print(const std::string& text) {
  if (text.empty()) {
    return;
  }
  char time[32];
  std::snprintf(time, sizeof time, "%10.6f ", static_cast<double>(scheduler.now().count()) / 1e6);
  print_(time + text);
}

}  // namespace graftd::sim
