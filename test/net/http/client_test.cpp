#include "net/http/client.hpp"

#include "test/net/closed_port.hpp"
#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <array>
#include <expected>
#include <netinet/in.h>
#include <stdexcept>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

// Tests the blocking HTTP client against a real server and against canned responses.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Request plain_request(std::string method, std::string target, std::string body = "") {
  Request request;
  request.method = std::move(method);
  request.target = std::move(target);
  request.body = std::move(body);
  return request;
}

// A TCP server that sends the next of `responses` on each new connection, after the first bytes of
// a request arrive. It then closes the connection unless `keep_open` is true.
class CannedServer {
 public:
  explicit CannedServer(std::vector<std::string> responses, bool keep_open = false)
      : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    if (::bind(listener_, reinterpret_cast<const sockaddr*>(&address), size) != 0 ||
        ::listen(listener_, 8) != 0 ||
        ::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size) != 0) {
      throw std::runtime_error("cannot listen");
    }
    port_ = ntohs(address.sin_port);
    thread_ =
        std::thread([this, canned = std::move(responses), keep_open] { run(canned, keep_open); });
  }

  ~CannedServer() {
    ::shutdown(listener_, SHUT_RDWR);
    thread_.join();
    ::close(listener_);
    for (const int socket : open_sockets_) {
      ::close(socket);
    }
  }

  CannedServer(const CannedServer&) = delete;
  CannedServer& operator=(const CannedServer&) = delete;

  std::uint16_t port() const { return port_; }

 private:
  void run(const std::vector<std::string>& responses, bool keep_open) {
    for (const std::string& response : responses) {
      const int socket = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
      if (socket < 0) {
        return;
      }
      std::array<char, 4096> bytes{};
      [[maybe_unused]] const ssize_t size = ::recv(socket, bytes.data(), bytes.size(), 0);
      ::send(socket, response.data(), response.size(), MSG_NOSIGNAL);
      if (keep_open) {
        open_sockets_.push_back(socket);
      } else {
        ::close(socket);
      }
    }
  }

  int listener_;
  std::uint16_t port_ = 0;
  std::vector<int> open_sockets_;
  std::thread thread_;
};

// Sends one request to a CannedServer that replies with `response`. With `keep_open`, the timeout
// is 200 ms.
std::expected<Response, ClientError> call_canned(const std::string& response,
                                                 ClientLimits limits = {},
                                                 bool keep_open = false,
                                                 std::string method = "GET") {
  CannedServer server({response}, keep_open);
  Client connection({"127.0.0.1", server.port()}, seconds(5), limits);
  return connection.call(plain_request(std::move(method), "/"),
                         keep_open ? milliseconds(200) : seconds(5));
}

}  // namespace

TEST_CASE("successive calls of a client reuse one connection") {
  ServerThread server;
  Client connection({"127.0.0.1", server.port()}, seconds(5));
  for (int i = 0; i < 3; ++i) {
    const auto result =
        connection.call(plain_request("POST", "/x?y", std::to_string(i)), seconds(5));
    REQUIRE(result.has_value());
    CHECK(result->status == 200);
    CHECK(result->body == "POST /x?y " + std::to_string(i));
  }
  CHECK(server.server().connections() == 1);
  const auto head = connection.call(plain_request("HEAD", "/"), seconds(5));
  REQUIRE(head.has_value());
  CHECK(head->body.empty());
  const auto empty = connection.call(plain_request("POST", "/"), seconds(5));
  REQUIRE(empty.has_value());
  CHECK(empty->status == 200);
}

TEST_CASE("an HTTP error status is returned as an ordinary response") {
  ServerThread server(
      {}, [](Request, Responder respond) { respond(json_error(503, "no_quorum", "no leader")); });
  Client connection({"localhost", server.port()}, seconds(5));
  const auto result = connection.call(plain_request("GET", "/"), seconds(5));
  REQUIRE(result.has_value());
  CHECK(result->status == 503);
  REQUIRE(result->header("Content-Type") != nullptr);
}

TEST_CASE("a request that fails to connect is reported as certainly not handled") {
  const test::ClosedPort closed;
  Client refused({"127.0.0.1", closed.port()}, seconds(5));
  const auto result = refused.call(plain_request("GET", "/"), seconds(5));
  REQUIRE_FALSE(result.has_value());
  CHECK_FALSE(result.error().maybe_handled);
  CHECK(result.error().message ==
        "cannot connect to " + to_string(refused.endpoint()) + ": Connection refused");
  Client unknown({"no.such.name.invalid", 1}, seconds(5));
  const auto unresolved = unknown.call(plain_request("GET", "/"), seconds(5));
  REQUIRE_FALSE(unresolved.has_value());
  CHECK_FALSE(unresolved.error().maybe_handled);
  CHECK(contains(unresolved.error().message, "cannot resolve the host name"));
}

