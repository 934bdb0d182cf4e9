#include "cmd/cli/parsing/command.hpp"

#include "cmd/chaos/node_clients.hpp"
#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/cli/terminal/quoting.hpp"
#include "cmd/demo/program.hpp"
#include "cmd/demo/run_rounds.hpp"
#include "cmd/subcommands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ostream>
#include <ranges>

namespace graftd::demo {
namespace {

constexpr int nodes_max = 9;
constexpr std::uint16_t port_default = 8090;

void print_instructions(Demo& demo, const std::string& leader, std::ostream& out) {
  const std::size_t count = demo.nodes().endpoints().size();
  out << fmt::format("\n{} is the leader of {} node{}. ", leader, count, count == 1 ? "" : "s");
  if (demo.needs_token()) {
    out << "The nodes listen only on loopback.\n"
           "If this is a container, get a shell with `docker exec -it -u graftd NAME bash`.\n";
  }
  out << "To use the cluster from another terminal, paste:\n\n";
  for (const std::string& variable : cli::process_env_var_names()) {
    if (is_for_another_cluster(variable)) {
      out << "  unset " << variable << "\n";
    }
  }
  // Another terminal has the same PATH only if graftd is installed in a usual place.
  const std::string directory = own_executable().parent_path();
  if (!is_on_path() || !directory.starts_with("/usr/")) {
    out << "  export PATH=" << cli::shell_quote(directory) << ":\"$PATH\"\n";
  }
  for (const auto& [name, value] : cluster_variables(demo)) {
    out << "  export " << name << "=" << cli::shell_quote(value) << "\n";
  }
  out << "\nThen try:\n\n";
  const std::string program = cli::shell_quote(own_executable().filename());
  for (const char* command : {"client put user kj",
                              "client get user",
                              "client members",
                              "chaos pause leader -for 3s",
                              "chaos status"}) {
    out << "  " << program << " " << command << "\n";
  }
  out << fmt::format(
             "\nKill a node with `{0} chaos kill {1}`, and start it again with `{0} chaos restart "
             "{1}`.\n",
             program,
             leader)
      << "Every user of this machine can use the cluster. Its data and logs are in "
      << demo.nodes().directory().string() << ".\n"
      << "Ctrl-C stops everything and deletes the data." << std::endl;
}

int run_until_stopped(Demo& demo, const Signals& signals, std::ostream& err) {
  while (!signals.wait()) {
    err << demo.nodes().reap() << std::flush;
  }
  return 0;
}

// The flags of the rounds, as typed.
struct RoundFlags {
  std::optional<std::string> faults;
  std::optional<std::int64_t> seed;
};

void check_operands(const RoundFlags& flags, const cli::Invocation& invocation) {
  const std::vector<std::string>& program = invocation.operands;
  if (!program.empty() && program[0].find_first_not_of("0123456789") == std::string::npos) {
    throw cli::UsageError(
        fmt::format("\"{}\" is not a program; set the number of nodes with -nodes", program[0]));
  }
  if (flags.seed && !flags.faults) {
    throw cli::UsageError("-seed repeats the choices of -faults; add -faults, or omit -seed");
  }
  if (flags.faults && program.empty()) {
    throw cli::UsageError(
        "-faults needs a program to test, as in `graftd demo -faults -- pytest`; in a running "
        "demo, use `graftd chaos clients`");
  }
  if (flags.faults && invocation.operands_before_separator > 0 &&
      find_round(program[0]) != nullptr) {
    throw cli::UsageError(fmt::format(
        "-faults {0} is ambiguous; write -faults={0}, or put -- before {0} if it is the program",
        program[0]));
  }
}

std::vector<const Round*> select_rounds(const std::string& name) {
  if (const Round* round = find_round(name)) {
    return {round};
  }
  if (name != cli::Flag::implied_value) {
    const auto names = all_rounds | std::views::transform(&Round::name);
    throw cli::UsageError(
        fmt::format("-faults: \"{}\" is not one of {}", name, fmt::join(names, ", ")));
  }
  return all_rounds | std::views::transform([](const Round& round) { return &round; }) |
         std::ranges::to<std::vector>();
}

int run_demo(Options options, const RoundFlags& flags, const cli::Invocation& invocation) {
  check_operands(flags, invocation);
  const std::vector<const Round*> rounds =
      flags.faults ? select_rounds(*flags.faults) : std::vector<const Round*>();
  options.has_program = !invocation.operands.empty();
  const Signals signals;
  const Program program{invocation, signals, cli::inheritable_fds()};
  logging::initialize("demo", logging::Level::warn);
  if (!rounds.empty()) {
    const std::uint64_t seed =
        flags.seed ? static_cast<std::uint64_t>(*flags.seed) : chaos::random_seed();
    return run_rounds(options, program, rounds, seed);
  }
  const std::expected<ReadyDemo, int> ready = start_demo(options, signals);
  if (!ready) {
    return cli::signal_exit_base + ready.error();
  }
  Demo& demo = *ready->demo;
  std::ostream& out = options.has_program ? invocation.streams.err : invocation.streams.out;
  out << "Web UI: " << demo.link() << std::endl;
  if (options.has_program) {
    return run_and_keep_evidence(demo, program).code;
  }
  print_instructions(demo, ready->leader, out);
  return run_until_stopped(demo, signals, invocation.streams.err);
}

}  // namespace

void add_demo_command(cli::Command& graftd) {
  cli::Command& command = graftd.add_command(
      {.name = "demo",
       .operands = "[flags] [-- PROGRAM [ARGUMENT...]]",
       .summary = "run a disposable cluster, and watch and break it in the web UI",
       .description =
           "Starts real nodes and the web UI on 127.0.0.1, and deletes their data at "
           "the end. If one of the usual ports is taken, the demo uses free ones.\n"
           "With PROGRAM, the demo runs it once the cluster is ready, and exits with "
           "its code. PROGRAM finds the nodes in GRAFTD_ENDPOINTS and "
           "ETCDCTL_ENDPOINTS, and can run `graftd chaos`. If it fails, the demo keeps "
           "the logs and a recording.\n"
           "With -faults, the demo looks for bugs in how PROGRAM uses etcd's API. It runs PROGRAM "
           "once without faults, and then once in each round, on a new cluster that misbehaves "
           "in one way that etcd can. It exits with 1 if a round fails, or if none is exercised.",
       .examples = "graftd demo -nodes 5\n"
                   "graftd demo -- pytest\n"
                   "graftd demo -faults -- go test -count=1 ./...",
       .env_prefix = ""});
  Options& options = command.make_state<Options>();
  command.option("nodes", options.nodes, "number of nodes, from 1 to 9 (default 3)", 1, nodes_max)
      .placeholder("N");
  command.flag("slow-motion",
               options.slow_motion,
               "delay elections by up to 10 s, which is slow enough to watch");
  RoundFlags& flags = command.make_state<RoundFlags>();
  command
      .option("faults",
              flags.faults,
              "test PROGRAM under every fault toward clients, or under the named one",
              [](std::string_view /*flag*/, const std::string& name) { return name; })
      .placeholder("lose|late|watch|lease|stale")
      .make_value_optional();
  command
      .option("seed", flags.seed, "repeat the choices of an earlier run with -faults", 0, INT64_MAX)
      .placeholder("N");
  std::string& address = command.make_state<std::string>();
  command
      .option(
          "addr",
          address,
          "listen address of the web UI (default 127.0.0.1:8090); a container needs 0.0.0.0:PORT, "
          "where anyone can watch, and changes need the token in the printed link")
      .placeholder("HOST:PORT");
  command.option("assets", options.assets_directory, "serve the web UI from this directory")
      .placeholder("DIR")
      .hide();
  command.set_action([&options, &flags, &address](const cli::Invocation& invocation) {
    if (!address.empty()) {
      options.address = cli::parse_address_flag("-addr", address, port_default);
      // The web UI recognizes the events of the nodes by their source address.
      if (!cli::is_ip_address(options.address->host) && options.address->host != "localhost") {
        throw cli::UsageError(fmt::format(
            "-addr: \"{}\" is a name; use an IP address, such as 0.0.0.0", options.address->host));
      }
    }
    return run_demo(options, flags, invocation);
  });
}

}  // namespace graftd::demo
