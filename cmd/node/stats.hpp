#pragma once

#include "cmd/node/log/operator_log.hpp"
#include "cmd/node/monitoring/metrics.hpp"
#include "cmd/node/options/options.hpp"
#include "cmd/node/serving/client_server.hpp"
#include "cmd/node/serving/in_flight_requests.hpp"
#include "cmd/node/storage/disk_threads.hpp"
#include "core/event/event.hpp"
#include "core/replica/replica.hpp"
#include "net/health/member_report.hpp"
#include "net/histogram.hpp"
#include "net/loop/pause_monitor.hpp"
#include "net/metrics/process.hpp"
#include "net/peers/network_thread.hpp"
#include "net/sinks/stream.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::node {

// Collects the statistics of a running node for the event stream, the operator log and
// GET /metrics. Use it only on the loop's thread.
class StatsCollector {
 public:
  // The time between two calls of sample().
  static constexpr Duration interval = std::chrono::seconds(1);

  // The components that keep their own counters. They must outlive this object.
  struct Sources {
    const Options& options;
    const replica::Replica& replica;
    peers::NetworkThread& peers;
    const ClientServer& client_server;
    const InFlightRequests& requests;
    const sinks::EventStream& events;
    const net::PauseMonitor& pauses;
    const ValueFileBytes& value_files;
  };

  // Keeps references to the components in `sources`, which must outlive this object.
  explicit StatsCollector(Sources sources) : sources_(sources) {}

  // Records that a write to the Raft log began at `now`, so that a stalled write can be reported.
  void on_log_write_started(Instant now) { writing_since_ = now; }

  // Records that the log write in progress has finished after `elapsed`.
  void on_log_write_finished(Duration elapsed);

  // Counts a peer message that was dropped for `reason`, which becomes a metric label.
  void on_message_dropped(const std::string& reason) { ++dropped_messages_[reason]; }

  // Returns an event with the current memory use and the event queue's counters, plus the CPU use
  // and the slowest log write since the previous call. Call it once a second
  // (StatsCollector::interval).
  event::NodeStat sample();

  // Returns the input for OperatorLog::on_tick(): `status`, the status of the members, the start of
  // the log write in progress, and any failure to deliver events. The result holds a reference to
  // `status`.
  nodelog::OperatorLog::StatusSample status_sample(const kv::StatusResponse& status,
                                                   Instant now) const;

  // Returns the use of every limit on a sum, without trends. A limit on one item or on a time has
  // no use to measure; reaching it is a client's error. Finding the largest consumer takes long, so
  // it is named only for the limits in `previous`, the list of the previous health report.
  std::vector<health::LimitUse> limits(const kv::StatusResponse& status,
                                       const std::vector<health::LimitUse>& previous = {}) const;

  // Returns the response to GET /metrics. See Formation::foreign_peers() for the count.
  http::Response metrics(std::uint64_t foreign_peers) const;

 private:
  const Sources sources_;
  std::optional<Instant> writing_since_;  // The start of the log write in progress.
  net::Histogram write_latencies_;
  net::Histogram etcd_write_latencies_{etcd_disk_bounds_us};
  std::map<std::string, std::uint64_t> dropped_messages_;  // By reason; there are only a few.
  metrics::ProcessMetrics process_;
  Duration slowest_write_{};  // In the current interval.
  Duration cpu_time_{};       // At the start of the current interval.
};

// Detects that the process did not run for a second or more, for example because it was stopped or
// starved of CPU. The evidence is a replica timer tick that is long overdue. Not thread-safe.
class StallDetector {
 public:
  // Records when the replica's next timer tick is due.
  void on_tick_scheduled(Instant due) { tick_due_ = due; }

  // Records that the replica runs at `now`; call it each time. Returns the length of a stall of the
  // process, or nullopt if there was none. A stall is a gap of at least a second since the previous
  // call that left the tick from on_tick_scheduled() at least 500 ms overdue. Reports at most one
  // stall per scheduled tick.
  std::optional<Duration> on_activity(Instant now);

  // Returns the time passed to the latest on_activity().
  Instant last_activity() const { return last_activity_; }

 private:
  Instant last_activity_;
  Instant tick_due_ = Instant::max();
};

}  // namespace graftd::node
