#pragma once

#include "cmd/node/options.hpp"
#include "cmd/node/request_times.hpp"
#include "core/kv/request.hpp"
#include "net/histogram.hpp"
#include "net/http/threads.hpp"
#include "net/metrics/text.hpp"
#include "net/peers/stats.hpp"
#include "net/sinks/stream.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace graftd {

// What a node knows of itself when it is asked for its metrics.
struct NodeFigures {
  const NodeOptions& options;
  StatusReport status;
  MembersReport members;
  PeerFigures peers;
  const std::map<std::string, std::uint64_t>& dropped_messages;  // by why
  HttpFigures http;
  const RequestTimes& requests;
  const Histogram& syncs;
  EventStreamStats events;
  // On the disk, and free there.
  std::uint64_t log_file_bytes = 0;
  std::uint64_t state_file_bytes = 0;
  std::uint64_t free_bytes = 0;
};

// All of them; docs/operations/monitoring.md has the same in a table.
void add_metrics(MetricsText& out, const NodeFigures& figures);

}  // namespace graftd
