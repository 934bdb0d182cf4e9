#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

// Tests streaming (chunked) and deferred HTTP responses.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

namespace {

// Provides a handler whose streaming response begins with "one". The test supplies each further
// chunk through `writer`. Access the fields only on the loop thread.
struct ChunkSource {
  ChunkWriter writer;
  int chunks_requested = 0;

  Handler handler() {
    return [this](const Request&, const Responder& respond) {
      Response response;
      response.body = "one";
      response.next_chunk = [this](ChunkWriter next) {
        writer = std::move(next);
        ++chunks_requested;
      };
      response.on_shutdown = [this] { writer({.bytes = "bye", .last = true}); };
      respond(std::move(response));
    };
  }
};

constexpr const char* request = "GET /a HTTP/1.1\r\nHost: a\r\n\r\n";

std::string read_headers(RawClient& client) {
  std::string headers;
  while (!headers.ends_with("\r\n\r\n")) {
    const std::string byte = client.receive(1);
    REQUIRE(!byte.empty());
    headers += byte;
  }
  return headers;
}

}  // namespace

TEST_CASE("a streaming body requests each chunk after the previous one is sent, until the last") {
  ChunkSource source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send(request);
  const std::string headers = read_headers(client);
  CHECK(contains(headers, "Transfer-Encoding: chunked"));
  CHECK(contains(headers, "X-Accel-Buffering: no"));
  CHECK(!contains(headers, "Content-Length"));
  CHECK(client.receive(8) == "3\r\none\r\n");
  REQUIRE(server.eventually([&] { return source.chunks_requested == 1; }));
  server.run_on_loop([&] {
    CHECK(server.server().in_flight_requests() == 0);  // A stream may last for days.
    const ChunkWriter once = source.writer;
    once({.bytes = std::string(17, 'x')});
    once({.bytes = "a second time"});
  });
  CHECK(client.receive(4 + 17 + 2) == "11\r\n" + std::string(17, 'x') + "\r\n");
  REQUIRE(server.eventually([&] { return source.chunks_requested == 2; }));
  server.run_on_loop(
      [&] { std::exchange(source.writer, nullptr)({.bytes = "end", .last = true}); });
  CHECK(client.receive(13) == "3\r\nend\r\n0\r\n\r\n");
  client.send(request);
  CHECK(read_headers(client).starts_with("HTTP/1.1 200"));
}

TEST_CASE("a deferred response is delivered later, or destroyed if the client disconnects") {
  Responder responder;
  std::weak_ptr<int> weak_token;
  ServerThread server({}, [&](const Request&, const Responder& respond) {
    Response response;
    const auto token = std::make_shared<int>();
    weak_token = token;
    response.deferred = [&responder, token](const Responder& deferred_responder) {
      responder = deferred_responder;
    };
    respond(std::move(response));
  });
  RawClient waiting_client(server.port());
  waiting_client.send(request);
  REQUIRE(server.eventually([&] { return responder != nullptr; }));
  server.run_on_loop([&] { std::exchange(responder, nullptr)({.body = "at last"}); });
  CHECK(!contains(read_headers(waiting_client), "Connection: close"));
  CHECK(waiting_client.receive(7) == "at last");
  RawClient leaving_client(server.port());
  leaving_client.send(request);
  REQUIRE(server.eventually([&] { return responder != nullptr; }));
  leaving_client.close();
  CHECK(server.eventually([&] { return weak_token.expired(); }));
  server.run_on_loop([&] { std::exchange(responder, nullptr)({.body = "too late"}); });
}

TEST_CASE(
    "a next_chunk callback that finishes the body synchronously stays alive until it returns") {
  bool was_alive = false;
  ServerThread server({}, [&](const Request&, const Responder& respond) {
    Response response;
    response.next_chunk = [&was_alive, token = std::make_shared<int>()](const ChunkWriter& next) {
      bool& result = was_alive;
      const std::weak_ptr<int> weak_token = token;
      next({.bytes = "end", .last = true});
      result = !weak_token.expired();
    };
    respond(std::move(response));
  });
  RawClient client(server.port());
  client.send(request);
  read_headers(client);
  CHECK(client.receive(13) == "3\r\nend\r\n0\r\n\r\n");
  server.run_on_loop([&] { CHECK(was_alive); });
}

TEST_CASE("dropping the ChunkWriter closes the connection without the final chunk") {
  ChunkSource source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send(request);
  read_headers(client);
  CHECK(client.receive(8) == "3\r\none\r\n");
  REQUIRE(server.eventually([&] { return source.chunks_requested == 1; }));
  server.run_on_loop([&] { source.writer = nullptr; });
  CHECK(client.receive(100).empty());
  CHECK(client.at_eof());
}

TEST_CASE("during a stream, further requests wait and a disconnect is detected" *
          doctest::test_suite("timing")) {
  ChunkSource source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send(request);
  read_headers(client);
  client.send(request);
  REQUIRE(server.eventually([&] { return source.chunks_requested == 1; }));
  std::this_thread::sleep_for(std::chrono::milliseconds(100));  // Lets the server read the request.
  server.run_on_loop([&] {
    CHECK(server.server().connections() == 1);
    CHECK(source.chunks_requested == 1);
  });
  client.close();
  CHECK(server.eventually([&] { return server.server().connections() == 0; }));
}

TEST_CASE("stopping the server lets the handler end its streaming body") {
  ChunkSource source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send(request);
  read_headers(client);
  CHECK(client.receive(8) == "3\r\none\r\n");
  REQUIRE(server.eventually([&] { return source.chunks_requested == 1; }));
  server.run_on_loop([&] { server.server().stop(std::chrono::seconds(5), [] {}); });
  CHECK(client.receive(100) == "3\r\nbye\r\n0\r\n\r\n");
}

TEST_CASE("an HTTP/1.0 streaming body is not chunked and ends when the connection closes") {
  ChunkSource source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send("GET /a HTTP/1.0\r\n\r\n");
  CHECK(!contains(read_headers(client), "chunked"));
  CHECK(client.receive(3) == "one");
  REQUIRE(server.eventually([&] { return source.chunks_requested == 1; }));
  server.run_on_loop(
      [&] { std::exchange(source.writer, nullptr)({.bytes = "end", .last = true}); });
  CHECK(client.receive(100) == "end");
  CHECK(client.at_eof());
}
