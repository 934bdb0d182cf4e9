#include "cmd/node/monitoring/metrics.hpp"

#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/monitoring/grpc_metrics.hpp"
#include "net/rest/routes.hpp"
#include "net/service/etcd_version.hpp"
#include "store/heap.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>

// Each metric is declared here once, with its source. One that etcd has too also gets etcd's name,
// type, labels and buckets, which alerts and dashboards for etcd use.

namespace graftd::node {

namespace {

std::uint64_t bool_to_sample(bool value) { return value ? 1 : 0; }

// Returns the size of an SQLite database including its WAL. A missing file counts as 0.
std::uint64_t database_bytes(const std::string& path) {
  std::uint64_t total = 0;
  for (const char* const suffix : {"", "-wal"}) {
    std::error_code error;
    const std::uintmax_t bytes = std::filesystem::file_size(path + suffix, error);
    total += error ? 0 : bytes;
  }
  return total;
}

void add_identity(metrics::TextWriter& out, const kv::StatusResponse& status) {
  out.gauge("graftd_build_info", "Always 1; the label gives the graftd version.");
  out.sample({{"version", GRAFTD_VERSION}}, std::uint64_t{1});
  out.gauge("graftd_node_info", "Always 1; the labels give the node ID and cluster ID.");
  out.sample({{"node", status.id.text}, {"cluster", status.cluster.text}}, std::uint64_t{1});
  const std::string_view version = net::etcd_cluster_version;
  out.gauge("etcd_server_version", "Always 1; the label gives the version of the etcd API.");
  out.sample({{"server_version", net::etcd_server_version}}, std::uint64_t{1});
  out.gauge("etcd_cluster_version", "Always 1; the label gives the minor version of the etcd API.");
  out.sample({{"cluster_version", version.substr(0, version.rfind('.'))}}, std::uint64_t{1});
  out.gauge("etcd_server_id", "Always 1; the label gives the member ID in hexadecimal.");
  out.sample({{"server_id", fmt::format("{:x}", status.member_id)}}, std::uint64_t{1});
}

void add_service(metrics::TextWriter& out, Service service) {
  out.gauge("graftd_service_state", "1 for what this member can do now, which should be serving.");
  out.sample({{"state", graftd::name_of(service.state())}}, std::uint64_t{1});
}

void add_raft(metrics::TextWriter& out, const kv::StatusResponse& status) {
  out.gauge("graftd_role", "1 for this node's current Raft role, 0 for the others.");
  for (const RaftRole role :
       {RaftRole::follower, RaftRole::pre_candidate, RaftRole::candidate, RaftRole::leader}) {
    out.sample({{"role", graftd::name_of(role)}}, bool_to_sample(status.role == role));
  }
  out.gauge("etcd_server_is_leader",
            "1 if this member is the leader, otherwise 0.",
            std::uint64_t{status.role == RaftRole::leader ? 1U : 0U});
  out.gauge("etcd_server_is_learner",
            "1 if this member is a learner, otherwise 0.",
            std::uint64_t{status.is_member && !status.is_voter ? 1U : 0U});
  out.gauge({"graftd_has_leader", "etcd_server_has_leader"},
            "1 if this node has a leader, otherwise 0.",
            bool_to_sample(status.leader.has_value()));
  out.gauge("graftd_leader_contact_seconds",
            "Seconds since the last contact with a leader; 0 on the leader, absent before the "
            "first contact.");
  if (status.leader_contact_ms >= 0) {
    out.sample({}, static_cast<double>(status.leader_contact_ms) / 1e3);
  }
  out.counter({"graftd_leader_changes_total", "etcd_server_leader_changes_seen_total"},
              "Leader changes seen by this node.",
              status.leader_changes);
  out.gauge("graftd_log_bytes", "Size of the Raft log in memory.", status.log_bytes);
  out.gauge("graftd_delayed_writes",
            "Writes that the leader is delaying because commits or snapshots do not keep up.",
            status.delayed_writes);
  out.counter(
      "graftd_write_delay_seconds_total",
      "Time for which this node, as the leader, has delayed writes, summed over all writes.");
  out.sample({}, static_cast<double>(status.write_delay.count()) / 1e6);
  out.gauge("graftd_term", "Current Raft term.", status.term.value);
  out.gauge({"graftd_commit_index", "etcd_server_proposals_committed_total"},
            "Index of the last entry known to be committed.",
            status.commit_index.value);
  out.gauge({"graftd_applied_index", "etcd_server_proposals_applied_total"},
            "Index of the last entry applied to the state machine.",
            status.applied_index.value);
  out.gauge(
      "graftd_last_index", "Index of the last entry in the Raft log.", status.last_index.value);
  out.gauge("graftd_persisted_index",
            "Index of the last entry persisted to disk.",
            status.persisted_index.value);
  out.gauge("graftd_snapshot_index",
            "Index of the last entry included in the snapshot on disk.",
            status.snapshot_index.value);
  out.gauge("graftd_caught_up",
            "1 if all entries known to be committed have been applied, otherwise 0.",
            bool_to_sample(status.is_caught_up()));
  out.gauge("graftd_apply_wait_seconds",
            "How long committed entries currently wait to be applied.",
            static_cast<std::uint64_t>(status.apply_wait / std::chrono::seconds(1)));
  out.gauge({"graftd_keys", "etcd_debugging_mvcc_keys_total"},
            "Number of keys in the store.",
            status.keys);
}

void add_members(metrics::TextWriter& out, const MetricsInput& input) {
  const std::vector<kv::MemberStatus>& members = input.members.members;
  out.gauge("graftd_members", "Cluster members known to this node, by role.");
  for (const auto& [role, name] :
       {std::pair{MemberRole::voter, "voter"}, std::pair{MemberRole::learner, "learner"}}) {
    const auto count =
        std::count_if(members.begin(), members.end(), [role = role](const auto& status) {
          return status.member.role == role;
        });
    out.sample({{"role", name}}, static_cast<std::uint64_t>(count));
  }
  out.gauge("graftd_foreign_peers",
            "Addresses of peers at which another cluster answers.",
            input.foreign_peers);
  const bool is_leader = input.status.role == RaftRole::leader;
  const auto sample_each_peer = [&](auto value) {
    for (const kv::MemberStatus& member : members) {
      if (const std::optional<std::uint64_t> sample = value(member);
          sample && is_leader && member.id != input.status.id) {
        out.sample({{"peer", member.id.text}}, *sample);
      }
    }
  };
  out.gauge("graftd_peer_up",
            "1 if the peer has responded recently, otherwise 0. Reported by the leader only.");
  sample_each_peer([](const kv::MemberStatus& member) { return bool_to_sample(member.reachable); });
  out.gauge("graftd_peer_lag_entries",
            "Log entries that the peer has not acknowledged. Reported by the leader only, once it "
            "is known.");
  sample_each_peer([](const kv::MemberStatus& member) { return member.lag; });
}

void add_peer_traffic(metrics::TextWriter& out, const MetricsInput& input) {
  const peers::Stats& peers = input.peers;
  out.counter("graftd_peer_received_bytes_total", "Bytes received from the peer.");
  for (const auto& [peer, traffic] : peers.traffic) {
    out.sample({{"peer", peer.text}}, traffic.received_bytes);
  }
  out.counter("graftd_peer_sent_bytes_total", "Bytes sent to the peer.");
  for (const auto& [peer, traffic] : peers.traffic) {
    out.sample({{"peer", peer.text}}, traffic.sent_bytes);
  }
  out.counter("graftd_peer_dropped_messages_total",
              "Peer messages dropped, by reason. Raft retransmits them.");
  for (const auto& [reason, count] : input.dropped_messages) {
    out.sample({{"why", reason}}, count);
  }
  out.counter("graftd_peer_refused_messages_total",
              "Peer messages rejected as invalid. A correct member never sends one.",
              input.status.rejected_messages);
  out.counter("graftd_peer_refused_connections_total",
              "Connections to the peer port rejected because the sender is unknown or did not "
              "identify itself.",
              peers.rejected_connections);
}

// These have other labels than the metrics above, because etcd names a peer by its member ID.
void add_etcd_peer_traffic(metrics::TextWriter& out, const MetricsInput& input) {
  const auto sample_each_peer = [&](std::string_view label, auto field) {
    for (const kv::MemberStatus& peer : input.members.members) {
      if (const auto found = input.peers.traffic.find(peer.id);
          found != input.peers.traffic.end()) {
        out.sample({{label, fmt::format("{:x}", member_id_of(peer.id, peer.member))}},
                   found->second.*field);
      }
    }
  };
  out.counter("etcd_network_peer_received_bytes_total", "Bytes received from the peer.");
  sample_each_peer("From", &peers::Traffic::received_bytes);
  out.counter("etcd_network_peer_sent_bytes_total", "Bytes sent to the peer.");
  sample_each_peer("To", &peers::Traffic::sent_bytes);
  out.counter("etcd_network_peer_sent_failures_total", "Messages to the peer that were dropped.");
  sample_each_peer("To", &peers::Traffic::send_failures);
  out.histogram("etcd_network_peer_round_trip_time_seconds", "Round-trip time to the peer.");
  sample_each_peer("To", &peers::Traffic::round_trips);
}

void add_requests(metrics::TextWriter& out, const MetricsInput& input) {
  const RequestStats& requests = input.requests;
  out.histogram("graftd_write_duration_seconds",
                "Latency of client writes on this node, from acceptance to commit and response.",
                requests.latencies(RequestKind::write).snapshot());
  out.histogram("graftd_read_duration_seconds",
                "Latency of client reads on this node, from acceptance to response.");
  out.sample({{"level", "linearizable"}}, requests.latencies(RequestKind::read).snapshot());
  out.sample({{"level", "local"}}, requests.latencies(RequestKind::local_read).snapshot());
  out.counter("etcd_server_proposals_failed_total",
              "Writes on this member that were not committed in time.",
              input.requests.failed_proposals());
  out.gauge("etcd_server_proposals_pending",
            "Writes on this member that await their commit.",
            input.pending_writes);
  out.counter("etcd_server_slow_apply_total",
              "Requests on this member that waited long for the state machine.",
              input.activity.slow_applies());
  out.counter("graftd_failed_requests_total",
              "Failed requests, canceled watches and failed handshakes, by error code.");
  for (const auto& [code, count] : input.activity.error_totals()) {
    out.sample({{"code", code}}, count);
  }
  out.gauge("graftd_leases", "Leases in the store.", input.status.leases);
  out.histogram("graftd_log_sync_duration_seconds",
                "Latency of Raft log writes, including fsync.",
                input.log_write_latencies.snapshot());
  // A log write is one SQLite transaction, and the only commit that requests wait for. Snapshots
  // are saved in the background, and may take seconds on a healthy disk.
  out.histogram("etcd_disk_wal_fsync_duration_seconds",
                "Latency of Raft log writes, including fsync.",
                input.etcd_log_write_latencies.snapshot());
  out.histogram("etcd_disk_backend_commit_duration_seconds",
                "Latency of commits to raft.db; each is one Raft log write.",
                input.etcd_log_write_latencies.snapshot());
  out.gauge("graftd_event_loop_pause_max_seconds",
            "Longest time in the last minute for which the Raft thread could not run.");
  out.sample({}, std::chrono::duration<double>(input.longest_pause).count());
  out.gauge("graftd_event_loop_work_max_seconds",
            "Most CPU time that the Raft thread used during one pause in the last minute.");
  out.sample({}, std::chrono::duration<double>(input.longest_work).count());
}

// Omits the combinations of route and status that have had no request, which are the majority.
void add_http(metrics::TextWriter& out, const http::ServerStats& http) {
  constexpr std::array<std::string_view, http::LatencyMetrics::status_classes> statuses = {
      "other", "1xx", "2xx", "3xx", "4xx", "5xx"};
  std::vector<rest::RouteInfo> routes = rest::list_routes();
  routes.insert(routes.begin(), rest::RouteInfo{"other", "other"});
  out.histogram("graftd_http_request_duration_seconds",
                "Latency of HTTP requests, from the first request byte to the last response byte.");
  for (std::size_t route = 0; route < routes.size(); ++route) {
    for (std::size_t status = 0; status < statuses.size(); ++status) {
      const net::Histogram::Snapshot& latencies =
          http.latencies.at(http::LatencyMetrics::index_of(route, status));
      if (latencies.count() > 0) {
        out.sample({{"method", routes[route].method},
                    {"route", routes[route].pattern},
                    {"status", statuses.at(status)}},
                   latencies);
      }
    }
  }
  out.counter("graftd_http_refused_total",
              "HTTP requests and connections rejected because a capacity limit was reached.",
              http.rejections);
}

void add_client_budget(metrics::TextWriter& out, const net::ClientBudget& budget) {
  const net::ClientBudgetStats stats = budget.stats();
  const net::ClientBudgetOptions& options = budget.options();
  out.gauge("graftd_client_memory_bytes",
            "Memory held for client connections, requests, watches and unsent responses.",
            std::uint64_t{stats.used.memory + stats.anonymous_used.memory});
  out.gauge("graftd_client_memory_bytes_max",
            "Limit of graftd_client_memory_bytes.",
            std::uint64_t{options.limits.memory + options.anonymous_limits.memory});
  out.gauge("graftd_client_anonymous_connections",
            "Open connections that have shown no valid certificate or token.",
            std::uint64_t{stats.anonymous_used.connections});
  const auto sample_each_resource = [&out](const net::ResourceAmounts& amounts) {
    for (std::size_t index = 0; index < net::resource_count; ++index) {
      const auto resource = static_cast<net::Resource>(index);
      out.sample({{"resource", net::name_of(resource)}}, std::uint64_t{amounts[resource]});
    }
  };
  out.counter("graftd_client_evictions_total",
              "Client connections closed because a resource ran out, by that resource.");
  sample_each_resource(stats.evictions);
  out.counter("graftd_client_refusals_total",
              "Times that a client was rejected or had to wait because a resource ran out.");
  sample_each_resource(stats.refusals);
  out.gauge("etcd_debugging_mvcc_watcher_total",
            "Open watches on this member.",
            std::uint64_t{stats.used.watches});
}

// docs/operations/monitoring.md describes each queue and what happens when it is full.
void add_queues(metrics::TextWriter& out, const MetricsInput& input) {
  using health::LimitUse;
  const auto add = [&](bool is_bytes, std::int64_t LimitUse::* value) {
    for (const LimitUse& use : input.limits) {
      if (use.is_bytes == is_bytes) {
        out.sample({{"queue", use.name}}, static_cast<std::uint64_t>(use.*value));
      }
    }
  };
  out.gauge("graftd_queue_items", "Items that are pending or open, by queue.");
  add(false, &LimitUse::used);
  out.gauge("graftd_queue_items_max", "Limit of graftd_queue_items.");
  add(false, &LimitUse::limit);
  out.gauge("graftd_queue_bytes", "Bytes that are pending or retained, by queue.");
  add(true, &LimitUse::used);
  out.gauge("graftd_queue_bytes_max", "Limit of graftd_queue_bytes.");
  add(true, &LimitUse::limit);
  out.counter("graftd_events_lost_total",
              "Events dropped before they reached the event file or vizor.",
              input.events.dropped);
}

void add_quota(metrics::TextWriter& out, const kv::StatusResponse& status) {
  out.gauge({"graftd_quota_bytes", "etcd_server_quota_backend_bytes"},
            "Storage quota of the cluster: the smallest -quota-bytes among its members.",
            status.quota.limit_bytes);
  out.gauge("graftd_quota_used_bytes",
            "Size of the keys, values, leases and history that count against the quota.",
            status.quota.used_bytes());
  out.gauge("graftd_history_bytes",
            "Part of graftd_quota_used_bytes that a compaction can free.",
            status.quota.history_bytes);
  out.gauge("graftd_quota_memory_bytes",
            "Limit on the memory of the data; a second bound beside a strict quota.",
            status.quota.memory_limit_bytes);
  out.gauge("graftd_quota_memory_used_bytes",
            "Memory of the data that counts against graftd_quota_memory_bytes.",
            status.quota.memory_bytes);
  out.gauge("graftd_quota_alarm",
            "1 if the NOSPACE alarm is active, otherwise 0.",
            bool_to_sample(status.quota.alarms.has(kv::AlarmType::no_space)));
  out.counter("graftd_forced_compactions_total",
              "Compactions of the history that the quota has forced.",
              status.forced_compactions);
  // As in Maintenance.Status. The alert for fragmentation divides by the size.
  const std::uint64_t size = std::max<std::uint64_t>(status.quota.used_bytes(), 1);
  out.gauge("etcd_mvcc_db_total_size_in_bytes", "Size that counts against the quota.", size);
  out.gauge("etcd_mvcc_db_total_size_in_use_in_bytes",
            "Equal to the total size, because the store needs no defragmentation.",
            size);
}

void add_history(metrics::TextWriter& out, const MetricsInput& input) {
  const kv::StatusResponse& status = input.status;
  out.counter("etcd_mvcc_put_total", "Puts that this member has applied.", input.history.puts());
  out.counter(
      "etcd_mvcc_delete_total", "Keys that this member has deleted.", input.history.deletes());
  out.counter("etcd_debugging_mvcc_db_compaction_keys_total",
              "Versions of keys that compaction has freed.",
              input.history.freed_versions());
  const Revisions revisions =
      status.is_recovering() ? Revisions{.current = Revision{}} : status.revisions;
  out.gauge("etcd_debugging_mvcc_current_revision",
            "Latest revision of the store.",
            revisions.current.value);
  out.gauge("etcd_debugging_mvcc_compact_revision",
            "Revision of the latest compaction.",
            revisions.compacted.value);
}

void add_disk(metrics::TextWriter& out, const MetricsInput& input) {
  const std::string directory = input.options.member_directory();
  out.gauge("graftd_file_bytes",
            "Size of each database with its WAL, of the value files, and of deleted ones that are "
            "still being read.");
  out.sample({{"file", "raft.db"}},
             database_bytes(directory + "/raft.db") + database_bytes(directory + "/raft2.db"));
  out.sample({{"file", "state.db"}}, database_bytes(directory + "/state.db"));
  out.sample({{"file", "values"}}, input.value_files.linked.load());
  out.sample({{"file", "deleted-values"}}, input.value_files.deleted.load());
  out.gauge("graftd_disk_free_bytes",
            "Free space on the file system of the data directory.",
            cli::free_disk_bytes(directory));
  out.gauge("graftd_disk_reserve_bytes",
            "Free space below which the node rejects writes (-disk-reserve, plus the room for "
            "the deletion of all keys).",
            input.options.replica.disk_reserve + input.status.delete_bytes);
}

void add_integrity(metrics::TextWriter& out, const IntegrityStatus& status) {
  const auto seconds = [](WallInstant time) {
    return static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::seconds(1));
  };
  out.gauge("graftd_state_condition",
            "1 for the condition of this member's state, which should be intact.");
  out.sample({{"condition", graftd::name_of(status.condition)}}, std::uint64_t{1});
  out.gauge("graftd_state_disputes",
            "Voters whose state differs from this member's while no majority decides.",
            status.disputed_with.size());
  out.counter(
      "graftd_repairs_total", "Repairs in the life of this data directory.", status.repairs);
  out.gauge("graftd_last_incident_timestamp_seconds",
            "When this member last found damage or was outvoted, and what that meant for clients.");
  out.sample({{"fault", status.incident.fault}, {"exposure", status.incident.exposure}},
             seconds(status.incident.found_at));
  out.gauge("graftd_last_agreement_timestamp_seconds",
            "When a majority last had this member's state, or 0.",
            seconds(status.agreed_at));
  out.gauge("graftd_last_scrub_timestamp_seconds",
            "When this member last finished rereading its memory and files, or 0.",
            seconds(status.scrubbed_at));
}

void add_heap(metrics::TextWriter& out) {
  out.gauge("graftd_heap_bytes", "Size of the heap according to the allocator, by kind.");
  if (const std::optional<store::HeapStats> heap = store::read_heap_stats()) {
    out.sample({{"kind", "allocated"}}, heap->allocated);
    out.sample({{"kind", "active"}}, heap->active);
    out.sample({{"kind", "resident"}}, heap->resident);
  }
}

}  // namespace

http::Response render_service_metric(Service service) {
  metrics::TextWriter text;
  add_service(text, service);
  return std::move(text).to_response();
}

void add_metrics(metrics::TextWriter& out, const MetricsInput& input) {
  add_identity(out, input.status);
  add_service(out, input.status.service);
  add_raft(out, input.status);
  add_members(out, input);
  add_peer_traffic(out, input);
  add_etcd_peer_traffic(out, input);
  add_requests(out, input);
  add_http(out, input.http);
  add_client_budget(out, input.budget);
  add_queues(out, input);
  add_quota(out, input.status);
  add_history(out, input);
  add_disk(out, input);
  add_integrity(out, input.status.integrity);
  add_heap(out);
  add_grpc_metrics(out, input.calls, input.options.grpc_histograms);
}

}  // namespace graftd::node
