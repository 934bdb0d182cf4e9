#include "net/http/websocket.hpp"

#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

// Tests WebSocket connections (RFC 6455) with a client that builds its frames by hand.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

namespace {

std::string upgrade_request(const std::string& headers = "") {
  return "GET /ws HTTP/1.1\r\nHost: a:80\r\nConnection: keep-alive, Upgrade\r\n"
         "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
         "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n" +
         headers + "\r\n";
}

constexpr std::uint8_t continuation_frame = 0;
constexpr std::uint8_t text_frame = 1;
constexpr std::uint8_t binary_frame = 2;
constexpr std::uint8_t close_frame = 8;
constexpr std::uint8_t ping_frame = 9;

void append_big_endian(std::string& out, std::size_t value, int bytes) {
  for (int shift = (bytes - 1) * 8; shift >= 0; shift -= 8) {
    out.push_back(static_cast<char>(value >> shift));
  }
}

// Returns a masked frame, as a client must send it (RFC 6455 §5.2). The masking key is zero.
std::string masked_frame(std::uint8_t opcode, const std::string& payload) {
  std::string out;
  out.push_back(static_cast<char>(0x80 | opcode));
  if (payload.size() < 126) {
    out.push_back(static_cast<char>(0x80 | payload.size()));
  } else {
    const bool small = payload.size() < 65536;
    out.push_back(static_cast<char>(0x80 | (small ? 126 : 127)));
    append_big_endian(out, payload.size(), small ? 2 : 8);
  }
  return out + std::string(4, '\0') + payload;
}

struct Frame {
  std::uint8_t opcode = 0;
  std::string payload;
};

std::size_t parse_big_endian(const std::string& bytes) {
  std::size_t value = 0;
  for (const char c : bytes) {
    value = value << 8 | static_cast<std::uint8_t>(c);
  }
  return value;
}

// Reads one frame from the server. Returns an empty Frame if the connection closes first.
Frame receive_frame(RawClient& client) {
  const std::string header = client.receive(2);
  if (header.size() < 2) {
    return {};
  }
  std::size_t size = static_cast<std::uint8_t>(header[1]) & 0x7f;
  if (size == 126) {
    size = parse_big_endian(client.receive(2));
  } else if (size == 127) {
    size = parse_big_endian(client.receive(8));
  }
  return {static_cast<std::uint8_t>(header[0] & 0x0f), client.receive(size)};
}

// Reads a text message of `size` bytes, which Beast may have split into several frames.
std::string receive_text(RawClient& client, std::size_t size) {
  std::string text;
  while (text.size() < size) {
    const Frame next = receive_frame(client);
    if (next.payload.empty()) {
      break;
    }
    text += next.payload;
  }
  return text;
}

// A server that echoes text messages on the WebSocket path /ws and owns the accepted sockets.
// Access `sockets` and `closed` only on the loop thread.
struct EchoServer {
  explicit EchoServer(ServerOptions options = {}) : server(std::move(options)) {
    server.run_on_loop([this] {
      server.server().on_websocket(
          "/ws", [this](std::unique_ptr<WebSocket> socket) { accept(std::move(socket)); });
    });
  }

  ~EchoServer() {
    server.run_on_loop([this] { sockets.clear(); });
  }

  void accept(std::unique_ptr<WebSocket> socket) {
    sockets.push_back(std::move(socket));
    WebSocket& accepted = *sockets.back();
    accepted.on_close([this] { ++closed; });
    if (echoes) {
      accepted.on_text([&accepted](std::string text) { accepted.send_text(std::move(text)); });
    }
  }

  RawClient connect(int receive_buffer_bytes = 0) {
    RawClient client(server.port(), receive_buffer_bytes);
    client.send(upgrade_request());
    CHECK(status_of(client.read_response(true)) == 101);
    CHECK(server.eventually([this] { return !sockets.empty(); }));
    return client;
  }

  bool echoes = true;
  int closed = 0;
  std::vector<std::unique_ptr<WebSocket>> sockets;
  ServerThread server;
};

unsigned status_of_upgrade(EchoServer& echo, const std::string& request) {
  RawClient client(echo.server.port());
  client.send(request);
  return status_of(client.read_response(true));
}

}  // namespace

