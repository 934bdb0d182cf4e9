#include "test/simulation/simulator/formation/world.hpp"

#include "core/replica/base/payloads.hpp"
#include "test/simulation/simulator/cluster/network.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace graftd::sim::life_cycle {

namespace {

using formation::Action;
using formation::Record;
using std::chrono::milliseconds;
using std::chrono::seconds;

// These model cmd/node and net/peers.
constexpr Duration survey_interval = milliseconds(100);
constexpr Duration tick_interval = seconds(1);
constexpr Duration redial_interval = milliseconds(500);
constexpr Duration join_query_timeout = seconds(4);
constexpr Duration request_timeout = seconds(3);

constexpr HashKey hash_key{1, 2};

bool needs_etcd_files(const Machine& machine) {
  return machine.record.relies_on_etcd() && machine.node->disk().last_index() == Index{};
}

}  // namespace

World::World(std::uint64_t seed, std::function<void(const std::string&)> on_trace_line)
    : rng(seed * 0xd1342543de82ef95U + 11),
      on_trace_line_(std::move(on_trace_line)),
      delay_max_(rng.duration(milliseconds(1), milliseconds(40))) {}

Machine& World::add_machine(const std::string& host, const formation::Settings& settings) {
  Machine& machine = *machines.emplace_back(std::make_unique<Machine>(Machine{host, settings}));
  machine.settings.peer_address = host + ":2380";
  machine.node = std::unique_ptr<Node>(new Node(
      settings.name, Disk({}, {}), Clock(1'000'000, seconds(1), {}), scheduler, rng, *this));
  machine.node->latencies = {.write_min = Duration(100),
                             .write_max = delay_max_,
                             .snapshot_write_max = delay_max_,
                             .batch_delay_max = {}};
  return machine;
}

void World::start(Machine& machine) {
  if (machine.is_up()) {
    return;
  }
  trace(machine.host + " starts");
  if (machine.record.has_obsolete_store()) {
    delete_store(machine);
  }
  machine.has_etcd_data = machine.etcd && (!machine.etcd->is_fenced || needs_etcd_files(machine));
  history.on_start(machine);
  machine.formation.emplace(machine.settings, machine.record);
  machine.started_at = scheduler.now();
  machine.has_exited = false;
  machine.last_rule = formation::Rule::listen;
  advance_generation(machine);
  machine.is_listening = machine.is_loading = true;
  later(machine, machine.load_time, [this, &machine] {
    machine.is_loading = false;
    begin_round(machine);
  });
}

void World::stop(Machine& machine) {
  if (machine.is_up()) {
    trace(machine.host + " stops");
    machine.node->crash("killed");
    machine.formation.reset();
    machine.joined_members = {};
    advance_generation(machine);
  }
}

void World::set_partition(Machine& machine, int partition) {
  if (std::exchange(machine.partition, partition) != partition) {
    trace(fmt::format("{} is in partition {}", machine.host, partition));
    machine.changed_at = machine.partitioned_at = scheduler.now();
  }
}

Directory World::copy_directory(const Machine& machine) const {
  return {machine.record, machine.cluster, machine.node->disk(), machine.etcd};
}

void World::install(Machine& machine, Directory directory) {
  stop(machine);
  machine.has_exited = false;
  machine.record = directory.record;
  machine.cluster = directory.cluster;
  machine.etcd = directory.etcd;
  machine.has_etcd_data = false;
  directory.disk.mark_rolled_back(machine.node->disk());
  machine.node->replace_disk(std::move(directory.disk));
}

// The real store has a snapshot at this entry.
Directory World::make_restored_directory(const Machine& machine,
                                         std::uint64_t backup_id,
                                         const std::vector<UnstartedMember>& backup_members) {
  const StorageId storage_id{++last_id_};
  replica::RecoveredState content;
  formation::append_first_entries(
      content,
      {.members = {{machine.settings.name, own_member(machine, storage_id)}},
       .hash_key = hash_key,
       .is_forming = true,
       .version = cluster_version_max});
  return {{.stage = Record::Stage::restored,
           .lineage = {.backup_id = backup_id},
           .backup_members = backup_members},
          make_cluster_id(),
          Disk(storage_id, content)};
}

