#include "viz/server/server.hpp"

#include "test/harness/support.hpp"
#include "test/viz/server/fixture.hpp"
#include "viz/server/assets.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

#include <chrono>
#include <filesystem>
#include <string>
#include <unistd.h>
#include <vector>

// Tests vizor's HTTP and WebSocket endpoints against a running server.

using namespace graftd::viz::server;
using namespace graftd;
using namespace graftd::test;

namespace {

namespace json = boost::json;

// A minimal WebSocket client that stands in for the web UI. It sends `hello` on connecting.
class TestUiClient {
 public:
  explicit TestUiClient(std::uint16_t port,
                        const std::string& hello = R"({"type":"hello","after":-1})")
      : client_(port) {
    client_.send(
        "GET /ws HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
        "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n");
    status = status_of(client_.read_response(true));
    send(hello);
  }

  // Sends one text frame with an all-zero mask. Requires: `text` is shorter than 126 bytes.
  void send(const std::string& text) {
    std::string frame = "\x81";
    frame += static_cast<char>(0x80 | text.size());
    client_.send(frame + std::string(4, '\0') + text);
  }

  // Returns the next message, reassembled from its fragments. Skips control frames.
  json::object receive() {
    std::string text;
    bool is_final = false;
    while (!is_final) {
      const std::string header = client_.receive(2);
      REQUIRE(header.size() == 2);
      const auto first = static_cast<unsigned char>(header[0]);
      std::size_t size = static_cast<unsigned char>(header[1]) & 0x7fU;
      if (size >= 126) {
        const std::string extended_length = client_.receive(size == 126 ? 2 : 8);
        size = 0;
        for (const char c : extended_length) {
          size = size << 8 | static_cast<unsigned char>(c);
        }
      }
      const std::string payload = client_.receive(size);
      if ((first & 0x0fU) > 2) {
        continue;
      }
      text += payload;
      is_final = (first & 0x80U) != 0;
    }
    return parse(text).as_object();
  }

  // Reads until at least `count` events have arrived and returns each as "NUMBER TEXT".
  std::vector<std::string> receive_events(std::size_t count) {
    std::vector<std::string> texts;
    while (texts.size() < count) {
      const json::object message = receive();
      if (message.at("type") != "events") {
        continue;
      }
      for (const json::value& event : message.at("events").as_array()) {
        texts.push_back(std::to_string(event.at("n").to_number<std::int64_t>()) + " " +
                        std::string(event.at("text").as_string()));
      }
      state = message.at("state");
    }
    return texts;
  }

  unsigned status = 0;  // The HTTP status of the upgrade response.
  json::value state;    // The "state" field of the latest events message.

 private:
  RawClient client_;
};

}  // namespace

TEST_CASE("an ingest response counts the accepted, duplicate and malformed documents") {
  const TestServer server;
  const std::string document = log_document("node0", "hello", 1);
  const std::string first = server.post("/log", document);
  CHECK(status_of(first) == 200);
  CHECK(body_of(first) == "{\"accepted\":1,\"duplicate\":0,\"malformed\":0}\n");
  CHECK(body_of(server.post("/log", document)) ==
        "{\"accepted\":0,\"duplicate\":1,\"malformed\":0}\n");
  CHECK(body_of(server.post("/log", "no json")) ==
        "{\"accepted\":0,\"duplicate\":0,\"malformed\":1}\n");
  CHECK(body_of(server.post("/log", "[]")) == "{\"accepted\":0,\"duplicate\":0,\"malformed\":0}\n");
  CHECK(status_of(server.post("/log", "")) == 204);
  CHECK(body_of(server.post("/ingest", event_batch("node0", 1, 3))) ==
        "{\"accepted\":3,\"duplicate\":0,\"malformed\":0}\n");
  CHECK(wait_for_events(server, 4));
}

TEST_CASE("the ingest endpoints accept only POST") {
  const TestServer server;
  for (const char* path : {"/log", "/ingest"}) {
    const std::string response = server.get(path);
    CHECK(status_of(response) == 405);
    CHECK(contains(response, "Allow: POST"));
  }
}

