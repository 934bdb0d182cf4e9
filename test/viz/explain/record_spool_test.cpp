#include "viz/explain/record_spool.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

// Tests RecordSpool, which merges runs of log records by time and spills them to disk.

using namespace graftd::viz::explain;

namespace {

LogRecord record_at(std::int64_t logged_us, MemberKey source) {
  LogRecord record;
  record.logged_us = logged_us;
  record.source = source;
  record.text = std::string(static_cast<std::size_t>(logged_us % 50), 'x');
  return record;
}

// Returns the merged timestamps, with the clock of source 2 shifted by the given amount. Also
// checks that each record's text is intact.
std::vector<std::int64_t> merged_times(RecordSpool& spool, std::int64_t second_source_shift_us) {
  std::vector<std::int64_t> times;
  spool.for_each([&](MemberKey source) { return source == 2 ? second_source_shift_us : 0; },
                 [&](const LogRecord& record) {
                   const std::int64_t unshifted_us =
                       record.logged_us - (record.source == 2 ? second_source_shift_us : 0);
                   CHECK(record.text.size() == static_cast<std::size_t>(unshifted_us % 50));
                   times.push_back(record.logged_us);
                 });
  return times;
}

}  // namespace

TEST_CASE("runs are merged by time, even if most records were spilled to a file") {
  constexpr std::int64_t count = 20'000;
  constexpr std::size_t memory_max = 256 << 10;
  RecordSpool spool(memory_max);
  const std::uint32_t first_run = spool.begin_run();
  const std::uint32_t second_run = spool.begin_run();
  for (std::int64_t i = 0; i < count; ++i) {
    spool.add(first_run, record_at(2 * i, 1));
    spool.add(second_run, record_at(2 * i + 1, 2));
  }
  CHECK(spool.memory_bytes() < memory_max + 4 * RecordSpool::block_bytes);
  const std::vector<std::int64_t> times = merged_times(spool, 0);
  REQUIRE(times.size() == 2 * count);
  for (std::size_t i = 0; i < times.size(); ++i) {
    REQUIRE(times[i] == static_cast<std::int64_t>(i));
  }
  // Correct a slow clock: the records of the second source happened later than logged.
  const std::vector<std::int64_t> shifted = merged_times(spool, 1001);
  CHECK(std::is_sorted(shifted.begin(), shifted.end()));
  CHECK(shifted.back() == 2 * count + 1000);
}

TEST_CASE("runs beyond the limit share the last run") {
  RecordSpool spool;
  std::uint32_t last = 0;
  for (std::size_t i = 0; i < RecordSpool::runs_max + 10; ++i) {
    last = spool.begin_run();
    spool.add(last, record_at(static_cast<std::int64_t>(i), 1));
  }
  CHECK(last == RecordSpool::runs_max - 1);
  CHECK(merged_times(spool, 0).size() == RecordSpool::runs_max + 10);
}