TEST_CASE("the handshake follows RFC 6455, and text messages and pings are echoed") {
  EchoServer echo;
  RawClient client(echo.server.port());
  client.send(upgrade_request("Origin: http://A:80\r\n"));
  const std::string response = client.read_response(true);
  CHECK(status_of(response) == 101);
  CHECK(contains(response, "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo="));
  CHECK_FALSE(contains(response, "Extensions"));
  for (const std::size_t size : {1U, 125U, 126U, 65536U}) {
    const std::string text(size, 't');
    client.send(masked_frame(text_frame, text));
    CHECK(receive_text(client, size) == text);
  }
  client.send(masked_frame(ping_frame, "p"));
  CHECK(receive_frame(client).payload == "p");
  echo.server.run_on_loop([&] { CHECK(echo.sockets[0]->remote().starts_with("127.0.0.1:")); });
}

TEST_CASE("a message of up to 64 KiB is sent as one frame, and a longer one is fragmented") {
  EchoServer echo;
  RawClient client = echo.connect();
  const auto send = [&](std::size_t size) {
    echo.server.run_on_loop([&] { echo.sockets[0]->send_text(std::string(size, 't')); });
  };
  send(65536);
  const Frame single = receive_frame(client);
  CHECK(single.opcode == text_frame);
  CHECK(single.payload.size() == 65536);
  send(65537);
  CHECK(receive_frame(client).payload.size() == 65536);
  const Frame rest = receive_frame(client);
  CHECK(rest.opcode == continuation_frame);
  CHECK(rest.payload == "t");
}

TEST_CASE("only a same-origin request or one without an Origin may open a WebSocket") {
  EchoServer echo;
  CHECK(status_of_upgrade(echo, upgrade_request()) == 101);
  CHECK(status_of_upgrade(echo, upgrade_request("Origin: http://a:80\r\n")) == 101);
  CHECK(status_of_upgrade(echo, upgrade_request("Origin: http://a\r\n")) == 403);
  CHECK(status_of_upgrade(echo, upgrade_request("Origin: http://evil.example\r\n")) == 403);
  CHECK(status_of_upgrade(echo, upgrade_request("Origin: null\r\n")) == 403);
  CHECK(status_of_upgrade(echo, upgrade_request("Origin: http://a:80.evil\r\n")) == 403);
}

TEST_CASE("an invalid WebSocket handshake is rejected") {
  EchoServer echo;
  CHECK(status_of_upgrade(echo, "GET /ws HTTP/1.1\r\nHost: a\r\n\r\n") == 426);
  CHECK(status_of_upgrade(echo,
                          "GET /ws HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\n"
                          "Upgrade: websocket\r\n\r\n") == 400);
  CHECK(status_of_upgrade(echo, upgrade_request("Content-Length: 1\r\n") + "x") == 400);
  CHECK(status_of_upgrade(echo, upgrade_request() + "early") == 400);
  const std::string other = upgrade_request().replace(4, 3, "/no");
  CHECK(status_of_upgrade(echo, other) == 200);
  CHECK(echo.server.eventually([&] { return echo.server.server().connections() == 0; }));
}

TEST_CASE("a message beyond the size limit closes the connection with code 1009") {
  ServerOptions options;
  options.websocket.message_bytes_max = 1000;
  EchoServer echo(options);
  RawClient client = echo.connect();
  for (const std::size_t size : {999U, 1000U}) {
    client.send(masked_frame(text_frame, std::string(size, 't')));
    CHECK(receive_text(client, size).size() == size);
  }
  client.send(masked_frame(text_frame, std::string(1001, 't')));
  const Frame last = receive_frame(client);
  CHECK(last.opcode == close_frame);
  CHECK(parse_big_endian(last.payload.substr(0, 2)) == 1009);
  client.close();
  CHECK(echo.server.eventually([&] { return echo.closed == 1; }));
}

TEST_CASE("a binary message closes the connection with code 1003") {
  EchoServer echo;
  RawClient client = echo.connect();
  client.send(masked_frame(binary_frame, "b"));
  const Frame last = receive_frame(client);
  CHECK(last.opcode == close_frame);
  CHECK(parse_big_endian(last.payload.substr(0, 2)) == 1003);
}

TEST_CASE("a text message that is not UTF-8 closes the connection") {
  EchoServer echo;
  RawClient client = echo.connect();
  client.send(masked_frame(text_frame, "\xff"));
  CHECK(receive_frame(client).opcode == close_frame);
  client.close();
  CHECK(echo.server.eventually([&] { return echo.closed == 1; }));
}

