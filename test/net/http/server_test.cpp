#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

// Tests the HTTP server: dispatch, responses, keep-alive, pipelining, listening and shutdown.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

namespace {

using std::chrono::milliseconds;

std::string get(const std::string& path, const std::string& headers = "") {
  return "GET " + path + " HTTP/1.1\r\nHost: a\r\n" + headers + "\r\n";
}

// Stores the path and the responder of each request, so that the test decides when to respond.
struct Pending {
  std::vector<std::pair<std::string, Responder>> responders;

  Handler handler() {
    return [this](Request request, Responder respond) {
      responders.emplace_back(request.path, std::move(respond));
    };
  }
};

Response text_response(std::string body) {
  Response response;
  response.body = std::move(body);
  return response;
}

}  // namespace

TEST_CASE("a request reaches the handler as it was sent") {
  Request received;
  ServerThread server({}, [&](Request request, Responder respond) {
    received = std::move(request);
    respond(Response{});
  });
  RawClient client(server.port());
  client.send(
      "POST /a%2Fb/c?q=%20 HTTP/1.1\r\nHost: Node0:11000\r\nX-UPPER:  v w \r\n"
      "Content-Length: 4\r\n\r\nbo");
  client.send(std::string("\0y", 2));
  CHECK(status_of(client.read_response()) == 200);
  CHECK(received.method == "POST");
  CHECK(received.target == "/a%2Fb/c?q=%20");
  CHECK(received.path == "/a%2Fb/c");
  CHECK(received.query == "q=%20");
  CHECK(received.body == std::string("bo\0y", 4));
  CHECK(received.remote.starts_with("127.0.0.1:"));
  REQUIRE(received.header("x-upper") != nullptr);
  CHECK(*received.header("x-upper") == "v w");
  CHECK(*received.header("host") == "Node0:11000");
}

TEST_CASE("an absolute target is reduced to its path") {
  ServerThread server;
  RawClient client(server.port());
  client.send("GET http://A:80/x?y HTTP/1.1\r\nHost: a:80\r\n\r\n");
  CHECK(body_of(client.read_response()) == "GET /x?y ");
  client.send("GET http://a?y HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(body_of(client.read_response()) == "GET /?y ");
}

TEST_CASE("a response has the status line, the headers and the body, and nothing else") {
  ServerThread server({}, [](Request, Responder respond) {
    Response response;
    response.status = 404;
    response.headers.emplace_back("X-A", "1");
    response.body = "no";
    respond(std::move(response));
  });
  RawClient client(server.port());
  client.send(get("/"));
  CHECK(
      client.read_response() ==
      "HTTP/1.1 404 Not Found\r\nX-A: 1\r\nCache-Control: no-store\r\nContent-Length: 2\r\n\r\nno");
}

TEST_CASE("HEAD gets the length of the body and not the body") {
  ServerThread server;
  RawClient client(server.port());
  client.send("HEAD /x HTTP/1.1\r\nHost: a\r\n\r\n" + get("/y"));
  CHECK(contains(client.read_response(true), "\r\nContent-Length: 9\r\n"));
  CHECK(body_of(client.read_response()) == "GET /y? ");
}

TEST_CASE("an error response to HEAD has no body") {
  ServerThread server;
  RawClient client(server.port());
  client.send("HEAD /x HTTP/1.1\r\n\r\n");
  const std::string response = client.read_response(true);
  CHECK(status_of(response) == 400);
  CHECK(client.at_eof());
}

TEST_CASE("204 and 304 have no body and no length") {
  for (const unsigned status : {204U, 304U}) {
    ServerThread server({}, [status](Request, Responder respond) {
      Response response = text_response("nothing may follow");
      response.status = status;
      respond(std::move(response));
    });
    RawClient client(server.port());
    client.send(get("/") + get("/"));
    const std::string response = client.read_response();
    CHECK_FALSE(contains(response, "Content-Length"));
    CHECK(status_of(client.read_response()) == status);
  }
}

TEST_CASE("keep-alive follows the HTTP version and the Connection header") {
  struct Row {
    std::string request;
    bool keep_alive;
  };

  const Row rows[] = {
      {get("/"), true},
      {get("/", "Connection: close\r\n"), false},
      {get("/", "Connection: x, Close\r\n"), false},
      {"GET / HTTP/1.0\r\nHost: a\r\n\r\n", false},
      {"GET / HTTP/1.0\r\nHost: a\r\nConnection: keep-alive\r\n\r\n", true},
  };
  ServerThread server;
  for (const Row& row : rows) {
    CAPTURE(row.request);
    RawClient client(server.port());
    client.send(row.request);
    const std::string response = client.read_response();
    CHECK(status_of(response) == 200);
    CHECK(contains(response, "Connection: close") == !row.keep_alive);
    if (row.keep_alive) {
      client.send(get("/again"));
      CHECK(body_of(client.read_response()) == "GET /again? ");
    } else {
      CHECK(client.at_eof());
    }
  }
}

TEST_CASE("pipelined requests are answered in order, one at a time") {
  Pending pending;
  ServerThread server({}, pending.handler());
  RawClient client(server.port());
  client.send(get("/0") + get("/1") + get("/2"));
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE(server.eventually([&] { return pending.responders.size() == i + 1; }));
    CHECK(pending.responders[i].first == "/" + std::to_string(i));
    server.run_on_loop(
        [&] { pending.responders[i].second(text_response("answer " + std::to_string(i))); });
    CHECK(body_of(client.read_response()) == "answer " + std::to_string(i));
  }
}

