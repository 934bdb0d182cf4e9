#include "cmd/vizor/ui_commands.hpp"

#include "cmd/chaos/chaos.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "core/base/ensure.hpp"

#include <fmt/format.h>

#include <exception>
#include <sstream>
#include <string>
#include <vector>

namespace graftd::vizor {
namespace {

constexpr int exit_rejected = 2;

int dispatch_ui_command(const viz::server::CommandLine& line,
                        const std::vector<HostPort>& endpoints,
                        const std::string& vizor_url,
                        chaos::Host& host,
                        std::ostream& output) {
  if (endpoints.empty()) {
    throw std::runtime_error(
        "vizor knows no running node, and does not trust the addresses in events; start vizor with "
        "-nodes HOST:PORT,...");
  }
  const auto environment = [&](const std::string& name) -> std::optional<std::string> {
    if (name == "GRAFTD_ENDPOINTS") {
      return cli::format_endpoints(endpoints);
    }
    if (name == "GRAFTD_CHAOS_VIZOR") {
      return vizor_url;
    }
    return std::nullopt;
  };
  const std::vector<std::string> args(line.begin() + 1, line.end());
  return chaos::run_chaos(args, environment, host, output, output);
}

}  // namespace

ChaosNodesHost::ChaosNodesHost() : SystemHost(chaos::call_http) {}

bool ChaosNodesHost::send_signal(const chaos::Process& process, int signal_number) {
  if (is_alive(process) && !chaos::was_started_with_chaos(process.pid, process.start_time)) {
    throw chaos::Error(
        chaos::ExitCode::no_privilege,
        fmt::format("process {} was not signaled, because the node was started without -chaos, or "
                    "its -config file has changed since; restart the node with -chaos "
                    "(GRAFTD_CHAOS=true for `graftd etcd`), or run `graftd chaos` in a shell",
                    process.pid));
  }
  return SystemHost::send_signal(process, signal_number);
}

viz::server::CommandResult run_ui_command(const viz::server::CommandLine& line,
                                          const std::vector<HostPort>& endpoints,
                                          const std::string& vizor_url,
                                          chaos::Host& host) {
  ensure(!line.empty(), "a UI command line is not empty");
  chaos::Command shell_command{.argv = {"graftd"}};
  shell_command.argv.insert(shell_command.argv.end(), line.begin(), line.end());
  std::ostringstream output;
  int exit_code = exit_rejected;
  try {
    exit_code = dispatch_ui_command(line, endpoints, vizor_url, host, output);
  } catch (const std::exception& error) {
    output << error.what() << "\n";
  }
  return {
      .command = chaos::to_shell(shell_command), .exit_code = exit_code, .output = output.str()};
}

}  // namespace graftd::vizor
