#include "viz/raft/lessons/replay.hpp"

#include "core/raft/raft.hpp"
#include "core/replica/requests/request_tracer.hpp"
#include "viz/json_value.hpp"
#include "viz/raft/lessons/observers.hpp"
#include "viz/raft/lessons/wording.hpp"
#include "viz/raft/scenarios/commands.hpp"
#include "viz/raft/sim/describe.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <array>

namespace graftd::lessons {

namespace {

namespace json = boost::json;

constexpr std::uint64_t keys_shown_max = 8;

// Passes everything on to each observer of the replay.
struct Observers final : scenarios::Observer {
  StepReport step;
  Diagram diagram;
  ClientLog clients;
  InvariantChecks checks;

  void on_clear() override { *this = {}; }

  void on_event(const event::Event& event) override { notify(&Observer::on_event, event); }

  void on_send(const scenarios::Packet& packet) override { notify(&Observer::on_send, packet); }

  void on_delivery(const scenarios::Packet& packet) override {
    notify(&Observer::on_delivery, packet);
  }

  void on_loss(const scenarios::Packet& packet, scenarios::Loss loss) override {
    notify(&Observer::on_loss, packet, loss);
  }

  void on_hold(const scenarios::Packet& packet) override { notify(&Observer::on_hold, packet); }

  void on_request(const NodeId& id, kv::RequestId request_id, const kv::Request& request) override {
    notify(&Observer::on_request, id, request_id, request);
  }

  void on_response(kv::RequestId request_id, const kv::Response& response) override {
    notify(&Observer::on_response, request_id, response);
  }

  void on_crash(const NodeId& id) override { notify(&Observer::on_crash, id); }

  void on_pause(Duration duration) override { notify(&Observer::on_pause, duration); }

  void on_idle() override { notify(&Observer::on_idle); }

