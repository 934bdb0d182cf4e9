#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <thread>

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

// The client sends while the server's thread does something else.
TEST_CASE("what a request waited for a busy server belongs to its time") {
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
  // Which one is asked for how long it had waited, the clients cannot choose.
  CHECK(total_latency >= (requests - 16) * busy);
}
