#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <sys/resource.h>
#include <unistd.h>
#include <utility>
#include <vector>

// Tests the size limits, concurrency limits and timeouts of the HTTP server.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

namespace {

using std::chrono::milliseconds;

// Stores the responder of each request, so that the test decides when to respond.
class PendingResponders {
 public:
  Handler handler() {
    return [this](Request, Responder respond) { responders_.push_back(std::move(respond)); };
  }

  std::size_t size() const { return responders_.size(); }

  // Responds to request number `index`, counted from 0. Call only on the loop thread.
  void respond_to(std::size_t index, std::string body) {
    Response response;
    response.body = std::move(body);
    responders_.at(index)(std::move(response));
  }

  void drop_all() { responders_.clear(); }

 private:
  std::vector<Responder> responders_;
};

const std::string plain_get = "GET /x HTTP/1.1\r\nHost: a\r\n\r\n";

std::string make_post(const std::string& path, std::size_t body_bytes) {
  return "POST " + path + " HTTP/1.1\r\nHost: a\r\nContent-Length: " + std::to_string(body_bytes) +
         "\r\n\r\n" + std::string(body_bytes, 'b');
}

unsigned status_for(ServerThread& server, const std::string& bytes) {
  RawClient client(server.port());
  client.send(bytes);
  return status_of(client.read_response());
}

std::string get_with_header_bytes(std::size_t bytes) {
  const std::string prefix = "GET /x HTTP/1.1\r\nHost: a\r\nX: ";
  return prefix + std::string(bytes - prefix.size() - 4, 'h') + "\r\n\r\n";
}

std::string get_with_target_bytes(std::size_t bytes) {
  return "GET /" + std::string(bytes - 1, 't') + " HTTP/1.1\r\nHost: a\r\n\r\n";
}

std::string get_with_headers(std::size_t count) {
  std::string text = "GET /x HTTP/1.1\r\nHost: a\r\n";
  for (std::size_t i = 1; i < count; ++i) {
    text += "X: 1\r\n";
  }
  return text + "\r\n";
}

}  // namespace