TEST_CASE("with a slow reader, send_text fails at the buffer limit and no queued message is lost") {
  ServerOptions options;
  options.websocket.buffered_bytes_max = 5 << 20;
  EchoServer echo(options);
  RawClient client = echo.connect(4096);
  const std::string text(1 << 20, 'p');
  int done = 0;
  echo.server.run_on_loop([&] {
    WebSocket& socket = *echo.sockets[0];
    for (int i = 0; i < 5; ++i) {
      CHECK(socket.send_text(text, [&](bool sent) { done += sent ? 1 : 0; }));
    }
    CHECK(socket.buffered() == text.size() * 5);
    CHECK_FALSE(socket.send_text("x", [&](bool) { done += 100; }));
  });
  CHECK(receive_text(client, text.size() * 5).size() == text.size() * 5);
  CHECK(echo.server.eventually([&] { return done == 5 && echo.sockets[0]->buffered() == 0; }));
  echo.server.run_on_loop([&] { CHECK(echo.sockets[0]->send_text("x")); });
  CHECK(receive_frame(client).payload == "x");
}

TEST_CASE("a message larger than the buffer limit is sent if the buffer is empty") {
  ServerOptions options;
  options.websocket.buffered_bytes_max = 10;
  EchoServer echo(options);
  RawClient client = echo.connect();
  echo.server.run_on_loop([&] { CHECK(echo.sockets[0]->send_text(std::string(11, 'x'))); });
  CHECK(receive_text(client, 11).size() == 11);
}

TEST_CASE("unsent messages are reported when the connection closes") {
  EchoServer echo;
  RawClient client = echo.connect(4096);
  int unsent = 0;
  echo.server.run_on_loop([&] {
    for (int i = 0; i < 3; ++i) {
      echo.sockets[0]->send_text(std::string(1 << 20, 'x'),
                                 [&](bool sent) { unsent += sent ? 0 : 1; });
    }
  });
  client.close();
  CHECK(echo.server.eventually([&] { return echo.closed == 1; }));
  CHECK(unsent >= 1);
  echo.server.run_on_loop([&] {
    CHECK_FALSE(echo.sockets[0]->send_text("x"));
    echo.sockets[0]->close();
  });
}

TEST_CASE("an idle client is pinged, and disconnected if it does not respond" *
          doctest::test_suite("timing")) {
  ServerOptions options;
  options.websocket.idle_timeout = std::chrono::milliseconds(100);
  EchoServer echo(options);
  RawClient client = echo.connect();
  CHECK(receive_frame(client).opcode == ping_frame);
  CHECK(echo.server.eventually([&] { return echo.closed == 1; }));
  CHECK(echo.server.server().connections() == 0);
}

TEST_CASE("destroying a WebSocket sends a close frame and runs no further callback") {
  EchoServer echo;
  RawClient client = echo.connect();
  echo.server.run_on_loop([&] { echo.sockets.clear(); });
  const Frame last = receive_frame(client);
  CHECK(last.opcode == close_frame);
  CHECK(parse_big_endian(last.payload.substr(0, 2)) == 1001);
  client.send(masked_frame(close_frame, last.payload));
  CHECK(client.at_eof());
  client.close();
  CHECK(echo.server.eventually([&] { return echo.server.server().connections() == 0; }));
  CHECK(echo.closed == 0);
}

TEST_CASE("stopping the server sends a close frame on each WebSocket") {
  EchoServer echo;
  bool done = false;
  RawClient client = echo.connect();
  echo.server.run_on_loop(
      [&] { echo.server.server().stop(std::chrono::seconds(5), [&] { done = true; }); });
  const Frame last = receive_frame(client);
  CHECK(last.opcode == close_frame);
  client.send(masked_frame(close_frame, last.payload));
  client.close();
  CHECK(echo.server.eventually([&] { return done && echo.closed == 1; }));
}

TEST_CASE("a WebSocket counts toward the connection limit") {
  EchoServer echo(options_with_limit(net::Resource::connections, 1));
  RawClient client = echo.connect();
  RawClient rejected(echo.server.port());
  rejected.send("GET /x HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(status_of(rejected.read_response()) == 429);
}
