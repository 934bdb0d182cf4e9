#include "test/scenarios/scenario_cluster.hpp"

#include "cmd/sim/network.hpp"
#include "cmd/sim/output/describe.hpp"

#include <utility>

namespace graftd::scenarios {

void Stage::clear() {
  servers_.clear();
  met_.clear();
}

// Another content of the same directory is an older copy of it: it does not know of the starts
// since.
void Stage::add(const NodeId& id, DirectoryId directory, Recovered content) {
  const auto old = servers_.find(id);
  const Incarnation last = old == servers_.end() ? Incarnation{} : old->second.disk.incarnation();
  servers_.insert_or_assign(id, Server{.disk = sim::Disk(directory, std::move(content), last)});
  forget_links(id);
}

void Stage::forget_links(const NodeId& id) {
  std::erase_if(met_, [&](const auto& pair) { return pair.first == id || pair.second == id; });
}

void Stage::greet(const NodeId& a, const NodeId& b) {
  const auto first = servers_.find(a);
  const auto second = servers_.find(b);
  if (a == b || first == servers_.end() || second == servers_.end() || !running(a) || !running(b) ||
      !met_.insert({a, b}).second) {
    return;
  }
  met_.insert({b, a});
  const auto greeter = [](const auto& server) {
    return sim::Greeter{server.first, server.second.disk, *server.second.replica};
  };
  Introduction to_a = sim::introduce(greeter(*second), greeter(*first));
  Introduction to_b = sim::introduce(greeter(*first), greeter(*second));
  take(a, std::move(to_a));
  take(b, std::move(to_b));
}

void Stage::say(const std::string& line) {
  if (!line.empty()) {
    output += line + "\n";
  }
}

void Stage::start(const NodeId& id) {
  Server& server = servers_.at(id);
  const Identity identity{.cluster = {"story"},
                          .node = id,
                          .directory = server.disk.directory(),
                          .incarnation = server.disk.count_start(),
                          .starts = server.disk.starts()};
  const Moment now{Instant(server.time), WallInstant(server.time + server.wall_ahead)};
  server.replica = std::make_unique<Replica>(identity, options, server.disk.recover(), now);
  server.loop = std::make_unique<ReplicaLoop>(*server.replica, outlets(id, server));
}

void Stage::crash(const NodeId& id) {
  Server& server = servers_.at(id);
  server.loop.reset();
  server.replica.reset();
  server.writing.reset();
  server.saving.reset();
  server.flush_due = false;
  forget_links(id);
}

void Stage::put_back(const NodeId& id, sim::Disk disk) {
  crash(id);
  disk.put_back_for(servers_.at(id).disk);
  servers_.at(id).disk = std::move(disk);
}

void Stage::wipe(const NodeId& id) {
  crash(id);
  servers_.at(id).disk = sim::Disk({++directories_}, Recovered());
}

ReplicaOutlets Stage::outlets(const NodeId& id, Server& server) {
  return {.now =
              [&server] {
                return Moment{Instant(server.time), WallInstant(server.time + server.wall_ahead)};
              },
          .write = [&server](Write write) { server.writing = std::move(write); },
          .write_state = [&server](StateWrite write) { server.saving = std::move(write); },
          .send =
              [this, &server](Message message) {
                const Member* known = server.replica->configuration().find(message.to);
                in_flight.push_back({std::move(message),
                                     server.disk.directory(),
                                     known != nullptr ? known->directory : DirectoryId{}});
              },
          .answer =
              [this, id](Answer answer) {
                if (auto* status = std::get_if<StatusReport>(&answer.outcome)) {
                  asked_status_ = std::move(*status);
                } else {
                  say(id.text + " answers: " + sim::describe(answer.outcome));
                }
              },
          .tell =
              [this](std::vector<Event> events) {
                for (const Event& event : events) {
                  say(sim::describe(event));
                }
              },
          .flush_soon = [&server] { server.flush_due = true; },
          .tick_at = [&server](Instant instant) { server.deadline = instant; }};
}

void Stage::take(const NodeId& id, Input input) {
  Server& server = servers_.at(id);
  if (server.loop != nullptr) {
    server.loop->take(std::move(input));
    settle(server);
  }
}

void Stage::settle(Server& server) {
  do {
    if (std::exchange(server.flush_due, false)) {
      server.loop->flush();
    }
    if (server.writing && !server.disk_held) {
      end_write(server);
    }
    if (server.saving && !server.state_held) {
      end_state(server);
    }
  } while (server.flush_due || (server.writing && !server.disk_held) ||
           (server.saving && !server.state_held));
}

void Stage::end_write(Server& server) {
  server.disk.apply(*std::exchange(server.writing, std::nullopt));
  server.loop->written(Duration(1));
}

void Stage::end_state(Server& server) {
  server.disk.apply(*std::exchange(server.saving, std::nullopt));
  server.loop->take(StateWritten{Duration(1), 0});
}

void Stage::tick(const NodeId& id) {
  Server& server = servers_.at(id);
  server.time = std::max(server.time, server.deadline.time_since_epoch());
  take(id, Tick{});
}

void Stage::set_wall_clock(const NodeId& id, Duration ahead) { servers_.at(id).wall_ahead = ahead; }

void Stage::sleep(const NodeId& id, Duration time) { servers_.at(id).time += time; }

void Stage::wait(const NodeId& id, Duration time) {
  Server& server = servers_.at(id);
  const Duration end = server.time + time;
  while (server.loop != nullptr && server.deadline.time_since_epoch() <= end) {
    tick(id);
  }
  server.time = end;
}

void Stage::link(const NodeId& id, const NodeId& peer, bool up) {
  if (up) {
    greet(id, peer);
  }
  take(id, PeerLink{peer, up});
}

void Stage::ask(const NodeId& id, Request request, Duration patience) {
  const Instant deadline(servers_.at(id).time + patience);
  take(id, ClientRequest{{++requests_}, std::move(request), deadline, ""});
}

void Stage::hold_disk(const NodeId& id, bool held) {
  servers_.at(id).disk_held = held;
  settle(servers_.at(id));
}

void Stage::finish_write(const NodeId& id) {
  Server& server = servers_.at(id);
  if (server.writing) {
    end_write(server);
    settle(server);
  }
}

void Stage::hold_state(const NodeId& id, bool held) {
  servers_.at(id).state_held = held;
  settle(servers_.at(id));
}

void Stage::finish_state(const NodeId& id) {
  Server& server = servers_.at(id);
  if (server.saving) {
    end_state(server);
    settle(server);
  }
}

void Stage::set_space(const NodeId& id, DiskSpace space) {
  Server& server = servers_.at(id);
  server.disk_held = server.state_held = space == DiskSpace::none;
  take(id, SpaceLeft{space, 0});
}

void Stage::ask_all(const NodeId& id, Request request, Duration patience) {
  const std::string told = output;
  const std::size_t before = in_flight.size();
  ask(id, std::move(request), patience);
  const bool asks = in_flight.size() > before && output == told;
  for (int way = 0; asks && way < 2; ++way) {  // there and back
    std::list<Parcel> asked;
    asked.splice(asked.end(),
                 in_flight,
                 std::next(in_flight.begin(), static_cast<long>(before)),
                 in_flight.end());
    const std::string so_far = output;
    for (Parcel& parcel : asked) {
      deliver(std::move(parcel));
    }
    output = way == 0 ? so_far : output;
  }
}

void Stage::deliver(Parcel parcel) {
  const NodeId to = parcel.message.to;
  const auto found = servers_.find(to);
  if (found == servers_.end() || found->second.loop == nullptr) {
    return;
  }
  greet(parcel.message.from, to);
  const sim::Endpoints ends{.from = parcel.message.from,
                            .from_directory = parcel.from_directory,
                            .to_directory = found->second.disk.directory(),
                            .expected = parcel.expected};
  if (!sim::admits(ends, found->second.replica->configuration(), parcel.message.body)) {
    say("x " + sim::describe(parcel.message) + ": another directory");
    return;
  }
  say("> " + sim::describe(parcel.message));
  take(to, Received{std::move(parcel.message), parcel.from_directory});
}

StatusReport Stage::status_of(const NodeId& id) {
  asked_status_.reset();
  ask(id, StatusRequest{}, std::chrono::seconds(1));
  return std::exchange(asked_status_, std::nullopt).value_or(StatusReport{});
}

std::vector<NodeId> Stage::names() const {
  std::vector<NodeId> names;
  for (const auto& [id, server] : servers_) {
    names.push_back(id);
  }
  return names;
}

}  // namespace graftd::scenarios
