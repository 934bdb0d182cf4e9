// `graftd chaos sim`: runs the simulator once and writes the events of the run to a file.

#include "cmd/cli/command.hpp"
#include "cmd/sim/output/run_file.hpp"
#include "cmd/sim/simulation.hpp"
#include "cmd/subcommands.hpp"

#include <fmt/core.h>

#include <cerrno>
#include <chrono>
#include <fstream>
#include <iostream>
#include <stdexcept>
#include <system_error>

namespace graftd::chaos {
namespace {

struct SimFlags {
  std::uint64_t seed = 1;
  std::int64_t seconds = 20;
  std::string events_path;
};

void declare_sim_flags(cli::Command& command, SimFlags& flags) {
  constexpr std::int64_t seconds_max = 600;
  command.option("seed", flags.seed, "random seed (default 1)");
  command.option("seconds",
                 flags.seconds,
                 "seconds of simulated fault injection, 1 to 600 (default 20)",
                 1,
                 seconds_max);
  command.option("events", flags.events_path, "write events to FILE")->type_name("FILE");
}

std::ofstream open_events_file(const std::string& path) {
  std::ofstream stream;
  if (!path.empty()) {
    stream.open(path, std::ios::binary | std::ios::trunc);
    if (!stream) {
      throw std::runtime_error(
          fmt::format("cannot write {}: {}", path, std::generic_category().message(errno)));
    }
  }
  return stream;
}

int run_simulation(const SimFlags& flags) {
  std::ofstream events = open_events_file(flags.events_path);
  sim::RunFile file;
  std::uint64_t event_count = 0;
  sim::RunOptions watch{.use_stream_checker = true};
  watch.on_event_line = [&](const sim::EventLine& line) {
    ++event_count;
    if (events.is_open()) {
      file.add(line);
    }
  };
  const sim::Plan plan = sim::random_plan(flags.seed, std::chrono::seconds(flags.seconds));
  const sim::RunResult result = sim::run(plan, watch);
  if (!flags.events_path.empty()) {
    file.write(events);
    events.flush();
    if (!events) {
      throw std::runtime_error(
          fmt::format("cannot write {}; check the free disk space", flags.events_path));
    }
  }
  std::cout << "seed " << flags.seed << ": " << sim::describe(plan) << "\n"
            << result.stream_table << event_count << " events in "
            << result.simulated.count() / 1'000'000 << " simulated seconds";
  if (!flags.events_path.empty()) {
    std::cout << ", written to " << flags.events_path;
  }
  std::cout << "\n";
  if (!result.violation.empty()) {
    std::cout << "check failed: " << result.violation << "\n";
  }
  return result.violation.empty() ? 0 : 1;
}

}  // namespace

void add_sim_command(cli::Command& chaos) {
  cli::Command& command = chaos.add_command(
      {.name = "sim",
       .summary = "simulate a cluster with faults, deterministically",
       .description =
           "The same -seed and -seconds produce the same run. -events writes the events in "
           "chronological order. Check them with `graftd vizor check FILE` or view them with "
           "`graftd vizor replay FILE`.",
       .standalone = true,
       .examples = "graftd chaos sim -seed 7 -events run.ndjson\n"
                   "graftd vizor replay run.ndjson"});
  SimFlags& flags = command.make_state<SimFlags>();
  declare_sim_flags(command, flags);
  command.set_action([&flags](const cli::Invocation& invocation) {
    if (!invocation.operands.empty()) {
      throw cli::UsageError(fmt::format("unexpected argument \"{}\"; chaos sim takes flags only",
                                        invocation.operands.front()));
    }
    return run_simulation(flags);
  });
}

}  // namespace graftd::chaos
