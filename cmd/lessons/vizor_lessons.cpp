#include "cmd/cli/command.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/lessons/lesson_server.hpp"
#include "cmd/sim/violation.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/vizor/vizor_log.hpp"
#include "viz/server/server.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>

#include <iostream>
#include <stdexcept>

// `graftd vizor lessons`: the web UI with a simulated cluster behind it.

namespace graftd {
namespace {

// Beside a vizor that runs already, whose page tells of these lessons.
constexpr std::uint16_t port_default = 8095;
constexpr Duration stop_grace = std::chrono::seconds(1);

struct LessonWords {
  std::string address = to_string(HostPort{"127.0.0.1", port_default});
};

void declare(CliCommand& command, LessonWords& words) {
  command.option("addr", words.address, "loopback address of the web UI (default 127.0.0.1:8095)")
      ->type_name("HOST:PORT");
}

viz::VizorOptions options_of(const LessonWords& words) {
  const HostPort address = parse_host_port("-addr", words.address, port_default);
  if (!is_this_machine(address.host)) {
    throw BadUsage("-addr: the lessons listen on loopback only, but \"" + address.host +
                   "\" is not a loopback address; omit the flag or use 127.0.0.1:PORT");
  }
  return {.host = address.host,
          .port = address.port,
          .files_max = raise_open_files(),
          .open_classroom =
              [](boost::asio::io_context& loop, viz::SourceWorld world) {
                return std::make_unique<sim::LessonRoom>(loop, std::move(world));
              },
          .say = log_vizor_notice};
}

int serve(const viz::VizorOptions& options) {
  start_log("vizor", LogLevel::info);
  boost::asio::io_context loop(1);
  viz::VizorServer server(loop, options);
  server.listen();
  boost::asio::signal_set signals(loop, SIGINT, SIGTERM);
  signals.async_wait([&](const boost::system::error_code& ec, int) {
    if (!ec) {
      server.stop(stop_grace, [&] { loop.stop(); });
    }
  });
  std::cout << "vizor: the lessons are at http://"
            << to_string(HostPort{options.host, server.port()}) << "/; press Ctrl-C to stop"
            << std::endl;
  try {
    loop.run();
  } catch (const sim::Broken& broken) {
    throw std::runtime_error(std::string("the simulated cluster violated an invariant; this is "
                                         "a bug in graftd, please report it: ") +
                             broken.what());
  }
  return 0;
}

}  // namespace

void add_lessons_command(CliCommand& vizor) {
  CliCommand& command = vizor.add_command(
      {.name = "lessons",
       .summary = "learn Raft in five short lessons on a simulated cluster",
       .text = "Starts the web UI with a simulated three-node cluster. Stop the leader, "
               "partition it or write to it, and see what happens. The lessons need no "
               "network, nodes or files.",
       .standalone = true,
       .examples = "graftd vizor lessons"});
  LessonWords& words = command.make_state<LessonWords>();
  declare(command, words);
  command.set_action([&words](const Invocation& call) {
    if (!call.operands.empty()) {
      throw BadUsage("unexpected argument \"" + call.operands.front() +
                     "\": vizor lessons takes only flags");
    }
    return serve(options_of(words));
  });
}

}  // namespace graftd
