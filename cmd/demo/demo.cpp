#include "cmd/demo/demo.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/vizor/lessons/lesson_server.hpp"
#include "cmd/vizor/ui_commands.hpp"
#include "cmd/vizor/vizor_log.hpp"
#include "net/loop/thread.hpp"

#include <fmt/core.h>

namespace graftd::demo {

Demo::Demo(const Options& options, Ports ports)
    : options_(options), nodes_(options.nodes, ports), server_(loop_, server_options(ports)) {
  server_.listen();
  url_ = fmt::format("http://127.0.0.1:{}", server_.port());
}

// The nodes stop first, which ends the requests for which the server's threads may be waiting.
Demo::~Demo() {
  nodes_.stop();
  loop_.stop();
  if (server_thread_.joinable()) {
    server_thread_.join();
  }
}

void Demo::start() {
  const char* preset = options_.slow_motion ? "slow-motion" : "normal";
  nodes_.start({"-chaos", "-trace", "full", "-preset", preset, "-vizor", url_});
  server_thread_ = net::start_background_thread("graftd-vizor", [this] { loop_.run(); });
}

viz::server::Options Demo::server_options(Ports ports) {
  viz::server::Options server;
  if (ports == Ports::any) {
    server.port = 0;
  }
  server.assets_directory = options_.assets_directory;
  server.open_files_max = cli::raise_open_file_limit();
  server.logger = vizor::log_vizor_notice;
  server.cluster.find_local_nodes = [this] { return nodes_.endpoints(); };
  server.allows_writes = true;
  server.is_demo = true;
  server.linked_lessons = lessons::make_lesson_server;
  server.run_command = [this](const viz::server::CommandLine& line,
                              const std::vector<HostPort>& endpoints) {
    if (line.at(1) == "restart") {
      return restart(line.at(2));
    }
    return vizor::run_ui_command(line, endpoints, url_);
  };
  return server;
}

viz::server::CommandResult Demo::restart(const std::string& name) {
  viz::server::CommandResult result{
      .command = chaos::to_shell({.argv = {"graftd", "chaos", "restart", name}})};
  try {
    const pid_t pid = nodes_.restart(name);
    result.output = fmt::format("process fault ended: restarted {} (process {})", name, pid);
  } catch (const chaos::Error& error) {
    result.exit_code = static_cast<int>(error.exit_code());
    result.output = error.what();
  } catch (const std::runtime_error& error) {
    result.exit_code = 1;
    result.output = error.what();
  }
  return result;
}

}  // namespace graftd::demo
