#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/vizor/replay_process.hpp"
#include "cmd/vizor/vizor_log.hpp"
#include "net/encoding/text.hpp"
#include "store/files/read_file.hpp"
#include "viz/server/server.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <fmt/format.h>

#include <iostream>
#include <optional>
#include <stdexcept>

// `graftd vizor lessons`: a vizor without a cluster, whose web UI opens on the Raft lessons.

namespace graftd::vizor {
namespace {

// Differs from vizor's default port, so that the lessons can run next to a vizor.
constexpr std::uint16_t lessons_port = 8095;

HostPort parse_lessons_address(const std::string& flag) {
  HostPort address = cli::parse_address_flag("-addr", flag, lessons_port);
  if (!cli::is_loopback_host(address.host)) {
    throw cli::UsageError(
        fmt::format("-addr: the lessons listen on loopback only, but \"{}\" is not a loopback "
                    "address; omit the flag or use 127.0.0.1:PORT",
                    address.host));
  }
  return address;
}

// The file is read only once. It may lie where another user can replace it with a link to a private
// file, which the server would then send to anyone on this machine.
std::optional<std::string> load_lesson(const std::string& path) {
  if (path.empty()) {
    return std::nullopt;
  }
  const auto script = store::read_file(path, viz::server::script_bytes_max)
                          .transform_error(&store::ReadError::message)
                          .and_then(net::to_text);
  if (!script) {
    throw std::runtime_error(fmt::format("{} {}", path, script.error()));
  }
  const viz::server::ReplayOutcome outcome = replay_in_child(*script, {});
  if (!outcome) {
    const viz::server::ReplayError& error = outcome.error();
    throw std::runtime_error(fmt::format("{}:{}: {}", path, error.line, error.message));
  }
  return *script;
}

int serve_lessons(const HostPort& address, const std::string& file) {
  const std::optional<std::string> script = load_lesson(file);
  logging::initialize("vizor", logging::Level::info);
  boost::asio::io_context loop(1);
  viz::server::Server server(loop,
                             {.host = address.host,
                              .port = address.port,
                              .open_files_max = cli::raise_open_file_limit(),
                              .replay_scenario = replay_in_child,
                              .opens_lessons = true,
                              .lesson_script = script,
                              .logger = log_vizor_notice});
  server.listen();
  boost::asio::signal_set signals(loop, SIGINT, SIGTERM);
  signals.async_wait([&](const boost::system::error_code& ec, int) {
    if (!ec) {
      server.stop(std::chrono::seconds(1), [&] { loop.stop(); });
    }
  });
  std::cout << "vizor: the lessons are at http://"
            << to_string(HostPort{address.host, server.port()}) << "/; press Ctrl-C to stop"
            << std::endl;
  loop.run();
  return 0;
}

}  // namespace

void add_lessons_commands(cli::Command& graftd, cli::Command& vizor) {
  graftd.add_command({.name = "__replay"},
                     [](const cli::Invocation&) { return run_replay_child(); });
  cli::Command& command = vizor.add_command(
      {.name = "lessons",
       .operands = "[FILE]",
       .summary = "learn Raft by delivering its messages one by one",
       .description = "Serves a course on Raft. Each lesson is a script that drives graftd's own "
                      "Raft code, and you can leave it at any step to drop messages, fire timers "
                      "or crash servers. FILE is a lesson of your own, which is read once, at the "
                      "start; see docs/reference/scenarios.md.",
       .standalone = true,
       .examples = "graftd vizor lessons\n"
                   "graftd vizor lessons my-lesson.scenario"});
  std::string& address = command.make_state<std::string>();
  address = to_string(HostPort{"127.0.0.1", lessons_port});
  command.option("addr", address, "loopback address of the web UI (default 127.0.0.1:8095)")
      .placeholder("HOST:PORT");
  command.set_action([&address](const cli::Invocation& invocation) {
    const auto& files = invocation.operands;
    if (files.size() > 1) {
      throw cli::UsageError(
          fmt::format("unexpected argument \"{}\": vizor lessons opens one file", files[1]));
    }
    return serve_lessons(parse_lessons_address(address), files.empty() ? "" : files.front());
  });
}

}  // namespace graftd::vizor
