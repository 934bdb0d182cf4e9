#include "cmd/chaos/system_host.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/subprocess.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/cli/terminal/streams.hpp"
#include "core/text/number.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <chrono>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

namespace graftd::chaos {
namespace {

constexpr std::uint64_t cap_net_admin = 12;  // The capability's bit number.

// Returns the inode number of `path`, which for a namespace file identifies the namespace, or 0 if
// stat() fails.
std::uint64_t inode_of(const std::string& path) {
  struct stat info{};

  return ::stat(path.c_str(), &info) == 0 ? info.st_ino : 0;
}

// The fields of /proc/PID/stat that identify a process and show its state.
struct ProcessStat {
  std::uint64_t start_time = 0;
  char state = '?';  // Of the main thread.
  std::int64_t threads = 0;
};

std::optional<ProcessStat> read_process_stat(std::int64_t pid) {
  std::ifstream file(fmt::format("/proc/{}/stat", pid));
  std::string line;
  if (!std::getline(file, line) || line.rfind(')') == std::string::npos) {
    return std::nullopt;
  }
  // The program name may contain spaces and parentheses, so parse from the last ')'.
  std::istringstream fields(line.substr(line.rfind(')') + 1));
  ProcessStat info;
  fields >> info.state;
  std::string skipped;
  constexpr int fields_before_threads = 16;
  for (int i = 0; i < fields_before_threads; ++i) {
    fields >> skipped;
  }
  fields >> info.threads >> skipped >> info.start_time;
  return fields ? std::optional(info) : std::nullopt;
}

bool any_entry_has_inode(const std::string& directory,
                         const std::string& suffix,
                         std::uint64_t inode) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    if (inode_of(entry.path().string() + suffix) == inode) {
      return true;
    }
  }
  return false;
}

Address to_address(const sockaddr* socket_address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (socket_address->sa_family == AF_INET6) {
    const auto* ipv6 = reinterpret_cast<const sockaddr_in6*>(socket_address);
    ::inet_ntop(AF_INET6, &ipv6->sin6_addr, text.data(), text.size());
    return {.is_ipv6 = true, .host = text.data(), .prefix_length = 128};
  }
  const auto* ipv4 = reinterpret_cast<const sockaddr_in*>(socket_address);
  ::inet_ntop(AF_INET, &ipv4->sin_addr, text.data(), text.size());
  return {.is_ipv6 = false, .host = text.data(), .prefix_length = 32};
}

void detach_from_terminal() {
  ::setsid();
  const int dev_null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  if (dev_null >= 0) {
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
      ::dup2(dev_null, stream);
    }
  }
  if (::chdir("/") != 0) {
    ::_exit(1);
  }
}

}  // namespace

SystemHost::SystemHost(HttpHandler http_handler, bool show_countdown)
    : http_handler_(std::move(http_handler)),
      show_countdown_(show_countdown),
      stop_signals_{},
      previous_mask_{} {
  sigemptyset(&stop_signals_);
  for (const int signal_number : {SIGINT, SIGTERM, SIGHUP}) {
    sigaddset(&stop_signals_, signal_number);
  }
  ::pthread_sigmask(SIG_BLOCK, &stop_signals_, &previous_mask_);
}

SystemHost::~SystemHost() { ::pthread_sigmask(SIG_SETMASK, &previous_mask_, nullptr); }

CommandResult SystemHost::run(const Command& command) { return run_subprocess(command); }

std::int64_t SystemHost::now_ms() const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

WakeReason SystemHost::wait_until(std::int64_t deadline_ms) {
  const cli::Streams streams = cli::process_streams(cli::process_environment);
  const bool countdown_visible = show_countdown_ && streams.err_is_terminal;
  cli::ProgressLine line(streams);
  for (;;) {
    const std::int64_t remaining_ms = deadline_ms - now_ms();
    if (remaining_ms <= 0) {
      return WakeReason::expired;
    }
    if (countdown_visible) {
      line.update(fmt::format("{} s left", (remaining_ms + 999) / 1000));
    }
    // Wait in slices, so that a change of the system clock takes effect.
    const std::int64_t slice_ms =
        std::min<std::int64_t>(remaining_ms, countdown_visible ? 1'000 : 10'000);
    const timespec timeout{.tv_sec = slice_ms / 1000, .tv_nsec = (slice_ms % 1000) * 1'000'000};
    if (::sigtimedwait(&stop_signals_, nullptr, &timeout) > 0) {
      return WakeReason::interrupted;
    }
  }
}

bool SystemHost::interrupted() {
  const timespec no_wait{};
  return ::sigtimedwait(&stop_signals_, nullptr, &no_wait) > 0;
}

