#include "cmd/chaos/process_info.hpp"

#include "cmd/cli/parsing/config_file.hpp"
#include "cmd/cli/parsing/environment.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "core/text/ascii.hpp"
#include "core/text/number.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <arpa/inet.h>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string_view>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace graftd::chaos {
namespace {

std::vector<std::string> read_proc_strings(const std::filesystem::path& path) {
  std::vector<std::string> strings;
  std::ifstream file(path, std::ios::binary);
  for (std::string text; std::getline(file, text, '\0');) {
    strings.push_back(text);
  }
  return strings;
}

std::string variable_value(const std::string& variable, const ProcessInfo& process) {
  for (const std::string& entry : process.environment) {
    if (entry.starts_with(variable + "=")) {
      return entry.substr(variable.size() + 1);
    }
  }
  return "";
}

// Returns the value of the flag `name`, or else of its variable, which begins with `env_prefix`.
std::string flag_value(const std::string& name,
                       const ProcessInfo& process,
                       std::string_view env_prefix = cli::default_env_prefix) {
  const std::vector<std::string>& argv = process.command_line;
  for (std::size_t i = 1; i < argv.size(); ++i) {
    if (!argv[i].starts_with('-')) {
      continue;
    }
    const std::string flag = boost::trim_left_copy_if(argv[i], is_char_of("-"));
    if (flag.starts_with(name + "=")) {
      return flag.substr(name.size() + 1);
    }
    if (flag == name) {
      return i + 1 < argv.size() ? argv[i + 1] : "";
    }
  }
  return variable_value(cli::env_var_for_flag(name, env_prefix), process);
}

std::string config_file_value(const std::string& name, const std::filesystem::path& path) {
  const auto settings = cli::read_settings(path.string());
  if (!settings) {
    return "";  // The file has changed since the node read it.
  }
  const auto it = std::ranges::find(*settings, name, &cli::Setting::name);
  return it == settings->end() ? "" : it->value;
}

// Returns true if the process is `graftd COMMAND`, or graftd under the name `link`.
bool runs_command(const ProcessInfo& process, std::string_view command, std::string_view link) {
  const std::vector<std::string>& argv = process.command_line;
  if (argv.empty()) {
    return false;
  }
  return std::filesystem::path(argv[0]).filename() == link ||
         (argv.size() > 1 && argv[1] == command);
}

std::chrono::nanoseconds to_duration(const timespec& time) {
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// Returns true if the file has not changed since `start_time`, in clock ticks since boot.
bool is_unchanged_since(const std::filesystem::path& path, std::uint64_t start_time) {
  struct stat file{};
  if (::stat(path.c_str(), &file) != 0) {
    return false;
  }
  timespec uptime{};
  ::clock_gettime(CLOCK_BOOTTIME, &uptime);
  const auto boot = std::chrono::system_clock::now().time_since_epoch() - to_duration(uptime);
  const auto tick = std::chrono::nanoseconds(std::chrono::seconds(1)) / ::sysconf(_SC_CLK_TCK);
  const auto ticks = static_cast<std::int64_t>(start_time) + 1;  // The kernel rounds down.
  return to_duration(file.st_ctim) < boot + ticks * tick;
}

// Returns the value that -chaos had when the node started, or "" if it had none or is unknown.
std::string initial_chaos_value(std::int64_t pid, std::uint64_t start_time) {
  const ProcessInfo process = read_process_info(pid);
  std::string variable = variable_value("GRAFTD_CHAOS", process);
  if (runs_command(process, "etcd", "etcd")) {
    return variable;
  }
  for (const std::string& argument : process.command_line) {
    if (argument == "--") {
      break;
    }
    if (argument == "-chaos" || argument == "--chaos") {
      return "true";
    }
    if (argument.starts_with("-chaos=") || argument.starts_with("--chaos=")) {
      return argument.substr(argument.find('=') + 1);
    }
  }
  const std::filesystem::path file = flag_value("config", process);
  if (!variable.empty() || file.empty()) {
    return variable;
  }
  // In a container, the same path names another file than it does here.
  const std::filesystem::path base =
      fmt::format("/proc/{}/{}", pid, file.is_absolute() ? "root" : "cwd");
  const std::filesystem::path path = base / file.relative_path();
  const std::string value = config_file_value("chaos", path);
  return is_unchanged_since(path, start_time) ? value : "";
}

// Formats a socket address as /proc/net/tcp and tcp6 do: as 32-bit words in the host's byte order.
std::string format_proc_address(int family, const std::string& host, std::uint16_t port) {
  std::vector<std::uint32_t> words(family == AF_INET6 ? 4 : 1);
  ::inet_pton(family, host.c_str(), words.data());
  return fmt::format("{:08X}:{:04X}", fmt::join(words, ""), port);
}

// Returns the addresses to which a socket can be bound if it accepts connections to `addresses`.
std::set<std::string> matching_bind_addresses(const std::vector<Address>& addresses,
                                              std::uint16_t port) {
  std::set<std::string> result;
  for (const Address& address : addresses) {
    result.insert(format_proc_address(AF_INET6, "::", port));
    if (address.is_ipv6) {
      result.insert(format_proc_address(AF_INET6, address.host, port));
    } else {
      result.insert(format_proc_address(AF_INET, address.host, port));
      result.insert(format_proc_address(AF_INET, "0.0.0.0", port));
    }
  }
  return result;
}

// Returns the sockets in a /proc/net/tcp table that listen at one of `addresses`, in the form in
// which they appear in /proc/PID/fd: "socket:[INODE]".
std::set<std::string> listening_sockets(const std::string& table_path,
                                        const std::set<std::string>& addresses) {
  constexpr std::string_view state_listen = "0A";
  std::set<std::string> names;
  std::ifstream file(table_path);
  for (std::string line; std::getline(file, line);) {
    std::istringstream fields(line);
    std::string skipped;
    std::string local;
    std::string state;
    std::string inode;
    fields >> skipped >> local >> skipped >> state;
    for (int i = 0; i < 5; ++i) {
      fields >> skipped;
    }
    fields >> inode;
    if (state == state_listen && addresses.contains(local)) {
      names.insert(fmt::format("socket:[{}]", inode));
    }
  }
  return names;
}

bool owns_any_socket(const std::filesystem::path& process_directory,
                     const std::set<std::string>& sockets) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(process_directory / "fd", error)) {
    std::error_code ignored;
    if (sockets.contains(std::filesystem::read_symlink(entry.path(), ignored).string())) {
      return true;
    }
  }
  return false;
}

}  // namespace

