#include "cmd/vizor/ui_commands.hpp"

#include "cmd/chaos/chaos.hpp"
#include "cmd/chaos/system_host.hpp"
#include "cmd/cli/flag_values.hpp"
#include "core/ensure.hpp"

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
  chaos::SystemHost host(chaos::call_http);
  return chaos::run_chaos(args, environment, host, output, output);
}

}  // namespace

viz::server::CommandResult run_ui_command(const viz::server::CommandLine& line,
                                          const std::vector<HostPort>& endpoints,
                                          const std::string& vizor_url) {
  ensure(!line.empty(), "a UI command line is not empty");
  chaos::Command shell_command{.argv = {"graftd"}};
  shell_command.argv.insert(shell_command.argv.end(), line.begin(), line.end());
  std::ostringstream output;
  int exit_code = exit_rejected;
  try {
    exit_code = dispatch_ui_command(line, endpoints, vizor_url, output);
  } catch (const std::exception& error) {
    output << error.what() << "\n";
  }
  return {
      .command = chaos::to_shell(shell_command), .exit_code = exit_code, .output = output.str()};
}

}  // namespace graftd::vizor
