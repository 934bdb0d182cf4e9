#include "net/http/fd_limit.hpp"
#include "net/http/rejection_log.hpp"
#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <malloc.h>
#include <string>
#include <thread>
#include <vector>

using namespace graftd;
using namespace graftd::test;

namespace {

const std::string health_check = "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n";
const std::string get_of_a_crowd = "GET /x HTTP/1.1\r\nHost: a\r\n\r\n";

std::size_t bytes_in_use() {
  const auto info = ::mallinfo2();
  return info.uordblks + info.hblkhd;
}

HttpServerOptions options_with_health() {
  HttpServerOptions options;
  options.goes_first = [](const std::string& path) { return path == "/livez" || path == "/join"; };
  return options;
}

std::string answer_to(ServerThread& server, const std::string& bytes) {
  RawClient client(server.port());
  client.send(bytes);
  return client.answer();
}

// Clients that connect and say no more than `bytes`.
std::vector<RawClient> crowd_of(ServerThread& server, std::size_t count, const std::string& bytes) {
  std::vector<RawClient> crowd;
  while (crowd.size() < count) {
    crowd.emplace_back(server.port());
    crowd.back().send(bytes);
  }
  return crowd;
}

}  // namespace

TEST_CASE("health checks are answered while uploads that stall hold all the memory") {
  HttpServerOptions options = options_with_health();
  options.in_flight_bytes_max = 60 * 65536;
  ServerThread server(options);
  const auto uploads =
      crowd_of(server, 60, "POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 8000000\r\n\r\nb");
  REQUIRE(server.eventually([&] { return server.server().in_flight_bytes() == 60 * 65536; }));
  CHECK(status_of(answer_to(server, get_of_a_crowd)) == 429);
  CHECK(status_of(answer_to(server, health_check)) == 200);
  CHECK(status_of(answer_to(
            server, "POST /join HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nbody")) == 200);
}

TEST_CASE("an upload that stalls is cut off long before its whole time is over") {
  HttpServerOptions options;
  options.body_pause_max = std::chrono::milliseconds(60);
  ServerThread server(options);
  const std::string answer =
      answer_to(server, "POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nab");
  CHECK(status_of(answer) == 408);
}

TEST_CASE("health checks are answered while others have all connections") {
  HttpServerOptions options = options_with_health();
  options.connections_max = 3;
  options.connections_reserved = 2;
  ServerThread server(options);
  const auto crowd = crowd_of(server, 3, "");
  REQUIRE(server.eventually([&] { return server.server().connections() == 3; }));
  const std::string refused = answer_to(server, get_of_a_crowd);
  CHECK(status_of(refused) == 429);
  CHECK(contains(refused, "3 connections are open"));
  const std::string healthy = answer_to(server, health_check);
  CHECK(status_of(healthy) == 200);
  CHECK(contains(healthy, "\r\nConnection: close\r\n"));
}

TEST_CASE("who has asked nothing for a while gives way to who comes") {
  HttpServerOptions options;
  options.connections_max = 3;
  options.gives_way_after = std::chrono::milliseconds(20);
  ServerThread server(options);
  std::vector<RawClient> clients;
  for (int i = 0; i < 9; ++i) {
    clients.emplace_back(server.port());
    clients.back().send(get_of_a_crowd);
    CHECK(status_of(clients.back().answer()) == 200);
    std::this_thread::sleep_for(options.gives_way_after);
  }
  CHECK(server.server().connections() == 3);
  clients.back().send(get_of_a_crowd);
  CHECK(status_of(clients.back().answer()) == 200);
  CHECK(clients.front().at_end());
}

TEST_CASE("answers that nobody takes fill no more memory than there is for them") {
  constexpr std::size_t answer_bytes = 8 << 20;  // more than the kernel takes
  HttpServerOptions options;
  options.untaken_bytes_max = 3 * answer_bytes;
  ServerThread server(options, [](const HttpRequest&, const HttpRespond& respond) {
    respond({.body = std::string(answer_bytes, 'x')});
  });
  std::vector<RawClient> crowd;
  for (int i = 0; i < 12; ++i) {
    crowd.emplace_back(server.port(), 4096);
    crowd.back().send(get_of_a_crowd);
  }
  REQUIRE(server.eventually([&] { return server.server().refusals() >= 8; }));
  CHECK(server.server().in_flight_bytes() <= 4 * answer_bytes);
  CHECK(body_of(answer_to(server, get_of_a_crowd)).size() == answer_bytes);
}

TEST_CASE("who took its answer and stays holds no memory of it") {
  constexpr std::size_t answer_bytes = 1 << 20;
  ServerThread server({}, [](const HttpRequest&, const HttpRespond& respond) {
    respond({.body = std::string(answer_bytes, 'x')});
  });
  const std::size_t before = bytes_in_use();
  std::vector<RawClient> crowd;
  for (int i = 0; i < 40; ++i) {
    crowd.emplace_back(server.port());
    crowd.back().send(get_of_a_crowd);
    REQUIRE(body_of(crowd.back().answer()).size() == answer_bytes);
  }
  CHECK(bytes_in_use() < before + 8 * answer_bytes);
}

TEST_CASE("who has a reserved connection and asks nothing makes room") {
  HttpServerOptions options = options_with_health();
  options.connections_max = 1;
  options.connections_reserved = 2;
  ServerThread server(options);
  for (const char* said : {"", "GET /livez HT", "POST /join HTTP/1.1\r\nContent-Length: 9\r\n"}) {
    CAPTURE(said);
    const auto crowd = crowd_of(server, 10, said);
    CHECK(status_of(answer_to(server, health_check)) == 200);
    CHECK(server.server().connections() <= 3);
  }
}

TEST_CASE("refusals are told at once, and then once a minute with their number") {
  std::vector<std::string> told;
  const auto say = [&](const std::string& sentence) { told.push_back(sentence); };
  const Refusals::Clock::time_point start{};
  Refusals refusals;
  for (int second = 0; second < 60; ++second) {
    refusals.add("full", say, start + std::chrono::seconds(second));
  }
  CHECK(told == std::vector<std::string>{"an HTTP client was refused: full"});
  refusals.add("full", say, start + std::chrono::seconds(60));
  REQUIRE(told.size() == 2);
  CHECK(told.back() == "an HTTP client was refused: full; 59 more since the last report");
}

TEST_CASE("HTTP leaves files to peers and the disk, however few there are") {
  const auto connections_of = [](std::size_t files) {
    HttpServerOptions options;
    const bool fewer = leave_files_free(options, files);
    CHECK(fewer == (options.connections_max < HttpServerOptions().connections_max));
    return options.connections_max + options.connections_reserved;
  };
  CHECK(connections_of(65536) == 16384 + 64);
  CHECK(connections_of(16384 + 64 + 256) == 16384 + 64);
  CHECK(connections_of(16384) == 16384 - 256);
  CHECK(connections_of(1024) == 1024 - 256);
  CHECK(connections_of(300) == 150);
  CHECK(connections_of(20) == 10);
}
