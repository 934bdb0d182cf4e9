#include "viz/ingest/duplicates.hpp"

#include "test/viz/fixture.hpp"
#include "viz/ingest/ingest.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace graftd::viz::ingest;
using namespace graftd;
using namespace graftd::test;

namespace {

const std::string long_id(64, 'a');

// The same line as log-pilot sends it and as the engine does.
std::string from_file(const std::string& line, std::uint64_t offset) {
  return R"({"@timestamp":"2026-11-23T06:49:32.685Z","docker_container":"web","stream":"stdout",)"
         R"("source":"/host/var/lib/docker/containers/)" +
         long_id + "/" + long_id + R"(-json.log","offset":)" + std::to_string(offset) +
         R"(,"message":")" + line + "\"}";
}

std::string from_docker(const std::string& line, const std::string& nanoseconds) {
  return R"({"message":")" + line + R"(","node":"web","container_id":")" + long_id +
         R"(","stream":"stdout","@timestamp":"2026-11-23T06:49:32.685)" + nanoseconds +
         R"(Z","source":"engine"})";
}

}  // namespace

TEST_CASE("the n-th of equal lines on one way is the n-th on every other") {
  CrossPathDeduplicator deduplicator(100);
  CHECK(deduplicator.insert(1, IngestPath::docker));
  CHECK(deduplicator.insert(1, IngestPath::docker));
  CHECK_FALSE(deduplicator.insert(1, IngestPath::file));
  CHECK_FALSE(deduplicator.insert(1, IngestPath::file));
  CHECK(deduplicator.insert(1, IngestPath::file));
  CHECK_FALSE(deduplicator.insert(1, IngestPath::docker));
  CHECK(deduplicator.insert(2, IngestPath::file));
}

TEST_CASE("the memory of ways is bounded and forgets the oldest") {
  CrossPathDeduplicator deduplicator(10);
  CHECK(deduplicator.insert(0, IngestPath::docker));
  for (std::uint64_t key = 1; key <= 10; ++key) {
    CHECK(deduplicator.insert(key, IngestPath::docker));
  }
  CHECK_FALSE(deduplicator.insert(0, IngestPath::file));
  for (std::uint64_t key = 100; key < 130; ++key) {
    CHECK(deduplicator.insert(key, IngestPath::docker));
  }
  CHECK(deduplicator.insert(0, IngestPath::other));
}

TEST_CASE("a line of a container over log-pilot and over the engine is shown once") {
  Ingester ingester;
  CHECK(ingest_plain(ingester, from_docker("hello", "165000")).accepted == 1);
  CHECK(ingest_plain(ingester, from_file("hello", 100)).duplicate == 1);
  // Logstash sends again what was not answered in time.
  CHECK(ingest_plain(ingester, from_file("hello", 100)).duplicate == 1);
  // Another line with the same words in the same millisecond.
  CHECK(ingest_plain(ingester, from_file("hello", 200)).accepted == 1);
  CHECK(ingest_plain(ingester, from_docker("hello", "165001")).duplicate == 1);
  CHECK(ingest_plain(ingester, from_docker("hello", "165002")).accepted == 1);
}

TEST_CASE("a node's event that was pushed is not shown again from its log") {
  Ingester ingester;
  const std::string event = event_line({.node = "node0", .seq = 7});
  CHECK(ingest_plain(ingester, event).accepted == 1);
  std::string quoted;
  for (const char c : event) {
    quoted += c == '"' || c == '\\' ? std::string("\\") + c : std::string(1, c);
  }
  CHECK(ingest_plain(ingester, from_docker(quoted, "165000")).duplicate == 1);
  CHECK(ingest_plain(ingester, from_file(quoted, 300)).duplicate == 1);
}
