#pragma once

#include "viz/eventlog/event_log.hpp"
#include "viz/ingest/ingest.hpp"

#include <boost/json/value.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::test {

constexpr std::int64_t second_us = 1'000'000;

inline constexpr std::int64_t start_us = 1'700'000'000'000'000;

// Returns the contents of a file under test/fixtures. Fails the test if the file is missing.
std::string read_fixture(const std::string& path);
std::vector<std::string> split_lines(const std::string& text);

// A line as Logstash sends it after log-pilot.
std::string log_document(const std::string& node, const std::string& line, std::uint64_t offset);

// A line of the event stream. `details` is the inside of "d".
struct EventFields {
  std::string node = "node0";
  std::uint64_t incarnation = 1;
  std::uint64_t seq = 1;
  std::int64_t hlc_us = start_us;
  std::uint32_t counter = 0;
  std::string type = "node.stat";
  std::uint64_t term = 1;
  std::string details;
  std::string cluster_id = "01RUN";
};

std::string event_line(const EventFields& fields);
viz::ingest::StoredEvent stored_event(const EventFields& fields);

// Takes a body that needs no decoding.
viz::ingest::IngestResult ingest_plain(viz::ingest::Ingester& ingester,
                                       std::string_view body,
                                       std::int64_t now_us = start_us);

boost::json::value parse(std::string_view text);

}  // namespace graftd::test