ProcessInfo read_process_info(std::int64_t pid) {
  const std::filesystem::path directory = fmt::format("/proc/{}", pid);
  std::error_code ignored;
  const std::string program = std::filesystem::read_symlink(directory / "exe", ignored).filename();
  if (!program.starts_with("graftd") &&
      !std::filesystem::equivalent(directory / "exe", "/proc/self/exe", ignored)) {
    return {};
  }
  return {.command_line = read_proc_strings(directory / "cmdline"),
          .environment = read_proc_strings(directory / "environ"),
          .working_directory = directory / "cwd"};
}

bool is_node(const ProcessInfo& process) {
  return runs_command(process, "node", "raftnode") || runs_command(process, "etcd", "etcd");
}

std::string setting_of(const std::string& name, const ProcessInfo& process) {
  std::string value = flag_value(name, process);
  const std::string file = flag_value("config", process);
  if (value.empty() && !file.empty()) {
    return config_file_value(name, std::filesystem::path(process.working_directory) / file);
  }
  return value;
}

std::string configured_name(const ProcessInfo& process) {
  if (runs_command(process, "etcd", "etcd")) {
    return flag_value("name", process, "ETCD_");
  }
  return setting_of("id", process);
}

bool was_started_with_chaos(std::int64_t pid, std::uint64_t start_time) {
  return cli::parse_boolean(initial_chaos_value(pid, start_time)).value_or(false);
}

std::vector<std::int64_t> listening_pids(const std::vector<Address>& addresses,
                                         std::uint16_t port) {
  const std::set<std::string> bind_addresses = matching_bind_addresses(addresses, port);
  std::set<std::string> sockets = listening_sockets("/proc/self/net/tcp", bind_addresses);
  sockets.merge(listening_sockets("/proc/self/net/tcp6", bind_addresses));
  if (sockets.empty()) {
    return {};
  }
  std::vector<std::int64_t> pids;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc", error)) {
    const auto pid = parse_number<std::int64_t>(entry.path().filename().string());
    if (pid && owns_any_socket(entry.path(), sockets)) {
      pids.push_back(*pid);
    }
  }
  return pids;
}

}  // namespace graftd::chaos
