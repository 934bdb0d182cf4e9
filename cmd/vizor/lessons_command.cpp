#include "cmd/cli/command.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/vizor/lessons/lesson_server.hpp"
#include "cmd/vizor/vizor_log.hpp"
#include "viz/server/server.hpp"
#include "viz/sim/violation.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <fmt/core.h>

#include <iostream>
#include <stdexcept>

// `graftd vizor lessons`: the web UI with a simulated cluster behind it.

namespace graftd::lessons {
namespace {

// Differs from vizor's default port, so that the lessons can run next to a vizor.
constexpr std::uint16_t default_port = 8095;
constexpr Duration stop_grace = std::chrono::seconds(1);

struct Flags {
  std::string address = to_string(HostPort{"127.0.0.1", default_port});
};

void declare_flags(cli::Command& command, Flags& flags) {
  command.option("addr", flags.address, "loopback address of the web UI (default 127.0.0.1:8095)")
      .placeholder("HOST:PORT");
}

viz::server::Options make_server_options(const Flags& flags) {
  const HostPort address = cli::parse_address_flag("-addr", flags.address, default_port);
  if (!cli::is_loopback_host(address.host)) {
    throw cli::UsageError(
        fmt::format("-addr: the lessons listen on loopback only, but \"{}\" is not a loopback "
                    "address; omit the flag or use 127.0.0.1:PORT",
                    address.host));
  }
  return {.host = address.host,
          .port = address.port,
          .open_files_max = cli::raise_open_file_limit(),
          .make_lesson_cluster = make_lesson_server,
          .logger = vizor::log_vizor_notice};
}

int serve(const viz::server::Options& options) {
  logging::initialize("vizor", logging::Level::info);
  boost::asio::io_context loop(1);
  viz::server::Server server(loop, options);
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
  } catch (const sim::InvariantViolation& violation) {
    throw std::runtime_error(std::string("the simulated cluster violated an invariant; this is "
                                         "a bug in graftd, please report it: ") +
                             violation.what());
  }
  return 0;
}

}  // namespace

void add_lessons_command(cli::Command& vizor) {
  cli::Command& command = vizor.add_command(
      {.name = "lessons",
       .summary = "learn Raft in five short lessons on a simulated cluster",
       .description = "Starts the web UI with a simulated three-node cluster. Stop the leader, "
                      "partition it or write to it, and see what happens. The lessons need no "
                      "network, nodes or files.",
       .standalone = true,
       .examples = "graftd vizor lessons"});
  Flags& flags = command.make_state<Flags>();
  declare_flags(command, flags);
  command.set_action([&flags](const cli::Invocation& invocation) {
    if (!invocation.operands.empty()) {
      throw cli::UsageError(
          fmt::format("unexpected argument \"{}\": vizor lessons takes only flags",
                      invocation.operands.front()));
    }
    return serve(make_server_options(flags));
  });
}

}  // namespace graftd::lessons
