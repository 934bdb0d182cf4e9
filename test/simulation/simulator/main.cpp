#include "core/text/number.hpp"
#include "test/simulation/simulator/formation/simulation.hpp"
#include "test/simulation/simulator/search/run_file.hpp"
#include "test/simulation/simulator/search/simulation.hpp"
#include "test/simulation/simulator/search/workers.hpp"
#include "test/simulation/simulator/store/real_storage.hpp"
#include "test/simulation/simulator/unequal_links.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <deque>
#include <fstream>
#include <map>
#include <string>

// graftd_sim runs the deterministic simulator (viz/raft/sim) for one seed or a range of seeds.
//
// A seed determines a whole run: the cluster size, the options, the clients and the injected
// faults. A run fails if it violates an invariant, or if the cluster does not recover after the
// faults stop. For a failed seed, the program prints the end of the trace and a command that
// replays the run.
//
// Flags add further checks:
//   --storage real      runs the SQLite stores on a simulated disk, in addition to the disk model
//   --stream            also feeds the emitted events to vizor's invariant checker
//   --twice             runs each seed twice and compares the trace hashes, to check determinism
//   --forged-messages   injects forged messages from non-members instead of the other faults
//   --etcd-membership   changes the membership often, with the requests of etcd's API
//   --links             checks bounds on slow and distant links instead (unequal_links.hpp)
//   --formation         simulates starts, restores and forces instead (formation/simulation.hpp)
//
// A complete range of at least 200 seeds also fails if a coverage counter stays at 0, because the
// random plans then fail to exercise that situation.
//
// The other files in test/simulation/simulator:
//   search/       random plans, faults and workloads, and the worker processes
//   store/        the simulated disk and SQLite VFS behind --storage real
//   timeline/     graftd_timeline_sim, which checks vizor's incident timeline
//   *_test.cpp    simulations of single failure cases (docs/internals/reliability.md)

