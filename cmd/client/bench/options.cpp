#include "cmd/client/bench/options.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "core/time/duration.hpp"

#include <fmt/format.h>

#include <string_view>

namespace graftd::bench {
namespace {

constexpr std::int64_t connections_max = 4096;
constexpr std::int64_t rate_max = 1'000'000;
constexpr std::int64_t keys_max = 1'000'000'000;
constexpr std::int64_t value_bytes_max = 1 << 20;
constexpr Duration duration_max = std::chrono::hours(24 * 7);

// Returns a flag parser that accepts durations from `min` to one week.
auto duration_parser(Duration min) {
  return [min](const std::string& flag, const std::string& text) {
    const Duration duration = cli::parse_duration_flag(flag, text);
    if (duration < min || duration > duration_max) {
      throw cli::UsageError(
          fmt::format("{}: {} is not between {} and a week", flag, text, format_duration(min)));
    }
    return duration;
  };
}

KeyDistribution parse_distribution(const std::string& flag, const std::string& text) {
  return cli::parse_choice<KeyDistribution>(flag,
                                            text,
                                            {{"uniform", KeyDistribution::uniform},
                                             {"zipf", KeyDistribution::zipf},
                                             {"sequential", KeyDistribution::sequential}});
}

Api parse_api(const std::string& flag, const std::string& text) {
  return cli::parse_choice<Api>(flag, text, {{"graftd", Api::graftd}, {"etcd", Api::etcd}});
}

}  // namespace

void declare_flags(cli::Command& command, Options& options) {
  command.option("connections",
                 options.connections,
                 "total number of connections (default 16)",
                 1,
                 connections_max);
  command.option("rate",
                 options.rate,
                 "total requests per second; latency is measured from the scheduled send time. "
                 "With 0 (default), each connection sends after the previous response",
                 0,
                 rate_max);
  command
      .option("duration",
              options.duration,
              "how long to measure (default 10s)",
              duration_parser(std::chrono::milliseconds(1)))
      .placeholder("TIME");
  command
      .option("warm-up",
              options.warm_up,
              "warm-up time before measurement starts (default 1s)",
              duration_parser(Duration(0)))
      .placeholder("TIME");
  command.option("count", options.count, "stop after N requests; skips the warm-up");
  command.option("keys", options.keys, "number of distinct keys (default 10000)", 1, keys_max);
  command
      .option("distribution",
              options.distribution,
              "key distribution: uniform, zipf or sequential",
              parse_distribution)
      .placeholder("uniform|zipf|sequential");
  command.option(
      "value-size", options.value_bytes, "value size in bytes (default 100)", 0, value_bytes_max);
  command.option(
      "reads", options.reads_percent, "percentage of requests that are reads (default 0)", 0, 100);
  command.flag("sessions", options.sessions, "use one client session per connection");
  command.flag("keep", options.keep_keys, "do not delete the written keys afterward");
  command.option("api", options.api, "API to benchmark: graftd or etcd (JSON gateway)", parse_api)
      .placeholder("graftd|etcd");
  command.option("seed", options.seed, "random seed for keys and values (default 1)");
}

}  // namespace graftd::bench
