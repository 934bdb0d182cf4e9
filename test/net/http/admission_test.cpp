#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

// Tests that the HTTP server authenticates a client before it reads the body, and that it charges
// what a connection holds to the client budget.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

namespace {

// A server that requires credentials. Any Authorization header is valid, and /open needs none.
struct GuardedServer : ServerThread {
  explicit GuardedServer(std::size_t anonymous_connections = 1024)
      : ServerThread(make_options(anonymous_connections)) {
    run_on_loop([this] { server().set_authenticator(authenticate); });
  }

  static ServerOptions make_options(std::size_t anonymous_connections) {
    net::ClientBudgetOptions budget;
    budget.anonymous_limits.connections = anonymous_connections;
    budget.requires_credentials = [] { return true; };
    ServerOptions options;
    options.budget = std::make_shared<net::ClientBudget>(budget);
    return options;
  }

  static void authenticate(const Request& request, const Admission& admission) {
    if (const std::string* user = request.header("authorization")) {
      request.account->identify(*user, net::Trust::user);
    } else if (request.path != "/open") {
      return admission.reject(json_error(401, "unauthenticated", "log in first"));
    }
    admission.accept();
  }
};

std::string post_header(const std::string& path, std::size_t bytes, const std::string& more = "") {
  return "POST " + path + " HTTP/1.1\r\nHost: a\r\n" + more +
         "Content-Length: " + std::to_string(bytes) + "\r\n\r\n";
}

unsigned status_after(RawClient& client, const std::string& bytes) {
  client.send(bytes);
  return status_of(client.read_response());
}

const std::string alice_credentials = "Authorization: alice\r\n";

}  // namespace

TEST_CASE("an unauthenticated request is rejected before its body and without 100 Continue") {
  GuardedServer server;
  RawClient client(server.port());
  CHECK(status_after(client, post_header("/x", 1 << 20, "Expect: 100-continue\r\n")) == 401);
  CHECK(client.at_eof());
}

TEST_CASE("a rejected request that has arrived completely keeps its connection") {
  GuardedServer server;
  RawClient client(server.port());
  CHECK(status_after(client, post_header("/x", 3) + "abc") == 401);
  CHECK(status_after(client, post_header("/x", 3, alice_credentials) + "abc") == 200);
}

TEST_CASE("the server reads the body once an asynchronous authentication has succeeded") {
  std::optional<Admission> pending;
  ServerThread server({}, [](const Request& request, const Responder& respond) {
    respond({.body = *std::static_pointer_cast<std::string>(request.auth_context) + request.body});
  });
  server.run_on_loop([&] {
    server.server().set_authenticator(
        [&](const Request&, const Admission& admission) { pending = admission; });
  });
  RawClient client(server.port());
  client.send(post_header("/x", 3, "Expect: 100-continue\r\n"));
  REQUIRE(server.eventually([&] { return pending.has_value(); }));
  server.run_on_loop([&] {
    pending->accept(std::make_shared<std::string>("alice:"));
    pending.reset();
  });
  CHECK(client.read_response() == "HTTP/1.1 100 Continue\r\n\r\n");
  client.send("abc");
  CHECK(body_of(client.read_response()) == "alice:abc");

  client.send(post_header("/x", 0));
  REQUIRE(server.eventually([&] { return pending.has_value(); }));
  server.run_on_loop([&] { pending.reset(); });
  CHECK(status_of(client.read_response()) == 500);
}

TEST_CASE("an anonymous client may send only 4 KiB to a path that needs no credentials") {
  GuardedServer server;
  const auto status_for_new_client = [&](const std::string& bytes) {
    RawClient client(server.port());
    return status_after(client, bytes);
  };
  const std::string body(4097, 'b');
  CHECK(status_for_new_client(post_header("/open", 4096) + body.substr(1)) == 200);
  CHECK(status_for_new_client(post_header("/open", 4097)) == 413);
  CHECK(status_for_new_client(
            "POST /open HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1001\r\n") == 413);
  CHECK(status_for_new_client(post_header("/open", 4097, alice_credentials) + body) == 200);
}

