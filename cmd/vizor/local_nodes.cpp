#include "cmd/vizor/local_nodes.hpp"

#include "cmd/chaos/subprocess.hpp"
#include "cmd/cli/config_file.hpp"
#include "cmd/cli/environment.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/cli/usage_error.hpp"
#include "core/host_port.hpp"
#include "net/url_userinfo.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <variant>

namespace graftd::vizor {
namespace {

bool is_local_host(const std::string& host) {
  return cli::is_loopback_host(host) || cli::is_local_address(host);
}

bool is_local_vizor_url(std::string_view url, std::uint16_t port) {
  const auto parsed = parse_endpoint(net::strip_userinfo(url));
  const auto* address = std::get_if<HostPort>(&parsed);
  return address != nullptr && address->port == port && is_local_host(address->host);
}

bool is_graftd_of_this_user(std::int64_t pid) {
  struct stat info{};

  const std::string program = std::filesystem::path(chaos::executable_path(pid)).filename();
  return program.starts_with("graftd") &&
         stat((fmt::format("/proc/{}", pid)).c_str(), &info) == 0 && info.st_uid == geteuid();
}

// Returns the value of the flag `name` from the command line or else from the flag's environment
// variable. Returns an empty string if neither is set.
std::string flag_value(const std::string& name, const ProcessInfo& process) {
  const std::vector<std::string>& argv = process.command_line;
  for (std::size_t i = 1; i < argv.size(); ++i) {
    const std::size_t begin = std::min(argv[i].find_first_not_of('-'), argv[i].size());
    const std::string flag = begin == 0 ? "" : argv[i].substr(begin);
    if (flag.starts_with(name + "=")) {
      return flag.substr(name.size() + 1);
    }
    if (flag == name) {
      return i + 1 < argv.size() ? argv[i + 1] : "";
    }
  }
  const std::string variable = cli::env_var_for_flag(name) + "=";
  for (const std::string& entry : process.environment) {
    if (entry.starts_with(variable)) {
      return entry.substr(variable.size());
    }
  }
  return "";
}

std::string config_file_value(const std::string& name, const std::filesystem::path& path) {
  try {
    const std::vector<cli::Setting> settings = cli::read_settings(path.string());
    const auto it = std::ranges::find(settings, name, &cli::Setting::name);
    return it == settings.end() ? "" : it->value;
  } catch (const cli::UsageError&) {
    return "";  // The file has changed since the node read it.
  }
}

std::string setting_of(const std::string& name, const ProcessInfo& process) {
  const std::string value = flag_value(name, process);
  const std::string file = flag_value("config", process);
  return value.empty() && !file.empty()
             ? config_file_value(name, std::filesystem::path(process.working_directory) / file)
             : value;
}

ProcessInfo read_process_info(std::int64_t pid) {
  return {.command_line = chaos::read_command_line(pid),
          .environment = chaos::read_environment(pid),
          .working_directory = fmt::format("/proc/{}/cwd", pid)};
}

// Returns the address at which this machine reaches the process if it is a node, or nullopt if its
// -haddr setting is invalid.
std::optional<HostPort> client_address_of(const ProcessInfo& process) {
  constexpr std::uint16_t default_port = 11000;
  const std::string text = setting_of("haddr", process);
  try {
    HostPort address =
        cli::parse_address_flag("-haddr", text.empty() ? "127.0.0.1" : text, default_port);
    if (address.host == "0.0.0.0" || address.host == "::") {
      address.host = "127.0.0.1";
    }
    return address;
  } catch (const cli::UsageError&) {
    return std::nullopt;
  }
}

}  // namespace

bool is_configured_for_vizor(const ProcessInfo& process, std::uint16_t vizor_port) {
  return is_local_vizor_url(setting_of("vizor", process), vizor_port);
}

std::vector<HostPort> find_local_nodes(std::uint16_t vizor_port) {
  std::vector<HostPort> nodes;
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc", error), end; !error && it != end;
       it.increment(error)) {
    const std::string name = it->path().filename();
    std::int64_t pid = 0;
    if (std::from_chars(name.data(), name.data() + name.size(), pid).ec != std::errc() ||
        !is_graftd_of_this_user(pid)) {
      continue;
    }
    const ProcessInfo process = read_process_info(pid);
    const std::optional<HostPort> address = client_address_of(process);
    if (address && is_configured_for_vizor(process, vizor_port) &&
        reports_to_this_vizor(to_string(*address), vizor_port)) {
      nodes.push_back(*address);
    }
  }
  return nodes;
}

bool reports_to_this_vizor(const std::string& address, std::uint16_t vizor_port) {
  const auto parsed = parse_endpoint(address);
  const auto* node = std::get_if<HostPort>(&parsed);
  if (node == nullptr || !is_local_host(node->host)) {
    return false;
  }
  const std::vector<std::int64_t> pids = chaos::listening_pids(node->port);
  // Several processes may listen on the same port on different addresses. It is unknown which one
  // has `address`, so all of them must qualify.
  return !pids.empty() && std::all_of(pids.begin(), pids.end(), [&](std::int64_t pid) {
    return is_graftd_of_this_user(pid) &&
           is_configured_for_vizor(read_process_info(pid), vizor_port);
  });
}

}  // namespace graftd::vizor