  void notify(auto method, const auto&... arguments) {
    for (Observer* observer : std::array<Observer*, 4>{&step, &diagram, &clients, &checks}) {
      (observer->*method)(arguments...);
    }
  }
};

json::object entry_to_json(const Entry& entry) {
  std::string content = word_entry(replica::summarize_entry(entry));
  std::string details = content;
  if (is_configuration_entry(entry.payload)) {
    details += " " + sim::describe(decode_configuration_entry(entry.payload).value());
  }
  return {{"term", entry.term.value},
          {"content", viz::string_value(content)},
          {"details", viz::string_value(details)}};
}

// Returns what survives a crash. While writes are held, a running server has more in its memory.
json::object disk_to_json(const sim::Disk& disk) {
  json::array entries;
  for (const Entry& entry : disk.entries()) {
    entries.push_back(entry_to_json(entry));
  }
  return {{"role", "down"},
          {"term", disk.hard_state().term.value},
          {"vote", disk.hard_state().vote.value_or(NodeId{}).text},
          {"snapshot", disk.snapshot().position.index.value},
          {"base", disk.base().index.value},
          {"entries", std::move(entries)}};
}

std::string role_of(const raft::Raft& raft, const NodeId& id) {
  const Member* member = raft.configuration().find(id);
  if (raft.role() != RaftRole::follower) {
    return std::string(name_of(raft.role()));
  }
  if (member == nullptr) {
    return "no member";
  }
  return member->role == MemberRole::learner ? "learner" : "follower";
}

json::array store_to_json(const kv::StateMachine& store) {
  json::array pairs;
  const kv::RangeOp all{.range = kv::prefix_range(""), .limit = keys_shown_max};
  for (const kv::KeyValue& kv : store.range(all).kvs) {
    pairs.push_back(viz::string_value(fmt::format("{}={}", kv.key, kv.versioned.value.view())));
  }
  return pairs;
}

json::object memory_to_json(const scenarios::ScenarioCluster& cluster, const NodeId& id) {
  const replica::Replica& replica = cluster.replica_of(id);
  const raft::Raft& raft = replica.raft();
  json::array entries;
  for (Index i = raft.log().base().index.next(); raft.log().contains(i); i = i.next()) {
    entries.push_back(entry_to_json(raft.log().at(i)));
  }
  json::object progress;
  for (const NodeId& peer : cluster.node_ids()) {
    if (const raft::Progress* known = raft.progress_of(peer)) {
      progress[peer.text] = {{"match", known->match().value}, {"next", known->next().value}};
    }
  }
  const raft::Raft::ElectionTimer timer = raft.election_timer();
  return {{"role", role_of(raft, id)},
          {"term", raft.term().value},
          {"vote", raft.vote().value_or(NodeId{}).text},
          {"snapshot", raft.snapshot_position().index.value},
          {"base", raft.log().base().index.value},
          {"entries", std::move(entries)},
          {"commit", raft.commit_index().value},
          {"leader", raft.leader().value_or(NodeId{}).text},
          {"votes", raft.votes_granted().size()},
          {"quorum", raft::quorum_size(raft.configuration().voters().size())},
          {"timer_us", (timer.due - timer.start).count()},
          {"timer_elapsed_us", (cluster.clock_of(id) - timer.start).count()},
          {"progress", std::move(progress)},
          {"store", store_to_json(replica.store())}};
}

json::array servers_to_json(const scenarios::ScenarioCluster& cluster) {
  json::array servers;
  for (const NodeId& id : cluster.node_ids()) {
    json::object server =
        cluster.is_running(id) ? memory_to_json(cluster, id) : disk_to_json(cluster.disk_of(id));
    server["name"] = id.text;
    servers.push_back(std::move(server));
  }
  return servers;
}

json::array messages_to_json(const scenarios::ScenarioCluster& cluster) {
  json::array messages;
  for (const scenarios::Packet& packet : cluster.network.in_flight()) {
    const MessageWording wording = word_message(packet.message);
    json::array fields;
    for (const auto& [name, value] : wording.fields) {
      fields.push_back(json::array{name, viz::string_value(value)});
    }
    json::object message{{"name", packet.name()},
                         {"from", packet.message.from.text},
                         {"to", packet.message.to.text},
                         {"kind", raft::kind_name(packet.message.body)},
                         {"title", wording.title},
                         {"label", wording.label},
                         {"summary", wording.summary},
                         {"fields", std::move(fields)},
                         {"age_us", (cluster.now() - packet.sent_at).count()}};
    if (wording.is_positive) {
      message["is_positive"] = *wording.is_positive;
    }
    messages.push_back(std::move(message));
  }
  return messages;
}

json::array cuts_to_json(const scenarios::Network& network) {
  json::array cuts;
  for (const auto& [a, b] : network.cuts()) {
    cuts.push_back(json::array{a.text, b.text});
  }
  return cuts;
}

void execute(scenarios::Interpreter& interpreter, const scenarios::Line& command) {
  try {
    interpreter.execute(command.text);
  } catch (const scenarios::CommandError& error) {
    throw LineError(command.number, error.what());
  } catch (const sim::InvariantViolation& violation) {
    throw LineError(command.number,
                    std::string("Raft never reaches this state, because ") + violation.what());
  }
}

}  // namespace

json::object replay(std::string_view script, const std::function<void(std::size_t)>& on_line) {
  const scenarios::Script blocks = scenarios::parse_script(script);
  json::object result = make_outline(blocks);
  Observers observers;
  scenarios::Interpreter interpreter(observers);
  scenarios::ScenarioCluster& cluster = interpreter.cluster();
  cluster.options.trace = event::TraceLevel::full;
  for (const scenarios::Block& block : blocks) {
    if (!block.commands.empty()) {
      observers.step.begin_step();
    }
    for (const scenarios::Line& command : block.commands) {
      on_line(command.number);
      execute(interpreter, command);
      observers.on_idle();
    }
  }
  result["commands"] = viz::to_json_array(scenarios::basic_command_usages(), viz::string_value);
  result["time_us"] = cluster.now().count();
  result["latency_us"] = scenarios::ScenarioCluster::latency.count();
  result["servers"] = servers_to_json(cluster);
  result["messages"] = messages_to_json(cluster);
  result["cuts"] = cuts_to_json(cluster.network);
  result["sentences"] = observers.step.to_json();
  result["diagram"] = observers.diagram.to_json();
  result["calls"] = observers.clients.to_json();
  result["checks"] = observers.checks.finish();
  return result;
}

}  // namespace graftd::lessons
