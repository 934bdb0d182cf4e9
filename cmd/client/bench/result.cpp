#include "cmd/client/bench/result.hpp"

#include "cmd/cli/terminal/output.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>

namespace graftd::bench {

namespace {

struct Percentile {
  const char* name;
  double percent;
};

constexpr std::array<Percentile, 4> percentiles = {
    {{"p50", 50.0}, {"p90", 90.0}, {"p99", 99.0}, {"p99.9", 99.9}}};

double to_seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

double per_second(const LatencyHistogram& latencies, Duration elapsed) {
  return elapsed > Duration(0) ? static_cast<double>(latencies.count()) / to_seconds(elapsed) : 0;
}

std::string format_ms(Duration duration) {
  return fmt::format("{:.2f}", to_seconds(duration) * 1e3);
}

cli::Row latency_row(const char* name, const LatencyHistogram& latencies, Duration elapsed) {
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

boost::json::object latency_json(const LatencyHistogram& latencies, Duration elapsed) {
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

std::size_t LatencyHistogram::bucket_index(std::uint64_t value) {
  constexpr std::size_t half = 1U << (exact_bits - 1);
  const auto bits = static_cast<std::size_t>(std::bit_width(value));
  if (bits <= exact_bits) {
    return value;
  }
  const std::size_t shift = bits - exact_bits;
  return shift * half + (value >> shift);
}

std::uint64_t LatencyHistogram::bucket_upper_bound(std::size_t bucket) {
  constexpr std::size_t half = 1U << (exact_bits - 1);
  if (bucket < 2 * half) {
    return bucket;
  }
  const std::size_t shift = bucket / half - 1;
  return ((bucket % half + half + 1) << shift) - 1;
}

void LatencyHistogram::add(Duration latency) {
  constexpr std::uint64_t value_max = (std::uint64_t{1} << values_bits) - 1;
  const auto value = static_cast<std::uint64_t>(std::max<Duration::rep>(latency.count(), 0));
  ++counts_[bucket_index(std::min(value, value_max))];
  ++count_;
  sum_ += value;
  max_ = std::max(max_, latency);
}

Duration LatencyHistogram::mean() const {
  return Duration(count_ == 0 ? 0 : static_cast<Duration::rep>(sum_ / count_));
}

Duration LatencyHistogram::percentile(double percent) const {
  const auto rank =
      static_cast<std::uint64_t>(std::ceil(static_cast<double>(count_) * percent / 100.0));
  std::uint64_t cumulative = 0;
  for (std::size_t bucket = 0; bucket < bucket_count && count_ > 0; ++bucket) {
    cumulative += counts_[bucket];
    if (cumulative >= std::max<std::uint64_t>(rank, 1)) {
      return std::min(max_, Duration(bucket_upper_bound(bucket)));
    }
  }
  return max_;
}

}  // namespace graftd::bench