Process SystemHost::self() const {
  const std::int64_t pid = ::getpid();
  return {.pid = pid, .start_time = read_process_stat(pid).value_or(ProcessStat{}).start_time};
}

bool SystemHost::is_alive(const Process& process) const {
  const std::optional<ProcessStat> info = read_process_stat(process.pid);
  if (!info || info->start_time != process.start_time) {
    return false;
  }
  return info->state != 'Z' || info->threads > 1;
}

Process SystemHost::start_watcher(const std::function<void()>& watch) {
  std::cout << std::flush;
  const pid_t pid = ::fork();
  if (pid < 0) {
    throw Error(ExitCode::rolled_back, "cannot start the process that undoes the fault later");
  }
  if (pid == 0) {
    detach_from_terminal();
    try {
      watch();
    } catch (const std::exception&) {
      // The fault's record remains, so the next cleanup finds it stale and undoes the fault.
      ::_exit(1);
    }
    ::_exit(0);
  }
  return {.pid = pid, .start_time = read_process_stat(pid).value_or(ProcessStat{}).start_time};
}

std::vector<Listener> SystemHost::listeners(const std::string& host, std::uint16_t port) {
  std::vector<Address> addresses = resolve(host);
  std::erase_if(addresses,
                [](const Address& address) { return !cli::is_local_address(address.host); });
  std::vector<Listener> result;
  for (const std::int64_t pid : listening_pids(addresses, port)) {
    const ProcessStat stat = read_process_stat(pid).value_or(ProcessStat{});
    result.push_back({.process = {.pid = pid, .start_time = stat.start_time},
                      .info = read_process_info(pid),
                      .is_stopped = stat.state == 'T'});
  }
  return result;
}

bool SystemHost::send_signal(const Process& process, int signal_number) {
  return is_alive(process) && ::kill(static_cast<pid_t>(process.pid), signal_number) == 0;
}

std::uint64_t SystemHost::network_namespace() const { return inode_of("/proc/self/ns/net"); }

bool SystemHost::namespace_exists(std::uint64_t inode) const {
  return any_entry_has_inode("/proc", "/ns/net", inode) ||
         any_entry_has_inode("/run/netns", "", inode) ||
         any_entry_has_inode("/run/docker/netns", "", inode);
}

bool SystemHost::has_net_admin() const {
  std::ifstream file("/proc/self/status");
  for (std::string line; std::getline(file, line);) {
    constexpr std::string_view key = "CapEff:";
    if (line.starts_with(key)) {
      const std::string digits = boost::trim_copy(line.substr(key.size()));
      const std::uint64_t capabilities = parse_number<std::uint64_t>(digits, 16).value_or(0);
      return ((capabilities >> cap_net_admin) & 1) != 0;
    }
  }
  return false;
}

bool SystemHost::in_container() const {
  const std::uint64_t init_netns = inode_of("/proc/1/ns/net");
  return ::access("/.dockerenv", F_OK) == 0 || ::access("/run/.containerenv", F_OK) == 0 ||
         (init_netns != 0 && init_netns != network_namespace());
}

std::vector<std::string> SystemHost::devices() const {
  std::vector<std::string> names;
  struct if_nameindex* const list = ::if_nameindex();
  for (const struct if_nameindex* entry = list; entry != nullptr && entry->if_index != 0; ++entry) {
    names.emplace_back(entry->if_name);
  }
  if (list != nullptr) {
    ::if_freenameindex(list);
  }
  std::ranges::sort(names);
  return names;
}

std::optional<std::string> SystemHost::default_route_device() const {
  std::ifstream file("/proc/self/net/route");
  std::string line;
  std::getline(file, line);
  while (std::getline(file, line)) {
    std::istringstream fields(line);
    std::string device;
    std::string destination;
    if (fields >> device >> destination && destination == "00000000") {
      return device;
    }
  }
  return std::nullopt;
}

bool SystemHost::module_loaded(const std::string& module) const {
  return ::access(("/sys/module/" + module).c_str(), F_OK) == 0;
}

std::vector<Address> SystemHost::resolve(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  if (::getaddrinfo(name.c_str(), nullptr, &hints, &list) != 0) {
    return {};
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, &::freeaddrinfo);
  std::vector<Address> addresses;
  for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
    const Address address = to_address(entry->ai_addr);
    if (!std::ranges::contains(addresses, address)) {
      addresses.push_back(address);
    }
  }
  return addresses;
}

std::string SystemHost::random_id() { return fmt::format("{:04x}", cli::random_number() & 0xffff); }

}  // namespace graftd::chaos