TEST_CASE("a thousand pipelined requests with bodies are answered in order") {
  ServerThread server;
  RawClient client(server.port());
  std::string requests;
  for (int i = 0; i < 1000; ++i) {
    const std::string body(static_cast<std::size_t>(i % 50), 'b');
    requests += "POST /" + std::to_string(i) +
                " HTTP/1.1\r\nHost: a\r\nContent-Length: " + std::to_string(body.size()) +
                "\r\n\r\n" + body;
  }
  client.send(requests);
  int correct = 0;
  for (int i = 0; i < 1000; ++i) {
    const std::string body(static_cast<std::size_t>(i % 50), 'b');
    correct +=
        body_of(client.read_response()) == "POST /" + std::to_string(i) + "? " + body ? 1 : 0;
  }
  CHECK(correct == 1000);
}

TEST_CASE("a request is parsed wherever it is split between two writes") {
  ServerThread server;
  const std::string request = "\r\nPOST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc";
  for (std::size_t split = 1; split < request.size(); ++split) {
    RawClient client(server.port());
    client.send(request.substr(0, split));
    // Wait until the loop has accepted the connection and iterated again, so that the first part
    // has arrived by itself.
    REQUIRE(server.eventually([&] { return server.server().connections() > 0; }));
    client.send(request.substr(split));
    CHECK(body_of(client.read_response()) == "POST /x? abc");
  }
}

TEST_CASE("responding twice or after the connection has closed has no effect") {
  Pending pending;
  ServerThread server({}, pending.handler());
  {
    RawClient client(server.port());
    client.send(get("/"));
    REQUIRE(server.eventually([&] { return pending.responders.size() == 1; }));
    server.run_on_loop([&] {
      pending.responders[0].second(text_response("first"));
      pending.responders[0].second(text_response("second"));
    });
    CHECK(body_of(client.read_response()) == "first");
    client.send(get("/"));
    REQUIRE(server.eventually([&] { return pending.responders.size() == 2; }));
    server.run_on_loop([&] { pending.responders[0].second(text_response("late")); });
    server.run_on_loop([&] { pending.responders[1].second(text_response("next")); });
    CHECK(body_of(client.read_response()) == "next");
  }
  REQUIRE(server.eventually([&] { return server.server().connections() == 0; }));
  server.run_on_loop([&] { pending.responders[1].second(text_response("nobody is there")); });
}

TEST_CASE("a connection that closes while its response is pending frees its resources") {
  Pending pending;
  ServerThread server({}, pending.handler());
  {
    RawClient client(server.port());
    client.send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc");
    REQUIRE(server.eventually([&] { return pending.responders.size() == 1; }));
  }
  server.run_on_loop([&] { pending.responders[0].second(text_response("x")); });
  CHECK(server.eventually([&] {
    return server.server().connections() == 0 && server.server().in_flight_requests() == 0 &&
           server.server().in_flight_bytes() == 0;
  }));
}

TEST_CASE("a handler that drops its responder or throws produces a 500") {
  ServerThread server({}, [](Request request, Responder) {
    if (request.path == "/throw") {
      throw std::runtime_error("something broke");
    }
  });
  RawClient client(server.port());
  client.send(get("/forget") + get("/throw"));
  CHECK(status_of(client.read_response()) == 500);
  const std::string response = client.read_response();
  CHECK(status_of(response) == 500);
  CHECK(contains(response, "something broke"));
}

TEST_CASE("on web UI paths only the server's own host names are served") {
  ServerOptions options;
  options.origin_check = {.hosts = {"own.example"}, .ui_path_prefix = "/"};
  ServerThread server(options);
  const auto status_for = [&](const std::string& host) {
    RawClient client(server.port());
    client.send("GET / HTTP/1.1\r\nHost: " + host + "\r\n\r\n");
    return status_of(client.read_response());
  };
  CHECK(status_for("localhost") == 200);
  CHECK(status_for("LOCALHOST:8090") == 200);
  CHECK(status_for("127.0.0.1:1") == 200);
  CHECK(status_for("own.example") == 200);
  CHECK(status_for("evil.example") == 421);
  CHECK(status_for("localhost.evil.example") == 421);
}

