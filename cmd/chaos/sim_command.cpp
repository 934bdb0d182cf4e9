// `graftd chaos sim`: runs the simulator once and writes the events of the run to a file.

#include "cmd/cli/arguments.hpp"
#include "cmd/sim/output/run_file.hpp"
#include "cmd/sim/simulation.hpp"
#include "cmd/subcommands.hpp"

#include <CLI/CLI.hpp>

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

void declare(CLI::App& app, Words& words) {
  constexpr std::int64_t seconds_max = 600;
  app.set_help_flag();
  app.add_option("--seed", words.seed, "random seed (default 1)");
  app.add_option(
         "--seconds", words.seconds, "seconds of simulated fault injection, 1 to 600 (default 20)")
      ->check(CLI::Range(std::int64_t{1}, seconds_max));
  app.add_option("--events", words.events, "write events to FILE")->type_name("FILE");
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

Manual chaos_sim_manual() {
  Words words;
  CLI::App app;
  declare(app, words);
  return {.name = "sim",
          .summary = "simulate a cluster with faults, deterministically",
          .text =
              "The same -seed and -seconds produce the same run. -events writes the events in "
              "chronological order. Check them with `graftd vizor check FILE` or view them with "
              "`graftd vizor replay FILE`.",
          .flags = flag_texts(app),
          .of_its_own = true,
          .examples =
              "graftd chaos sim -seed 7 -events run.ndjson\n"
              "graftd vizor replay run.ndjson"};
}

int chaos_sim_main(std::vector<std::string> arguments) {
  Words words;
  CLI::App app;
  declare(app, words);
  const Parsed parsed = parse(app, arguments);
  if (parsed.help) {
    const Manual chaos{.name = "chaos", .summary = {}, .commands = {chaos_sim_manual()}};
    std::cout << help_text(chaos, {"sim"});
    return 0;
  }
  if (!parsed.positionals.empty()) {
    throw BadUsage("unexpected argument \"" + parsed.positionals.front() +
                   "\"; chaos sim takes flags only");
  }
  return play(words);
}

}  // namespace graftd
