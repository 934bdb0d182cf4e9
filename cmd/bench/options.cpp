#include "cmd/bench/options.hpp"

#include "cmd/cli/flag_values.hpp"
#include "cmd/subcommands.hpp"

#include <string_view>

namespace graftd {
namespace {

constexpr std::uint64_t connections_max = 4096;
constexpr std::uint64_t rate_max = 1'000'000;
constexpr std::uint64_t keys_max = 1'000'000'000;
constexpr std::uint64_t value_bytes_max = 1 << 20;
constexpr Duration length_max = std::chrono::hours(24 * 7);

std::uint64_t between(const char* flag, std::uint64_t value, std::uint64_t min, std::uint64_t max) {
  if (value < min || value > max) {
    const auto typed = static_cast<std::int64_t>(value);  // a minus sign was read, too
    throw BadUsage("-" + std::string(flag) + ": " + std::to_string(typed) + " is not between " +
                   std::to_string(min) + " and " + std::to_string(max));
  }
  return value;
}

Duration at_most_a_week(const char* flag, const std::string& text, Duration min) {
  const Duration duration = parse_duration("-" + std::string(flag), text);
  if (duration < min || duration > length_max) {
    throw BadUsage("-" + std::string(flag) + ": " + text + " is not between " + to_string(min) +
                   " and a week");
  }
  return duration;
}

}  // namespace

void BenchWords::declare(CLI::App& app) {
  app.add_option("--connections", connections, "total number of connections (default 16)");
  app.add_option("--rate",
                 rate,
                 "total requests per second; latency is measured from the scheduled send time. "
                 "With 0 (default), each connection sends after the previous response");
  app.add_option("--duration", length, "how long to measure (default 10s)")->type_name("TIME");
  app.add_option("--warm-up", warm_up, "warm-up time before measurement starts (default 1s)")
      ->type_name("TIME");
  app.add_option("--count", count, "stop after N requests; skips the warm-up");
  app.add_option("--keys", keys, "number of distinct keys (default 10000)");
  app.add_option("--distribution", choice, "key distribution: uniform, zipf or sequential")
      ->type_name("uniform|zipf|sequential");
  app.add_option("--value-size", value_bytes, "value size in bytes (default 100)");
  app.add_option("--reads", reads_percent, "percentage of requests that are reads (default 0)");
  app.add_flag("--sessions", sessions, "use one client session per connection");
  app.add_flag("--keep", keep, "do not delete the written keys afterward");
  app.add_option("--api", api, "API to benchmark: graftd or etcd (JSON gateway)")
      ->type_name("graftd|etcd");
  app.add_option("--seed", seed, "random seed for keys and values (default 1)");
}

BenchOptions read_bench_options(const BenchWords& words) {
  BenchOptions options{
      .connections = between("connections", words.connections, 1, connections_max),
      .rate = between("rate", words.rate, 0, rate_max),
      .length = at_most_a_week("duration", words.length, std::chrono::milliseconds(1)),
      .warm_up = at_most_a_week("warm-up", words.warm_up, Duration(0)),
      .count = words.count,
      .keys = between("keys", words.keys, 1, keys_max),
      .choice = parse_choice<KeyChoice>("-distribution",
                                        words.choice,
                                        {{"uniform", KeyChoice::uniform},
                                         {"zipf", KeyChoice::zipf},
                                         {"sequential", KeyChoice::sequential}}),
      .value_bytes = between("value-size", words.value_bytes, 0, value_bytes_max),
      .reads_percent = static_cast<unsigned>(between("reads", words.reads_percent, 0, 100)),
      .sessions = words.sessions,
      .keep = words.keep,
      .api = parse_choice<BenchApi>(
          "-api", words.api, {{"graftd", BenchApi::graftd}, {"etcd", BenchApi::etcd}}),
      .seed = words.seed};
  if (options.sessions && options.api == BenchApi::etcd) {
    throw BadUsage("-sessions cannot be used with -api etcd");
  }
  return options;
}

}  // namespace graftd
