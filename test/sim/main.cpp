#include "cmd/sim/simulation.hpp"
#include "test/sim/store/real_storage.hpp"
#include "test/sim/workers.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <deque>
#include <fstream>
#include <map>
#include <string>

namespace graftd::sim {

namespace {

struct Arguments {
  std::uint64_t seed = 0;
  std::string seeds;
  std::int64_t seconds = 60;
  unsigned jobs = 1;
  std::int64_t within_s = 0;
  bool trace = false;
  bool twice = false;
  bool hashes = false;
  bool strangers = false;
  bool stream = false;
  bool stream_only = false;
  std::string event_faults = "some";
  bool count_failures = false;
  std::string events;
  std::string storage = "model";
  std::string program;
};

void print_line(const std::string& line) { std::printf("%s\n", line.c_str()); }

// The same run once more: keeping them in each run would cost more than that.
void print_last_lines(const Plan& plan, Watch watch) {
  constexpr std::size_t lines_max = 400;
  std::deque<std::string> lines;
  watch.tell = {};
  watch.print = [&](const std::string& line) {
    lines.push_back(line);
    if (lines.size() > lines_max) {
      lines.pop_front();
    }
  };
  run(plan, watch);
  for (const std::string& line : lines) {
    print_line(line);
  }
}

std::string stream_words(const Arguments& arguments) {
  if (!arguments.stream && !arguments.stream_only) {
    return arguments.strangers ? " --strangers" : "";
  }
  return (arguments.stream_only ? " --stream-only --event-faults " : " --stream --event-faults ") +
         arguments.event_faults;
}

EventFaults event_faults_of(const std::string& word) {
  static const std::map<std::string, EventFaults> words = {
      {"none", EventFaults::none}, {"some", EventFaults::some}, {"all", EventFaults::all}};
  return words.at(word);
}

void print_failure(const Arguments& arguments, const Plan& plan, const RunResult& result) {
  std::printf("FAILED seed %" PRIu64 ": %s\n  %s\n  replay: %s --seed %" PRIu64
              " --seconds %" PRId64 " --storage %s%s --trace\n",
              plan.seed,
              result.broken.c_str(),
              describe(plan).c_str(),
              arguments.program.c_str(),
              plan.seed,
              arguments.seconds,
              arguments.storage.c_str(),
              stream_words(arguments).c_str());
}

SeedResult run_seed(const Arguments& arguments, std::uint64_t seed) {
  const auto draw = arguments.strangers ? draw_plan_of_strangers : draw_plan;
  Plan plan = draw(seed, std::chrono::seconds(arguments.seconds));
  if (arguments.stream || arguments.stream_only) {
    // Servers tell whom they take for the leader; of a stranger's lies two come together.
    plan.fault_weights[static_cast<std::size_t>(FaultKind::stranger)] = 0;
  }
  std::ofstream events;
  Watch watch{.stream = arguments.stream || arguments.stream_only,
              .stream_only = arguments.stream_only,
              .event_faults = event_faults_of(arguments.event_faults)};
  if (arguments.storage == "real") {
    watch.storage = real_storage;
  }
  if (arguments.trace) {
    watch.print = print_line;
  }
  if (!arguments.events.empty()) {
    events.open(arguments.events, std::ios::trunc);
    watch.tell = [&](const ToldLine& line) { events << line.text << '\n'; };
  }
  RunResult result = run(plan, watch);
  if (arguments.twice && result.broken.empty()) {
    if (const RunResult again = run(plan, {.storage = watch.storage}); again.hash != result.hash) {
      result.broken = "the same seed gave another trace";
    }
  }
  if (!result.broken.empty() && !arguments.count_failures) {
    if (!arguments.trace) {
      print_last_lines(plan, watch);
    }
    print_failure(arguments, plan, result);
  }
  if (watch.stream && arguments.seeds.empty()) {
    std::printf("%s", result.stream_table.c_str());
  }
  if (arguments.hashes) {
    std::printf("seed %" PRIu64 " trace %016" PRIx64 "\n", seed, result.hash);
  }
  return {.seed = seed,
          .failed = !result.broken.empty(),
          .hash = result.hash,
          .counts = result.counts,
          .simulated_us = result.simulated.count(),
          .stream_events = result.stream_events,
          .stream_unknown = result.stream_unknown,
          .stream_faulty = result.stream_faulty};
}

std::size_t marks_of(const Arguments& arguments) {
  return arguments.storage == "real" ? marks : marks_without_storage;
}

// Over many seeds everything has to come up at least once, or the plans have become too tame.
std::vector<Mark> marks_missed(const Arguments& arguments, const std::vector<SeedResult>& results) {
  const bool with_strangers = !arguments.stream && !arguments.stream_only;
  std::vector<Mark> missed;
  for (std::size_t i = 0; i < marks_of(arguments); ++i) {
    const Mark mark = static_cast<Mark>(i);
    const bool model_only = mark == Mark::old_copies;  // of a real directory nobody keeps copies
    const bool left_out = (model_only && arguments.storage == "real") ||
                          (mark == Mark::hostile_messages && !with_strangers);
    if (!left_out && std::ranges::none_of(results, [&](const SeedResult& result) {
          return result.counts.of(mark) > 0;
        })) {
      missed.push_back(mark);
    }
  }
  return missed;
}

bool print_summary(const Arguments& arguments,
                   const std::vector<SeedResult>& results,
                   double seconds) {
  Counts counts;
  std::int64_t simulated_us = 0;
  std::uint64_t hash = 0;
  bool failed = false;
  std::uint64_t stream_events = 0;
  std::uint64_t stream_unknown = 0;
  std::size_t stream_faulty = 0;
  for (const SeedResult& result : results) {
    stream_faulty += result.stream_faulty ? 1U : 0U;
    stream_events += result.stream_events;
    stream_unknown += result.stream_unknown;
    counts.merge(result.counts);
    simulated_us += result.simulated_us;
    hash ^= result.hash * (2 * result.seed + 1);
    failed = failed || result.failed;
  }
  for (std::size_t i = 0; i < marks_of(arguments); ++i) {
    const Mark mark = static_cast<Mark>(i);
    std::printf("%12" PRIu64 "  %s\n", counts.of(mark), std::string(name_of(mark)).c_str());
  }
  std::printf("%zu seeds, %.0f simulated seconds in %.1f, trace %016" PRIx64 "\n",
              results.size(),
              static_cast<double>(simulated_us) / 1e6,
              seconds,
              hash);
  if (stream_events > 0) {
    std::printf("vizor's checker read %" PRIu64 " events and could not tell %" PRIu64
                " times; in %zu runs events were lost, doubled, late or of a wrong time\n",
                stream_events,
                stream_unknown,
                stream_faulty);
  }
  return !failed;
}

// With --within some at a time, until the time is up.
std::vector<SeedResult> play(const Arguments& arguments, std::uint64_t first, std::uint64_t last) {
  constexpr std::uint64_t at_a_time = 50;
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(arguments.within_s);
  const AtFailure at_failure = arguments.count_failures ? AtFailure::go_on : AtFailure::stop;
  std::vector<SeedResult> results;
  for (std::uint64_t from = first;; from += at_a_time) {
    const std::uint64_t to = arguments.within_s > 0 ? std::min(last, from + at_a_time - 1) : last;
    const std::vector<SeedResult> some =
        run_seeds(from, to, arguments.jobs, at_failure, [&](std::uint64_t seed) {
          return run_seed(arguments, seed);
        });
    results.insert(results.end(), some.begin(), some.end());
    if (to == last ||
        (at_failure == AtFailure::stop && std::ranges::any_of(some, &SeedResult::failed))) {
      return results;
    }
    if (std::chrono::steady_clock::now() >= end) {
      std::printf("NOT PLAYED within %" PRId64 " s: seeds %" PRIu64 "..%" PRIu64
                  " --storage %s%s\n",
                  arguments.within_s,
                  to + 1,
                  last,
                  arguments.storage.c_str(),
                  stream_words(arguments).c_str());
      return results;
    }
  }
}

int run_range(const Arguments& arguments, std::uint64_t first, std::uint64_t last) {
  const auto begin = std::chrono::steady_clock::now();
  const std::vector<SeedResult> results = play(arguments, first, last);
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  bool good = print_summary(arguments, results, took.count());
  constexpr std::size_t enough_for_all_marks = 200;
  if (good && results.size() >= enough_for_all_marks && results.size() == last - first + 1) {
    for (const Mark mark : marks_missed(arguments, results)) {
      std::printf("NEVER HAPPENED: %s\n", std::string(name_of(mark)).c_str());
      good = false;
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
                  stream_words(arguments).c_str());
    }
  }
  return good ? 0 : 1;
}

int run_program(int count, char** words) {
  Arguments arguments{.program = words[0]};
  CLI::App app("Runs graftd's replicas on a simulated network, disk and clock");
  app.add_option("--seed", arguments.seed, "one run");
  app.add_option("--seeds", arguments.seeds, "many runs: FIRST..LAST");
  app.add_option("--seconds", arguments.seconds, "simulated time with faults")
      ->capture_default_str();
  app.add_option("--jobs", arguments.jobs, "processes for --seeds")
      ->capture_default_str()
      ->check(CLI::Range(1, 256));
  app.add_option("--within",
                 arguments.within_s,
                 "with --seeds: after so many real seconds begin no further 50, and say so");
  app.add_flag("--trace", arguments.trace, "print all that happens");
  app.add_flag("--twice", arguments.twice, "run each seed twice and compare");
  app.add_flag("--hashes", arguments.hashes, "print the trace hash of each seed");
  app.add_flag("--strangers",
               arguments.strangers,
               "three healthy servers, to which strangers say anything all the time");
  app.add_flag("--stream", arguments.stream, "let vizor's checker read the event lines, too");
  app.add_flag("--stream-only", arguments.stream_only, "... and judge alone");
  app.add_option("--event-faults",
                 arguments.event_faults,
                 "runs in which events are lost, doubled, late or of a wrong time on their way to "
                 "vizor's checker: none, some (a third), all")
      ->capture_default_str()
      ->check(CLI::IsMember({"none", "some", "all"}));
  app.add_flag("--count-failures",
               arguments.count_failures,
               "with --seeds: go on after a seed that fails, without its trace");
  app.add_option("--events", arguments.events, "with --seed: write the event lines to a file");
  app.add_option("--storage", arguments.storage, "what the servers store through")
      ->capture_default_str()
      ->check(CLI::IsMember({"model", "real"}));
  CLI11_PARSE(app, count, words);
  if (arguments.seeds.empty()) {
    arguments.hashes = true;
    return run_seed(arguments, arguments.seed).failed ? 1 : 0;
  }
  const std::size_t dots = arguments.seeds.find("..");
  if (dots == std::string::npos) {
    std::fprintf(stderr, "--seeds wants FIRST..LAST, for example 1..1000\n");
    return 2;
  }
  return run_range(arguments,
                   std::stoull(arguments.seeds.substr(0, dots)),
                   std::stoull(arguments.seeds.substr(dots + 2)));
}

}  // namespace

}  // namespace graftd::sim

int main(int count, char** words) { return graftd::sim::run_program(count, words); }
