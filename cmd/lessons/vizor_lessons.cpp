#include "cmd/cli/arguments.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/lessons/lesson_server.hpp"
#include "cmd/sim/violation.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/vizor/vizor_log.hpp"
#include "viz/server/server.hpp"

#include <CLI/CLI.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>

#include <iostream>
#include <stdexcept>

// `graftd vizor lessons`: vizor's page with a simulated cluster behind it. It is here for the
// reason that lines/chaos_sim.cpp gives: cmd/ knows its name only.

namespace graftd {
namespace {

// Beside a vizor that runs already, whose page tells of these lessons.
constexpr std::uint16_t port_default = 8095;
constexpr Duration stop_grace = std::chrono::seconds(1);

struct LessonWords {
  std::string address = to_string(HostPort{"127.0.0.1", port_default});
};

void declare(CLI::App& app, LessonWords& words) {
  app.set_help_flag();
  app.add_option("--addr", words.address, "loopback address of the web UI (default 127.0.0.1:8095)")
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

Manual vizor_lessons_manual() {
  LessonWords words;
  CLI::App app;
  declare(app, words);
  return {.name = "lessons",
          .summary = "learn Raft in five short lessons on a simulated cluster",
          .text =
              "Starts the web UI with a simulated three-node cluster. Stop the leader, "
              "partition it or write to it, and see what happens. The lessons need no "
              "network, nodes or files.",
          .flags = flag_texts(app),
          .of_its_own = true,
          .examples = "graftd vizor lessons"};
}

int vizor_lessons_main(std::vector<std::string> arguments) {
  LessonWords words;
  CLI::App app;
  declare(app, words);
  const Parsed parsed = parse(app, arguments);
  if (parsed.help) {
    const Manual vizor{.name = "vizor", .summary = {}, .commands = {vizor_lessons_manual()}};
    std::cout << help_text(vizor, {"lessons"});
    return 0;
  }
  if (!parsed.positionals.empty()) {
    throw BadUsage("unexpected argument \"" + parsed.positionals.front() +
                   "\": vizor lessons takes only flags");
  }
  return serve(options_of(words));
}

}  // namespace graftd