namespace graftd::sim {

namespace {

// The command line. The help texts are in run_program().
struct Arguments {
  std::uint64_t seed = 0;
  std::string seeds;
  std::int64_t seconds = 60;
  unsigned jobs = 1;
  bool trace = false;
  bool twice = false;
  bool hashes = false;
  bool forged_messages = false;
  bool etcd_membership = false;
  bool links = false;
  bool damage = false;
  bool auth_changes = false;
  bool formation = false;
  bool stream = false;
  bool stream_only = false;
  std::string event_faults = "some";
  bool count_failures = false;
  std::string events;
  std::string storage = "model";
  std::string program;
};

void print_line(const std::string& line) { std::printf("%s\n", line.c_str()); }

// Repeats the run and prints the last lines of its trace. Repeating a failed run is cheaper than
// recording the trace of every run.
void print_last_lines(const Plan& plan, RunOptions run_options) {
  constexpr std::size_t lines_max = 400;
  std::deque<std::string> lines;
  run_options.on_event_line = {};
  run_options.on_trace_line = [&](const std::string& line) {
    lines.push_back(line);
    if (lines.size() > lines_max) {
      lines.pop_front();
    }
  };
  run(plan, run_options);
  for (const std::string& line : lines) {
    print_line(line);
  }
}

// Returns the mode flags for a replay command, with a leading space, or an empty string.
std::string format_mode_flags(const Arguments& arguments) {
  std::string flags = arguments.twice ? " --twice" : "";
  if (arguments.damage) {
    flags += " --damage";
  }
  if (arguments.etcd_membership) {
    flags += " --etcd-membership";
  }
  if (arguments.formation) {
    flags += " --formation";
  }
  if (arguments.links) {
    flags += " --links";
  }
  if (arguments.auth_changes) {
    flags += " --auth-changes";
  }
  if (arguments.forged_messages) {
    flags += " --forged-messages";
  }
  if (arguments.stream || arguments.stream_only) {
    flags += arguments.stream_only ? " --stream-only" : " --stream";
    flags += " --event-faults " + arguments.event_faults;
  }
  return flags;
}

EventFaults parse_event_faults(const std::string& name) {
  static const std::map<std::string, EventFaults> by_name = {
      {"none", EventFaults::none}, {"some", EventFaults::some}, {"all", EventFaults::all}};
  return by_name.at(name);
}

void print_failure(const Arguments& arguments, const Plan& plan, const RunResult& result) {
  std::printf("FAILED seed %" PRIu64 ": %s\n  %s\n  replay: %s --seed %" PRIu64
              " --seconds %" PRId64 " --storage %s%s --trace\n",
              plan.seed,
              result.violation.c_str(),
              describe(plan).c_str(),
              arguments.program.c_str(),
              plan.seed,
              arguments.seconds,
              arguments.storage.c_str(),
              format_mode_flags(arguments).c_str());
}

SeedResult run_formation_seed(const Arguments& arguments, std::uint64_t seed) {
  const life_cycle::FormationResult result =
      life_cycle::simulate_formation(seed, arguments.trace ? print_line : nullptr);
  if (!result.violation.empty()) {
    std::printf("FAILED seed %" PRIu64 ": %s\n", seed, result.violation.c_str());
  }
  return {.seed = seed,
          .failed = !result.violation.empty(),
          .simulated_us = result.simulated.count(),
          .rule_counts = result.rule_counts};
}

SeedResult run_links_seed(const Arguments& arguments, std::uint64_t seed) {
  const RunResult result = simulate_unequal_links(seed, arguments.trace ? print_line : nullptr);
  if (!result.violation.empty()) {
    std::printf("FAILED seed %" PRIu64 ": %s\n", seed, result.violation.c_str());
  }
  return {
      .seed = seed, .failed = !result.violation.empty(), .simulated_us = result.simulated.count()};
}

// Prints how often each rule was decided. Returns false if one never was.
bool print_rule_counts(const std::vector<SeedResult>& results) {
  bool is_complete = true;
  for (std::size_t rule = 0; rule < formation::rule_count; ++rule) {
    std::uint64_t count = 0;
    for (const SeedResult& result : results) {
      count += result.rule_counts[rule];
    }
    const std::string name(info_of(static_cast<formation::Rule>(rule)).name);
    std::printf("%12" PRIu64 "  %s%s\n", count, name.c_str(), count == 0 ? " NOT COVERED" : "");
    is_complete = is_complete && count > 0;
  }
  return is_complete;
}

Plan generate_plan(const Arguments& arguments, std::uint64_t seed) {
  const std::chrono::seconds duration(arguments.seconds);
  if (arguments.forged_messages) {
    return random_forgery_plan(seed, duration);
  }
  if (arguments.etcd_membership) {
    return random_etcd_membership_plan(seed, duration);
  }
  return arguments.damage ? random_damage_plan(seed, duration) : random_plan(seed, duration);
}

// Runs one seed. If it fails, prints its trace and replay command unless --count-failures is set.
SeedResult run_seed(const Arguments& arguments, std::uint64_t seed) {
  if (arguments.formation) {
    return run_formation_seed(arguments, seed);
  }
  if (arguments.links) {
    return run_links_seed(arguments, seed);
  }
  Plan plan = generate_plan(arguments, seed);
  plan.damages_state = arguments.damage;
  plan.expects_progress &= !arguments.damage;  // A diverged leader answers no client.
  plan.clients.loads_events = !arguments.damage;
  plan.clients.auth_clients = arguments.auth_changes ? 3 : 0;
  if (arguments.stream || arguments.stream_only) {
    // Each server reports the leader that it recognizes. Forged messages can make servers report
    // two leaders for one term, which the stream checker would count as a violation.
    plan.fault_weights[static_cast<std::size_t>(FaultKind::forged_messages)] = 0;
  }
  RunFile events;
  RunOptions run_options{.use_stream_checker = arguments.stream || arguments.stream_only,
                         .stream_checker_only = arguments.stream_only,
                         .event_faults = parse_event_faults(arguments.event_faults)};
  if (arguments.storage == "real") {
    run_options.make_storage_factory = real_storage;
  }
  if (arguments.trace) {
    run_options.on_trace_line = print_line;
  }
  if (!arguments.events.empty()) {
    run_options.on_event_line = [&](const EventLine& line) { events.add(line); };
  }
  RunResult result = run(plan, run_options);
  if (!arguments.events.empty()) {
    std::ofstream file(arguments.events);
    events.write(file);
    if (!file.flush()) {
      std::perror(("cannot write " + arguments.events).c_str());
      return {.seed = seed, .failed = true};
    }
  }
  if (arguments.twice && result.violation.empty()) {
    if (const RunResult rerun =
            run(plan, {.make_storage_factory = run_options.make_storage_factory});
        rerun.trace_hash != result.trace_hash) {
      result.violation = "determinism: two runs of the same seed have different trace hashes";
    }
  }
  if (!result.violation.empty() && !arguments.count_failures) {
    if (!arguments.trace) {
      print_last_lines(plan, run_options);
    }
    print_failure(arguments, plan, result);
  }
  if (run_options.use_stream_checker && arguments.seeds.empty()) {
    std::printf("%s", result.stream_table.c_str());
  }
  if (arguments.hashes) {
    std::printf("seed %" PRIu64 " trace %016" PRIx64 "\n", seed, result.trace_hash);
  }
  return {.seed = seed,
          .failed = !result.violation.empty(),
          .trace_hash = result.trace_hash,
          .coverage = result.coverage,
          .simulated_us = result.simulated.count(),
          .stream_events = result.stream_events,
          .stream_unknowns = result.stream_unknowns,
          .stream_had_faults = result.stream_had_faults};
}

bool can_advance(const Arguments& arguments, std::size_t counter) {
  if (arguments.formation || arguments.links) {
    return false;
  }
  return static_cast<Counter>(counter) >= Counter::repairs
             ? arguments.damage
             : arguments.storage == "real" || counter < counter_count_without_storage;
}

// Returns the coverage counters that are possible in this mode but stayed at 0 in all runs. Over
// many seeds, such a counter shows that the random plans are too mild. With --forged-messages, no
// other faults are injected, so only the counter of forged messages is required.
std::vector<Counter> missed_counters(const Arguments& arguments,
                                     const std::vector<SeedResult>& results) {
  const bool with_forged_messages = !arguments.stream && !arguments.stream_only;
  std::vector<Counter> missed;
  for (std::size_t i = 0; i < counter_count; ++i) {
    if (!can_advance(arguments, i)) {
      continue;
    }
    const Counter counter = static_cast<Counter>(i);
    const bool model_only =
        counter == Counter::disk_rollbacks;  // The real storage does not support rollbacks.
    const bool excluded =
        counter >= Counter::undecidable_disputes || (model_only && arguments.storage == "real") ||
        (counter == Counter::forged_messages ? !with_forged_messages : arguments.forged_messages);
    if (!excluded && std::ranges::none_of(results, [&](const SeedResult& result) {
          return result.coverage.get(counter) > 0;
        })) {
      missed.push_back(counter);
    }
  }
  return missed;
}

// Prints the coverage counters and the totals. Returns true if no seed failed.
bool print_summary(const Arguments& arguments,
                   const std::vector<SeedResult>& results,
                   double seconds) {
  Coverage coverage;
  std::int64_t simulated_us = 0;
  std::uint64_t hash = 0;
  bool failed = false;
  std::uint64_t stream_events = 0;
  std::uint64_t stream_unknown = 0;
  std::size_t stream_faulty = 0;
  for (const SeedResult& result : results) {
    stream_faulty += result.stream_had_faults ? 1U : 0U;
    stream_events += result.stream_events;
    stream_unknown += result.stream_unknowns;
    coverage.merge(result.coverage);
    simulated_us += result.simulated_us;
    hash ^= result.trace_hash * (2 * result.seed + 1);
    failed = failed || result.failed;
  }
  for (std::size_t i = 0; i < counter_count; ++i) {
    if (!can_advance(arguments, i)) {
      continue;
    }
    const Counter counter = static_cast<Counter>(i);
    std::printf(
        "%12" PRIu64 "  %s\n", coverage.get(counter), std::string(name_of(counter)).c_str());
  }
  std::printf("%zu seeds, %.0f simulated seconds in %.1f s, trace %016" PRIx64 "\n",
              results.size(),
              static_cast<double>(simulated_us) / 1e6,
              seconds,
              hash);
  if (stream_events > 0) {
    std::printf("vizor's checker read %" PRIu64 " events and left %" PRIu64
                " checks undecided; %zu runs had lost, duplicated, delayed or mistimed events\n",
                stream_events,
                stream_unknown,
                stream_faulty);
  }
  return !failed;
}

// Runs the seeds `first` to `last`, prints a summary and returns the exit status.
int run_range(const Arguments& arguments, std::uint64_t first, std::uint64_t last) {
  const auto begin = std::chrono::steady_clock::now();
  const OnFailure on_failure = arguments.count_failures ? OnFailure::keep_going : OnFailure::stop;
  const std::vector<SeedResult> results =
      run_seeds(first, last, arguments.jobs, on_failure, [&](std::uint64_t seed) {
        return run_seed(arguments, seed);
      });
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - begin;
  const bool covers_rules = !arguments.formation || print_rule_counts(results);
  bool passed = print_summary(arguments, results, elapsed.count());
  constexpr std::size_t seeds_for_full_coverage = 200;
  if (passed && results.size() >= seeds_for_full_coverage) {
    passed = covers_rules;
    for (const Counter counter : missed_counters(arguments, results)) {
      std::printf("NOT COVERED: %s\n", std::string(name_of(counter)).c_str());
      passed = false;
    }
  }
  for (const SeedResult& result : results) {
    if (result.failed) {
      std::printf("FAILED seed %" PRIu64 "; replay: %s --seed %" PRIu64 " --seconds %" PRId64
                  " --storage %s%s --trace\n",
                  result.seed,
                  arguments.program.c_str(),
                  result.seed,
                  arguments.seconds,
                  arguments.storage.c_str(),
                  format_mode_flags(arguments).c_str());
    }
  }
  return passed ? 0 : 1;
}

int run_program(int argc, char** argv) {
  Arguments arguments{.program = argv[0]};
  CLI::App app("Runs graftd's replicas on a simulated network, disk and clock");
  app.add_option("--seed", arguments.seed, "run a single seed");
  app.add_option("--seeds", arguments.seeds, "run a range of seeds: FIRST..LAST");
  app.add_option("--seconds", arguments.seconds, "simulated seconds of fault injection per seed")
      ->capture_default_str();
  app.add_option("--jobs", arguments.jobs, "with --seeds: number of worker processes")
      ->capture_default_str()
      ->check(CLI::Range(1, 256));
  app.add_flag("--trace", arguments.trace, "print the trace of each run");
  app.add_flag("--twice", arguments.twice, "run each seed twice and compare the trace hashes");
  app.add_flag("--hashes", arguments.hashes, "print the trace hash of each seed");
  CLI::Option* const stream =
      app.add_flag("--stream", arguments.stream, "also feed the events to vizor's checker");
  CLI::Option* const stream_only =
      app.add_flag("--stream-only",
                   arguments.stream_only,
                   "like --stream, but disable the simulator's Raft checker");
  app.add_flag("--etcd-membership",
               arguments.etcd_membership,
               "change the membership often, with the requests of etcd's API");
  app.add_flag("--damage", arguments.damage, "also damage the memory and the files of members");
  app.add_flag("--links", arguments.links, "check bounds on slow and distant links instead");
  app.add_flag("--auth-changes", arguments.auth_changes, "add clients that change users and roles");
  app.add_flag("--formation", arguments.formation, "simulate starts, restores and forces instead");
  // The stream modes disable forged messages (see run_seed()), which would leave no fault to
  // inject.
  app.add_flag("--forged-messages",
               arguments.forged_messages,
               "send forged messages to three healthy servers instead of injecting other faults")
      ->excludes(stream)
      ->excludes(stream_only);
  app.add_option("--event-faults",
                 arguments.event_faults,
                 "runs in which events are lost, duplicated, delayed or mistimed before they reach "
                 "vizor's checker: none, some (a third), all")
      ->capture_default_str()
      ->check(CLI::IsMember({"none", "some", "all"}));
  app.add_flag("--count-failures",
               arguments.count_failures,
               "with --seeds: continue after a failed seed, and do not print its trace");
  app.add_option("--events",
                 arguments.events,
                 "with --seed: write the events to a file for `graftd vizor replay`");
  app.add_option(
         "--storage", arguments.storage, "the disk model only, or also the real SQLite stores")
      ->capture_default_str()
      ->check(CLI::IsMember({"model", "real"}));
  CLI11_PARSE(app, argc, argv);
  if (arguments.seeds.empty()) {
    arguments.hashes = true;
    return run_seed(arguments, arguments.seed).failed ? 1 : 0;
  }
  const std::size_t dots = arguments.seeds.find("..");
  const auto first = parse_number<std::uint64_t>(arguments.seeds.substr(0, dots));
  const auto last = parse_number<std::uint64_t>(
      dots == std::string::npos ? "" : arguments.seeds.substr(dots + 2));
  if (!first || !last) {
    std::fprintf(stderr, "--seeds must be FIRST..LAST, for example 1..1000\n");
    return 2;
  }
  return run_range(arguments, *first, *last);
}

}  // namespace

}  // namespace graftd::sim

int main(int argc, char** argv) { return graftd::sim::run_program(argc, argv); }
