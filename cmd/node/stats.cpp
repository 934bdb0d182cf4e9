#include "cmd/node/stats.hpp"

#include "cmd/cli/system_info.hpp"
#include "cmd/node/clock.hpp"
#include "cmd/node/disk_threads.hpp"
#include "cmd/node/metrics.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

namespace graftd {

namespace {

// Returns the size of an SQLite database including its WAL. A missing file counts as 0.
std::uint64_t file_bytes(const std::string& path) {
  std::uint64_t sum = 0;
  for (const char* const end : {"", "-wal"}) {
    std::error_code missing;
    const std::uintmax_t bytes = std::filesystem::file_size(path + end, missing);
    sum += missing ? 0 : bytes;
  }
  return sum;
}

}  // namespace

void NodeStatistics::on_log_write_finished(Duration took) {
  writing_since_.reset();
  slowest_write_ = std::max(slowest_write_, took);
  write_latencies_.add(took);
}

event::NodeStat NodeStatistics::sample() {
  const EventStreamStats events = sources_.events.stats();
  const Duration cpu = cpu_time();
  const Duration used = cpu - std::exchange(cpu_time_, cpu);
  return {.rss_bytes = resident_bytes(),
          .cpu_percent =
              100.0 * static_cast<double>(used.count()) / static_cast<double>(interval.count()),
          .events_queued = events.queued,
          .events_dropped = events.dropped,
          .sync_us_max = std::exchange(slowest_write_, Duration(0)).count()};
}

News::Look NodeStatistics::health(const StatusReport& status, Instant now) const {
  News::Look look{.status = status, .members = {}, .writing_since = writing_since_, .events = {}};
  if (status.role == RoleName::leader) {
    look.members = sources_.replica.members(now).members;
  }
  if (const auto held = sources_.events.stats().held) {
    const auto elapsed = std::chrono::steady_clock::now() - held->since;
    look.events = News::HeldBack{held->why, std::chrono::duration_cast<Duration>(elapsed)};
  }
  return look;
}

HttpResponse NodeStatistics::metrics() const {
  const Instant now = instant_now();
  const std::string& directory = sources_.options.data_directory;
  MetricsText text;
  add_metrics(text,
              {.options = sources_.options,
               .status = sources_.replica.status(now),
               .members = sources_.replica.members(now),
               .peers = sources_.peers.figures(),
               .dropped_messages = dropped_messages_,
               .http = sources_.front.figures(),
               .requests = sources_.requests.times(),
               .syncs = write_latencies_,
               .events = sources_.events.stats(),
               .log_file_bytes = file_bytes(directory + "/raft.db"),
               .state_file_bytes = file_bytes(directory + "/state.db"),
               .free_bytes = free_bytes_of(directory)});
  process_.add_to(text);
  return std::move(text).answer();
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

}  // namespace graftd