TEST_CASE("a request with a line break in its method, target or a header is not sent") {
  const test::ClosedPort closed;
  Client connection({"127.0.0.1", closed.port()}, seconds(5));
  Request request = plain_request("GET", "/");
  request.headers.emplace_back("X", "1\r\nY: 2");
  for (const Request& bad :
       {plain_request("GET", "/ HTTP/1.1\r\n"), plain_request("GET\r\n", "/"), request}) {
    const auto result = connection.call(bad, seconds(5));
    REQUIRE_FALSE(result.has_value());
    CHECK_FALSE(result.error().maybe_handled);
    CHECK(contains(result.error().message, "line break"));
  }
}

TEST_CASE("a request that was sent but got no valid response is reported as maybe handled" *
          doctest::test_suite("timing")) {
  struct Row {
    std::string response;
    bool keep_open;
    std::string message;
  };

  const Row rows[] = {
      {"", false, "closed the connection before the response"},
      {"", true, "no response before the timeout"},
      {"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nab", false, "closed the connection before"},
      {"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nab", true, "no response before the timeout"},
      {"HTTP/1.1 200 OK\r\nContent-", false, "closed the connection before"},
      {"SSH-2.0-OpenSSH_9.2\r\n\r\n", false, "not valid HTTP"},
      {"HTTP/1.1 100 Continue\r\n\r\n", false, "closed the connection before"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.response);
    const auto result = call_canned(row.response, {}, row.keep_open);
    REQUIRE_FALSE(result.has_value());
    CHECK(result.error().maybe_handled);
    CAPTURE(result.error().message);
    CHECK(contains(result.error().message, row.message));
    CHECK(result.error().message.starts_with("127.0.0.1:"));
  }
}

TEST_CASE("responses are parsed with every kind of body framing") {
  const std::string head = "HTTP/1.1 200 OK\r\n";

  struct Row {
    std::string response;
    std::string method;
    std::string body;
  };

  const Row rows[] = {
      {head + "Content-Length: 2\r\n\r\nab", "GET", "ab"},
      {head + "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n", "GET", "ab"},
      {head + "\r\nuntil the end", "GET", "until the end"},
      {"HTTP/1.1 100 Continue\r\n\r\n" + head + "Content-Length: 2\r\n\r\nab", "POST", "ab"},
      {head + "Content-Length: 200\r\n\r\n", "HEAD", ""},
      {"HTTP/1.1 204 No Content\r\n\r\n", "GET", ""},
  };
  for (const Row& row : rows) {
    CAPTURE(row.response);
    const auto result = call_canned(row.response, {}, false, row.method);
    REQUIRE(result.has_value());
    CHECK(result->body == row.body);
  }
}

TEST_CASE("responses that exceed the size limits are rejected") {
  const ClientLimits limits{.header_bytes_max = 100, .body_bytes_max = 10};
  const auto with_body = [](std::size_t size) {
    return "HTTP/1.1 200 OK\r\nContent-Length: " + std::to_string(size) + "\r\n\r\n" +
           std::string(size, 'b');
  };
  CHECK(call_canned(with_body(9), limits).has_value());
  CHECK(call_canned(with_body(10), limits).has_value());
  for (const std::string& response :
       {with_body(11),
        "HTTP/1.1 200 OK\r\nX: " + std::string(100, 'h') + "\r\nContent-Length: 0\r\n\r\n",
        "HTTP/1.1 200 OK\r\n\r\n" + std::string(11, 'b')}) {
    const auto result = call_canned(response, limits);
    REQUIRE_FALSE(result.has_value());
    CHECK(contains(result.error().message, "exceeds this client's size limit"));
  }
}

TEST_CASE("the client reconnects if the server closed the idle connection" *
          doctest::test_suite("timing")) {
  ServerOptions options;
  options.idle_timeout = milliseconds(20);
  ServerThread server(options);
  Client connection({"127.0.0.1", server.port()}, seconds(5));
  CHECK(connection.call(plain_request("GET", "/"), seconds(5)).has_value());
  REQUIRE(server.eventually([&] { return server.server().connections() == 0; }));
  CHECK(connection.call(plain_request("POST", "/", "b"), seconds(5)).has_value());
}

TEST_CASE("after a failure the next call uses a new connection") {
  CannedServer server({"garbage\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"}, true);
  Client connection({"127.0.0.1", server.port()}, seconds(5));
  CHECK_FALSE(connection.call(plain_request("GET", "/"), seconds(5)).has_value());
  CHECK(connection.call(plain_request("GET", "/"), seconds(5)).has_value());
}

TEST_CASE("the client receives the response when the server rejects a body early") {
  ServerOptions options;
  options.body_bytes_max = 10;
  ServerThread server(options);
  Client connection({"127.0.0.1", server.port()}, seconds(5));
  const auto result =
      connection.call(plain_request("POST", "/", std::string(900'000, 'b')), seconds(5));
  REQUIRE(result.has_value());
  CHECK(result->status == 413);
}
