#include "cmd/vizor/local_nodes.hpp"

#include "cmd/chaos/chaos.hpp"
#include "cmd/chaos/system_host.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "core/text/host_port.hpp"
#include "core/text/number.hpp"
#include "net/encoding/url_userinfo.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace graftd::vizor {
namespace {

bool is_local_host(const std::string& host) {
  return cli::is_loopback_host(host) || cli::is_local_address(host);
}

bool is_local_vizor_url(std::string_view url, std::uint16_t port) {
  const auto address = parse_endpoint(net::strip_userinfo(url));
  return address && address->port == port && is_local_host(address->host);
}

bool belongs_to_this_user(std::int64_t pid) {
  struct stat info{};

  return stat((fmt::format("/proc/{}", pid)).c_str(), &info) == 0 && info.st_uid == geteuid();
}

// Returns the address at which this machine reaches the process if it is a node, or nullopt if its
// -haddr setting is invalid.
std::optional<HostPort> client_address_of(const chaos::ProcessInfo& process) {
  constexpr std::uint16_t default_port = 11000;
  const std::string text = chaos::setting_of("haddr", process);
  auto address = cli::parse_address_or_port(text.empty() ? "127.0.0.1" : text, default_port);
  if (!address) {
    return std::nullopt;
  }
  if (address->host == "0.0.0.0" || address->host == "::") {
    address->host = "127.0.0.1";
  }
  return *address;
}

bool is_only_listener(std::int64_t pid, const HostPort& address) {
  chaos::SystemHost host(chaos::call_http);
  const std::vector<chaos::Listener> listeners = host.listeners(address.host, address.port);
  return listeners.size() == 1 && listeners.front().process.pid == pid;
}

}  // namespace

bool is_configured_for_vizor(const chaos::ProcessInfo& process, std::uint16_t vizor_port) {
  return is_local_vizor_url(chaos::setting_of("vizor", process), vizor_port);
}

std::vector<HostPort> find_local_nodes(std::uint16_t vizor_port) {
  std::vector<HostPort> nodes;
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc", error), end; !error && it != end;
       it.increment(error)) {
    const auto pid = parse_number<std::int64_t>(it->path().filename().string());
    if (!pid || !belongs_to_this_user(*pid)) {
      continue;
    }
    const chaos::ProcessInfo process = chaos::read_process_info(*pid);
    if (!chaos::is_node(process) || !is_configured_for_vizor(process, vizor_port)) {
      continue;
    }
    const std::optional<HostPort> address = client_address_of(process);
    if (address && is_only_listener(*pid, *address)) {
      nodes.push_back(*address);
    }
  }
  return nodes;
}

}  // namespace graftd::vizor
