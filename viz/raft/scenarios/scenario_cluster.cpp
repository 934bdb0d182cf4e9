#include "viz/raft/scenarios/scenario_cluster.hpp"

#include "core/raft/state.hpp"
#include "viz/raft/sim/describe.hpp"
#include "viz/raft/sim/handshake.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace graftd::scenarios {

void ScenarioCluster::clear() {
  servers_.clear();
  handshakes_.clear();
  network.clear();
  now_ = {};
  rules_.missing.reset();
  observer_.on_clear();
}

void ScenarioCluster::omit(Rule rule) {
  rules_.missing = rule;
  observer_.on_omission(rule);
}

void ScenarioCluster::add(const NodeId& id, StorageId storage_id, replica::RecoveredState content) {
  const auto old = servers_.find(id);
  if (old != servers_.end()) {
    crash(id);
  }
  const Incarnation last = old == servers_.end() ? Incarnation{} : old->second.disk.incarnation();
  servers_.insert_or_assign(
      id, Server{.disk = sim::Disk(storage_id, std::move(content), last), .time = now_});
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
  step(id, replica::ExternalEvent{event::NodeStart{}});
}

void ScenarioCluster::crash(const NodeId& id) {
  Server& server = servers_.at(id);
  if (server.loop != nullptr) {
    observer_.on_crash(id);
    if (rules_.missing == Rule::durable_vote && server.disk.hard_state().vote) {
      observer_.on_vote_lost(id, server.disk.hard_state());
      server.disk.lose_vote();
    }
  }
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
  return {
      .now =
          [&server] {
            return Timestamps{Instant(server.time), WallInstant(server.time + server.wall_offset)};
          },
      .write_log = [&server](raft::LogWrite write) { server.log_write = std::move(write); },
      .write_snapshot =
          [&server](kv::SnapshotWrite write) { server.snapshot_write = std::move(write); },
      .send = [this, &server](raft::Message message) { send(server, std::move(message)); },
      .respond =
          [this, id](replica::ClientResponse response) {
            if (auto* status = std::get_if<kv::StatusResponse>(&response.body)) {
              last_status_ = std::move(*status);
            } else {
              print_line(id.text + " responds: " + sim::describe(response.body));
              observer_.on_response(response.id, response.body);
            }
          },
      .emit =
          [this](const std::vector<event::Event>& events) {
            for (const event::Event& event : events) {
              if (!std::holds_alternative<event::NodeStart>(event.body)) {  // The script shows it.
                print_line(sim::describe(event));
              }
              observer_.on_event(event);
            }
          },
      .schedule_flush = [&server] { server.flush_due = true; },
      .schedule_tick = [&server](Instant instant) { server.deadline = instant; },
      .load_values =
          [&server](kv::SharedValueLoad load) { server.loads.push_back(std::move(load)); },
      .write_backup = [this, id](const auto&) { print_line(id.text + " writes a backup"); },
      .reload = [this, id] { print_line(id.text + " reloads"); }};
}

