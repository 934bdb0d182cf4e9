#include "cmd/bench/cleanup.hpp"
#include "cmd/bench/run.hpp"
#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/client/responses.hpp"
#include "cmd/client/subcommands.hpp"

#include <iostream>
#include <utility>

namespace graftd {
namespace {

std::string plan_text(const BenchOptions& options) {
  std::string text = std::to_string(options.connections) + " connections, ";
  text += options.rate == 0 ? "one request in flight on each"
                            : std::to_string(options.rate) + " requests per second";
  text += "; " + std::to_string(options.value_bytes) + "-byte values, " +
          std::to_string(options.keys) + " keys, " + std::to_string(options.reads_percent) +
          " % reads\n";
  return text;
}

// What came in the second that has just passed.
class Pace {
 public:
  std::string text(const BenchResult& result, bool warming_up) {
    const std::string second = std::to_string(++seconds_) + " s: ";
    if (warming_up) {
      return second + "warming up";
    }
    const std::uint64_t done = result.successes() - std::exchange(successes_, result.successes());
    const std::uint64_t failed = result.failures() - std::exchange(failures_, result.failures());
    return second + std::to_string(done) + " succeeded, " + std::to_string(failed) + " failed";
  }

 private:
  std::uint64_t seconds_ = 0;
  std::uint64_t successes_ = 0;
  std::uint64_t failures_ = 0;
};

void remove_keys(ClientRun& run, const BenchResult& result, const BenchWorld& world) {
  constexpr Duration longest = std::chrono::seconds(30);
  std::size_t left = 0;
  {
    ProgressLine line(run.streams);
    line.tell("deleting " + std::to_string(result.written.size()) + " keys; press Ctrl-C to skip");
    left = remove_bench_keys(result.written, run.options.bench, world, longest);
  }
  if (left > 0) {
    run.streams.err << "graftd client: " << left << " keys named bench-NUMBER remain because they "
                    << "could not be deleted within " << to_string(longest)
                    << "; run bench again when the cluster is healthy, or delete them with del\n";
  }
}

BenchResult run_with_progress(ClientRun& run, BenchWorld world) {
  ProgressLine line(run.streams);
  Pace pace;
  world.progress = [&](const BenchResult& result, bool warming_up) {
    line.tell(pace.text(result, warming_up));
  };
  return run_bench(run.options.bench, world);
}

}  // namespace

int load_cluster(ClientRun& run) {
  if (!run.operands.empty()) {
    throw BadUsage("bench takes flags only: bench -connections 64 -duration 30s");
  }
  const BenchOptions& options = run.options.bench;
  BenchWorld world{.targets = resolve_targets(run.caller.endpoints()),
                   .timeout = run.options.timeout,
                   .local = run.options.local,
                   .session = "bench-" + std::to_string(random_number()),
                   .events = &run.events,
                   .progress = {}};
  if (run.options.output == Output::text) {
    run.streams.err << plan_text(options);
  }
  const BenchResult result = run_with_progress(run, world);
  if (result.successes() + result.failures() == 0) {
    run.streams.err << "graftd client: the benchmark ended before anything was measured"
                    << (result.answered ? " (requests during -warm-up are not measured)\n"
                                        : "; no endpoint responded\n");
  }
  run.streams.out << (run.options.output == Output::text ? bench_text(result) : bench_json(result));
  run.streams.out.flush();
  if (!options.keep && result.answered) {
    remove_keys(run, result, world);
  }
  if (result.successes() == 0) {
    return client_exit_unreachable;
  }
  return result.failures() == 0 ? 0 : client_exit_negative;
}

}  // namespace graftd
