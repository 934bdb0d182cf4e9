#include "test/viz/server/fixture.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the Origin and Host checks that protect vizor against CSRF and DNS rebinding.

using namespace graftd::viz::server;
using namespace graftd;
using namespace graftd::test;

TEST_CASE("cross-origin browser requests are rejected on every path") {
  Options options;
  options.run_command = [](const CommandLine&, const auto&) { return CommandResult{}; };
  const TestServer server(options);
  const auto status_for = [&](const std::string& method_and_path, const std::string& headers) {
    RawClient client(server.port);
    client.send(method_and_path + " HTTP/1.1\r\nContent-Length: 0\r\n" + headers + "\r\n");
    return status_of(client.read_response());
  };
  for (const char* request : {"GET /",
                              "GET /app.js",
                              "GET /nothing",
                              "GET /livez",
                              "GET /metrics",
                              "GET /api/status",
                              "GET /api/events",
                              "GET /api/checks",
                              "GET /api/search?q=a",
                              "GET /api/histogram",
                              "GET /ws",
                              "POST /api/command",
                              "POST /log",
                              "POST /ingest",
                              "OPTIONS /log"}) {
    CAPTURE(request);
    CHECK(status_for(request, "Host: localhost\r\nOrigin: http://evil.example\r\n") == 403);
    CHECK(status_for(request, "Host: localhost\r\nSec-Fetch-Site: cross-site\r\n") == 403);
    CHECK(status_for(request, "Host: evil.example\r\nOrigin: http://evil.example\r\n") == 421);
    CHECK(status_for(request, "Host: evil.example\r\nAccept-Language: en\r\n") == 421);
  }
  CHECK(status_for("POST /log", "Host: vizor.prod.example:8090\r\n") == 204);
}

TEST_CASE("a WebSocket is accepted for a configured host name and rejected for an unknown one") {
  Options options;
  options.hosts = {"vizor.example"};
  const TestServer server(options);
  const auto status_for = [&](const std::string& host) {
    RawClient client(server.port);
    client.send("GET /ws HTTP/1.1\r\nHost: " + host + "\r\nOrigin: http://" + host +
                "\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n");
    return status_of(client.read_response(true));
  };
  CHECK(status_for("localhost:18090") == 101);
  CHECK(status_for("vizor.example") == 101);
  CHECK(status_for("foreign.example") == 421);
}
