#include "cmd/vizor/local_nodes.hpp"

#include "cmd/chaos/subprocess.hpp"
#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/config_file.hpp"
#include "cmd/cli/environment.hpp"
#include "cmd/cli/system_info.hpp"
#include "core/host_port.hpp"
#include "net/url_userinfo.hpp"

#include <algorithm>
#include <filesystem>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <unistd.h>
#include <variant>

namespace graftd {
namespace {

bool is_here(const std::string& host) { return is_this_machine(host) || is_local_address(host); }

bool is_url_of_vizor(std::string_view url, std::uint16_t port) {
  const auto read = read_endpoint(without_login(url));
  const auto* address = std::get_if<HostPort>(&read);
  return address != nullptr && address->port == port && is_here(address->host);
}

bool is_graftd_of_this_user(std::int64_t pid) {
  struct stat facts {};

  const std::string program = std::filesystem::path(chaos::program_of(pid)).filename();
  return program.starts_with("graftd") &&
         stat(("/proc/" + std::to_string(pid)).c_str(), &facts) == 0 && facts.st_uid == geteuid();
}

// Behind the flag, or in its variable; empty when it is not given.
std::string value_of(const std::string& name, const ProcessWords& process) {
  const std::vector<std::string>& words = process.command_line;
  for (std::size_t i = 1; i < words.size(); ++i) {
    const std::size_t begin = std::min(words[i].find_first_not_of('-'), words[i].size());
    const std::string flag = begin == 0 ? "" : words[i].substr(begin);
    if (flag.starts_with(name + "=")) {
      return flag.substr(name.size() + 1);
    }
    if (flag == name) {
      return i + 1 < words.size() ? words[i + 1] : "";
    }
  }
  const std::string variable = variable_for_flag(name) + "=";
  for (const std::string& one : process.environment) {
    if (one.starts_with(variable)) {
      return one.substr(variable.size());
    }
  }
  return "";
}

std::string value_in_file(const std::string& name, const std::filesystem::path& path) {
  try {
    const std::vector<Setting> settings = read_settings(path.string());
    const auto found = std::ranges::find(settings, name, &Setting::name);
    return found == settings.end() ? "" : found->value;
  } catch (const BadUsage&) {
    return "";  // it has changed since the node read it
  }
}

}  // namespace

bool is_told_of_vizor(const ProcessWords& process, std::uint16_t vizor_port) {
  std::string url = value_of("vizor", process);
  const std::string file = value_of("config", process);
  if (url.empty() && !file.empty()) {
    url = value_in_file("vizor", std::filesystem::path(process.directory) / file);
  }
  return is_url_of_vizor(url, vizor_port);
}

bool tells_this_vizor(const std::string& address, std::uint16_t vizor_port) {
  const auto read = read_endpoint(address);
  const auto* node = std::get_if<HostPort>(&read);
  if (node == nullptr || !is_here(node->host)) {
    return false;
  }
  const std::vector<std::int64_t> pids = chaos::listening_pids(node->port);
  // Several programs may listen on one port, each on another address: then nobody knows which.
  return !pids.empty() && std::all_of(pids.begin(), pids.end(), [&](std::int64_t pid) {
    return is_graftd_of_this_user(pid) &&
           is_told_of_vizor({.command_line = chaos::command_line_of(pid),
                             .environment = chaos::environment_of(pid),
                             .directory = "/proc/" + std::to_string(pid) + "/cwd"},
                            vizor_port);
  });
}

}  // namespace graftd
