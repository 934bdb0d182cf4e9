#include "cmd/node/metrics.hpp"

#include "cmd/node/http.hpp"
#include "cmd/node/node.hpp"
#include "net/api/routes.hpp"

#include <algorithm>
#include <array>

namespace graftd {

namespace {

std::uint64_t number(bool is) { return is ? 1 : 0; }

void add_identity(MetricsText& out, const StatusReport& status) {
  out.gauge("graftd_build_info", "Always 1; the label gives the graftd version.");
  out.sample({{"version", GRAFTD_VERSION}}, std::uint64_t{1});
  out.gauge("graftd_node_info", "Always 1; the labels give the node ID and cluster ID.");
  out.sample({{"node", status.id.text}, {"cluster", status.cluster.text}}, std::uint64_t{1});
}

void add_raft(MetricsText& out, const StatusReport& status) {
  out.gauge("graftd_role", "1 for this node's current Raft role, 0 for the others.");
  for (const RoleName role :
       {RoleName::follower, RoleName::pre_candidate, RoleName::candidate, RoleName::leader}) {
    out.sample({{"role", name_of(role)}}, number(status.role == role));
  }
  out.gauge("graftd_has_leader",
            "1 if this node has a leader, otherwise 0.",
            number(status.leader.has_value()));
  out.gauge("graftd_leader_contact_seconds",
            "Seconds since the last contact with a leader; 0 on the leader, absent before the "
            "first contact.");
  if (status.leader_contact_ms >= 0) {
    out.sample({}, static_cast<double>(status.leader_contact_ms) / 1e3);
  }
  out.counter(
      "graftd_leader_changes_total", "Leader changes seen by this node.", status.leader_changes);
  out.gauge("graftd_term", "Current Raft term.", status.term.value);
  out.gauge(
      "graftd_commit_index", "Index of the last entry known to be committed.", status.commit.value);
  out.gauge("graftd_applied_index",
            "Index of the last entry applied to the state machine.",
            status.applied.value);
  out.gauge("graftd_last_index", "Index of the last entry in the Raft log.", status.last.value);
  out.gauge("graftd_persisted_index",
            "Index of the last entry persisted to disk.",
            status.persisted.value);
  out.gauge("graftd_snapshot_index",
            "Index of the last entry included in the snapshot on disk.",
            status.snapshot.value);
  out.gauge("graftd_caught_up",
            "1 if all entries known to be committed have been applied, otherwise 0.",
            number(status.caught_up));
  out.gauge("graftd_keys", "Number of keys in the store.", status.keys);
}

void add_members(MetricsText& out, const NodeFigures& figures) {
  const std::vector<MemberReport>& members = figures.members.members;
  out.gauge("graftd_members", "Cluster members known to this node, by role.");
  for (const auto& [role, name] :
       {std::pair{MemberRole::voter, "voter"}, std::pair{MemberRole::learner, "learner"}}) {
    const auto count =
        std::count_if(members.begin(), members.end(), [role = role](const auto& one) {
          return one.member.role == role;
        });
    out.sample({{"role", name}}, static_cast<std::uint64_t>(count));
  }
  const bool leads = figures.status.role == RoleName::leader;
  const auto of_each_other = [&](auto value) {
    for (const MemberReport& member : members) {
      if (leads && member.id != figures.status.id) {
        out.sample({{"peer", member.id.text}}, std::uint64_t{value(member)});
      }
    }
  };
  out.gauge("graftd_peer_up",
            "1 if the peer has responded recently, otherwise 0. Reported by the leader only.");
  of_each_other([](const MemberReport& member) { return number(member.reachable); });
  out.gauge("graftd_peer_lag_entries",
            "Log entries that the peer has not acknowledged. Reported by the leader only.");
  of_each_other([](const MemberReport& member) { return member.lag; });
}

void add_links(MetricsText& out, const NodeFigures& figures) {
  const PeerFigures& peers = figures.peers;
  out.counter("graftd_peer_received_bytes_total", "Bytes received from the peer.");
  for (const auto& [peer, bytes] : peers.traffic) {
    out.sample({{"peer", peer.text}}, bytes.received_bytes);
  }
  out.counter("graftd_peer_sent_bytes_total", "Bytes sent to the peer.");
  for (const auto& [peer, bytes] : peers.traffic) {
    out.sample({{"peer", peer.text}}, bytes.sent_bytes);
  }
  out.counter("graftd_peer_dropped_messages_total",
              "Peer messages dropped, by reason. Raft retransmits them.");
  for (const auto& [why, count] : figures.dropped_messages) {
    out.sample({{"why", why}}, count);
  }
  out.counter("graftd_peer_refused_messages_total",
              "Peer messages rejected as invalid. A correct member never sends one.",
              figures.status.refused_messages);
  out.counter("graftd_peer_refused_connections_total",
              "Connections to the peer port rejected because the sender is unknown or did not "
              "identify itself.",
              peers.turned_away);
}

void add_requests(MetricsText& out, const NodeFigures& figures) {
  const RequestTimes& requests = figures.requests;
  out.histogram("graftd_write_duration_seconds",
                "Latency of client writes on this node, from acceptance to commit and response.",
                requests.of(RequestKind::write).read());
  out.histogram("graftd_read_duration_seconds",
                "Latency of client reads on this node, from acceptance to response.");
  out.sample({{"level", "linearizable"}}, requests.of(RequestKind::read).read());
  out.sample({{"level", "local"}}, requests.of(RequestKind::local_read).read());
  out.counter(
      "graftd_failed_requests_total",
      "Client requests on this node that failed or whose outcome is unknown, by error code.");
  for (const auto& [code, count] : requests.failures()) {
    out.sample({{"code", code}}, count);
  }
  out.histogram("graftd_log_sync_duration_seconds",
                "Latency of Raft log writes, including fsync.",
                figures.syncs.read());
}

// Only what was asked for: most of the routes never are.
void add_http(MetricsText& out, const HttpFigures& http) {
  constexpr std::array<std::string_view, HttpTimes::classes> statuses = {
      "other", "1xx", "2xx", "3xx", "4xx", "5xx"};
  std::vector<ApiRouteName> routes = api_route_names();
  routes.insert(routes.begin(), ApiRouteName{"other", "other"});
  out.histogram("graftd_http_request_duration_seconds",
                "Latency of HTTP requests, from the first request byte to the last response byte.");
  for (std::size_t route = 0; route < routes.size(); ++route) {
    for (std::size_t status = 0; status < statuses.size(); ++status) {
      const Histogram::Reading& times = http.times.at(HttpTimes::place_of(route, status));
      if (times.count() > 0) {
        out.sample({{"method", routes[route].method},
                    {"route", routes[route].pattern},
                    {"status", statuses.at(status)}},
                   times);
      }
    }
  }
  out.counter("graftd_http_refused_total",
              "HTTP requests and connections rejected because a capacity limit was reached.",
              http.refusals);
}

// What can fill up, and what happens then, is in docs/operations/monitoring.md.
void add_queues(MetricsText& out, const NodeFigures& figures) {
  struct Queue {
    std::string_view name;
    std::uint64_t now;
    std::uint64_t most;
  };

  const ReplicaOptions& core = figures.options.core;
  const StatusReport& status = figures.status;
  const HttpServerOptions http = http_options_of(figures.options);
  const std::array items = {
      Queue{"requests", status.waiting, core.requests_max},
      Queue{"watches", status.watches, core.watches_max},
      Queue{"http_connections", figures.http.connections, http.connections_max},
      Queue{"http_requests", figures.http.in_flight_requests, http.in_flight_requests_max},
      Queue{"peer_messages", figures.peers.queue_messages, figures.peers.queue_messages_max},
      Queue{"events", figures.events.queued, stream_options_of(figures.options).queue_events_max}};
  const std::array bytes = {
      Queue{"requests", status.waiting_bytes, core.request_bytes_max},
      Queue{"http_requests", figures.http.in_flight_bytes, http.in_flight_bytes_max},
      Queue{"peer_messages", figures.peers.queue_bytes, figures.peers.queue_bytes_max},
      Queue{"uncommitted", status.uncommitted_bytes, core.uncommitted_bytes_max},
      Queue{"log", status.log_bytes, core.log_bytes_max}};
  const auto add = [&out](const auto& queues, std::uint64_t Queue::*value) {
    for (const Queue& queue : queues) {
      out.sample({{"queue", queue.name}}, queue.*value);
    }
  };
  out.gauge("graftd_queue_items", "Items that are pending or open, by queue.");
  add(items, &Queue::now);
  out.gauge("graftd_queue_items_max", "Limit of graftd_queue_items.");
  add(items, &Queue::most);
  out.gauge("graftd_queue_bytes", "Bytes that are pending or retained, by queue.");
  add(bytes, &Queue::now);
  out.gauge("graftd_queue_bytes_max", "Limit of graftd_queue_bytes.");
  add(bytes, &Queue::most);
  out.counter("graftd_events_lost_total",
              "Events dropped before they reached the event file or vizor.",
              figures.events.dropped);
}

void add_disk(MetricsText& out, const NodeFigures& figures) {
  out.gauge("graftd_file_bytes", "Size of each database on disk, including its WAL.");
  out.sample({{"file", "raft.db"}}, figures.log_file_bytes);
  out.sample({{"file", "state.db"}}, figures.state_file_bytes);
  out.gauge("graftd_disk_free_bytes",
            "Free space on the file system of the data directory.",
            figures.free_bytes);
  out.gauge("graftd_disk_reserve_bytes",
            "Free space below which the node rejects writes (-disk-reserve).",
            figures.options.core.disk_reserve);
}

}  // namespace

void add_metrics(MetricsText& out, const NodeFigures& figures) {
  add_identity(out, figures.status);
  add_raft(out, figures.status);
  add_members(out, figures);
  add_links(out, figures);
  add_requests(out, figures);
  add_http(out, figures.http);
  add_queues(out, figures);
  add_disk(out, figures);
}

}  // namespace graftd
