// Holds vizor's story of simulated runs against what was done to their servers.
#include "test/sim/timeline/timeline_run.hpp"
#include "test/sim/workers.hpp"

#include <CLI/CLI.hpp>

#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <fstream>
#include <string>

namespace graftd::sim {

namespace {

struct Arguments {
  std::uint64_t first = 1;
  std::uint64_t last = 1;
  std::int64_t seconds = 60;
  unsigned jobs = 1;
  bool trace = false;
  bool tell = false;
  bool count_failures = false;
  std::string events;
  std::string program;
};

SeedResult run_seed(const Arguments& arguments, std::uint64_t seed) {
  const StoryPlan plan = draw_story_plan(seed, std::chrono::seconds(arguments.seconds));
  std::ofstream events;
  StoryWatch watch;
  if (arguments.trace) {
    watch.print = [](const std::string& line) { std::printf("%s\n", line.c_str()); };
  }
  if (!arguments.events.empty()) {
    events.open(arguments.events, std::ios::trunc);
    watch.tell = [&](const ToldLine& line) { events << line.text << '\n'; };
  }
  const StoryRun run = run_story(plan, watch);
  for (auto it = run.story.incidents.rbegin(); arguments.tell && it != run.story.incidents.rend();
       ++it) {
    std::printf("%s\n", viz::story::to_text(*it).c_str());
  }
  SeedResult result{.seed = seed, .failed = !run.broken.empty(), .counts = {}};
  if (result.failed) {
    std::printf("FAILED seed %" PRIu64 ": %s\n", seed, run.broken.c_str());
  }
  for (const std::string& wrong : judge(run.story, run.record, result.story)) {
    std::printf("FAILED seed %" PRIu64 ": %s\n", seed, wrong.c_str());
    result.failed = true;
  }
  if (result.failed) {
    std::printf("  replay: %s --seeds %" PRIu64 "..%" PRIu64 " --seconds %" PRId64 " --trace\n",
                arguments.program.c_str(),
                seed,
                seed,
                arguments.seconds);
  }
  return result;
}

// Over many seeds each cause has to come up, or the plans have become too tame.
bool print_summary(const StoryCounts& counts, bool all_must_happen) {
  bool all = true;
  std::printf("%10s%10s%10s%10s  what had ended the reign before, alone\n",
              "changes",
              "proved",
              "likely",
              "unknown");
  for (std::size_t i = 0; i < troubles; ++i) {
    const StoryCounts::Cause& it = counts.causes[i];
    const std::string name(name_of(static_cast<Trouble>(i)));
    std::printf(
        "%10u%10u%10u%10u  %s\n", it.changes, it.proved, it.likely, it.unknown, name.c_str());
    if (all_must_happen && it.changes == 0) {
      std::printf("NEVER HAPPENED: %s\n", name.c_str());
      all = false;
    }
  }
  std::printf("%10u  changes with several of them at the same time, %u with none\n",
              counts.several,
              counts.none);
  return all;
}

int run_range(const Arguments& arguments) {
  constexpr std::size_t enough_for_all = 100;
  const auto begin = std::chrono::steady_clock::now();
  const std::vector<SeedResult> results =
      run_seeds(arguments.first,
                arguments.last,
                arguments.jobs,
                arguments.count_failures ? AtFailure::go_on : AtFailure::stop,
                [&](std::uint64_t seed) { return run_seed(arguments, seed); });
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  StoryCounts counts;
  std::size_t failed = 0;
  for (const SeedResult& result : results) {
    counts.merge(result.story);
    failed += result.failed ? 1U : 0U;
  }
  const bool all = print_summary(counts, results.size() >= enough_for_all);
  std::printf("%zu runs in %.1f s, %zu told wrongly\n", results.size(), took.count(), failed);
  return failed == 0 && all ? 0 : 1;
}

int run_program(int count, char** words) {
  Arguments arguments{.events = {}, .program = words[0]};
  std::string seeds = "1..100";
  CLI::App app("Holds vizor's story of simulated runs against what was done to their servers");
  app.add_option("--seeds", seeds, "FIRST..LAST")->capture_default_str();
  app.add_option("--seconds", arguments.seconds, "simulated time with faults")
      ->capture_default_str();
  app.add_option("--jobs", arguments.jobs, "processes")
      ->capture_default_str()
      ->check(CLI::Range(1, 256));
  app.add_flag("--trace", arguments.trace, "print all that happens");
  app.add_flag("--tell", arguments.tell, "print the story");
  app.add_flag("--count-failures", arguments.count_failures, "go on after a seed that fails");
  app.add_option("--events", arguments.events, "write what the story hears to a file");
  CLI11_PARSE(app, count, words);
  const std::size_t dots = seeds.find("..");
  if (dots == std::string::npos) {
    std::fprintf(stderr, "--seeds wants FIRST..LAST, for example 1..1000\n");
    return 2;
  }
  arguments.first = std::stoull(seeds.substr(0, dots));
  arguments.last = std::stoull(seeds.substr(dots + 2));
  return run_range(arguments);
}

}  // namespace

}  // namespace graftd::sim

int main(int count, char** words) { return graftd::sim::run_program(count, words); }
