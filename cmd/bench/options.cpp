#include "cmd/bench/options.hpp"

#include "cmd/cli/command.hpp"
#include "cmd/cli/flag_values.hpp"

#include <string_view>

namespace graftd {
namespace {

constexpr std::int64_t connections_max = 4096;
constexpr std::int64_t rate_max = 1'000'000;
constexpr std::int64_t keys_max = 1'000'000'000;
constexpr std::int64_t value_bytes_max = 1 << 20;
constexpr Duration length_max = std::chrono::hours(24 * 7);

// Returns a converter for durations from `min` to a week.
auto duration_from(Duration min) {
  return [min](const std::string& flag, const std::string& text) {
    const Duration duration = parse_duration(flag, text);
    if (duration < min || duration > length_max) {
      throw BadUsage(flag + ": " + text + " is not between " + to_string(min) + " and a week");
    }
    return duration;
  };
}

KeyChoice parse_distribution(const std::string& flag, const std::string& text) {
  return parse_choice<KeyChoice>(flag,
                                 text,
                                 {{"uniform", KeyChoice::uniform},
                                  {"zipf", KeyChoice::zipf},
                                  {"sequential", KeyChoice::sequential}});
}

BenchApi parse_api(const std::string& flag, const std::string& text) {
  return parse_choice<BenchApi>(
      flag, text, {{"graftd", BenchApi::graftd}, {"etcd", BenchApi::etcd}});
}

}  // namespace

void declare_duration_flag(CliCommand& command, BenchOptions& options) {
  command
      .option("duration",
              options.length,
              "how long to measure (default 10s)",
              duration_from(std::chrono::milliseconds(1)))
      ->type_name("TIME");
}

void declare_bench_flags(CliCommand& command, BenchOptions& options) {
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
  declare_duration_flag(command, options);
  command
      .option("warm-up",
              options.warm_up,
              "warm-up time before measurement starts (default 1s)",
              duration_from(Duration(0)))
      ->type_name("TIME");
  command.option("count", options.count, "stop after N requests; skips the warm-up");
  command.option("keys", options.keys, "number of distinct keys (default 10000)", 1, keys_max);
  command
      .option("distribution",
              options.choice,
              "key distribution: uniform, zipf or sequential",
              parse_distribution)
      ->type_name("uniform|zipf|sequential");
  command.option(
      "value-size", options.value_bytes, "value size in bytes (default 100)", 0, value_bytes_max);
  command.option(
      "reads", options.reads_percent, "percentage of requests that are reads (default 0)", 0, 100);
  command.flag("sessions", options.sessions, "use one client session per connection");
  command.flag("keep", options.keep, "do not delete the written keys afterward");
  command.option("api", options.api, "API to benchmark: graftd or etcd (JSON gateway)", parse_api)
      ->type_name("graftd|etcd");
  command.option("seed", options.seed, "random seed for keys and values (default 1)");
}

}  // namespace graftd
