#include "cmd/node/stats.hpp"

#include "cmd/cli/system_info.hpp"
#include "cmd/node/monitoring/metrics.hpp"
#include "cmd/node/node.hpp"
#include "net/clock.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

namespace graftd::node {

namespace {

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

}  // namespace

void StatsCollector::on_log_write_finished(Duration elapsed) {
  writing_since_.reset();
  slowest_write_ = std::max(slowest_write_, elapsed);
  write_latencies_.observe(elapsed);
  etcd_write_latencies_.observe(elapsed);
}

event::NodeStat StatsCollector::sample() {
  const sinks::Stats events = sources_.events.stats();
  const Duration cpu = cli::cpu_time();
  const Duration used = cpu - std::exchange(cpu_time_, cpu);
  return {.rss_bytes = cli::resident_bytes(),
          .cpu_percent =
              100.0 * static_cast<double>(used.count()) / static_cast<double>(interval.count()),
          .events_queued = events.queued,
          .events_dropped = events.dropped,
          .sync_us_max = std::exchange(slowest_write_, Duration(0)).count()};
}

nodelog::OperatorLog::StatusSample StatsCollector::status_sample(const kv::StatusResponse& status,
                                                                 Instant now) const {
  nodelog::OperatorLog::StatusSample result{
      .status = status, .members = {}, .writing_since = writing_since_, .event_stall = {}};
  if (status.role == RaftRole::leader) {
    result.members = sources_.replica.members(now).members;
  }
  if (const auto stall = sources_.events.stats().stall) {
    const auto elapsed = std::chrono::steady_clock::now() - stall->since;
    result.event_stall = nodelog::OperatorLog::EventStall{
        stall->reason, std::chrono::duration_cast<Duration>(elapsed)};
  }
  return result;
}

http::Response StatsCollector::metrics() const {
  const Instant now = net::instant_now();
  const std::string directory = sources_.options.member_directory();
  const MetricsInput input{
      .options = sources_.options,
      .status = sources_.replica.status(now),
      .members = sources_.replica.members(now),
      .peers = sources_.peers.call(&peers::Network::stats),
      .dropped_messages = dropped_messages_,
      .http = sources_.client_server.stats(),
      .budget = sources_.client_server.budget(),
      .longest_pause = std::chrono::duration_cast<Duration>(sources_.pauses.longest_recent_pause()),
      .longest_work = std::chrono::duration_cast<Duration>(sources_.pauses.longest_recent_work()),
      .requests = sources_.requests.stats(),
      .log_write_latencies = write_latencies_,
      .events = sources_.events.stats(),
      .queued_events_max = make_event_stream_options(sources_.options).queue_events_max,
      .log_file_bytes =
          database_bytes(directory + "/raft.db") + database_bytes(directory + "/raft2.db"),
      .state_file_bytes = database_bytes(directory + "/state.db"),
      .free_bytes = cli::free_disk_bytes(directory),
      .pending_writes = sources_.requests.pending_writes(),
      .puts = sources_.replica.store().history().puts(),
      .freed_versions = sources_.replica.store().history().freed_versions(),
      .slow_applies = sources_.client_server.activity().slow_applies(),
      .client_errors = sources_.client_server.activity().error_totals(),
      .etcd_log_writes = etcd_write_latencies_.snapshot(),
      .calls = sources_.client_server.call_stats()};
  metrics::TextWriter text;
  add_metrics(text, input);
  add_etcd_metrics(text, input);
  process_.add_to(text);
  return std::move(text).to_response();
}

std::optional<Duration> StallDetector::on_activity(Instant now) {
  constexpr Duration stall_min = std::chrono::seconds(1);
  const Instant previous = std::exchange(last_activity_, now);
  if (tick_due_ == Instant::max() || now - tick_due_ < stall_min / 2 ||
      now - previous < stall_min) {
    return std::nullopt;
  }
  tick_due_ = Instant::max();
  return now - previous;
}

}  // namespace graftd::node