void World::submit(Machine& machine,
                   kv::Request request,
                   std::function<void(const kv::Response&)> done) {
  requests_[++last_id_] = std::move(done);
  machine.node->step(replica::ClientRequest{
      {last_id_}, std::move(request), machine.node->now().mono + request_timeout, ""});
}

void World::write(Machine& machine) {
  const std::string key = std::to_string(++last_id_);
  submit(machine,
         kv::PutRequest{{{key, "v"}}},
         [this, key, cluster = machine.cluster](const kv::Response& response) {
           if (const auto* applied = std::get_if<kv::AppliedResponse>(&response)) {
             history.on_write_acknowledged(cluster, key, applied->index);
           }
         });
}

formation::View World::view_of(const Machine& machine) const {
  const raft::Identity identity{.cluster = machine.cluster,
                                .node = machine.settings.name,
                                .storage_id = machine.node->disk().storage_id()};
  if (machine.is_running()) {
    return formation::view_of(identity, machine.node->replica(), machine.node->now().mono);
  }
  if (machine.has_damaged_log) {
    return {.cluster = identity.cluster,
            .storage_id = identity.storage_id,
            .configuration = machine.node->disk().snapshot().configuration,
            .has_data = true,
            .is_damaged = true};
  }
  formation::View view = machine.cluster.text.empty()
                             ? formation::View{}
                             : formation::view_of(identity, Disk(machine.node->disk()).recover());
  if (machine.has_etcd_data) {
    view.etcd = machine.etcd->summary();
  }
  return view;
}

bool World::have_been_in_contact(const Machine& a, const Machine& b, Duration duration) const {
  return a.is_up() && b.is_up() && a.partition == b.partition &&
         scheduler.now() -
                 std::max({a.started_at, a.partitioned_at, b.started_at, b.partitioned_at}) >=
             duration;
}

void World::trace(const std::string& text) const {
  if (on_trace_line_) {
    on_trace_line_(
        fmt::format("{:9.3f} {}", static_cast<double>(scheduler.now().count()) / 1e6, text));
  }
}

void World::later(Machine& machine, Duration delay, std::function<void()> action) {
  scheduler.after(delay, [&machine, generation = machine.generation, action = std::move(action)] {
    if (machine.generation == generation) {
      action();
    }
  });
}

Duration World::network_delay() { return rng.skewed_duration(Duration(100), delay_max_); }

void World::advance_generation(Machine& machine) {
  machine.generation = ++last_id_;
  machine.changed_at = scheduler.now();
  machine.is_listening = false;
}

Machine& World::machine_of(const Node& node) {
  return **std::ranges::find(
      machines, &node, [](const std::unique_ptr<Machine>& machine) { return machine->node.get(); });
}

Machine* World::find_reachable(const Machine& from, const std::string& address) {
  for (const auto& machine : machines) {
    if (address.starts_with(machine->host + ":") && machine->partition == from.partition &&
        machine->is_in_dns && (machine->is_running() || machine->is_listening) &&
        (machine.get() != &from || from.has_hairpin)) {
      return machine.get();
    }
  }
  return nullptr;
}

Machine* World::dial(const Machine& from, const NodeId& name) {
  const Configuration members = known_members(from);
  for (const std::string& address :
       members.contains(name) ? members.find(name)->peer_addresses() : std::vector<std::string>()) {
    if (Machine* peer = find_reachable(from, address);
        peer != nullptr && peer->settings.name == name) {
      return peer;
    }
  }
  return nullptr;
}

// As in net/peers, a member that cannot be dialed gets its messages on the link that it has dialed.
Machine* World::find_receiver(const Machine& from, const NodeId& name) {
  if (!has_moves) {
    return find_reachable(from, name.text + ":");
  }
  if (Machine* dialed = dial(from, name); dialed != nullptr && dialed->is_running()) {
    return dialed;
  }
  for (const auto& peer : machines) {
    if (peer->settings.name == name && peer->is_running() &&
        dial(*peer, from.settings.name) == &from) {
      return peer.get();
    }
  }
  return nullptr;
}

