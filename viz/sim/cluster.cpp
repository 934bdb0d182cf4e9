#include "viz/sim/cluster.hpp"

#include "core/raft/message.hpp"
#include "core/replica/base/payloads.hpp"
#include "test/sim/checked/describe.hpp"
#include "viz/sim/network.hpp"
#include "viz/sim/violation.hpp"

#include <fmt/core.h>

#include <cstdio>
#include <utility>

namespace graftd::sim {

namespace {

const ClusterId cluster_id{"simulated"};
// The same in every run, so that the hashes of two runs are comparable.
constexpr HashKey simulated_hash_key{1, 2};

// Returns the stored state of a cluster that was formed earlier and then stopped: one log entry
// that contains the complete initial configuration.
replica::RecoveredState make_initial_state(const Configuration& configuration) {
  const Term first_term{1};
  Entry entry{.index = {1},
              .term = first_term,
              .log_hash = {},
              .payload = kv::encode_command(kv::ChangeConfiguration{configuration})};
  entry.log_hash = next_log_hash({}, first_term, entry.payload);
  return {
      raft::RecoveredLog{.hard_state = {first_term, std::nullopt}, .base = {}, .entries = {entry}}};
}

}  // namespace

Cluster::Cluster(const Plan& run_plan, StorageFactory storage_factory)
    : plan(run_plan),
      rng(run_plan.seed * 0xd1342543de82ef95U + 7),
      network(
          run_plan.voters + run_plan.spares,
          run_plan.network,
          scheduler,
          rng,
          [this](const Packet& packet) { deliver(packet); },
          [this](std::size_t from, std::size_t to) {
            nodes[to]->step(raft::MessageArriving{nodes[from]->id()});
          }),
      checker(nodes, run_plan.voters + run_plan.spares, coverage),
      requests(scheduler, coverage),
      storage_factory_(std::move(storage_factory)) {
  while (addresses.size() < plan.voters + plan.spares) {
    addresses.push_back(fmt::format("host{}:12000", addresses.size()));
  }
  make_nodes();
}

void Cluster::make_nodes() {
  for (std::size_t i = 0; i < plan.voters + plan.spares; ++i) {
    const std::uint64_t spread = plan.clock_drift_ppm;
    const auto rate = static_cast<std::int64_t>(1'000'000 - spread + rng.below(2 * spread + 1));
    const Duration uptime = rng.duration(Duration(1), std::chrono::hours(1));
    const Duration wall = plan.wall_start + rng.duration(Duration(0), plan.wall_spread);
    const Clock clock(rate, uptime, wall - uptime);
    nodes.push_back(std::make_unique<Node>(NodeId{plan.node_id_prefix + std::to_string(i)},
                                           Disk({++last_storage_id_}, replica::RecoveredState()),
                                           clock,
                                           scheduler,
                                           rng,
                                           *this));
    nodes.back()->latencies = plan.latencies;
    nodes.back()->read_failure_ppm = plan.read_failure_ppm;
    install_disk(*nodes.back(),
                 Disk({last_storage_id_}, replica::RecoveredState()),
                 replica::RecoveredState());
  }
}

void Cluster::install_disk(Node& node, Disk disk, const replica::RecoveredState& content) {
  std::unique_ptr<Storage> storage;
  if (storage_factory_) {
    storage = storage_factory_({.node = node.id(),
                                .storage_id = disk.storage_id(),
                                .last_incarnation = disk.incarnation(),
                                .initial_state = content,
                                .seed = plan.seed * 0x2545f4914f6cdd1dU + disk.storage_id().value,
                                .coverage = &coverage});
  }
  node.replace_disk(std::move(disk), std::move(storage));
}

Member Cluster::make_member(std::size_t node_index, MemberRole role) const {
  return {.role = role,
          .raft_address = addresses[node_index],
          .http_address = fmt::format("service{}:11000", node_index),
          .storage_id = nodes[node_index]->disk().storage_id(),
          .auto_promote = false,
          .quota_bytes = plan.quota_bytes + plan.quota_bytes * (node_index % 5) / 4,
          .disk_quota_bytes = plan.disk_quota_bytes};
}

void Cluster::boot() {
  Configuration configuration{
      .members = {}, .hash_key = simulated_hash_key, .version = cluster_version_max};
  const std::size_t initial_voters = plan.starts_with_one_node ? 1 : plan.voters;
  for (std::size_t i = 0; i < initial_voters; ++i) {
    configuration.members[nodes[i]->id()] = make_member(i, MemberRole::voter);
  }
  for (std::size_t i = 0; i < initial_voters; ++i) {
    const replica::RecoveredState content =
        plan.starts_with_one_node
            ? replica::bootstrap(
                  nodes[0]->id(), make_member(0, MemberRole::voter), simulated_hash_key)
            : make_initial_state(configuration);
    checker.record_entries(content.entries);
    install_disk(*nodes[i], Disk(nodes[i]->disk().storage_id(), content), content);
    start(i);
  }
}

void Cluster::start(std::size_t node_index) {
  if (plan.fault_weights[static_cast<std::size_t>(FaultKind::disk_rollback)] > 0 &&
      !storage_factory_) {
    disk_copies_.insert_or_assign(node_index, nodes[node_index]->disk());
  }
  nodes[node_index]->recover(cluster_id);
  checker.on_start(*nodes[node_index]);
  nodes[node_index]->start(cluster_id, plan.options);
  coverage.add(Counter::restarts);
  if (const auto kill_fault = kill_faults_.extract(node_index); !kill_fault.empty()) {
    fault_emitter->emit_end(kill_fault.mapped());
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (i != node_index && rng.chance(plan.link_notification_ppm)) {
      notify_link_change(i, node_index, true);
      notify_link_change(node_index, i, true);
    }
    if (i != node_index && !network.is_cut(i, node_index) && !network.is_cut(node_index, i)) {
      handshake(i, node_index);
    }
  }
}

// Exchanges peer handshakes between two running nodes. This happens before any message is delivered
// between them, and once per pair of generations.
void Cluster::handshake(std::size_t a, std::size_t b) {
  if (!nodes[a]->running() || !nodes[b]->running()) {
    return;
  }
  const std::pair generations(nodes[std::min(a, b)]->generation(),
                              nodes[std::max(a, b)]->generation());
  if (std::exchange(handshakes_[{std::min(a, b), std::max(a, b)}], generations) == generations) {
    return;
  }
  const auto peer_info = [](const Node& node) {
    return PeerInfo{node.id(), node.disk(), node.replica()};
  };
  raft::PeerHandshake to_a = make_handshake(peer_info(*nodes[b]), peer_info(*nodes[a]));
  raft::PeerHandshake to_b = make_handshake(peer_info(*nodes[a]), peer_info(*nodes[b]));
  nodes[a]->step(std::move(to_a));
  nodes[b]->step(std::move(to_b));
}

void Cluster::wipe(std::size_t node_index) {
  // Incarnations keep growing across a wipe, as on a real node, which derives them from the wall
  // clock (cmd/node/cluster/open_store.cpp).
  const Incarnation last_incarnation{nodes[node_index]->disk().incarnation().value + 1000};
  install_disk(*nodes[node_index],
               Disk({++last_storage_id_}, replica::RecoveredState(), last_incarnation),
               replica::RecoveredState());
  coverage.add(Counter::wipes);
}

bool Cluster::can_roll_back_disk(std::size_t node_index) const {
  const Node& node = *nodes[node_index];
  const auto copy = disk_copies_.find(node_index);
  if (!node.running() || copy == disk_copies_.end() ||
      copy->second.storage_id() != node.disk().storage_id() ||
      copy->second.incarnations().empty()) {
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

void Cluster::roll_back_disk(std::size_t node_index) {
  Disk old_disk = disk_copies_.at(node_index);
  old_disk.mark_rolled_back(nodes[node_index]->disk());
  trace(fmt::format("# rolling back the disk of {}", nodes[node_index]->id().text));
  nodes[node_index]->replace_disk(std::move(old_disk), nullptr);
  coverage.add(Counter::disk_rollbacks);
}

void Cluster::recover_corrupted_disk(std::size_t node_index) {
  nodes[node_index]->recover_corrupted_disk(cluster_id);
}

void Cluster::notify_link_change(std::size_t to, std::size_t peer, bool up) {
  scheduler.after(rng.duration(plan.network.delay_min, plan.network.delay_max),
                  [this, to, peer, up] {
                    coverage.add(Counter::link_notifications);
                    nodes[to]->step(raft::PeerLinkChange{nodes[peer]->id(), up});
                  });
}

Node* Cluster::random_running_node() {
  std::vector<Node*> running;
  for (const auto& node : nodes) {
    if (node->running()) {
      running.push_back(node.get());
    }
  }
  return running.empty() ? nullptr : rng.pick(running);
}

kv::JoinRequest Cluster::make_join_request(std::size_t node_index) const {
  const Member member = make_member(node_index, MemberRole::learner);
  return {.id = nodes[node_index]->id(),
          .raft_address = member.raft_address,
          .http_address = member.http_address,
          .storage_id = member.storage_id,
          .quota_bytes = 2 * plan.quota_bytes,
          .disk_quota_bytes = plan.disk_quota_bytes};
}

kv::JoinRequest Cluster::make_duplicate_join_request(std::size_t node_index) {
  return {.id = nodes[node_index]->id(),
          .raft_address = "elsewhere:12000",
          .http_address = "elsewhere:11000",
          .storage_id = {++last_storage_id_},
          .add_only = true};
}

// Runs `check`, and ignores a violation if only the stream checker is enabled.
template <class Check>
void Cluster::run_check(const Check& check) {
  if (!stream_checker_only_) {
    check();
    return;
  }
  try {
    check();
  } catch (const InvariantViolation&) {
    // The stream checker must find this violation on its own.
  }
}

void Cluster::on_send(Node& node, const raft::Message& message) {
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
  const std::size_t to = node_index_of(message.to);
  const Member* member = node.configuration().find(message.to);
  Packet packet{.from = node_index_of(node.id()),
                .to = to,
                .from_storage_id = node.disk().storage_id(),
                .expected_storage_id = member != nullptr ? member->storage_id : StorageId{},
                .bytes = {}};
  encoded_.clear();
  raft::encode_message(message, encoded_);
  packet.bytes = encoded_;  // The copy allocates only the bytes that it needs.
  trace_hash.add(packet.bytes);
  network.send(std::move(packet));
}

void Cluster::deliver(const Packet& packet) {
  Node& to = *nodes[packet.to];
  const NodeId& from = nodes[packet.from]->id();
  if (!to.running()) {
    return;
  }
  std::optional<raft::Message> message = raft::decode_message(packet.bytes, from, to.id());
  require(message && replica::decode_payload(message->body),
          "an encoded message can be decoded",
          [&] { return from.text; });
  const Endpoints endpoints{.from = from,
                            .from_storage_id = packet.from_storage_id,
                            .to_storage_id = to.disk().storage_id(),
                            .expected_storage_id = packet.expected_storage_id};
  handshake(packet.from, packet.to);
  if (!to.running()) {
    return;
  }
  if (!accepts_message(endpoints, to.configuration(), message->body)) {
    coverage.add(Counter::wrong_storage_id);
    return;
  }
  if (print_) {
    trace("> " + describe(*message));
  }
  to.step(raft::ReceivedMessage{std::move(*message), packet.from_storage_id});
}

void Cluster::on_response(Node& node, replica::ClientResponse response) {
  if (response_filter) {
    response_filter(node, response);
  }
  if (print_) {
    trace(fmt::format(
        "  {} responds to {}: {}", node.id().text, response.id.value, describe(response.body)));
  }
  run_check([&] { checker.on_response(node, response, requests.last_request_id()); });
  requests.on_response(node, response);
}

void Cluster::on_events(Node& node, std::vector<event::Event> events) {
  if (event_emitter_ != nullptr) {
    event_emitter_->emit(events, [&](Instant instant) { return node.step_time_at(instant); });
  }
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

void Cluster::on_log_written(Node& node, const raft::LogWrite& write) {
  run_check([&] { checker.on_log_written(node, write); });
}

void Cluster::on_snapshot_written(Node& node, const kv::SnapshotWrite& write) {
  run_check([&] { checker.on_snapshot_written(node, write); });
}

void Cluster::on_crash(Node& node, std::string_view reason) {
  const bool is_between_batches = reason == "killed" || reason == clean_shutdown_reason;
  coverage.add(is_between_batches ? Counter::crashes : Counter::crashes_in_batch);
  trace(fmt::format("! {} stops: {}", node.id().text, reason));
  requests.on_node_crash(node);
  const std::size_t node_index = node_index_of(node.id());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (i != node_index && rng.chance(plan.link_notification_ppm)) {
      notify_link_change(i, node_index, false);
    }
  }
  if (fault_emitter != nullptr && reason != clean_shutdown_reason) {
    kill_faults_.emplace(node_index, fault_emitter->emit_begin("kill", node.id().text));
  }
  crash_handler(node_index);
}

void Cluster::on_unreported_write(Node& node) {
  coverage.add(Counter::unreported_writes);
  trace(fmt::format("# {} recovered a write that was never reported as durable", node.id().text));
}

void Cluster::on_no_space(Node&) { coverage.add(Counter::no_space_retries); }

void Cluster::on_loaded(Node&, const replica::ValuesLoaded& loaded) {
  coverage.add(loaded.load->is_urgent ? Counter::cold_comparisons : Counter::cold_reads);
  coverage.add(Counter::failed_reads, loaded.has_failed ? 1 : 0);
}

void Cluster::trace(const std::string& text) {
  if (print_) {
    print(text);
  }
}

// Skips empty text, which describe() returns for events that are not traced.
void Cluster::print(const std::string& text) {
  if (text.empty()) {
    return;
  }
  char time[32];
  std::snprintf(time, sizeof time, "%10.6f ", static_cast<double>(scheduler.now().count()) / 1e6);
  print_(time + text);
}

}  // namespace graftd::sim
