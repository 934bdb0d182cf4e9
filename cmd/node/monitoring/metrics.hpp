#pragma once

#include "cmd/node/monitoring/request_stats.hpp"
#include "cmd/node/options/options.hpp"
#include "core/kv/request.hpp"
#include "net/grpc/call_stats.hpp"
#include "net/health/member_report.hpp"
#include "net/histogram.hpp"
#include "net/http/threads.hpp"
#include "net/metrics/text.hpp"
#include "net/peers/stats.hpp"
#include "net/sinks/stream.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace graftd::node {

// etcd's buckets for disk latencies: 1 ms to 8.192 s.
inline constexpr auto etcd_disk_bounds_us = net::doubling_bounds_us<14>(1000);

// The state of a node from which one response to GET /metrics is rendered.
struct MetricsInput {
  const Options& options;
  kv::StatusResponse status;
  kv::MembersResponse members;
  peers::Stats peers;
  // Dropped peer messages, by reason.
  const std::map<std::string, std::uint64_t>& dropped_messages;
  http::ServerStats http;
  const net::ClientBudget& budget;
  Duration longest_pause{};  // Of the event loop, in the last minute.
  Duration longest_work{};   // The most CPU time that the loop used during one pause.
  const RequestStats& requests;
  const net::Histogram& log_write_latencies;
  sinks::Stats events;
  std::vector<health::LimitUse> limits;
  // The size of raft.db and raft2.db, including their WALs.
  std::uint64_t log_file_bytes = 0;
  std::uint64_t state_file_bytes = 0;  // The size of state.db.
  std::uint64_t value_file_bytes = 0;
  std::uint64_t deleted_file_bytes = 0;  // Value files that a reader keeps open.
  std::uint64_t free_bytes = 0;          // Free space on the file system of the data directory.
  std::uint64_t pending_writes = 0;
  std::uint64_t puts = 0;  // See kv::History.
  std::uint64_t deletes = 0;
  std::uint64_t freed_versions = 0;
  std::uint64_t slow_applies = 0;
  std::uint64_t foreign_peers = 0;
  std::map<std::string, std::uint64_t> client_errors{};  // By net::ClientError::code.
  net::Histogram::Snapshot etcd_log_writes{};            // log_write_latencies with etcd's buckets.
  std::vector<grpc::MethodStats> calls{};                // In the order of etcd::all_methods().
};

// Writes the node's Raft, peer, request, queue and disk metrics to `out` in the Prometheus text
// format. docs/operations/monitoring.md lists them.
void add_metrics(metrics::TextWriter& out, const MetricsInput& input);
// Writes the etcd_* and grpc_server_* families, which alerts and dashboards for etcd use.
void add_etcd_metrics(metrics::TextWriter& out, const MetricsInput& input);

// Returns a response to GET /metrics that has only graftd_service_state.
http::Response render_service_metric(Service service);

}  // namespace graftd::node
