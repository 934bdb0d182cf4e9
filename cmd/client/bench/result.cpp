#include "cmd/client/bench/result.hpp"

#include "cmd/cli/terminal/output.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace graftd::bench {

namespace {

// Each bucket is at most 1/128 as wide as its values. The range is about 12 days.
constexpr auto latency_bounds_us = net::log_linear_bounds_us<128, 40>();

struct Percentile {
  const char* name;
  double percent;
};

constexpr std::array<Percentile, 4> percentiles = {
    {{"p50", 50.0}, {"p90", 90.0}, {"p99", 99.0}, {"p99.9", 99.9}}};

double to_seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

double per_second(const Latencies& latencies, Duration elapsed) {
  return elapsed > Duration(0) ? static_cast<double>(latencies.count()) / to_seconds(elapsed) : 0;
}

std::string format_ms(Duration duration) {
  return fmt::format("{:.2f}", to_seconds(duration) * 1e3);
}

cli::Row latency_row(const char* name, const Latencies& latencies, Duration elapsed) {
  cli::Row row = {name,
                  std::to_string(latencies.count()),
                  fmt::format("{:.0f}", per_second(latencies, elapsed)),
                  format_ms(latencies.mean())};
  for (const Percentile& percentile : percentiles) {
    row.push_back(format_ms(latencies.percentile(percentile.percent)));
  }
  row.push_back(format_ms(latencies.max()));
  return row;
}

boost::json::object latency_json(const Latencies& latencies, Duration elapsed) {
  boost::json::object object;
  object["count"] = latencies.count();
  object["per_second"] = per_second(latencies, elapsed);
  object["mean_us"] = latencies.mean().count();
  for (const Percentile& percentile : percentiles) {
    object[std::string(percentile.name) + "_us"] = latencies.percentile(percentile.percent).count();
  }
  object["max_us"] = latencies.max().count();
  return object;
}

}  // namespace

std::uint64_t Result::failures() const {
  std::uint64_t sum = 0;
  for (const auto& [name, count] : errors) {
    sum += count;
  }
  return sum;
}

std::string to_text(const Result& result) {
  std::vector<cli::Row> rows = {
      {"", "COUNT", "PER SECOND", "MEAN ms", "P50", "P90", "P99", "P99.9", "MAX"}};
  if (result.writes.count() > 0 || result.reads.count() == 0) {
    rows.push_back(latency_row("writes", result.writes, result.elapsed));
  }
  if (result.reads.count() > 0) {
    rows.push_back(latency_row("reads", result.reads, result.elapsed));
  }
  std::string text = fmt::format("{}longest gap between successful requests: {} ms in {:.1f} s\n",
                                 cli::format_table(rows),
                                 format_ms(result.longest_gap),
                                 to_seconds(result.elapsed));
  for (const auto& [name, count] : result.errors) {
    text += fmt::format("errors: {} x {}\n", count, name);
  }
  if (result.not_sent > 0) {
    text += fmt::format("not sent: {} scheduled requests, because all connections were busy\n",
                        result.not_sent);
  }
  return text;
}

std::string to_json(const Result& result) {
  boost::json::object errors;
  for (const auto& [name, count] : result.errors) {
    errors[name] = count;
  }
  const boost::json::object report = {{"seconds", to_seconds(result.elapsed)},
                                      {"writes", latency_json(result.writes, result.elapsed)},
                                      {"reads", latency_json(result.reads, result.elapsed)},
                                      {"longest_gap_us", result.longest_gap.count()},
                                      {"not_sent", result.not_sent},
                                      {"errors", std::move(errors)}};
  return boost::json::serialize(report) + "\n";
}

Latencies::Latencies() : histogram_{.bounds_us = latency_bounds_us} {}

void Latencies::add(Duration latency) {
  histogram_.observe(latency);
  max_ = std::max(max_, latency);
}

Duration Latencies::mean() const {
  const std::uint64_t samples = count();
  return Duration(samples == 0 ? 0 : static_cast<Duration::rep>(histogram_.sum_us / samples));
}

Duration Latencies::percentile(double percent) const {
  const std::optional<net::Histogram::Bucket> bucket = histogram_.percentile(percent);
  return bucket ? std::min(max_, Duration(bucket->max_us)) : Duration(0);
}

}  // namespace graftd::bench
