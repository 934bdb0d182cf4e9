#pragma once

#include "test/net/http/fixture.hpp"
#include "test/net/loop_thread.hpp"
#include "test/viz/fixture.hpp"
#include "viz/server/server.hpp"

#include <boost/json/object.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace graftd::test {

// A vizor server that listens on a free loopback port and runs on its own thread. get() and post()
// open a new connection and return the raw HTTP response.
class TestServer {
 public:
  explicit TestServer(viz::server::Options options = {}) {
    options.host = "127.0.0.1";
    options.port = 0;
    server_.emplace(thread_.loop(), options);
    server_->listen();
    port = server_->port();
    thread_.start();
  }

  ~TestServer() {
    thread_.run_on_loop([this] { server_.reset(); });
  }

  std::string get(const std::string& target, const std::string& headers = "") const {
    RawClient client(port);
    client.send("GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n");
    return client.read_response();
  }

  std::string post(const std::string& target, const std::string& body) const {
    RawClient client(port);
    client.send(post_request(target, body));
    return client.read_response();
  }

  static std::string post_request(const std::string& target, const std::string& body) {
    return "POST " + target + " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n" +
           "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
  }

  std::uint16_t port = 0;

 private:
  LoopThread thread_;
  std::optional<viz::server::Server> server_;
};

// Returns `count` event lines of `node`, numbered from `first_seq` and stamped with the current
// time.
inline std::string event_batch(const std::string& node,
                               std::uint64_t first_seq,
                               std::uint64_t count) {
  std::string body;
  for (std::uint64_t seq = first_seq; seq < first_seq + count; ++seq) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    body +=
        event_line({.node = node,
                    .seq = seq,
                    .hlc_us = std::chrono::duration_cast<std::chrono::microseconds>(now).count(),
                    .counter = static_cast<std::uint32_t>(seq)}) +
        "\n";
  }
  return body;
}

// Polls /api/status until the event log has received `count` events. Returns false after 10 s.
inline bool wait_for_events(const TestServer& server, std::int64_t count) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  while (std::chrono::steady_clock::now() < deadline) {
    const auto status = parse(body_of(server.get("/api/status"))).as_object();
    if (status.at("journal").at("next").to_number<std::int64_t>() >= count) {
      return true;
    }
  }
  return false;
}

}  // namespace graftd::test
