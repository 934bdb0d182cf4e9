#include "net/metrics/process.hpp"

#include "core/text/number.hpp"

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

namespace graftd::metrics {

namespace {

// The fields of /proc/self/stat that are exported; see proc(5).
struct ProcessStat {
  double cpu_s = 0;
  double start_s = 0;  // Seconds since boot.
  std::uint64_t virtual_bytes = 0;
  std::uint64_t resident_bytes = 0;
};

// Fields are counted from the last ')', because the command name before it may contain any
// character.
ProcessStat read_stat() {
  std::ifstream file("/proc/self/stat");
  std::string text;
  std::getline(file, text);
  std::istringstream fields(text.substr(std::min(text.rfind(')') + 1, text.size())));
  const auto ticks_per_second = static_cast<double>(sysconf(_SC_CLK_TCK));
  ProcessStat stat;
  std::string field;
  for (int number = 3; fields >> field; ++number) {
    const auto value = [&field] { return parse_number<std::uint64_t>(field).value_or(0); };
    if (number == 14 || number == 15) {
      stat.cpu_s += static_cast<double>(value()) / ticks_per_second;
    } else if (number == 22) {
      stat.start_s = static_cast<double>(value()) / ticks_per_second;
    } else if (number == 23) {
      stat.virtual_bytes = value();
    } else if (number == 24) {
      stat.resident_bytes = value() * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
    }
  }
  return stat;
}

double clock_seconds(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

}  // namespace

// Newer kernels report the count as the directory's size. The fallback, listing the directory,
// takes about 1 ms for a few thousand descriptors.
std::uint64_t count_open_fds() {
  constexpr const char* directory = "/proc/self/fd";

  struct stat info{};

  if (::stat(directory, &info) == 0 && info.st_size > 0) {
    return static_cast<std::uint64_t>(info.st_size);
  }
  std::error_code error;
  const std::filesystem::directory_iterator files(directory, error);
  if (error == std::errc::too_many_files_open) {
    return open_fds_max();
  }
  // Exclude the descriptor of the directory iterator itself.
  const auto count = error ? 0 : std::distance(begin(files), end(files)) - 1;
  return static_cast<std::uint64_t>(count);
}

std::uint64_t open_fds_max() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return files.rlim_cur;
}

ProcessMetrics::ProcessMetrics()
    : start_s_(clock_seconds(CLOCK_REALTIME) - clock_seconds(CLOCK_BOOTTIME) +
               read_stat().start_s) {}

void ProcessMetrics::add_to(TextWriter& out) const {
  const ProcessStat stat = read_stat();
  out.counter(
      "process_cpu_seconds_total", "Total user and system CPU time in seconds.", stat.cpu_s);
  out.gauge("process_start_time_seconds",
            "Start time of the process in seconds since the Unix epoch.",
            start_s_);
  out.gauge("process_resident_memory_bytes", "Resident memory size in bytes.", stat.resident_bytes);
  out.gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.", stat.virtual_bytes);
  out.gauge("process_open_fds", "Number of open file descriptors.", count_open_fds());
  out.gauge("process_max_fds", "Maximum number of open file descriptors.", open_fds_max());
}

}  // namespace graftd::metrics