void ScenarioCluster::send(const Server& server, raft::Message message) {
  const auto* append = std::get_if<raft::AppendRequest>(&message.body);
  if (append != nullptr && append->commit_only && !carries_commit_notices) {
    return;
  }
  // A write that is not held takes no time, so the reply follows this notice at once.
  if (std::holds_alternative<raft::WriteInProgress>(message.body) && !server.log_held) {
    return;
  }
  const Member* member = server.replica->configuration().find(message.to);
  network.send({.message = std::move(message),
                .from_storage_id = server.disk.storage_id(),
                .expected_storage_id = member != nullptr ? member->storage_id : StorageId{},
                .sent_at = now_});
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
    if (server.flush_due) {
      server.flush_due = false;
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
  if (rules_.missing && rules_.take_deviation()) {
    observer_.on_deviation(server.replica->raft().self, *rules_.missing);
  }
  observer_.on_idle();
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

void ScenarioCluster::advance_clocks(Duration duration) {
  if (duration > Duration::zero()) {
    observer_.before_time_passes();
  }
  now_ += duration;
  for (auto& [id, server] : servers_) {
    server.time += duration;
  }
}

void ScenarioCluster::pause(Duration duration) {
  if (duration > Duration::zero()) {
    advance_clocks(duration);
    observer_.on_pause(duration);
  }
}

void ScenarioCluster::play(Duration duration) {
  const Duration end = now_ + duration;
  while (true) {
    Duration next = Duration::max();
    const NodeId* timer_owner = nullptr;
    for (const auto& [id, server] : servers_) {
      const Duration due = now_ + (server.deadline.time_since_epoch() - server.time);
      if (server.loop != nullptr && due < next) {
        next = due;
        timer_owner = &id;
      }
    }
    // An overdue message goes before an overdue timer, which it may restart.
    if (!network.in_flight().empty() &&
        network.in_flight().front().sent_at + latency <= std::max(next, now_)) {
      next = network.in_flight().front().sent_at + latency;
      timer_owner = nullptr;
    }
    if (next > end) {
      return advance_clocks(end - now_);
    }
    advance_clocks(std::max(next, now_) - now_);
    if (timer_owner != nullptr) {
      tick(*timer_owner);
    } else {
      deliver(network.extract_oldest());
    }
  }
}

void ScenarioCluster::fire_timer(const NodeId& id) {
  Server& server = servers_.at(id);
  const raft::State& raft = server.replica->raft();
  const Instant due = raft.is_leader() ? raft.deadline() : raft.election_due;
  const Instant earliest =
      raft.is_leader() ? due : std::min(due, raft.election_timer_start + options.election_timeout);
  pause(earliest - clock_of(id));
  // The timeout has been drawn already, so only the server's monotonic clock can skip the rest.
  const Duration rest = std::max(due - clock_of(id), Duration::zero());
  server.time += rest;
  server.wall_offset -= rest;
  step(id, replica::Tick{});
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
  const kv::RequestId request_id{++last_request_id_};
  if (!std::holds_alternative<kv::StatusRequest>(request)) {
    observer_.on_request(id, request_id, request);
  }
  step(id, replica::ClientRequest{request_id, std::move(request), deadline, ""});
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

void ScenarioCluster::deliver(Packet packet) {
  observer_.before_delivery(packet);
  if (network.is_cut(packet)) {
    return observer_.on_loss(packet, Loss::link_cut);
  }
  const NodeId to = packet.message.to;
  const auto found = servers_.find(to);
  if (found == servers_.end() || found->second.loop == nullptr) {
    return observer_.on_loss(packet, Loss::receiver_down);
  }
  handshake(packet.message.from, to);
  const sim::Endpoints endpoints{.from = packet.message.from,
                                 .from_storage_id = packet.from_storage_id,
                                 .to_storage_id = found->second.disk.storage_id(),
                                 .expected_storage_id = packet.expected_storage_id};
  if (!sim::accepts_message(
          endpoints, found->second.replica->configuration(), packet.message.body)) {
    print_line("x " + sim::describe(packet.message) + ": storage ID mismatch");
    return observer_.on_loss(packet, Loss::wrong_storage_id);
  }
  observer_.on_delivery(packet);
  print_line("> " + sim::describe(packet.message));
  step(to, raft::ReceivedMessage{std::move(packet.message), packet.from_storage_id});
}

void ScenarioCluster::drop(const Packet& packet) { observer_.on_loss(packet, Loss::dropped); }

void ScenarioCluster::hold(const Packet& packet) { observer_.on_hold(packet); }

void ScenarioCluster::duplicate(Packet packet) {
  packet.sent_at = now_;
  packet.is_copy = true;
  network.send(std::move(packet));
}

kv::StatusResponse ScenarioCluster::status_of(const NodeId& id) {
  last_status_.reset();
  submit(id, kv::StatusRequest{}, std::chrono::seconds(1));
  return std::exchange(last_status_, std::nullopt).value_or(kv::StatusResponse{});
}

std::vector<NodeId> ScenarioCluster::node_ids() const {
  return std::ranges::to<std::vector>(std::views::keys(servers_));
}

}  // namespace graftd::scenarios