TEST_CASE("responses are counted and timed by route and status class" *
          doctest::test_suite("timing")) {
  constexpr std::size_t routes = 2;
  constexpr auto pause = std::chrono::milliseconds(20);
  ServerThread server({.routes = routes}, [&](const Request& request, Responder respond) {
    std::this_thread::sleep_for(request.path == "/slow" ? pause : Duration(0));
    Response response = json_response(request.path == "/none" ? 404 : 200, "{}");
    response.route = request.path == "/slow" ? 2 : request.path == "/odd" ? 99 : 1;
    respond(std::move(response));
  });
  RawClient client(server.port());
  for (const char* path : {"/a", "/a", "/slow", "/none", "/odd"}) {
    client.send(get(path));
    client.read_response();
  }
  client.send("nonsense\r\n\r\n");
  client.read_response();
  // The server records a response after writing it, so the client may see the last response before
  // it is counted.
  const auto latencies = [&] { return server.server().latencies().snapshot(); };
  const auto count = [&](std::size_t route, std::size_t status) {
    return latencies().at(LatencyMetrics::index_of(route, status)).count();
  };
  CHECK(server.eventually([&] { return count(0, 4) == 1; }));
  CHECK(count(0, 2) == 1);
  CHECK(count(1, 2) == 2);
  CHECK(count(1, 4) == 1);
  CHECK(count(2, 2) == 1);
  const net::Histogram::Snapshot slow = latencies().at(LatencyMetrics::index_of(2, 2));
  CHECK(slow.sum_us >= Duration(pause).count());
  CHECK(slow.sum_us < 10 * Duration(pause).count());
}

TEST_CASE("listening on a port in use fails with a message that suggests a fix") {
  ServerThread server;
  boost::asio::io_context loop;
  Server second(loop, {}, [](Request, Responder) {});
  std::string message;
  try {
    second.listen("127.0.0.1", server.port());
  } catch (const std::runtime_error& error) {
    message = error.what();
  }
  CHECK(message ==
        "cannot listen on 127.0.0.1:" + std::to_string(server.port()) +
            ": address in use; stop the program that is using the port, or choose another one");
}

TEST_CASE("listening on a non-local or invalid address fails") {
  boost::asio::io_context loop;
  Server server(loop, {}, [](Request, Responder) {});
  CHECK_THROWS_WITH(server.listen("192.0.2.1", 1234),
                    "cannot listen on 192.0.2.1:1234: this machine has no such address; use a "
                    "local address, or [::] for all interfaces");
  CHECK_THROWS_AS(server.listen("no such name", 1234), std::runtime_error);
  server.listen("::1", 0);
  CHECK(server.port() != 0);
}

TEST_CASE("a port can be reused immediately after its server is destroyed") {
  std::uint16_t port = 0;
  {
    ServerThread server;
    port = server.port();
    RawClient client(port);
    client.send(get("/", "Connection: close\r\n"));
    CHECK(status_of(client.read_response()) == 200);
  }
  boost::asio::io_context loop;
  Server second(loop, {}, [](Request, Responder) {});
  CHECK_NOTHROW(second.listen("127.0.0.1", port));
}

TEST_CASE("stop closes idle connections, lets requests finish, and then runs its callback") {
  Pending pending;
  bool done = false;
  ServerThread server({}, pending.handler());
  RawClient idle(server.port());
  RawClient busy(server.port());
  busy.send(get("/"));
  REQUIRE(server.eventually([&] { return pending.responders.size() == 1; }));
  REQUIRE(server.eventually([&] { return server.server().connections() == 2; }));
  server.run_on_loop([&] { server.server().stop(std::chrono::seconds(5), [&] { done = true; }); });
  CHECK(idle.at_eof());
  CHECK_THROWS(RawClient(server.port()));
  server.run_on_loop([&] {
    CHECK_FALSE(done);
    pending.responders[0].second(text_response("last"));
  });
  const std::string response = busy.read_response();
  CHECK(body_of(response) == "last");
  CHECK(contains(response, "Connection: close"));
  CHECK(busy.at_eof());
  busy.close();
  CHECK(server.eventually([&] { return done; }));
}

TEST_CASE("stop lets a new connection make its first request") {
  ServerThread server;
  RawClient client(server.port());
  REQUIRE(server.eventually([&] { return server.server().connections() == 1; }));
  server.run_on_loop([&] {
    server.server().stop(std::chrono::seconds(5), [] {});
    client.send(get("/"));
  });
  CHECK(status_of(client.read_response()) == 200);
  CHECK(client.at_eof());
}

TEST_CASE("stop closes the remaining connections when its timeout expires") {
  Pending pending;
  bool done = false;
  ServerThread server({}, pending.handler());
  RawClient client(server.port());
  client.send(get("/"));
  REQUIRE(server.eventually([&] { return pending.responders.size() == 1; }));
  server.run_on_loop([&] { server.server().stop(milliseconds(30), [&] { done = true; }); });
  CHECK(client.at_eof());
  CHECK(server.eventually([&] { return done; }));
}

TEST_CASE("a server without connections stops at once") {
  bool done = false;
  ServerThread server;
  server.run_on_loop(
      [&] { server.server().stop(std::chrono::seconds(100), [&] { done = true; }); });
  CHECK(server.eventually([&] { return done; }));
}

TEST_CASE("a server can be destroyed while requests are in flight") {
  Pending pending;
  {
    ServerThread server({}, pending.handler());
    RawClient client(server.port());
    client.send(get("/"));
    REQUIRE(server.eventually([&] { return pending.responders.size() == 1; }));
  }
  pending.responders[0].second(text_response("nobody is there"));
}
