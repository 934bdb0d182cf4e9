// `graftd chaos sim`: runs the simulator once and writes the events of the run to a file.

#include "cmd/cli/command.hpp"
#include "cmd/sim/output/run_file.hpp"
#include "cmd/sim/simulation.hpp"
#include "cmd/subcommands.hpp"

#include <cerrno>
#include <chrono>
#include <cstring>
#include <fstream>
#include <iostream>
#include <stdexcept>

namespace graftd {
namespace {

struct Words {
  std::uint64_t seed = 1;
  std::int64_t seconds = 20;
  std::string events;
};

void declare(CliCommand& command, Words& words) {
  constexpr std::int64_t seconds_max = 600;
  command.option("seed", words.seed, "random seed (default 1)");
  command.option("seconds",
                 words.seconds,
                 "seconds of simulated fault injection, 1 to 600 (default 20)",
                 1,
                 seconds_max);
  command.option("events", words.events, "write events to FILE")->type_name("FILE");
}

std::ofstream open_events(const std::string& file) {
  std::ofstream stream;
  if (!file.empty()) {
    stream.open(file, std::ios::binary | std::ios::trunc);
    if (!stream) {
      throw std::runtime_error("cannot write " + file + ": " + std::strerror(errno));
    }
  }
  return stream;
}

int play(const Words& words) {
  std::ofstream events = open_events(words.events);
  sim::RunFile file;
  std::uint64_t lines = 0;
  sim::Watch watch{.stream = true};
  watch.tell = [&](const sim::ToldLine& line) {
    ++lines;
    if (events.is_open()) {
      file.take(line);
    }
  };
  const sim::Plan plan = sim::draw_plan(words.seed, std::chrono::seconds(words.seconds));
  const sim::RunResult result = sim::run(plan, watch);
  if (!words.events.empty()) {
    file.write(events);
    events.flush();
    if (!events) {
      throw std::runtime_error("cannot write " + words.events + "; check the free disk space");
    }
  }
  std::cout << "seed " << words.seed << ": " << sim::describe(plan) << "\n"
            << result.stream_table << lines << " events in " << result.simulated.count() / 1'000'000
            << " simulated seconds";
  if (!words.events.empty()) {
    std::cout << ", written to " << words.events;
  }
  std::cout << "\n";
  if (!result.broken.empty()) {
    std::cout << "check failed: " << result.broken << "\n";
  }
  return result.broken.empty() ? 0 : 1;
}

}  // namespace

void add_sim_command(CliCommand& chaos) {
  CliCommand& command = chaos.add_command(
      {.name = "sim",
       .summary = "simulate a cluster with faults, deterministically",
       .text = "The same -seed and -seconds produce the same run. -events writes the events in "
               "chronological order. Check them with `graftd vizor check FILE` or view them with "
               "`graftd vizor replay FILE`.",
       .standalone = true,
       .examples = "graftd chaos sim -seed 7 -events run.ndjson\n"
                   "graftd vizor replay run.ndjson"});
  Words& words = command.make_state<Words>();
  declare(command, words);
  command.set_action([&words](const Invocation& call) {
    if (!call.operands.empty()) {
      throw BadUsage("unexpected argument \"" + call.operands.front() +
                     "\"; chaos sim takes flags only");
    }
    return play(words);
  });
}

}  // namespace graftd