Configuration World::known_members(const Machine& machine) const {
  Configuration members = machine.node->replica().peers_to_connect();
  return machine.formation->locate(members.members.empty() ? machine.joined_members : members);
}

Member World::own_member(const Machine& machine, StorageId storage_id) const {
  return {.role = MemberRole::voter,
          .raft_address = machine.settings.peer_address,
          .http_address = machine.host + ":2379",
          .storage_id = storage_id};
}

ClusterId World::make_cluster_id() { return {fmt::format("c{:06}", ++last_id_)}; }

void World::begin_round(Machine& machine) {
  const formation::View view = view_of(machine);
  machine.is_listening = !view.is_running;
  survey(machine, machine.formation->begin_survey(machine.node->now().mono, view));
}

// The survey ends when every endpoint has responded or refused the connection, or at its timeout.
void World::survey(Machine& machine, const formation::Survey& survey) {
  struct Progress {
    std::size_t pending = 0;
    Reports reports{};
    bool is_finished = false;
  };

  const auto progress = std::make_shared<Progress>(Progress{survey.endpoints.size()});
  const auto finish = [this, &machine, progress] {
    if (!std::exchange(progress->is_finished, true)) {
      decide(machine, progress->reports);
    }
  };
  for (const formation::Endpoint& endpoint : survey.endpoints) {
    const auto receive = [=](std::optional<formation::Report> report) {
      if (report) {
        report->endpoint = endpoint;
        progress->reports.push_back(*report);
      }
      if (--progress->pending == 0) {
        finish();
      }
    };
    later(machine, network_delay(), [=, this, &machine, generation = machine.generation] {
      Machine* peer = find_reachable(machine, endpoint.address);
      if (peer == nullptr) {
        // A partition may drop the connection attempt instead of refusing it.
        return machine.partition == 0 || rng.chance(500'000) ? receive(std::nullopt) : void();
      }
      formation::Query query = survey.query;
      const bool leads_here =
          endpoint.is_client_address && peer->settings.peer_address == peer->host + ":2380";
      query.address = leads_here ? peer->settings.peer_address : endpoint.address;
      answer(*peer,
             formation::decode_query(encode_query(query)).value(),
             [=, this, &machine](const formation::Report& report) {
               if (machine.generation == generation) {
                 later(machine, network_delay(), [receive, body = encode_report(report)] {
                   receive(formation::decode_report(body).value());
                 });
               }
             });
    });
  }
  later(machine, survey.endpoints.empty() ? Duration(0) : survey.timeout, finish);
}

void World::answer(Machine& machine,
                   const formation::Query& query,
                   const std::function<void(const formation::Report&)>& respond) {
  if (machine.is_loading) {
    return respond({.node = machine.settings.name, .is_starting = true});
  }
  const formation::View view = view_of(machine);
  formation::Report report = machine.formation->report(view);
  if (!machine.is_running()) {
    machine.formation->on_query(view, query);
    return respond(report);
  }
  if (!query.join || query.cluster != machine.cluster) {
    formation::set_queried_entry(report, query, machine.node->replica());
    return respond(report);
  }
  if (!machine.formation->admits(view, query, true)) {
    report.join_rejection = "not added";
    return respond(report);
  }
  // The replica must not be inspected from within its own callback.
  submit(machine, *query.join, [this, &machine, respond](const kv::Response& response) {
    later(machine, Duration(0), [this, &machine, respond, response] {
      formation::Report result = machine.formation->report(view_of(machine));
      formation::set_join_result(result, response);
      respond(result);
    });
  });
}

// The process may be killed after the record is saved and before the action is executed.
void World::decide(Machine& machine, const Reports& reports) {
  const formation::Decision decision =
      machine.formation->decide(machine.node->now().mono, view_of(machine), reports);
  machine.record = formation::decode_record(encode_record(machine.formation->record())).value();
  ++rule_counts[static_cast<std::size_t>(decision.rule)];
  if (std::exchange(machine.last_rule, decision.rule) != decision.rule) {
    machine.last_rule_since = scheduler.now();
    trace(fmt::format("{} in [{}]: {} {} {} {} {}",
                      machine.host,
                      machine.cluster.text,
                      info_of(decision.rule).name,
                      decision.evidence.endpoint.address,
                      decision.evidence.cluster.text,
                      decision.evidence.join_rejection,
                      fmt::join(decision.members, ",")));
  }
  history.on_decision(machine, decision);
  if (decision.action() != Action::wait) {
    machine.is_listening = false;
  }
  later(machine, network_delay(), [=, this, &machine] { execute(machine, decision, reports); });
}

void World::execute(Machine& machine, const formation::Decision& decision, const Reports& reports) {
  const StorageId storage_id = machine.node->disk().storage_id();
  switch (decision.action()) {
    case Action::wait:
      return later(machine,
                   machine.is_running() ? tick_interval : survey_interval,
                   [this, &machine] { begin_round(machine); });
    case Action::run:
      machine.has_etcd_data = false;
      machine.joined_members = decision.evidence.configuration;
      return run_replica(machine);
    case Action::join: {
      const Member self = own_member(machine, storage_id);
      const kv::JoinRequest request{
          machine.settings.name, self.raft_address, self.http_address, storage_id};
      return survey(machine,
                    {{decision.evidence.endpoint},
                     machine.formation->join_query(decision, request),
                     join_query_timeout});
    }
    case Action::restart:
      machine.node->crash(clean_shutdown_reason);
      machine.has_etcd_data = needs_etcd_files(machine);
      advance_generation(machine);
      return begin_round(machine);
    case Action::exit:
      if (machine.record.stage == Record::Stage::discarding) {
        delete_store(machine);
      }
      stop(machine);
      machine.has_exited = true;
      return;
    case Action::fence:
      machine.etcd->is_fenced = true;
      return begin_round(machine);
    case Action::convert:
    case Action::create:
      if (machine.cluster.text.empty()) {
        create_store(machine, make_cluster_id());
      }
      history.on_created(machine);
      begin_cluster(machine,
                    machine.formation->first_configuration(
                        own_member(machine, machine.node->disk().storage_id()), hash_key));
      break;
    case Action::prepare:
      create_store(machine, decision.evidence.cluster, decision.storage_id);
      machine.has_etcd_data = needs_etcd_files(machine);
      break;
    case Action::discard:
      delete_store(machine);
      machine.has_etcd_data = needs_etcd_files(machine);
      break;
    case Action::repair:
      repair_store(machine, decision.evidence);
      break;
    case Action::force: {
      const ClusterId old_cluster = std::exchange(machine.cluster, make_cluster_id());
      history.on_forced(machine, old_cluster);
      begin_cluster(machine,
                    {.members = {{machine.settings.name, own_member(machine, storage_id)}},
                     .hash_key = hash_key,
                     .version = cluster_version_max});
      break;
    }
  }
  later(machine, network_delay(), [this, &machine, reports] { decide(machine, reports); });
}

void World::create_store(Machine& machine, const ClusterId& cluster, StorageId storage_id) {
  require(machine.cluster.text.empty(), "a store is created only in an empty directory", [&] {
    return machine.host;
  });
  machine.cluster = cluster;
  machine.node->replace_disk(Disk(storage_id != StorageId{} ? storage_id : StorageId{++last_id_},
                                  {},
                                  machine.node->disk().incarnation()));
}

void World::begin_cluster(Machine& machine, const Configuration& members) {
  Disk disk = machine.node->disk();
  replica::RecoveredState content = disk.recover();
  disk.apply(formation::append_first_entries(content, members));
  machine.node->replace_disk(std::move(disk));
}

void World::repair_store(Machine& machine, const formation::Report& leader) {
  Disk disk = machine.node->disk();
  disk.set_log_aside(leader.configuration.find(machine.settings.name)->min_incarnation,
                     {leader.last_term, leader.node});
  machine.node->replace_disk(std::move(disk));
  machine.has_damaged_log = false;
}

void World::delete_store(Machine& machine) {
  history.on_discard(machine);
  machine.cluster = {};
  machine.node->replace_disk(Disk({}, {}, machine.node->disk().incarnation()));
}

void World::run_replica(Machine& machine) {
  advance_generation(machine);
  replica::Options options;
  options.seed = rng.next();
  options.trace = event::TraceLevel::summary;
  machine.node->recover(machine.cluster);
  machine.node->start(machine.cluster, options);
  dial_members(machine);
  begin_round(machine);
}

void World::announce_address(Machine& machine) {
  const Member* registered = machine.node->configuration().find(machine.settings.name);
  if (registered != nullptr && registered->storage_id == machine.node->disk().storage_id() &&
      (machine.formation->is_moving(*registered) || registered->http_address.empty())) {
    const Member self = own_member(machine, registered->storage_id);
    kv::JoinRequest request{
        machine.settings.name, self.raft_address, self.http_address, self.storage_id};
    if (!machine.formation->is_moving(*registered)) {
      request.member_id = member_id_of(machine.settings.name, *registered);  // As LocalMember does.
    }
    submit(machine, request, [](const kv::Response&) {});
  }
}

void World::dial_members(Machine& machine) {
  announce_address(machine);
  for (const auto& [name, member] : known_members(machine).members) {
    Machine* peer = find_reachable(machine, member.raft_address);
    if (peer == nullptr || peer == &machine || peer->settings.name != name) {
      continue;
    }
    if (peer->is_running() && peer->cluster == machine.cluster) {
      shake_hands(machine, *peer);
      if (!peer->members().contains(machine.settings.name)) {
        peer->formation->on_dialed(
            {.cluster = peer->cluster}, machine.settings.peer_address, machine.cluster);
      }
      continue;
    }
    peer->formation->on_dialed(
        {.cluster = peer->cluster}, machine.settings.peer_address, machine.cluster);
    if (peer->is_running() && handshakes_.emplace(machine.generation, peer->generation).second) {
      machine.formation->on_link_rejected();
    }
  }
  later(machine, redial_interval, [this, &machine] { dial_members(machine); });
}

void World::shake_hands(Machine& a, Machine& b) {
  if (handshakes_.insert(std::minmax(a.generation, b.generation)).second) {
    const PeerInfo first{a.node->id(), a.node->disk(), a.node->replica()};
    const PeerInfo second{b.node->id(), b.node->disk(), b.node->replica()};
    raft::PeerHandshake to_a = make_handshake(second, first);
    raft::PeerHandshake to_b = make_handshake(first, second);
    a.node->step(std::move(to_a));
    b.node->step(std::move(to_b));
  }
}

void World::on_send(Node& node, const raft::Message& message) {
  Machine& from = machine_of(node);
  const Member* member = node.configuration().find(message.to);
  const StorageId expected = member != nullptr ? member->storage_id : StorageId{};
  std::string bytes;
  raft::encode_message(message, bytes);
  later(from, network_delay(), [this, &from, name = message.to, expected, bytes] {
    Machine* to = find_receiver(from, name);
    if (to == nullptr || !to->is_running() || to->cluster != from.cluster) {
      return;
    }
    raft::Message received = raft::decode_message(bytes, from.node->id(), name).value();
    replica::decode_payload(received.body);
    shake_hands(from, *to);
    const Endpoints endpoints{.from = from.node->id(),
                              .from_storage_id = from.node->disk().storage_id(),
                              .to_storage_id = to->node->disk().storage_id(),
                              .expected_storage_id = expected};
    if (accepts_message(endpoints, to->node->configuration(), received.body)) {
      const Index before = to->node->replica().configuration_index();
      to->node->step(raft::ReceivedMessage{std::move(received), endpoints.from_storage_id});
      if (to->is_running() && to->node->replica().configuration_index() != before) {
        to->formation->on_configuration(view_of(*to));  // As LocalMember does.
      }
    }
  });
}

void World::on_response(Node& /*node*/, replica::ClientResponse response) {
  requests_.extract(response.id.value).mapped()(response.body);
}

}  // namespace graftd::sim::life_cycle
