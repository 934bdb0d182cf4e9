#include "net/http/fd_limit.hpp"
#include "net/http/rejection_log.hpp"
#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <malloc.h>
#include <string>
#include <thread>
#include <vector>

// Tests that the HTTP server bounds its resources and serves health checks under overload.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

namespace {

const std::string health_check = "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n";
const std::string ordinary_get = "GET /x HTTP/1.1\r\nHost: a\r\n\r\n";

// Returns the number of heap bytes that this process has allocated.
std::size_t bytes_in_use() {
  const auto info = ::mallinfo2();
  return info.uordblks + info.hblkhd;
}

ServerOptions options_with_health(net::Resource resource, std::size_t limit) {
  ServerOptions options = options_with_limit(resource, limit);
  options.is_priority = [](const std::string& path) { return path == "/livez" || path == "/join"; };
  return options;
}

std::string send_and_receive(ServerThread& server, const std::string& bytes) {
  RawClient client(server.port());
  client.send(bytes);
  return client.read_response();
}

// Opens `count` connections, each of which sends `bytes` and then stays silent.
std::vector<RawClient> connect_clients(ServerThread& server,
                                       std::size_t count,
                                       const std::string& bytes) {
  std::vector<RawClient> clients;
  while (clients.size() < count) {
    clients.emplace_back(server.port());
    clients.back().send(bytes);
  }
  return clients;
}

}  // namespace

TEST_CASE("small requests are served while stalled uploads use the whole memory budget") {
  constexpr std::size_t limit = 4 << 20;
  const ServerOptions options = options_with_health(net::Resource::memory, limit);
  ServerThread server(options);
  RawClient established(server.port());
  const auto uploads = connect_clients(
      server, 100, "POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 8000000\r\n\r\nb");
  REQUIRE(server.eventually([&] {
    const net::ClientBudgetStats stats = options.budget->stats();
    return stats.evictions.memory + stats.refusals.memory > 0;
  }));
  established.send(ordinary_get);
  CHECK(status_of(established.read_response()) == 200);
  CHECK(status_of(send_and_receive(server, health_check)) == 200);
  // A new client is refused until the connections of the refused uploads have closed.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  while (status_of(send_and_receive(server, ordinary_get)) != 200) {
    REQUIRE(std::chrono::steady_clock::now() < deadline);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  CHECK(server.eventually([&] { return options.budget->stats().used.memory <= limit; }));
}

TEST_CASE("a stalled upload times out long before the request timeout" *
          doctest::test_suite("timing")) {
  ServerOptions options;
  options.body_idle_timeout = std::chrono::milliseconds(60);
  ServerThread server(options);
  const std::string response =
      send_and_receive(server, "POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nab");
  CHECK(status_of(response) == 408);
}