TEST_CASE("the header section is limited to 8 KiB") {
  ServerThread server;
  CHECK(status_for(server, get_with_header_bytes(8191)) == 200);
  CHECK(status_for(server, get_with_header_bytes(8192)) == 200);
  CHECK(status_for(server, get_with_header_bytes(8193)) == 431);
  CHECK(status_for(server, get_with_header_bytes(100'000)) == 431);
}

TEST_CASE("the request target is limited to 4 KiB") {
  ServerThread server;
  CHECK(status_for(server, get_with_target_bytes(4095)) == 200);
  CHECK(status_for(server, get_with_target_bytes(4096)) == 200);
  CHECK(status_for(server, get_with_target_bytes(4097)) == 414);
  CHECK(status_for(server, get_with_target_bytes(9000)) == 414);
}

TEST_CASE("a request is limited to 100 header fields") {
  ServerThread server;
  CHECK(status_for(server, get_with_headers(99)) == 200);
  CHECK(status_for(server, get_with_headers(100)) == 200);
  CHECK(status_for(server, get_with_headers(101)) == 431);
}

TEST_CASE("a body is limited to the size that its path allows") {
  ServerOptions options;
  options.body_bytes_max = 100'000;
  options.body_limit_for_path = [](const std::string& path) {
    return path == "/log"    ? std::optional<std::size_t>(300'000)
           : path == "/bare" ? std::optional<std::size_t>(0)
                             : std::nullopt;
  };
  ServerThread server(options);
  for (const auto& [path, limit] : {std::pair<std::string, std::size_t>("/x", 100'000),
                                    std::pair<std::string, std::size_t>("/log", 300'000)}) {
    CHECK(status_for(server, make_post(path, limit - 1)) == 200);
    CHECK(status_for(server, make_post(path, limit)) == 200);
    CHECK(status_for(server, make_post(path, limit + 1)) == 413);
  }
  CHECK(status_for(server, "POST /bare HTTP/1.1\r\nHost: a\r\n\r\n") == 200);
  CHECK(status_for(server, make_post("/bare", 1)) == 413);
}

TEST_CASE("the default limit of a body is 8 MiB") {
  ServerThread server;
  RawClient client(server.port());
  client.send(make_post("/x", 8 << 20));
  CHECK(body_of(client.read_response()).size() == (8 << 20) + std::string("POST /x? ").size());
  CHECK(status_for(server, make_post("/x", (8 << 20) + 1)) == 413);
}

TEST_CASE("a connection beyond the limit gets 429 with Retry-After") {
  net::ClientBudgetOptions budget;
  budget.limits.connections = 3;
  budget.idle_eviction_after = std::chrono::minutes(1);
  ServerOptions options;
  options.budget = std::make_shared<net::ClientBudget>(budget);
  ServerThread server(options);
  std::vector<RawClient> clients;
  for (int i = 0; i < 3; ++i) {
    clients.emplace_back(server.port());
    clients.back().send(plain_get);
    CHECK(status_of(clients.back().read_response()) == 200);
  }
  RawClient rejected(server.port());
  rejected.send(plain_get);
  const std::string response = rejected.read_response();
  CHECK(status_of(response) == 429);
  CHECK(contains(response, "\r\nRetry-After: 1\r\n"));
  CHECK(contains(response, R"("code":"busy")"));
  CHECK(contains(response, R"("retryable":true)"));
  CHECK(rejected.at_eof());
  rejected.close();
  clients.pop_back();
  REQUIRE(server.eventually([&] { return server.server().connections() == 2; }));
  CHECK(status_for(server, plain_get) == 200);
}

TEST_CASE("a request beyond the in-flight limit gets 429 and keeps its connection") {
  const ServerOptions options = options_with_limit(net::Resource::requests, 2);
  PendingResponders pending;
  ServerThread server(options, pending.handler());
  RawClient first(server.port());
  RawClient second(server.port());
  RawClient third(server.port());
  first.send(plain_get);
  REQUIRE(server.eventually([&] { return pending.size() == 1; }));
  second.send(plain_get);
  REQUIRE(server.eventually([&] { return pending.size() == 2; }));
  third.send(make_post("/x", 10));
  const std::string response = third.read_response();
  CHECK(status_of(response) == 429);
  CHECK(contains(response, "\r\nRetry-After: 1\r\n"));
  CHECK_FALSE(contains(response, "Connection: close"));
  server.run_on_loop([&] { pending.respond_to(0, "1"); });
  CHECK(body_of(first.read_response()) == "1");
  third.send(plain_get);
  REQUIRE(server.eventually([&] { return pending.size() == 3; }));
  server.run_on_loop([&] { pending.respond_to(2, "3"); });
  CHECK(body_of(third.read_response()) == "3");
  CHECK(server.eventually([&] { return server.server().in_flight_requests() == 1; }));
  server.run_on_loop([&] { pending.drop_all(); });
}

TEST_CASE("an upload is charged for the bytes that have arrived, not for its Content-Length") {
  const ServerOptions options = options_with_limit(net::Resource::memory, 2 << 20);
  const auto memory = [&] { return options.budget->stats().used.memory; };
  ServerThread server(options);
  RawClient oversized(server.port());
  oversized.send("POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 8000000\r\n\r\nb");
  REQUIRE(server.eventually([&] { return memory() > 65536; }));
  CHECK(memory() < 2 * 65536);
  CHECK(status_for(server, make_post("/x", 200'000)) == 200);
  CHECK(status_for(server, make_post("/x", 4 << 20)) == 429);
  oversized.close();
  CHECK(server.eventually([&] { return memory() == 0; }));
}

TEST_CASE("the in-flight byte limit is exact") {
  const ServerOptions options = options_with_limit(net::Resource::request_bytes, 50'000);
  ServerThread server(options);
  CHECK(status_for(server, make_post("/x", 49'999)) == 200);
  CHECK(status_for(server, make_post("/x", 50'000)) == 200);
  CHECK(status_for(server, make_post("/x", 50'001)) == 429);
}

TEST_CASE("chunked bodies count toward the in-flight byte limit") {
  const ServerOptions options = options_with_limit(net::Resource::request_bytes, 50'000);
  ServerThread server(options);
  const std::string prefix = "POST /x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n";
  CHECK(status_for(server, prefix + "c350\r\n" + std::string(50'000, 'b') + "\r\n0\r\n\r\n") ==
        200);
  CHECK(status_for(server, prefix + "c351\r\n" + std::string(50'001, 'b') + "\r\n0\r\n\r\n") ==
        429);
}

TEST_CASE("the chunked body of a rejected request is not parsed as a request") {
  ServerThread server;
  server.run_on_loop([&] {
    server.server().set_authenticator(
        [](const Request&, const Admission& admission) { admission.reject(busy_error("busy")); });
  });
  RawClient client(server.port());
  client.send("POST /x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n" + plain_get);
  CHECK(status_of(client.read_response()) == 429);
  CHECK(client.at_eof());
}

TEST_CASE("a client that sends its headers too slowly is disconnected" *
          doctest::test_suite("timing")) {
  ServerOptions options;
  options.header_timeout = milliseconds(60);
  ServerThread server(options);
  RawClient silent(server.port());
  RawClient slow(server.port());
  slow.send("GET /x HTTP/1.1\r\nX: ");
  CHECK(status_of(slow.read_response()) == 408);
  CHECK(slow.at_eof());
  CHECK(silent.at_eof());
}

TEST_CASE("sending one byte at a time does not extend the header timeout" *
          doctest::test_suite("timing")) {
  ServerOptions options;
  options.header_timeout = milliseconds(80);
  ServerThread server(options);
  RawClient drip(server.port());
  drip.send("GET /x HTTP/1.1\r\nX: ");
  const auto start = std::chrono::steady_clock::now();
  while (drip.send("x") && std::chrono::steady_clock::now() - start < std::chrono::seconds(3)) {
    std::this_thread::sleep_for(milliseconds(5));
  }
  CHECK(std::chrono::steady_clock::now() - start < std::chrono::seconds(2));
  CHECK(server.eventually([&] { return server.server().connections() == 0; }));
}

TEST_CASE("a body that arrives too slowly gets 408 and closes the connection" *
          doctest::test_suite("timing")) {
  ServerOptions options;
  options.request_timeout = milliseconds(60);
  ServerThread server(options);
  RawClient client(server.port());
  client.send("POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nab");
  CHECK(status_of(client.read_response()) == 408);
  CHECK(client.at_eof());
}

TEST_CASE("an idle connection is closed without a response" * doctest::test_suite("timing")) {
  ServerOptions options;
  options.idle_timeout = milliseconds(60);
  ServerThread server(options);
  RawClient client(server.port());
  client.send(plain_get);
  CHECK(status_of(client.read_response()) == 200);
  CHECK(client.at_eof());
}

TEST_CASE("a client that does not read its response is disconnected and the memory is freed" *
          doctest::test_suite("timing")) {
  ServerOptions options;
  options.write_timeout = milliseconds(100);
  options.budget = std::make_shared<net::ClientBudget>();
  const auto memory = [&] { return options.budget->stats().used.memory; };
  ServerThread server(options, [](Request, Responder respond) {
    Response response;
    response.body.assign(32 << 20, 'r');
    respond(std::move(response));
  });
  RawClient client(server.port(), 4096);
  client.send(plain_get);
  REQUIRE(server.eventually([&] { return memory() > (16 << 20); }));
  CHECK(server.eventually([&] { return server.server().connections() == 0; }));
  CHECK(server.eventually([&] { return memory() == 0; }));
}

TEST_CASE("when file descriptors run out, the server backs off and then accepts again") {
  ServerOptions options;
  options.accept_backoff = milliseconds(20);
  ServerThread server(options);
  rlimit original{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &original) == 0);
  const int next_fd = ::dup(0);
  REQUIRE(next_fd >= 0);
  rlimit tight = original;
  // Allow one more descriptor: enough for the client's socket, but not for the accepted one.
  tight.rlim_cur = static_cast<rlim_t>(next_fd) + 1;
  ::close(next_fd);
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &tight) == 0);
  RawClient client(server.port());
  client.send(plain_get);
  std::size_t accepted = 1;
  server.run_on_loop([&] { accepted = server.server().connections(); });
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &original) == 0);
  CHECK(accepted == 0);
  CHECK(status_of(client.read_response()) == 200);
}
