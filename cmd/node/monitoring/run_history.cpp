#include "cmd/node/monitoring/run_history.hpp"

#include "cmd/cli/system/system_info.hpp"
#include "net/loop/clock.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <deque>
#include <fcntl.h>
#include <fstream>
#include <ranges>
#include <sstream>
#include <tuple>
#include <unistd.h>

namespace graftd::node {
namespace {

constexpr std::size_t recorded_runs_max = 20;
constexpr std::size_t runs_file_bytes_max = 8192;

struct Run {
  std::uint32_t started_s = 0;  // Since the Unix epoch.
  std::string boot_id{};
  std::uint64_t oom_kills =
      0;  // On the whole machine, because a restarted container has a new cgroup.
  std::string exit{};
};

std::deque<Run> recorded_runs;  // Oldest first; the last one is this process.
std::atomic<int> runs_file = -1;

std::uint64_t count_oom_kills() {
  std::ifstream file("/proc/vmstat");
  std::uint64_t count = 0;
  for (std::string name; file >> name >> count;) {
    if (name == "oom_kill") {
      return count;
    }
  }
  return 0;
}

std::string format_run(const Run& run) {
  return fmt::format("{} {} {} {}", run.started_s, run.boot_id, run.oom_kills, run.exit);
}

std::deque<Run> read_runs(int file) {
  std::string text(runs_file_bytes_max, '\0');
  text.resize(
      static_cast<std::size_t>(std::max<ssize_t>(pread(file, text.data(), text.size(), 0), 0)));
  std::istringstream lines(text);
  std::deque<Run> runs;
  for (Run run; lines >> run.started_s >> run.boot_id >> run.oom_kills; run = {}) {
    std::getline(lines.ignore(), run.exit);
    runs.push_back(run);
    if (runs.size() > recorded_runs_max) {
      runs.pop_front();
    }
  }
  return runs;
}

void on_fatal_signal(int signal) {
  record_exit(signal == SIGABRT ? "aborted after an error that its log names" : "crashed");
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

}  // namespace

void record_start(const std::string& path) {
  if (!recorded_runs.empty()) {
    return;
  }
  const int file = open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
  recorded_runs = read_runs(file);
  const Run current{static_cast<std::uint32_t>(net::timestamps_now().wall.time_since_epoch() /
                                               std::chrono::seconds(1)),
                    "boot-" + cli::machine_boot_id(),
                    count_oom_kills()};
  if (!recorded_runs.empty() && (" " + recorded_runs.back().exit).ends_with(' ')) {
    Run& last = recorded_runs.back();
    if (last.boot_id != current.boot_id) {
      last.exit += "ended abruptly, and its machine was rebooted or replaced";
    } else if (last.oom_kills < current.oom_kills) {
      last.exit +=
          "was killed, perhaps for lack of memory: during that run, the kernel's OOM killer ended "
          "some process on the whole machine, which may have been another one";
    } else {
      last.exit += "was killed without a shutdown, as by SIGKILL";
    }
  }
  recorded_runs.push_back(current);
  const std::string text =
      fmt::to_string(fmt::join(recorded_runs | std::views::transform(format_run), "\n"));
  std::ignore = ftruncate(file, write(file, text.data(), text.size()));
  runs_file = file;
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGILL, SIGFPE}) {
    // A sanitizer has its own handlers.
    if (struct sigaction action{};
        sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_DFL) {
      std::signal(signal, on_fatal_signal);
    }
  }
}

void record_signal(int signal) {
  const std::string_view text =
      signal == SIGTERM ? "received SIGTERM and " : "received SIGINT and ";
  std::ignore = write(runs_file, text.data(), text.size());
}

void record_exit(std::string_view how) {
  std::ignore = write(runs_file.exchange(-1), how.data(), how.size());
}

void report_restarts(health::MemberReport& report) {
  std::int64_t age_us = *report.uptime_us;  // Of the start of run `i`.
  std::int64_t gap_us = 0;
  for (std::size_t runs_left = recorded_runs.size();
       runs_left > 1 && age_us < health::restart_window_us;
       --runs_left) {
    const std::size_t i = runs_left - 1;
    const Run& previous = recorded_runs[i - 1];
    ++report.restarts;
    if (report.restarts == 1) {
      report.last_exit = previous.exit;
      report.was_exit_clean = previous.exit.ends_with(clean_exit);
    } else if (previous.exit != report.last_exit && report.earlier_exit.empty()) {
      report.earlier_exit = previous.exit;
    }
    report.restart_gap_us = std::max(report.restart_gap_us, gap_us);
    gap_us = std::abs(std::int64_t{recorded_runs[i].started_s} - previous.started_s) * 1'000'000;
    age_us += gap_us;
  }
}

}  // namespace graftd::node
