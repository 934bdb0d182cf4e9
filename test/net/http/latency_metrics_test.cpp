#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <thread>

// Tests the request latency histograms of the HTTP server.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

// The client sends each request while the server's thread is blocked.
TEST_CASE("request latency includes the time spent waiting for a busy server") {
  constexpr int requests = 40;
  constexpr std::chrono::milliseconds busy(4);
  ServerThread server;
  RawClient client(server.port());
  for (int i = 0; i < requests; ++i) {
    server.run_on_loop([&] {
      client.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
      std::this_thread::sleep_for(busy);
    });
    REQUIRE(status_of(client.read_response()) == 200);
  }
  std::chrono::microseconds total_latency{};
  std::uint64_t count = 0;
  server.run_on_loop([&] {
    for (const net::Histogram::Snapshot& histogram : server.server().latencies().snapshot()) {
      total_latency += std::chrono::microseconds(histogram.sum_us);
      count += histogram.count();
    }
  });
  CHECK(count == requests);
  // The server samples the queueing delay only on some reads, so the requests before the first
  // sample may be recorded without it.
  CHECK(total_latency >= (requests - 16) * busy);
}
