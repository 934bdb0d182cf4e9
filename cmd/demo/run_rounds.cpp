#include "cmd/demo/run_rounds.hpp"

#include "cmd/chaos/chaos.hpp"
#include "cmd/chaos/system_host.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/terminal/quoting.hpp"
#include "cmd/demo/rounds/report.hpp"
#include "net/loop/clock.hpp"

#include <fmt/format.h>

#include <condition_variable>
#include <expected>
#include <mutex>
#include <sstream>

namespace graftd::demo {
namespace {

// The first leader is always node0.
constexpr const char* lagging_follower = "node1";
// With fewer nodes, every write would wait for the follower, and no read could be stale.
constexpr std::size_t stale_nodes_min = 3;

std::int64_t now_us() { return net::wall_now().time_since_epoch().count(); }

// A RoundHistory that the thread of the web UI fills.
class SharedHistory {
 public:
  explicit SharedHistory(RoundKind kind) : history_(kind, lagging_follower) {}

  void add(const viz::ingest::StoredEvent& event) {
    const std::scoped_lock lock(mutex_);
    history_.add(event);
    changed_.notify_one();
  }

  // Waits for the events up to `ended_us`, but not for long, because the program may have paused a
  // node. A node sends an event at least once a second.
  RoundEffects await_effects(const std::vector<std::string>& nodes, std::int64_t ended_us) {
    constexpr std::chrono::seconds timeout{5};
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, timeout, [&] { return history_.is_complete(nodes, ended_us); });
    return history_.effects(ended_us);
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  RoundHistory history_;
};

void inject(Demo& demo, const Round& round, std::uint64_t seed) {
  // A delay in both directions would not make a read more stale, but only slower.
  std::vector<std::string> arguments = {"delay", "300ms", "-on", lagging_follower, "-from", "any"};
  if (round.kind != RoundKind::stale) {
    arguments = {"clients", std::string(round.name), "-seed", std::to_string(seed)};
  }
  arguments.append_range(std::vector<std::string>{"-id",
                                                  std::string(round.name),
                                                  "-endpoints",
                                                  cli::format_endpoints(demo.nodes().endpoints())});
  chaos::SystemHost host(chaos::call_http);
  std::ostringstream output;
  const auto no_variables = [](const std::string& /*name*/) {
    return std::optional<std::string>();
  };
  if (chaos::run_chaos(std::move(arguments), no_variables, host, output, output) != 0) {
    throw std::runtime_error("the fault could not be injected: " + output.str());
  }
}

std::string repeat_command(const Options& options,
                           const Program& program,
                           const Round& round,
                           std::uint64_t seed) {
  std::string command = fmt::format("{} demo -faults={} -seed {}", own_command(), round.name, seed);
  if (options.nodes != Options().nodes) {
    command += fmt::format(" -nodes {}", options.nodes);
  }
  command += options.slow_motion ? " -slow-motion --" : " --";
  for (const std::string& word : program.invocation.operands) {
    command += " " + cli::shell_quote(word);
  }
  return command;
}

// Runs the program without faults. The error is the exit code with which the demo must stop.
std::expected<void, int> pass_without_faults(const Options& options, const Program& program) {
  const std::expected<ReadyDemo, int> ready = start_demo(options, program.signals);
  if (!ready) {
    return std::unexpected(cli::signal_exit_base + ready.error());
  }
  std::ostream& err = program.invocation.streams.err;
  err << fmt::format("=== Without faults (web UI: {})", ready->demo->link()) << std::endl;
  const ProgramExit exit = run_and_keep_evidence(*ready->demo, program);
  if (exit.stop_signal) {
    return std::unexpected(cli::signal_exit_base + *exit.stop_signal);
  }
  if (exit.code == 0) {
    return {};
  }
  err << "\nThe program must pass without faults first, so no round was run.\n";
  return std::unexpected(exit.code);
}

// Adds the result to `results`. Returns the signal if one has asked the demo to stop.
std::optional<int> run_round(Options options,
                             const Program& program,
                             const Round& round,
                             std::uint64_t seed,
                             std::vector<RoundResult>& results) {
  if (round.kind == RoundKind::stale && options.nodes < stale_nodes_min) {
    results.push_back(
        {.round = &round, .effects = {.hits = {}, .why_not_exercised = "it needs three nodes"}});
    return std::nullopt;
  }
  SharedHistory history(round.kind);
  options.on_event = [&](const viz::ingest::StoredEvent& event) { history.add(event); };
  const std::expected<ReadyDemo, int> ready = start_demo(options, program.signals);
  if (!ready) {
    return ready.error();
  }
  Demo& demo = *ready->demo;
  inject(demo, round, seed);
  program.invocation.streams.err << fmt::format(
                                        "=== Round \"{}\" (web UI: {})", round.name, demo.link())
                                 << std::endl;
  const std::int64_t started_us = now_us();
  const ProgramExit exit = run_user_program(demo, program);
  RoundResult result{.round = &round,
                     .exit_code = exit.code,
                     .was_interrupted = exit.stop_signal.has_value(),
                     .started_us = started_us,
                     .effects = history.await_effects(demo.nodes().running(), now_us()),
                     .repeat_command = repeat_command(options, program, round, seed)};
  if (result.exit_code != 0 || result.was_interrupted) {
    result.replay_command = demo.stop_and_keep_evidence().transform(replay_command).value_or("");
  }
  results.push_back(std::move(result));
  return exit.stop_signal;
}

}  // namespace

int run_rounds(const Options& options,
               const Program& program,
               const std::vector<const Round*>& rounds,
               std::uint64_t seed) {
  if (const auto passed = pass_without_faults(options, program); !passed) {
    return passed.error();
  }
  std::vector<RoundResult> results;
  const auto print_report = [&] {
    program.invocation.streams.err << fmt::format("=== Results (seed {})\n", seed)
                                   << format_report(results) << std::flush;
  };
  std::optional<int> stop_signal;
  try {
    for (const Round* round : rounds) {
      stop_signal = run_round(options, program, *round, seed, results);
      if (stop_signal) {
        break;
      }
    }
  } catch (const std::runtime_error&) {
    print_report();  // A cluster that does not start must not hide the bugs that were found.
    throw;
  }
  print_report();
  if (stop_signal) {
    return cli::signal_exit_base + *stop_signal;
  }
  return has_passed(results) ? 0 : 1;
}

}  // namespace graftd::demo
