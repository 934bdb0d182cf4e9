#include "cmd/node/metrics.hpp"

#include "cmd/node/http.hpp"
#include "cmd/node/node.hpp"
#include "net/api/kv.hpp"

#include <algorithm>
#include <array>

namespace graftd {

namespace {

std::uint64_t number(bool is) { return is ? 1 : 0; }

void add_identity(MetricsText& out, const StatusReport& status) {
  out.gauge("graftd_build_info", "The version of this program.");
  out.sample({{"version", GRAFTD_VERSION}}, std::uint64_t{1});
  out.gauge("graftd_node_info", "Which server this is, and of which cluster.");
  out.sample({{"node", status.id.text}, {"cluster", status.cluster.text}}, std::uint64_t{1});
}

void add_raft(MetricsText& out, const StatusReport& status) {
  out.gauge("graftd_role", "1 for the role that this server has.");
  for (const RoleName role :
       {RoleName::follower, RoleName::pre_candidate, RoleName::candidate, RoleName::leader}) {
    out.sample({{"role", name_of(role)}}, number(status.role == role));
  }
  out.gauge(
      "graftd_has_leader", "1 when this server knows a leader.", number(status.leader.has_value()));
  out.gauge(
      "graftd_leader_contact_seconds",
      "Since this server last heard from a leader; 0 in the leader, missing before the first.");
  if (status.leader_contact_ms >= 0) {
    out.sample({}, static_cast<double>(status.leader_contact_ms) / 1e3);
  }
  out.counter("graftd_leader_changes_total",
              "Leaderships that this server has seen begin.",
              status.leader_changes);
  out.gauge("graftd_term", "The term of Raft.", status.term.value);
  out.gauge("graftd_commit_index", "The last entry known to be committed.", status.commit.value);
  out.gauge("graftd_applied_index", "The last entry in the state.", status.applied.value);
  out.gauge("graftd_last_index", "The last entry of the log.", status.last.value);
  out.gauge("graftd_persisted_index", "The last entry on the disk.", status.persisted.value);
  out.gauge("graftd_snapshot_index",
            "The last entry in the state on the disk, behind which the log is kept.",
            status.snapshot.value);
  out.gauge("graftd_caught_up",
            "1 when all that is known to be committed is applied.",
            number(status.caught_up));
  out.gauge("graftd_keys", "Keys that are there.", status.keys);
}

void add_members(MetricsText& out, const NodeFigures& figures) {
  const std::vector<MemberReport>& members = figures.members.members;
  out.gauge("graftd_members", "Members of the cluster, as this server knows it.");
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
  out.gauge("graftd_peer_up", "1 when the leader has heard from the peer lately; in the leader.");
  of_each_other([](const MemberReport& member) { return number(member.reachable); });
  out.gauge("graftd_peer_lag_entries",
            "Entries of the leader's log that the peer has not acknowledged; in the leader.");
  of_each_other([](const MemberReport& member) { return member.lag; });
}

void add_links(MetricsText& out, const NodeFigures& figures) {
  const PeerFigures& peers = figures.peers;
  out.counter("graftd_peer_received_bytes_total", "Bytes that came from the peer.");
  for (const auto& [peer, bytes] : peers.traffic) {
    out.sample({{"peer", peer.text}}, bytes.received_bytes);
  }
  out.counter("graftd_peer_sent_bytes_total", "Bytes that went to the peer.");
  for (const auto& [peer, bytes] : peers.traffic) {
    out.sample({{"peer", peer.text}}, bytes.sent_bytes);
  }
  out.counter("graftd_peer_dropped_messages_total",
              "Messages between servers that were given up, which Raft repeats.");
  for (const auto& [why, count] : figures.dropped_messages) {
    out.sample({{"why", why}}, count);
  }
  out.counter("graftd_peer_refused_messages_total",
              "Messages that no sound member sends; nothing of them is believed.",
              figures.status.refused_messages);
  out.counter("graftd_peer_refused_connections_total",
              "Connections to the peer port of strangers, or of nobody who says who it is.",
              peers.turned_away);
}

void add_requests(MetricsText& out, const NodeFigures& figures) {
  const RequestTimes& requests = figures.requests;
  out.histogram("graftd_write_duration_seconds",
                "Writes of this server's clients, from taken to committed and answered.",
                requests.of(RequestKind::write).read());
  out.histogram("graftd_read_duration_seconds",
                "Reads of this server's clients, from taken to answered.");
  out.sample({{"level", "linearizable"}}, requests.of(RequestKind::read).read());
  out.sample({{"level", "local"}}, requests.of(RequestKind::local_read).read());
  out.counter("graftd_failed_requests_total",
              "Requests of this server's clients that were not carried out, or may not have been.");
  for (const auto& [code, count] : requests.failures()) {
    out.sample({{"code", code}}, count);
  }
  out.histogram("graftd_log_sync_duration_seconds",
                "Writes of the log, each with its sync.",
                figures.syncs.read());
}

// Only what was asked for: most of the routes never are.
void add_http(MetricsText& out, const HttpFigures& http) {
  constexpr std::array<std::string_view, HttpTimes::classes> statuses = {
      "other", "1xx", "2xx", "3xx", "4xx", "5xx"};
  std::vector<ApiRouteName> routes = api_route_names();
  routes.insert(routes.begin(), ApiRouteName{"other", "other"});
  out.histogram("graftd_http_request_duration_seconds",
                "HTTP requests, from their first byte to the last of the answer.");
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
              "HTTP requests and connections that were refused for want of room.",
              http.refusals);
}

// What can fill up, and what happens then, is in docs/operations/monitoring.md.
void add_queues(MetricsText& out, const NodeFigures& figures) {
  struct Queue {
    std::string_view name;
    std::uint64_t now;
    std::uint64_t most;
  };

  const Options& core = figures.options.core;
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
  out.gauge("graftd_queue_items", "How many wait, or are open.");
  add(items, &Queue::now);
  out.gauge("graftd_queue_items_max", "The limit of that.");
  add(items, &Queue::most);
  out.gauge("graftd_queue_bytes", "Bytes that wait, or are kept.");
  add(bytes, &Queue::now);
  out.gauge("graftd_queue_bytes_max", "The limit of that.");
  add(bytes, &Queue::most);
  out.counter("graftd_events_lost_total",
              "Events that never reached their file or vizor.",
              figures.events.dropped);
}

void add_disk(MetricsText& out, const NodeFigures& figures) {
  out.gauge("graftd_file_bytes", "The databases on the disk, each with its WAL.");
  out.sample({{"file", "raft.db"}}, figures.log_file_bytes);
  out.sample({{"file", "state.db"}}, figures.state_file_bytes);
  out.gauge("graftd_disk_free_bytes", "Free on the file system of the data.", figures.free_bytes);
  out.gauge("graftd_disk_reserve_bytes",
            "With less free than this the node takes no writes.",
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
