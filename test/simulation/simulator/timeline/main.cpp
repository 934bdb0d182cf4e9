// graftd_timeline_sim compares vizor's incident timeline of simulated runs with the faults that
// were injected. See timeline_run.hpp for an overview.
#include "core/text/number.hpp"
#include "test/simulation/simulator/search/workers.hpp"
#include "test/simulation/simulator/timeline/timeline_run.hpp"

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
  bool print_timeline = false;
  bool count_failures = false;
  std::string events;
  std::string program;
};

SeedResult run_seed(const Arguments& arguments, std::uint64_t seed) {
  const TimelinePlan plan = random_timeline_plan(seed, std::chrono::seconds(arguments.seconds));
  std::ofstream events;
  TimelineRunOptions run_options;
  if (arguments.trace) {
    run_options.on_trace_line = [](const std::string& line) { std::printf("%s\n", line.c_str()); };
  }
  if (!arguments.events.empty()) {
    events.open(arguments.events, std::ios::trunc);
    run_options.on_event_lines = [&](const std::string& lines) { events << lines; };
  }
  const TimelineRun run = run_timeline(plan, run_options);
  for (auto it = run.timeline.incidents.rbegin();
       arguments.print_timeline && it != run.timeline.incidents.rend();
       ++it) {
    std::printf("%s\n", describe(*it).c_str());
  }
  SeedResult result{.seed = seed, .coverage = {}};
  std::vector<std::string> errors = verify_timeline(run.timeline, run.truth, result.timeline);
  errors.insert(errors.begin(), run.errors.begin(), run.errors.end());
  for (const std::string& error : errors) {
    std::printf("FAILED seed %" PRIu64 ": %s\n", seed, error.c_str());
    result.failed = true;
  }
  return result;
}

// Prints how many claims were verified. Returns false if `require_coverage` is set and a count is
// 0, which shows that the random plans are too mild or that the timeline says too little.
bool print_summary(const TimelineStats& stats, bool require_coverage) {
  bool all_covered = true;
  const auto print = [&](std::uint32_t count, const std::string& what) {
    const bool is_missing = require_coverage && count == 0;
    std::printf("%10u  %s%s\n", count, what.c_str(), is_missing ? ": NOT COVERED" : "");
    all_covered = all_covered && !is_missing;
  };
  print(stats.announced_faults, "announced faults");
  print(stats.outages, "outages");
  for (std::size_t i = 0; i < server_fault_count; ++i) {
    print(stats.claims[i],
          "claims confirmed by: " + std::string(name_of(static_cast<ServerFault>(i))));
  }
  return all_covered;
}

int run_range(const Arguments& arguments) {
  constexpr std::size_t seeds_for_full_coverage = 100;
  const auto begin = std::chrono::steady_clock::now();
  const std::vector<SeedResult> results =
      run_seeds(arguments.first,
                arguments.last,
                arguments.jobs,
                arguments.count_failures ? OnFailure::keep_going : OnFailure::stop,
                [&](std::uint64_t seed) { return run_seed(arguments, seed); });
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - begin;
  TimelineStats stats;
  std::size_t failed = 0;
  for (const SeedResult& result : results) {
    stats.merge(result.timeline);
    if (result.failed) {  // Includes a seed whose worker died without printing anything.
      ++failed;
      std::printf("FAILED seed %" PRIu64 "; replay: %s --seeds %" PRIu64 "..%" PRIu64
                  " --seconds %" PRId64 " --trace\n",
                  result.seed,
                  arguments.program.c_str(),
                  result.seed,
                  result.seed,
                  arguments.seconds);
    }
  }
  const bool all_covered = print_summary(stats, results.size() >= seeds_for_full_coverage);
  std::printf("%zu runs in %.1f s, %zu failed\n", results.size(), elapsed.count(), failed);
  return failed == 0 && all_covered ? 0 : 1;
}

int run_program(int argc, char** argv) {
  Arguments arguments{.events = {}, .program = argv[0]};
  std::string seeds = "1..100";
  CLI::App app("Compares vizor's incident timeline of simulated runs with the injected faults");
  app.add_option("--seeds", seeds, "the seeds to run: FIRST..LAST")->capture_default_str();
  app.add_option("--seconds", arguments.seconds, "simulated seconds of fault injection per seed")
      ->capture_default_str();
  app.add_option("--jobs", arguments.jobs, "number of worker processes")
      ->capture_default_str()
      ->check(CLI::Range(1, 256));
  app.add_flag("--trace", arguments.trace, "print the trace of each run");
  app.add_flag("--print-timeline", arguments.print_timeline, "print the incident timeline");
  app.add_flag("--count-failures", arguments.count_failures, "continue after a failed seed");
  app.add_option("--events", arguments.events, "write the events that vizor receives to a file");
  CLI11_PARSE(app, argc, argv);
  const std::size_t dots = seeds.find("..");
  const auto first = parse_number<std::uint64_t>(seeds.substr(0, dots));
  const auto last =
      parse_number<std::uint64_t>(dots == std::string::npos ? "" : seeds.substr(dots + 2));
  if (!first || !last) {
    std::fprintf(stderr, "--seeds must be FIRST..LAST, for example 1..1000\n");
    return 2;
  }
  arguments.first = *first;
  arguments.last = *last;
  return run_range(arguments);
}

}  // namespace

}  // namespace graftd::sim

int main(int argc, char** argv) { return graftd::sim::run_program(argc, argv); }