TEST_CASE("the server does not read on after it has rejected an anonymous client") {
  GuardedServer server;
  RawClient client(server.port());
  CHECK(status_after(client, post_header("/x", 8 << 20)) == 401);
  CHECK_FALSE(client.send(std::string(32 << 20, 'b')));
}

TEST_CASE("anonymous connections displace neither a user nor a new client") {
  GuardedServer server(4);
  RawClient user(server.port());
  REQUIRE(status_after(user, post_header("/x", 0, alice_credentials)) == 200);
  for (const std::string& sent :
       {std::string(), std::string("GET /open HT"), post_header("/open", 9) + "b"}) {
    CAPTURE(sent);
    std::vector<RawClient> flood;
    while (flood.size() < 20) {
      flood.emplace_back(server.port()).send(sent);
    }
    RawClient probe(server.port());
    CHECK(status_after(probe, post_header("/open", 0)) == 200);
    CHECK(server.eventually([&] { return server.server().connections() <= 5; }));
    CHECK(status_after(user, post_header("/x", 0, alice_credentials)) == 200);
  }
}

TEST_CASE("a request stays charged until it is answered, even if its connection has closed") {
  const ServerOptions options = options_with_limit(net::Resource::requests, 10);
  Responder parked;
  ServerThread server(options, [&](const Request&, const Responder& respond) { parked = respond; });
  RawClient client(server.port());
  client.send(post_header("/x", 100'000) + std::string(100'000, 'b'));
  REQUIRE(server.eventually([&] { return parked != nullptr; }));
  server.run_on_loop([&] { server.server().close(); });
  const net::ResourceAmounts used = options.budget->stats().used;
  CHECK(used.connections == 0);
  CHECK(used.requests == 1);
  CHECK(used.request_bytes == 100'000);
  CHECK(used.memory > 100'000);
  server.run_on_loop([&] { parked({}); });
  CHECK(server.eventually([&] { return options.budget->stats().used.memory == 0; }));
}

TEST_CASE("a chunk's shared parts are held once for all slow readers") {
  constexpr std::size_t part_bytes = 8 << 20;
  const ServerOptions options = options_with_limit(net::Resource::memory, 8 * part_bytes);
  const net::SharedOutput part = options.budget->share(std::string(part_bytes, 's'));
  ServerThread server(options, [&](const Request&, const Responder& respond) {
    Response response;
    response.next_chunk = [&](const ChunkWriter& write_chunk) {
      write_chunk({.bytes = "a", .last = true, .parts = {"b", {part}, "c"}});
    };
    respond(std::move(response));
  });
  std::vector<RawClient> clients;
  while (clients.size() < 12) {
    clients.emplace_back(server.port()).send(post_header("/x", 0));
  }
  REQUIRE(server.eventually([&] { return part.use_count() == 13; }));
  CHECK(options.budget->stats().used.memory < 2 * part_bytes);
  const std::string expected = "800003\r\nab" + *part + "c\r\n0\r\n\r\n";
  clients[0].read_response(true);
  const bool is_intact = clients[0].receive(expected.size()) == expected;
  CHECK(is_intact);
}

TEST_CASE("a pipelining client does not delay another connection until its buffer is empty") {
  std::vector<std::string> order;
  ServerThread server({}, [&](const Request& request, const Responder& respond) {
    order.push_back(request.path);
    respond({});
  });
  RawClient pipelining(server.port());
  RawClient other(server.port());
  REQUIRE(status_after(pipelining, post_header("/first", 0)) == 200);
  REQUIRE(status_after(other, post_header("/first", 0)) == 200);
  std::string requests;
  for (int i = 0; i < 50; ++i) {
    requests += post_header("/many", 0);
  }
  server.run_on_loop([&] {
    order.clear();
    pipelining.send(requests);
    other.send(post_header("/other", 0));
  });
  REQUIRE(server.eventually([&] { return order.size() == 51; }));
  CHECK(std::find(order.begin(), order.end(), "/other") - order.begin() < 10);
}