TEST_CASE("a chunked upload that keeps arriving may take longer than the body idle timeout" *
          doctest::test_suite("timing")) {
  ServerOptions options;
  options.body_idle_timeout = std::chrono::seconds(1);
  ServerThread server(options);
  RawClient client(server.port());
  client.send("POST /x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
  for (int i = 0; i < 30; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
    client.send("1\r\nx\r\n");
  }
  client.send("0\r\n\r\n");
  CHECK(client.receive(12) == "HTTP/1.1 200");
}

TEST_CASE("a priority request is served beyond the limit on request bytes") {
  ServerOptions options = options_with_limit(net::Resource::request_bytes, 2);
  options.is_priority = [](std::string_view path) { return path == "/join"; };
  ServerThread server(options);
  const std::string rest =
      " HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nbody\r\n0\r\n\r\n";
  CHECK(status_of(send_and_receive(server, "POST /x" + rest)) == 429);
  CHECK(status_of(send_and_receive(server, "POST /join" + rest)) == 200);
}

TEST_CASE("health checks are served when busy connections have reached the connection limit") {
  std::vector<Responder> parked;
  ServerThread server(options_with_health(net::Resource::connections, 3),
                      [&](const Request& request, const Responder& respond) {
                        request.path == "/park" ? parked.push_back(respond) : respond({});
                      });
  const auto clients = connect_clients(server, 3, "GET /park HTTP/1.1\r\nHost: a\r\n\r\n");
  REQUIRE(server.eventually([&] { return parked.size() == 3; }));
  const std::string rejected = send_and_receive(server, ordinary_get);
  CHECK(status_of(rejected) == 429);
  CHECK(contains(rejected, "too many connections"));
  const std::string healthy = send_and_receive(server, health_check);
  CHECK(status_of(healthy) == 200);
  CHECK(contains(healthy, "\r\nConnection: close\r\n"));
}

TEST_CASE("at the connection limit, an idle connection is evicted for a new client" *
          doctest::test_suite("timing")) {
  net::ClientBudgetOptions budget;
  budget.limits.connections = 3;
  budget.idle_eviction_after = std::chrono::milliseconds(20);
  ServerOptions options;
  options.budget = std::make_shared<net::ClientBudget>(budget);
  ServerThread server(options);
  std::vector<RawClient> clients;
  for (int i = 0; i < 9; ++i) {
    clients.emplace_back(server.port());
    clients.back().send(ordinary_get);
    CHECK(status_of(clients.back().read_response()) == 200);
    std::this_thread::sleep_for(budget.idle_eviction_after);
  }
  CHECK(server.server().connections() == 3);
  clients.back().send(ordinary_get);
  CHECK(status_of(clients.back().read_response()) == 200);
  CHECK(clients.front().at_eof());
}

TEST_CASE("the memory of responses that clients do not read is bounded") {
  constexpr std::size_t response_bytes = 8 << 20;  // More than the kernel's socket buffers hold.
  const ServerOptions options = options_with_limit(net::Resource::memory, 4 * response_bytes);
  ServerThread server(options, [](const Request&, const Responder& respond) {
    respond({.body = std::string(response_bytes, 'x')});
  });
  std::vector<RawClient> clients;
  for (int i = 0; i < 12; ++i) {
    clients.emplace_back(server.port(), 4096);
    clients.back().send(ordinary_get);
  }
  REQUIRE(server.eventually([&] { return options.budget->stats().evictions.memory >= 8; }));
  CHECK(
      server.eventually([&] { return options.budget->stats().used.memory <= 4 * response_bytes; }));
  clients.clear();
  REQUIRE(server.eventually([&] { return options.budget->stats().used.memory == 0; }));
  CHECK(body_of(send_and_receive(server, ordinary_get)).size() == response_bytes);
}

TEST_CASE("an idle connection does not retain the memory of its last response") {
  constexpr std::size_t response_bytes = 1 << 20;
  ServerThread server({}, [](const Request&, const Responder& respond) {
    respond({.body = std::string(response_bytes, 'x')});
  });
  const std::size_t before = bytes_in_use();
  std::vector<RawClient> clients;
  for (int i = 0; i < 40; ++i) {
    clients.emplace_back(server.port());
    clients.back().send(ordinary_get);
    REQUIRE(body_of(clients.back().read_response()).size() == response_bytes);
  }
  CHECK(bytes_in_use() < before + 8 * response_bytes);
}

TEST_CASE("rejections are logged immediately, and then once a minute with a count") {
  std::vector<std::string> logged;
  const auto logger = [&](const std::string& message) { logged.push_back(message); };
  const RejectionLog::Clock::time_point start{};
  RejectionLog rejections;
  for (int second = 0; second < 60; ++second) {
    rejections.add("full", logger, start + std::chrono::seconds(second));
  }
  CHECK(logged == std::vector<std::string>{"rejected an HTTP client: full"});
  rejections.add("full", logger, start + std::chrono::seconds(60));
  REQUIRE(logged.size() == 2);
  CHECK(logged.back() == "rejected an HTTP client: full; 59 more since the last report");
}

TEST_CASE("the connection limit leaves file descriptors for peers and storage") {
  const auto connections_for = [](std::size_t fd_limit) {
    net::ClientBudgetOptions options;
    const bool reduced = fit_to_fd_limit(options, fd_limit);
    CHECK(reduced == (options.limits.connections < net::ClientBudgetOptions().limits.connections));
    CHECK(options.anonymous_limits.connections > 0);
    return options.limits.connections + options.anonymous_limits.connections;
  };
  CHECK(connections_for(65536) == 16384 + 1024);
  CHECK(connections_for(16384 + 1024 + 256) == 16384 + 1024);
  CHECK(connections_for(16384) == 16384 - 256);
  CHECK(connections_for(1024) == 1024 - 256);
  CHECK(connections_for(300) == 150);
  CHECK(connections_for(20) == 10);
}

TEST_CASE("one turn of the event loop accepts several waiting connections, but not a whole flood") {
  const ServerOptions options = options_with_limit(net::Resource::connections, 1000);
  boost::asio::io_context loop;
  Server server(loop, options, {});
  const std::uint16_t port = server.listen({.address = {"127.0.0.1", 0}});
  std::vector<RawClient> clients;
  while (clients.size() < 100) {
    clients.emplace_back(port);
  }
  loop.run_one();
  CHECK(options.budget->stats().used.connections == 16);
}
