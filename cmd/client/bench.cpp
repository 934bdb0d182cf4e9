#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/client/bench/cleanup.hpp"
#include "cmd/client/bench/run.hpp"
#include "cmd/client/responses.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/time/duration.hpp"

#include <fmt/format.h>

#include <iostream>
#include <utility>

// `graftd client bench`: the command-line front end of cmd/client/bench.

namespace graftd::client {
namespace {

std::string describe_workload(const bench::Options& options) {
  std::string text = fmt::format("{} connections, ", options.connections);
  text += options.rate == 0 ? "one request in flight on each"
                            : fmt::format("{} requests per second", options.rate);
  text += fmt::format("; {}-byte values, {} keys named {}N, {} % reads\n",
                      options.value_bytes,
                      options.keys,
                      options.key_prefix,
                      options.reads_percent);
  return text;
}

// Formats the progress line that is shown once a second: the requests completed in that second.
class ProgressFormatter {
 public:
  std::string next_line(const bench::Result& result, bool warming_up) {
    const std::string prefix = fmt::format("{} s: ", ++seconds_);
    if (warming_up) {
      return prefix + "warming up";
    }
    const std::uint64_t succeeded =
        result.successes() - std::exchange(successes_, result.successes());
    const std::uint64_t failed = result.failures() - std::exchange(failures_, result.failures());
    return fmt::format("{}{} succeeded, {} failed", prefix, succeeded, failed);
  }

 private:
  std::uint64_t seconds_ = 0;
  std::uint64_t successes_ = 0;
  std::uint64_t failures_ = 0;
};

void clean_up_bench_keys(Context& context,
                         const bench::Options& options,
                         const bench::Result& result,
                         const bench::Env& env) {
  constexpr Duration cleanup_timeout = std::chrono::seconds(30);
  std::size_t remaining = 0;
  {
    cli::ProgressLine line(context.streams);
    line.update(fmt::format("deleting {} keys; press Ctrl-C to skip", result.written_keys.size()));
    remaining = bench::delete_keys(result.written_keys, options, env, cleanup_timeout);
  }
  if (remaining > 0) {
    context.streams.err << fmt::format(
        "graftd client: {} keys could not be deleted within {}; when the cluster is healthy, run "
        "`graftd client del -prefix {}`\n",
        remaining,
        format_duration(cleanup_timeout),
        options.key_prefix);
  }
}

bench::Result run_with_progress(Context& context, const bench::Options& options, bench::Env env) {
  cli::ProgressLine line(context.streams);
  ProgressFormatter formatter;
  env.on_progress = [&](const bench::Result& result, bool warming_up) {
    line.update(formatter.next_line(result, warming_up));
  };
  return bench::run_benchmark(options, env);
}

// A workload without writes would find none of its keys, so it writes each of them first. If that
// fails or is interrupted, the result is that of those writes.
bench::Result run_workload(Context& context, const bench::Options& options, const bench::Env& env) {
  if (options.reads_percent < 100) {
    return run_with_progress(context, options, env);
  }
  bench::Options filling = options;
  filling.reads_percent = 0;
  filling.rate = 0;
  filling.count = options.keys;
  filling.distribution = bench::KeyDistribution::sequential;
  bench::Result filled = run_with_progress(context, filling, env);
  if (filled.successes() < options.keys) {
    return filled;
  }
  bench::Result result = run_with_progress(context, options, env);
  result.written_keys = std::move(filled.written_keys);
  result.any_succeeded = true;
  return result;
}

}  // namespace

int run_bench(Context& context) {
  if (!context.operands.empty()) {
    throw cli::UsageError("bench takes flags only: bench -connections 64 -duration 30s");
  }
  bench::Options options = context.options.bench;
  // No other key has this prefix, so the run overwrites and deletes only its own keys.
  options.key_prefix += fmt::format("{:012x}-", cli::random_number() >> 16);
  bench::Env env{.targets = bench::resolve_targets(context.cluster.endpoints()),
                 .timeout = context.options.timeout,
                 .local = context.options.local,
                 .sessions = {},
                 .reporter = &context.reporter,
                 .on_progress = {}};
  while (options.sessions && env.sessions.size() < options.connections) {
    const std::optional<http::Response> opened =
        response_or_report(context, context.cluster.open_session());
    if (!opened || opened->status != 201) {
      return opened ? report_error(context, *opened) : exit_unavailable;
    }
    env.sessions.push_back(opened->body);
  }
  if (context.options.output == OutputFormat::text) {
    context.streams.err << describe_workload(options);
  }
  const bench::Result result = run_workload(context, options, env);
  if (result.successes() + result.failures() == 0) {
    context.streams.err << "graftd client: the benchmark ended before anything was measured"
                        << (result.any_succeeded ? " (requests during -warm-up are not measured)\n"
                                                 : "; no endpoint responded\n");
  }
  context.streams.out << (context.options.output == OutputFormat::text ? bench::to_text(result)
                                                                       : bench::to_json(result));
  context.streams.out.flush();
  if (!options.keep_keys && result.any_succeeded) {
    clean_up_bench_keys(context, options, result, env);
  }
  if (result.successes() == 0) {
    return exit_unavailable;
  }
  return result.failures() == 0 ? 0 : exit_failure;
}

}  // namespace graftd::client
