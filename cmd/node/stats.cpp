// What a running node tells of itself: about once a second in events and to people, and at GET
// /metrics.
#include "cmd/cli/system_info.hpp"
#include "cmd/node/metrics.hpp"
#include "cmd/node/process_state.hpp"

#include <boost/asio/post.hpp>

#include <chrono>
#include <filesystem>
#include <utility>

namespace graftd {

namespace {

namespace asio = boost::asio;

constexpr Duration stat_interval = std::chrono::seconds(1);

// With the WAL beside it; 0 for what is not there.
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

// Whoever was stopped, or got no time, finds its timer long overdue. It did nothing since it was
// last told something: others missed it, and can only guess why.
void NodeProcess::State::note_stall(Instant now) {
  constexpr Duration stall_min = std::chrono::seconds(1);
  if (tick_due == Instant::max() || now - tick_due < stall_min / 2 || now - latest < stall_min) {
    return;
  }
  tick_due = Instant::max();
  asio::post(loop, [this, lasted = (now - latest).count()] {
    replica_loop->take(Report{event::NodeStall{lasted}});
  });
}

void NodeProcess::State::report_statistics() {
  const EventStreamStats told = events->stats();
  const Duration cpu = cpu_time();
  const Duration used = cpu - std::exchange(cpu_before, cpu);
  replica_loop->take(
      Report{event::NodeStat{.rss_bytes = resident_bytes(),
                             .cpu_percent = 100.0 * static_cast<double>(used.count()) /
                                            static_cast<double>(stat_interval.count()),
                             .events_queued = told.queued,
                             .events_dropped = told.dropped,
                             .sync_us_max = std::exchange(sync_us_max, 0)}});
  const Instant now = moment_now().mono;
  const StatusReport status = replica->status(now);
  turned = now;
  removal_watch->look(status, replica->configuration_is_committed());
  look_for_better_cluster();
  begin_anew_if_overruled(status);
  correct_own_address(status);
  if (status.caught_up) {
    follow_roster();
    front.warden().note_caught_up();
  }
  warn_if_open(status);
  service.look(status);
  news->look(look_of(status, told, now), now);
  heap.tend();
  statistics_timer.expires_after(stat_interval);
  statistics_timer.async_wait([this](boost::system::error_code error) {
    if (!error) {
      report_statistics();
    }
  });
}

News::Look NodeProcess::State::look_of(const StatusReport& status,
                                       const EventStreamStats& told,
                                       Instant now) const {
  News::Look look{.status = status, .members = {}, .writing_since = writing_since, .events = {}};
  if (status.role == RoleName::leader) {
    look.members = replica->members(now).members;
  }
  if (told.held) {
    const auto held = std::chrono::steady_clock::now() - told.held->since;
    look.events = News::HeldBack{told.held->why, std::chrono::duration_cast<Duration>(held)};
  }
  return look;
}

HttpResponse NodeProcess::State::metrics() const {
  const Instant now = moment_now().mono;
  MetricsText text;
  add_metrics(text,
              {.options = options,
               .status = replica->status(now),
               .members = replica->members(now),
               .peers = peers->figures(),
               .dropped_messages = dropped_messages,
               .http = front.figures(),
               .requests = requests.times(),
               .syncs = syncs,
               .events = events->stats(),
               .log_file_bytes = file_bytes(options.data_directory + "/raft.db"),
               .state_file_bytes = file_bytes(options.data_directory + "/state.db"),
               .free_bytes = free_bytes_of(options.data_directory)});
  process.add_to(text);
  return std::move(text).answer();
}

}  // namespace graftd