TEST_CASE("pipelined requests are answered in order") {
  const TestServer server;
  RawClient client(server.port);
  client.send(TestServer::post_request("/log", log_document("node0", "a", 1)) +
              TestServer::post_request("/log", log_document("node0", "a", 1)));
  CHECK(contains(client.read_response(), "\"accepted\":1"));
  CHECK(contains(client.read_response(), "\"duplicate\":1"));
}

TEST_CASE("a client that stalls after its headers does not block other clients") {
  const TestServer server;
  RawClient stalled(server.port);
  stalled.send("POST /log HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n{");
  CHECK(status_of(server.post("/log", "[]")) == 200);
}

TEST_CASE("a full queue responds with 429, and queued bodies are still ingested") {
  Options options;
  options.queue = {.bodies_max = 1, .bytes_max = 1 << 20};
  const TestServer server(options);
  std::string large = "[";
  for (std::uint64_t i = 0; i < 400; ++i) {
    large += (i > 0 ? "," : "") + log_document("node0", std::string(50'000, 'x'), i);
  }
  large += "]";
  bool rejected = false;
  for (std::uint64_t round = 0; round < 20 && !rejected; ++round) {
    RawClient first(server.port);
    first.send(TestServer::post_request("/log", large));
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
    while (contains(server.get("/api/status"), "\"queued_bodies\":0") &&
           std::chrono::steady_clock::now() < deadline) {
    }
    rejected = status_of(server.post("/log", log_document("node1", "x", round))) == 429;
    const std::string response = first.read_response();
    CHECK((contains(response, "\"accepted\":400") || contains(response, "\"duplicate\":400")));
  }
  CHECK(rejected);
}

TEST_CASE("every UI client receives every event in the same order") {
  const TestServer server;
  server.post("/ingest", event_batch("node0", 1, 10));
  REQUIRE(wait_for_events(server, 10));
  TestUiClient first_client(server.port);
  TestUiClient second_client(server.port, R"({"type":"hello"})");
  CHECK(first_client.status == 101);
  const json::object welcome = first_client.receive();
  CHECK(welcome.at("type") == "welcome");
  CHECK(welcome.at("from") == 0);
  CHECK(second_client.receive().at("type") == "welcome");
  for (std::uint64_t i = 0; i < 20; ++i) {
    server.post("/ingest", event_batch("node" + std::to_string(i % 3), 100 + i * 5, 5));
  }
  const std::size_t gaps = parse(body_of(server.get("/api/status")))
                               .at("state")
                               .at("counters")
                               .at("gaps")
                               .to_number<std::size_t>();
  const std::size_t total_events = 110 + gaps;
  const auto received = first_client.receive_events(total_events);
  CHECK(received.size() >= 110);
  CHECK(second_client.receive_events(total_events) == received);
  CHECK(first_client.state.at("nodes").as_object().size() == 3);
}

TEST_CASE("a UI client receives the timeline on connecting, and deltas afterwards") {
  const TestServer server;
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const std::int64_t now_us = std::chrono::duration_cast<std::chrono::microseconds>(now).count();
  const auto elect = [&](const std::string& node, std::uint64_t term) {
    server.post("/ingest",
                event_line({.node = node,
                            .seq = term,
                            .hlc_us = now_us + static_cast<std::int64_t>(term),
                            .type = "role.change",
                            .term = term,
                            .details = R"("to":"leader","votes":["node0","node1"])"}));
  };
  elect("node0", 1);
  REQUIRE(wait_for_events(server, 1));
  TestUiClient client(server.port);
  CHECK(client.receive().at("type") == "welcome");
  const json::object timeline = client.receive();
  CHECK(timeline.at("type") == "story");
  CHECK(timeline.at("members") == json::array({"node0"}));
  CHECK(timeline.at("incidents").as_array().size() == 1);
  elect("node1", 2);
  json::object delta;
  while (!delta.contains("leaders") || delta.at("leaders").as_array().size() < 2) {
    delta = client.receive();
  }
  CHECK(delta.at("leaders").as_array().back().at("leader") == "node1");
}

TEST_CASE("a UI client that does not read does not block other clients") {
  const TestServer server;
  const TestUiClient stalled(server.port);
  TestUiClient reader(server.port);
  CHECK(reader.receive().at("type") == "welcome");
  for (std::uint64_t i = 0; i < 20; ++i) {
    CHECK(status_of(server.post("/ingest", event_batch("node0", 1 + i * 500, 500))) == 200);
  }
  CHECK(reader.receive_events(10'000).size() == 10'000);
}

TEST_CASE("a UI client beyond the limit receives an error") {
  Options options;
  options.ui_clients_max = 1;
  const TestServer server(options);
  TestUiClient first_client(server.port);
  CHECK(first_client.receive().at("type") == "welcome");
  TestUiClient second_client(server.port);
  const json::object error = second_client.receive();
  CHECK(error.at("type") == "error");
}

TEST_CASE("/api/events serves past events in pages of limited size") {
  const TestServer server;
  server.post("/ingest", event_batch("node0", 1, 50));
  REQUIRE(wait_for_events(server, 50));
  const json::array events = parse(body_of(server.get("/api/events?from=10&n=5"))).as_array();
  REQUIRE(events.size() == 5);
  CHECK(events[0].at("n") == 10);
  CHECK(parse(body_of(server.get("/api/events"))).as_array().size() == 50);
  CHECK(parse(body_of(server.get("/api/events?from=50"))).as_array().empty());
  CHECK(status_of(server.get("/api/events?n=5001")) == 400);
  CHECK(status_of(server.get("/api/events?from=x")) == 400);
  CHECK(status_of(server.get("/api/nothing")) == 404);
}

TEST_CASE("/api/keyframes serves the cluster states within a page of events") {
  const TestServer server;
  server.post("/ingest", event_batch("node0", 1, 2100));
  REQUIRE(wait_for_events(server, 2100));
  const json::array keyframes = parse(body_of(server.get("/api/keyframes?from=1"))).as_array();
  REQUIRE(keyframes.size() == 2);
  CHECK(keyframes[0].at("n") == 1024);
  CHECK(keyframes[1].at("state").at("nodes").as_object().contains("node0"));
  CHECK(body_of(server.get("/api/keyframes?from=2049")).starts_with("[]"));
  CHECK(status_of(server.get("/api/keyframes?from=x")) == 400);
}

TEST_CASE("/api/status, /metrics and /livez report the state of an idle server") {
  const TestServer server;
  CHECK(contains(body_of(server.get("/api/status")), "Nothing has happened here yet"));
  CHECK(contains(body_of(server.get("/metrics")), "graftd_vizor_events_total 0"));
  CHECK(body_of(server.get("/livez")) == "ok\n");
}

TEST_CASE("cross-origin and DNS-rebinding requests cannot read data") {
  const TestServer server;
  CHECK(status_of(server.get("/api/status", "Origin: http://evil.example\r\n")) == 403);
  CHECK(status_of(server.get("/api/status", "Origin: http://localhost\r\n")) == 200);
  RawClient client(server.port);
  client.send("GET /api/status HTTP/1.1\r\nHost: rebound.example\r\n\r\n");
  CHECK(status_of(client.read_response()) == 421);
  RawClient socket(server.port);
  socket.send(
      "GET /ws HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
      "Origin: http://evil.example\r\nSec-WebSocket-Version: 13\r\n"
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n");
  CHECK(status_of(socket.read_response()) == 403);
}

TEST_CASE("the web UI is served with security headers and supports ETag revalidation") {
  const TestServer server;
  const std::string response = server.get("/");
  CHECK(status_of(response) == 200);
  CHECK(contains(response, "text/html"));
  CHECK(contains(response, "trusted-types 'none'"));
  CHECK(contains(response, "nosniff"));
  CHECK(contains(response, "no-referrer"));
  CHECK(contains(response, "frame-ancestors 'none'"));
  CHECK(contains(response, "Cross-Origin-Resource-Policy: same-origin"));
  // This header would delay the first paint, because it makes the browser start a new process.
  CHECK_FALSE(contains(response, "Cross-Origin-Opener-Policy"));
  const std::size_t at = response.find("ETag: ") + 6;
  const std::string etag = response.substr(at, response.find('\r', at) - at);
  RawClient client(server.port);
  client.send("GET / HTTP/1.1\r\nHost: a\r\nIf-None-Match: " + etag + "\r\n\r\n");
  CHECK(status_of(client.read_response(true)) == 304);
  CHECK(status_of(server.get("/nothing")) == 404);
}

TEST_CASE("the embedded assets are served unchanged") {
  const TestServer server;
  const auto is_ui = [](const EmbeddedAsset& asset) { return !asset.path.ends_with(".scenario"); };
  CHECK(std::ranges::count_if(embedded_assets(), is_ui) == 5);
  for (const EmbeddedAsset& asset : embedded_assets()) {
    CAPTURE(std::string(asset.path));
    CHECK(body_of(server.get(std::string(asset.path))) == asset.content);
  }
}

TEST_CASE("assets are served from the configured directory, and never from outside it") {
  Options options;
  options.assets_directory = source_directory() / "viz/server";
  const TestServer server(options);
  CHECK(status_of(server.get("/server.hpp")) == 200);
  for (const char* path :
       {"/../README.md", "/%2e%2e/README.md", "/./server.hpp", "/nothing.js", "//etc/passwd"}) {
    CAPTURE(path);
    CHECK(status_of(server.get(path)) >= 400);
  }
}

TEST_CASE("/api/search and /api/histogram query the event log") {
  const TestServer server;
  server.post("/ingest", event_batch("node0", 1, 20));
  server.post("/ingest", event_batch("other7", 1, 3));
  REQUIRE(wait_for_events(server, 23));
  const json::object found = parse(body_of(server.get("/api/search?q=OTHER7&n=2"))).as_object();
  CHECK(found.at("numbers").as_array().size() == 2);
  CHECK(found.at("end") == 23);
  CHECK(found.at("first") == 0);
  const json::object backward =
      parse(body_of(server.get("/api/search?q=other7&n=1&before=22"))).as_object();
  CHECK(backward.at("numbers") == json::array{21});
  const json::object full_histogram =
      parse(body_of(server.get("/api/histogram?all&bins=9"))).as_object();
  CHECK(full_histogram.at("starts").as_array().at(0) == 0);
  CHECK(full_histogram.at("starts").as_array().size() ==
        full_histogram.at("bins").as_array().size());
  const json::object histogram =
      parse(body_of(server.get("/api/histogram?width_ms=3600000"))).as_object();
  std::int64_t total = 0;
  for (const json::value& bin : histogram.at("bins").as_array()) {
    for (const auto& [type, count] : bin.as_object()) {
      total += count.to_number<std::int64_t>();
    }
  }
  CHECK(total == 23);
  for (const char* bad_target : {"/api/search",
                                 "/api/search?q=",
                                 "/api/search?q=a&n=0",
                                 "/api/search?q=a&from=x",
                                 "/api/search?q=a&before=x",
                                 "/api/histogram?width_ms=99",
                                 "/api/histogram?bins=1001"}) {
    CHECK(status_of(server.get(bad_target)) == 400);
  }
}

TEST_CASE("a restarted vizor restores its stored events and detects their duplicates") {
  const std::string directory =
      (std::filesystem::temp_directory_path() / ("vizor-store-" + std::to_string(::getpid())))
          .string();
  std::filesystem::remove_all(directory);
  Options options;
  options.store = viz::eventlog::EventFilesOptions{.directory = directory};
  const std::string body = event_batch("node0", 1, 50);
  {
    const TestServer server(options);
    CHECK(contains(server.post("/ingest", body), "\"accepted\":50"));
    CHECK(contains(server.get("/metrics"), "graftd_vizor_store_lost_total 0"));
  }
  {
    const TestServer server(options);
    CHECK(wait_for_events(server, 50));
    CHECK(contains(server.post("/ingest", body), "\"duplicate\":50"));
  }
  std::filesystem::remove_all(directory);
}
