#include "test/simulation/simulator/cluster/cluster.hpp"

#include "core/raft/message.hpp"
#include "core/replica/base/payloads.hpp"
#include "test/simulation/simulator/cluster/network.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <utility>

namespace graftd::sim {

namespace {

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

Cluster::Cluster(const ClusterPlan& plan)
    : rng(plan.seed * 0xd1342543de82ef95U + 7),
      network(
          plan.voters + plan.spares,
          plan.network,
          scheduler,
          rng,
          [this](const Packet& packet) { deliver(packet); },
          [this](std::size_t from, std::size_t to) {
            nodes[to]->step(raft::MessageArriving{nodes[from]->id()});
          }),
      requests(*this),
      plan_(plan) {
  while (addresses.size() < plan_.voters + plan_.spares) {
    addresses.push_back(fmt::format("host{}:12000", addresses.size()));
  }
  make_nodes();
}

void Cluster::make_nodes() {
  for (std::size_t i = 0; i < plan_.voters + plan_.spares; ++i) {
    const std::uint64_t spread = plan_.clock_drift_ppm;
    const auto rate = static_cast<std::int64_t>(1'000'000 - spread + rng.below(2 * spread + 1));
    const Duration uptime = rng.duration(Duration(1), std::chrono::hours(1));
    const Duration wall = plan_.wall_start + rng.duration(Duration(0), plan_.wall_spread);
    const Clock clock(rate, uptime, wall - uptime);
    nodes.push_back(std::make_unique<Node>(NodeId{plan_.node_id_prefix + std::to_string(i)},
                                           Disk(next_storage_id(), replica::RecoveredState()),
                                           clock,
                                           scheduler,
                                           rng,
                                           *this));
    nodes.back()->latencies = plan_.latencies;
  }
}

StorageId Cluster::next_storage_id() {
  ++last_storage_id_;
  return {last_storage_id_};
}

Member Cluster::make_member(std::size_t node_index, MemberRole role) const {
  return {.role = role,
          .raft_address = addresses[node_index],
          .http_address = fmt::format("service{}:11000", node_index),
          .storage_id = nodes[node_index]->disk().storage_id(),
          .auto_promote = false,
          .quota_bytes = plan_.quota_bytes + plan_.quota_bytes * (node_index % 5) / 4,
          .disk_quota_bytes = plan_.disk_quota_bytes};
}

void Cluster::boot() {
  Configuration configuration{
      .members = {}, .hash_key = simulated_hash_key, .version = cluster_version_max};
  const std::size_t initial_voters = plan_.starts_with_one_node ? 1 : plan_.voters;
  for (std::size_t i = 0; i < initial_voters; ++i) {
    configuration.members[nodes[i]->id()] = make_member(i, MemberRole::voter);
  }
  for (std::size_t i = 0; i < initial_voters; ++i) {
    const replica::RecoveredState content =
        plan_.starts_with_one_node
            ? replica::bootstrap(
                  nodes[0]->id(), make_member(0, MemberRole::voter), simulated_hash_key)
            : make_initial_state(configuration);
    nodes[i]->replace_disk(Disk(nodes[i]->disk().storage_id(), content));
    on_new_disk(*nodes[i], content);
    start(i);
  }
}

void Cluster::start(std::size_t node_index) {
  on_recovering(*nodes[node_index]);
  nodes[node_index]->recover(simulated_cluster_id);
  on_recovered(*nodes[node_index]);
  nodes[node_index]->start(simulated_cluster_id, plan_.options);
  if (const auto kill_fault = kill_faults_.extract(node_index); !kill_fault.empty()) {
    fault_emitter->emit_end(kill_fault.mapped());
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (i != node_index && rng.chance(plan_.link_notification_ppm)) {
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
  auto& last_generations = handshakes_[{std::min(a, b), std::max(a, b)}];
  if (last_generations == generations) {
    return;
  }
  last_generations = generations;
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
  nodes[node_index]->replace_disk(
      Disk(next_storage_id(), replica::RecoveredState(), last_incarnation));
  on_new_disk(*nodes[node_index], replica::RecoveredState());
}

void Cluster::notify_link_change(std::size_t to, std::size_t peer, bool up) {
  scheduler.after(rng.duration(plan_.network.delay_min, plan_.network.delay_max),
                  [this, to, peer, up] {
                    on_link_change();
                    nodes[to]->step(raft::PeerLinkChange{nodes[peer]->id(), up});
                  });
}

kv::JoinRequest Cluster::make_join_request(std::size_t node_index) const {
  const Member member = make_member(node_index, MemberRole::learner);
  return {.id = nodes[node_index]->id(),
          .raft_address = member.raft_address,
          .http_address = member.http_address,
          .storage_id = member.storage_id,
          .quota_bytes = 2 * plan_.quota_bytes,
          .disk_quota_bytes = plan_.disk_quota_bytes};
}

void Cluster::on_send(Node& node, const raft::Message& message) {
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
  on_packet(packet.bytes);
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
  const bool is_accepted = accepts_message(endpoints, to.configuration(), message->body);
  on_arrival(*message, is_accepted);
  if (is_accepted) {
    to.step(raft::ReceivedMessage{std::move(*message), packet.from_storage_id});
  }
}

void Cluster::on_response(Node& node, replica::ClientResponse response) {
  requests.on_response(node, response);
}

void Cluster::on_events(Node& node, const std::vector<event::Event>& events) {
  if (event_emitter_ != nullptr) {
    event_emitter_->emit(events, [&](Instant instant) { return node.step_time_at(instant); });
  }
}

void Cluster::on_crash(Node& node, std::string_view reason) {
  requests.on_node_crash(node);
  const std::size_t node_index = node_index_of(node.id());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (i != node_index && rng.chance(plan_.link_notification_ppm)) {
      notify_link_change(i, node_index, false);
    }
  }
  if (fault_emitter != nullptr && reason != clean_shutdown_reason) {
    kill_faults_.emplace(node_index, fault_emitter->emit_begin("kill", node.id().text));
  }
}

}  // namespace graftd::sim
