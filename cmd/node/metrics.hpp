#pragma once

#include "cmd/node/options.hpp"
#include "cmd/node/request_stats.hpp"
#include "core/kv/request.hpp"
#include "net/histogram.hpp"
#include "net/http/threads.hpp"
#include "net/metrics/text.hpp"
#include "net/peers/stats.hpp"
#include "net/sinks/stream.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace graftd::node {

// What a node knows of itself when it is asked for its metrics.
struct MetricsInput {
  const Options& options;
  kv::StatusResponse status;
  kv::MembersResponse members;
  peers::Stats peers;
  const std::map<std::string, std::uint64_t>& dropped_messages;  // by why
  http::ServerStats http;
  const RequestStats& requests;
  const net::Histogram& log_write_latencies;
  sinks::Stats events;
  // On the disk, and free there.
  std::uint64_t log_file_bytes = 0;
  std::uint64_t state_file_bytes = 0;
  std::uint64_t free_bytes = 0;
};

// All of them; docs/operations/monitoring.md has the same in a table.
void add_metrics(metrics::TextWriter& out, const MetricsInput& input);

}  // namespace graftd::node
