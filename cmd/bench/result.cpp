#include "cmd/bench/result.hpp"

#include "cmd/cli/output.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdio>

namespace graftd {

namespace {

struct Percentile {
  const char* name;
  double percent;
};

constexpr std::array<Percentile, 4> percentiles = {
    {{"p50", 50.0}, {"p90", 90.0}, {"p99", 99.0}, {"p99.9", 99.9}}};

double seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

double per_second(const Latencies& latencies, Duration elapsed) {
  return elapsed > Duration(0) ? static_cast<double>(latencies.count()) / seconds(elapsed) : 0;
}

std::string number(const char* format, double value) {
  std::array<char, 32> text;
  std::snprintf(text.data(), text.size(), format, value);
  return text.data();
}

std::string milliseconds(Duration duration) { return number("%.2f", seconds(duration) * 1e3); }

Row row_of(const char* name, const Latencies& latencies, Duration elapsed) {
  Row row = {name,
             std::to_string(latencies.count()),
             number("%.0f", per_second(latencies, elapsed)),
             milliseconds(latencies.mean())};
  for (const Percentile& each : percentiles) {
    row.push_back(milliseconds(latencies.percentile(each.percent)));
  }
  row.push_back(milliseconds(latencies.max()));
  return row;
}

boost::json::object object_of(const Latencies& latencies, Duration elapsed) {
  boost::json::object object;
  object["count"] = latencies.count();
  object["per_second"] = per_second(latencies, elapsed);
  object["mean_us"] = latencies.mean().count();
  for (const Percentile& each : percentiles) {
    object[std::string(each.name) + "_us"] = latencies.percentile(each.percent).count();
  }
  object["max_us"] = latencies.max().count();
  return object;
}

}  // namespace

std::uint64_t BenchResult::failures() const {
  std::uint64_t sum = 0;
  for (const auto& [name, count] : errors) {
    sum += count;
  }
  return sum;
}

std::string bench_text(const BenchResult& result) {
  std::vector<Row> rows = {
      {"", "COUNT", "PER SECOND", "MEAN ms", "P50", "P90", "P99", "P99.9", "MAX"}};
  if (result.writes.count() > 0 || result.reads.count() == 0) {
    rows.push_back(row_of("writes", result.writes, result.elapsed));
  }
  if (result.reads.count() > 0) {
    rows.push_back(row_of("reads", result.reads, result.elapsed));
  }
  std::string text = table(rows) +
                     "longest gap between successful requests: " + milliseconds(result.gap) +
                     " ms in " + number("%.1f", seconds(result.elapsed)) + " s\n";
  for (const auto& [name, count] : result.errors) {
    text += "errors: " + std::to_string(count) + " x " + name + "\n";
  }
  if (result.not_sent > 0) {
    text += "not sent: " + std::to_string(result.not_sent) +
            " scheduled requests, because all connections were busy\n";
  }
  return text;
}

std::string bench_json(const BenchResult& result) {
  boost::json::object errors;
  for (const auto& [name, count] : result.errors) {
    errors[name] = count;
  }
  const boost::json::object report = {{"seconds", seconds(result.elapsed)},
                                      {"writes", object_of(result.writes, result.elapsed)},
                                      {"reads", object_of(result.reads, result.elapsed)},
                                      {"longest_gap_us", result.gap.count()},
                                      {"not_sent", result.not_sent},
                                      {"errors", std::move(errors)}};
  return boost::json::serialize(report) + "\n";
}

std::size_t Latencies::bucket_of(std::uint64_t value) {
  constexpr std::size_t half = 1U << (exact_bits - 1);
  const auto bits = static_cast<std::size_t>(std::bit_width(value));
  if (bits <= exact_bits) {
    return value;
  }
  const std::size_t shift = bits - exact_bits;
  return shift * half + (value >> shift);
}

std::uint64_t Latencies::highest_in(std::size_t bucket) {
  constexpr std::size_t half = 1U << (exact_bits - 1);
  if (bucket < 2 * half) {
    return bucket;
  }
  const std::size_t shift = bucket / half - 1;
  return ((bucket % half + half + 1) << shift) - 1;
}

void Latencies::add(Duration took) {
  constexpr std::uint64_t highest = (std::uint64_t{1} << values_bits) - 1;
  const auto value = static_cast<std::uint64_t>(std::max<Duration::rep>(took.count(), 0));
  ++counts_[bucket_of(std::min(value, highest))];
  ++count_;
  sum_ += value;
  max_ = std::max(max_, took);
}

Duration Latencies::mean() const {
  return Duration(count_ == 0 ? 0 : static_cast<Duration::rep>(sum_ / count_));
}

Duration Latencies::percentile(double percent) const {
  const auto wanted =
      static_cast<std::uint64_t>(std::ceil(static_cast<double>(count_) * percent / 100.0));
  std::uint64_t seen = 0;
  for (std::size_t bucket = 0; bucket < buckets && count_ > 0; ++bucket) {
    seen += counts_[bucket];
    if (seen >= std::max<std::uint64_t>(wanted, 1)) {
      return std::min(max_, Duration(highest_in(bucket)));
    }
  }
  return max_;
}

}  // namespace graftd
