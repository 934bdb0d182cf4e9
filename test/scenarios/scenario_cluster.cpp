#include "test/scenarios/scenario_cluster.hpp"

#include "test/sim/checked/describe.hpp"
#include "viz/sim/network.hpp"

#include <utility>

namespace graftd::scenarios {

void ScenarioCluster::clear() {
  servers_.clear();
  handshakes_.clear();
}

void ScenarioCluster::add(const NodeId& id, StorageId storage_id, replica::RecoveredState content) {
  const auto old = servers_.find(id);
  const Incarnation last = old == servers_.end() ? Incarnation{} : old->second.disk.incarnation();
  servers_.insert_or_assign(id, Server{.disk = sim::Disk(storage_id, std::move(content), last)});
  reset_handshakes(id);
}

void ScenarioCluster::reset_handshakes(const NodeId& id) {
  std::erase_if(handshakes_,
                [&](const auto& pair) { return pair.first == id || pair.second == id; });
}

void ScenarioCluster::handshake(const NodeId& a, const NodeId& b) {
  const auto first = servers_.find(a);
  const auto second = servers_.find(b);
  if (a == b || first == servers_.end() || second == servers_.end() || !is_running(a) ||
      !is_running(b) || !handshakes_.insert({a, b}).second) {
    return;
  }
  handshakes_.insert({b, a});
  const auto peer_info = [](const auto& server) {
    return sim::PeerInfo{server.first, server.second.disk, *server.second.replica};
  };
  raft::PeerHandshake to_a = sim::make_handshake(peer_info(*second), peer_info(*first));
  raft::PeerHandshake to_b = sim::make_handshake(peer_info(*first), peer_info(*second));
  step(a, std::move(to_a));
  step(b, std::move(to_b));
}

void ScenarioCluster::print_line(const std::string& line) {
  if (!line.empty()) {
    output += line + "\n";
  }
}

void ScenarioCluster::start(const NodeId& id) {
  Server& server = servers_.at(id);
  const raft::Identity identity{.cluster = {"scenario"},
                                .node = id,
                                .storage_id = server.disk.storage_id(),
                                .incarnation = server.disk.next_incarnation(),
                                .incarnations = server.disk.incarnations()};
  const Timestamps now{Instant(server.time), WallInstant(server.time + server.wall_offset)};
  server.replica =
      std::make_unique<replica::Replica>(identity, options, server.disk.recover(), now);
  server.loop = std::make_unique<replica::Loop>(*server.replica, make_callbacks(id, server));
}

void ScenarioCluster::crash(const NodeId& id) {
  Server& server = servers_.at(id);
  server.loop.reset();
  server.replica.reset();
  server.log_write.reset();
  server.snapshot_write.reset();
  server.flush_due = false;
  reset_handshakes(id);
}

void ScenarioCluster::restore_disk(const NodeId& id, sim::Disk disk) {
  crash(id);
  disk.mark_rolled_back(servers_.at(id).disk);
  servers_.at(id).disk = std::move(disk);
}

void ScenarioCluster::wipe(const NodeId& id) {
  crash(id);
  servers_.at(id).disk = sim::Disk({++last_storage_id_}, replica::RecoveredState());
}

replica::Callbacks ScenarioCluster::make_callbacks(const NodeId& id, Server& server) {
  return {.now =
              [&server] {
                return Timestamps{Instant(server.time),
                                  WallInstant(server.time + server.wall_offset)};
              },
          .write_log = [&server](raft::LogWrite write) { server.log_write = std::move(write); },
          .write_snapshot =
              [&server](kv::SnapshotWrite write) { server.snapshot_write = std::move(write); },
          .send =
              [this, &server](raft::Message message) {
                const auto* append = std::get_if<raft::AppendRequest>(&message.body);
                if (append != nullptr && append->commit_only && !carries_commit_notices) {
                  return;
                }
                const Member* member = server.replica->configuration().find(message.to);
                in_flight.push_back({std::move(message),
                                     server.disk.storage_id(),
                                     member != nullptr ? member->storage_id : StorageId{}});
              },
          .respond =
              [this, id](replica::ClientResponse response) {
                if (auto* status = std::get_if<kv::StatusResponse>(&response.body)) {
                  last_status_ = std::move(*status);
                } else {
                  print_line(id.text + " responds: " + sim::describe(response.body));
                }
              },
          .emit =
              [this](std::vector<event::Event> events) {
                for (const event::Event& event : events) {
                  print_line(sim::describe(event));
                }
              },
          .schedule_flush = [&server] { server.flush_due = true; },
          .schedule_tick = [&server](Instant instant) { server.deadline = instant; },
          .load_values =
              [&server](kv::SharedValueLoad load) { server.loads.push_back(std::move(load)); },
          .write_backup = [this, id](const auto&) { print_line(id.text + " writes a backup"); },
          .reload = [this, id] { print_line(id.text + " reloads"); }};
}

void ScenarioCluster::step(const NodeId& id, replica::Input input) {
  Server& server = servers_.at(id);
  if (server.loop != nullptr) {
    server.loop->step(std::move(input));
    run_until_idle(server);
  }
}

void ScenarioCluster::run_until_idle(Server& server) {
  do {
    if (std::exchange(server.flush_due, false)) {
      server.loop->flush();
    }
    if (server.log_write && !server.log_held) {
      complete_log_write(server);
    }
    if (server.snapshot_write && !server.snapshot_held) {
      complete_snapshot_write(server);
    }
  } while (server.flush_due || (server.log_write && !server.log_held) ||
           (server.snapshot_write && !server.snapshot_held));
}

void ScenarioCluster::complete_log_write(Server& server) {
  server.disk.apply(*std::exchange(server.log_write, std::nullopt));
  server.loop->on_log_written(Duration(1));
}

bool ScenarioCluster::finish_load(const NodeId& id, bool fails) {
  std::list<kv::SharedValueLoad>& loads = servers_.at(id).loads;
  if (loads.empty()) {
    return false;
  }
  const kv::SharedValueLoad load = loads.front();
  loads.pop_front();
  if (!fails) {
    std::ranges::for_each(load->values, &kv::Value::load);
  }
  step(id, replica::ValuesLoaded{load, !std::ranges::all_of(load->values, &kv::Value::is_loaded)});
  return true;
}

void ScenarioCluster::complete_snapshot_write(Server& server) const {
  if (evicts_values) {
    sim::evict_values(*server.snapshot_write);
  }
  if (const auto* load = std::get_if<kv::SharedSnapshotLoad>(&*server.snapshot_write)) {
    server.disk.load_incoming(**load);
  }
  server.disk.apply(*std::exchange(server.snapshot_write, std::nullopt));
  server.loop->step(replica::SnapshotWritten{Duration(1), 0});
}

void ScenarioCluster::tick(const NodeId& id) {
  Server& server = servers_.at(id);
  server.time = std::max(server.time, server.deadline.time_since_epoch());
  step(id, replica::Tick{});
}

void ScenarioCluster::set_wall_clock(const NodeId& id, Duration offset) {
  servers_.at(id).wall_offset = offset;
}

void ScenarioCluster::sleep(const NodeId& id, Duration duration) {
  servers_.at(id).time += duration;
}

void ScenarioCluster::wait(const NodeId& id, Duration duration) {
  Server& server = servers_.at(id);
  const Duration end = server.time + duration;
  while (server.loop != nullptr && server.deadline.time_since_epoch() <= end) {
    tick(id);
  }
  server.time = end;
}

void ScenarioCluster::set_link(const NodeId& id, const NodeId& peer, bool up) {
  if (up) {
    handshake(id, peer);
  }
  step(id, raft::PeerLinkChange{peer, up});
}

void ScenarioCluster::submit(const NodeId& id, kv::Request request, Duration timeout) {
  const Instant deadline(servers_.at(id).time + timeout);
  step(id, replica::ClientRequest{{++last_request_id_}, std::move(request), deadline, ""});
}

void ScenarioCluster::hold_log_writes(const NodeId& id, bool held) {
  servers_.at(id).log_held = held;
  run_until_idle(servers_.at(id));
}

void ScenarioCluster::finish_log_write(const NodeId& id) {
  Server& server = servers_.at(id);
  if (server.log_write) {
    complete_log_write(server);
    run_until_idle(server);
  }
}

void ScenarioCluster::hold_snapshot_writes(const NodeId& id, bool held) {
  servers_.at(id).snapshot_held = held;
  run_until_idle(servers_.at(id));
}

void ScenarioCluster::finish_snapshot_write(const NodeId& id) {
  Server& server = servers_.at(id);
  if (server.snapshot_write) {
    complete_snapshot_write(server);
    run_until_idle(server);
  }
}

void ScenarioCluster::set_disk_space(const NodeId& id, DiskSpace space) {
  Server& server = servers_.at(id);
  server.log_held = server.snapshot_held = space == DiskSpace::none;
  step(id, replica::DiskSpaceChange{space, 0});
}

void ScenarioCluster::submit_and_confirm(const NodeId& id, kv::Request request, Duration timeout) {
  const std::string output_before = output;
  const std::size_t before = in_flight.size();
  submit(id, std::move(request), timeout);
  const bool sent_heartbeats = in_flight.size() > before && output == output_before;
  for (int leg = 0; sent_heartbeats && leg < 2; ++leg) {  // The heartbeats, then their responses.
    std::list<Packet> batch;
    batch.splice(batch.end(),
                 in_flight,
                 std::next(in_flight.begin(), static_cast<long>(before)),
                 in_flight.end());
    const std::string saved_output = output;
    for (Packet& packet : batch) {
      deliver(std::move(packet));
    }
    output = leg == 0 ? saved_output : output;
  }
}

void ScenarioCluster::deliver(Packet packet) {
  const NodeId to = packet.message.to;
  const auto found = servers_.find(to);
  if (found == servers_.end() || found->second.loop == nullptr) {
    return;
  }
  handshake(packet.message.from, to);
  const sim::Endpoints endpoints{.from = packet.message.from,
                                 .from_storage_id = packet.from_storage_id,
                                 .to_storage_id = found->second.disk.storage_id(),
                                 .expected_storage_id = packet.expected_storage_id};
  if (!sim::accepts_message(
          endpoints, found->second.replica->configuration(), packet.message.body)) {
    print_line("x " + sim::describe(packet.message) + ": storage ID mismatch");
    return;
  }
  print_line("> " + sim::describe(packet.message));
  step(to, raft::ReceivedMessage{std::move(packet.message), packet.from_storage_id});
}

kv::StatusResponse ScenarioCluster::status_of(const NodeId& id) {
  last_status_.reset();
  submit(id, kv::StatusRequest{}, std::chrono::seconds(1));
  return std::exchange(last_status_, std::nullopt).value_or(kv::StatusResponse{});
}

std::vector<NodeId> ScenarioCluster::node_ids() const {
  std::vector<NodeId> ids;
  for (const auto& [id, server] : servers_) {
    ids.push_back(id);
  }
  return ids;
}

}  // namespace graftd::scenarios
