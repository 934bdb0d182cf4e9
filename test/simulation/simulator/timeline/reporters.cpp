#include "test/simulation/simulator/timeline/reporters.hpp"

#include <utility>

namespace graftd::sim {

Reporters::Reporters(CheckedCluster& cluster, Output output)
    : cluster_(cluster),
      output_(std::move(output)),
      emitter_(cluster.scheduler, [this](const EventLine& line) { add_line(line); }),
      processes_(cluster.nodes.size()) {
  cluster.set_event_emitter(emitter_);
}

void Reporters::add_line(const EventLine& line) {
  const std::size_t server = node_index_of(NodeId{line.source});
  Process& process = processes_[server];
  std::string text = line.text;
  const auto has_type = [&](std::string_view type) { return text.find(type) != std::string::npos; };
  if (has_type(R"("node.stat")")) {
    text.replace(text.size() - 2, 1, "," + line.report.substr(1));
  } else if (has_type(R"("role.change")") || has_type(R"("leader.seen")") ||
             has_type(R"("config.change")")) {
    process.has_changed = true;
  }
  output_(server, text + "\n");
}

void Reporters::poll(std::size_t server, bool is_report_due) {
  constexpr Duration stall_min = std::chrono::seconds(1);
  Node& node = *cluster_.nodes[server];
  Process& process = processes_[server];
  if (!node.running() || node.paused()) {
    return;
  }
  const Instant now = node.now().mono;
  const Duration idle_time = now - std::exchange(process.polled_at, now);
  const bool is_new = std::exchange(process.generation, node.generation()) != node.generation();
  if (is_new) {
    process.reporter.emplace(now);
    process.links.clear();
  } else if (idle_time >= stall_min) {
    process.reporter->on_pause(idle_time, now);
    node.step(replica::ExternalEvent{event::NodeStall{idle_time.count()}});
  }
  probe_peers(server);
  if (is_report_due || is_new || process.has_changed) {
    process.has_changed = false;
    report(server, is_report_due || is_new);
  }
}

void Reporters::probe_peers(std::size_t server) {
  Process& process = processes_[server];
  const Instant now = process.polled_at;
  for (std::size_t other = 0; other < processes_.size(); ++other) {
    const Node& peer = *cluster_.nodes[other];
    peers::LinkHealth& link =
        process.links.try_emplace(peer.id(), peers::LinkHealth{now}).first->second;
    if (cluster_.network.is_cut(server, other) || cluster_.network.is_cut(other, server) ||
        peer.paused()) {
      continue;
    }
    if (peer.running() != link.error.empty()) {
      process.has_changed = true;
    }
    if (peer.running()) {
      link = {.last_contact = now, .last_reply = now};
    } else if (link.error.empty()) {
      link.error = "Connection refused";
      link.error_code = DialError::refused;
      link.failing_since = now;
    }
  }
}

void Reporters::report(std::size_t server, bool is_periodic) {
  Node& node = *cluster_.nodes[server];
  Process& process = processes_[server];
  const Timestamps time = node.now();
  const kv::StatusResponse status = node.replica().status(time.mono);
  const kv::MembersResponse members = node.replica().members(time.mono);
  const net::Histogram requests(node::report_bounds_us);
  const node::HealthReporter::Inputs inputs{time, status, members, process.links, requests};
  if (is_periodic) {
    process.report = process.reporter->report(inputs);
    process.report.election_timeout_us = cluster_.plan.options.election_timeout.count();
  } else {
    process.reporter->update_state(inputs, process.report);
  }
  const event::NodeStat stat{.report = health::encode_report(process.report)};
  if (node.pending_write_time() < std::chrono::milliseconds(200)) {
    return node.step(replica::ExternalEvent{stat});
  }
  std::string line;
  node::append_event_with_report({.node = node.id(),
                                  .incarnation = status.incarnation,
                                  .hlc = {time.wall.time_since_epoch().count(), 0},
                                  .time = time,
                                  .body = stat},
                                 status.cluster.text,
                                 line);
  output_(server, line);
}

}  // namespace graftd::sim
