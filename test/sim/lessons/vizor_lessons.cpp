#include "cmd/cli/arguments.hpp"
#include "cmd/cli/machine.hpp"
#include "cmd/cli/values.hpp"
#include "cmd/subcommands.hpp"
#include "test/sim/broken.hpp"
#include "test/sim/lessons/lesson_room.hpp"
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
  app.add_option(
         "--addr", words.address, "where the page is, on this machine (default 127.0.0.1:8095)")
      ->type_name("HOST:PORT");
}

viz::VizorOptions options_of(const LessonWords& words) {
  const HostPort address = parse_host_port("-addr", words.address, port_default);
  if (!is_this_machine(address.host)) {
    throw BadUsage("-addr: the lessons are for this machine, and \"" + address.host +
                   "\" is reached by others; leave the flag out, or give 127.0.0.1:PORT");
  }
  return {.host = address.host,
          .port = address.port,
          .files_max = raise_open_files(),
          .open_classroom =
              [](boost::asio::io_context& loop, viz::SourceWorld world) {
                return std::make_unique<sim::LessonRoom>(loop, std::move(world));
              },
          .say =
              [](const std::string& sentence) {
                std::cerr << "graftd vizor lessons: " << sentence << std::endl;
              }};
}

int serve(const viz::VizorOptions& options) {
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
            << to_string(HostPort{options.host, server.port()}) << "/; Ctrl-C ends them"
            << std::endl;
  try {
    loop.run();
  } catch (const sim::Broken& broken) {
    throw std::runtime_error(std::string("the simulated cluster broke a rule, which is a fault of "
                                         "graftd; please report it: ") +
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
          .summary = "learn Raft in five short lessons, with a small cluster inside the page",
          .text =
              "Starts the page with a simulated cluster of three nodes behind it. You stop its "
              "leader, cut it off, write to it, and see what follows. Nothing else is needed: no "
              "network, no nodes, no files.",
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
    throw BadUsage("vizor lessons takes flags only; \"" + parsed.positionals.front() +
                   "\" is none");
  }
  return serve(options_of(words));
}

}  // namespace graftd
