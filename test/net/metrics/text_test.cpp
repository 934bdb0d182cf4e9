#include "net/metrics/text.hpp"

#include "net/metrics/process.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

// Tests the Prometheus text format, histograms, and the process metrics.

using namespace graftd::metrics;

namespace graftd::test {

namespace {

std::string render_text(TextWriter&& metrics) { return std::move(metrics).to_response().body; }

// Returns the value of the unlabeled metric `name` in `text`. Fails the test if the metric is
// missing.
double metric_value(const std::string& text, const std::string& name) {
  const std::size_t pos = text.find("\n" + name + " ");
  REQUIRE(pos != std::string::npos);
  return std::strtod(text.c_str() + pos + name.size() + 2, nullptr);
}

}  // namespace

TEST_CASE("a metric is rendered as a HELP line, a TYPE line and its samples") {
  TextWriter metrics;
  metrics.counter("seen_total", "So many.", std::uint64_t{3});
  metrics.gauge("heat", "By place.");
  metrics.sample({{"place", "a\\b\n\"c\""}, {"side", "in"}}, 0.5);
  CHECK(render_text(std::move(metrics)) ==
        "# HELP seen_total So many.\n"
        "# TYPE seen_total counter\n"
        "seen_total 3\n"
        "# HELP heat By place.\n"
        "# TYPE heat gauge\n"
        "heat{place=\"a\\\\b\\n\\\"c\\\"\",side=\"in\"} 0.5\n");
}

TEST_CASE("a histogram counts each duration in one bucket and is rendered cumulatively") {
  net::Histogram histogram;
  for (const std::int64_t us : {-1, 0, 50, 51, 10'000'000, 10'000'001}) {
    histogram.observe(Duration(us));
  }
  const net::Histogram::Snapshot snapshot = histogram.snapshot();
  CHECK(snapshot.counts.front() == 3);
  CHECK(snapshot.counts[1] == 1);
  CHECK(snapshot.counts[snapshot.counts.size() - 2] == 1);
  CHECK(snapshot.counts.back() == 1);
  CHECK(snapshot.count() == 6);

  TextWriter metrics;
  metrics.histogram("wait_seconds", "Waiting.");
  metrics.sample({{"of", "x"}}, snapshot);
  const std::string text = render_text(std::move(metrics));
  const auto has = [&](const std::string& line) { return text.find(line) != std::string::npos; };
  CHECK(has("\nwait_seconds_bucket{of=\"x\",le=\"0.00005\"} 3\n"));
  CHECK(has("\nwait_seconds_bucket{of=\"x\",le=\"0.0001\"} 4\n"));
  CHECK(has("\nwait_seconds_bucket{of=\"x\",le=\"10\"} 5\n"));
  CHECK(has("\nwait_seconds_bucket{of=\"x\",le=\"+Inf\"} 6\n"));
  CHECK(has("\nwait_seconds_sum{of=\"x\"} 20.000102\n"));
  CHECK(has("\nwait_seconds_count{of=\"x\"} 6\n"));
}

TEST_CASE("histogram snapshots can be added") {
  net::Histogram histogram;
  histogram.observe(std::chrono::milliseconds(3));
  net::Histogram::Snapshot sum = histogram.snapshot();
  sum += histogram.snapshot();
  CHECK(sum.count() == 2);
  CHECK(sum.sum_us == 6000);
}

TEST_CASE("process metrics report the start time, memory, CPU time and open files") {
  const ProcessMetrics process;
  const auto scrape = [&process] {
    TextWriter metrics;
    process.add_to(metrics);
    return render_text(std::move(metrics));
  };
  const std::string before = scrape();
  const double now =
      std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
  CHECK(metric_value(before, "process_start_time_seconds") <= now);
  CHECK(metric_value(before, "process_start_time_seconds") > now - 3600);
  CHECK(metric_value(before, "process_resident_memory_bytes") > 100'000);
  CHECK(metric_value(before, "process_virtual_memory_bytes") >
        metric_value(before, "process_resident_memory_bytes"));
  CHECK(metric_value(before, "process_cpu_seconds_total") < 3600);
  const std::vector<std::ifstream> files = [] {
    std::vector<std::ifstream> opened;
    for (int i = 0; i < 5; ++i) {
      opened.emplace_back("/dev/null");
    }
    return opened;
  }();
  CHECK(metric_value(scrape(), "process_open_fds") == metric_value(before, "process_open_fds") + 5);
  CHECK(metric_value(before, "process_max_fds") >= metric_value(before, "process_open_fds"));
}

}  // namespace graftd::test
