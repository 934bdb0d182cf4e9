#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

using namespace graftd;
using namespace graftd::test;

namespace {

// An answer without a known end: the test says what comes next. Of the loop's thread.
struct Source {
  HttpGoOn go_on;
  int asked = 0;

  HttpHandler handler() {
    return [this](const HttpRequest&, const HttpRespond& respond) {
      HttpResponse response;
      response.body = "one";
      response.more = [this](HttpGoOn next) {
        go_on = std::move(next);
        ++asked;
      };
      respond(std::move(response));
    };
  }
};

constexpr const char* request = "GET /a HTTP/1.1\r\nHost: a\r\n\r\n";

std::string head_of(RawClient& client) {
  std::string head;
  while (!head.ends_with("\r\n\r\n")) {
    const std::string more = client.receive(1);
    REQUIRE(!more.empty());
    head += more;
  }
  return head;
}

}  // namespace

TEST_CASE("a body goes on in pieces, each when the one before is taken, and has an end") {
  Source source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send(request);
  const std::string head = head_of(client);
  CHECK(contains(head, "Transfer-Encoding: chunked"));
  CHECK(!contains(head, "Content-Length"));
  CHECK(client.receive(8) == "3\r\none\r\n");
  REQUIRE(server.eventually([&] { return source.asked == 1; }));
  server.on_loop([&] {
    CHECK(server.server().in_flight_requests() == 0);  // it may last for days
    const HttpGoOn once = source.go_on;
    once({.bytes = std::string(17, 'x')});
    once({.bytes = "a second time"});
  });
  CHECK(client.receive(4 + 17 + 2) == "11\r\n" + std::string(17, 'x') + "\r\n");
  REQUIRE(server.eventually([&] { return source.asked == 2; }));
  server.on_loop([&] { std::exchange(source.go_on, nullptr)({.bytes = "end", .last = true}); });
  CHECK(client.receive(100) == "3\r\nend\r\n0\r\n\r\n");
  CHECK(client.at_end());
}

TEST_CASE("who takes long for an answer hears that the client has left") {
  HttpRespond answer;
  std::weak_ptr<int> waiting;
  ServerThread server({}, [&](const HttpRequest&, const HttpRespond& respond) {
    HttpResponse response;
    const auto own = std::make_shared<int>();
    waiting = own;
    response.later = [&answer, own](const HttpRespond& later) { answer = later; };
    respond(std::move(response));
  });
  RawClient patient(server.port());
  patient.send(request);
  REQUIRE(server.eventually([&] { return answer != nullptr; }));
  server.on_loop([&] { std::exchange(answer, nullptr)({.body = "at last"}); });
  const std::string answered = patient.receive(1000);
  CHECK(contains(answered, "Connection: close"));
  CHECK(answered.ends_with("\r\n\r\nat last"));
  RawClient hasty(server.port());
  hasty.send(request);
  REQUIRE(server.eventually([&] { return answer != nullptr; }));
  hasty.close();
  CHECK(server.eventually([&] { return waiting.expired(); }));
  server.on_loop([&] { std::exchange(answer, nullptr)({.body = "too late"}); });
}

TEST_CASE("who ends a body at once is there until it has returned") {
  bool was_there = false;
  ServerThread server({}, [&](const HttpRequest&, const HttpRespond& respond) {
    HttpResponse response;
    response.more = [&was_there, own = std::make_shared<int>()](const HttpGoOn& next) {
      bool& told = was_there;
      const std::weak_ptr<int> still = own;
      next({.bytes = "end", .last = true});
      told = !still.expired();
    };
    respond(std::move(response));
  });
  RawClient client(server.port());
  client.send(request);
  CHECK(client.receive(1000).ends_with("3\r\nend\r\n0\r\n\r\n"));
  server.on_loop([&] { CHECK(was_there); });
}

TEST_CASE("who gets no next piece sees a body that is cut off") {
  Source source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send(request);
  head_of(client);
  CHECK(client.receive(8) == "3\r\none\r\n");
  REQUIRE(server.eventually([&] { return source.asked == 1; }));
  server.on_loop([&] { source.go_on = nullptr; });
  CHECK(client.receive(100).empty());
  CHECK(client.at_end());
}

TEST_CASE("a client that has gone is forgotten at once, and what it says meanwhile is not heard") {
  Source source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send(request);
  head_of(client);
  client.send(request);
  REQUIRE(server.eventually([&] { return source.asked == 1; }));
  CHECK(!server.eventually([&] { return server.server().connections() == 0 || source.asked > 1; }));
  client.close();
  CHECK(server.eventually([&] { return server.server().connections() == 0; }));
}

TEST_CASE("a server that stops ends such a body in good order") {
  Source source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send(request);
  head_of(client);
  CHECK(client.receive(8) == "3\r\none\r\n");
  REQUIRE(server.eventually([&] { return source.asked == 1; }));
  server.on_loop([&] { server.server().stop(std::chrono::seconds(5), [] {}); });
  CHECK(client.receive(100) == "0\r\n\r\n");
}

TEST_CASE("for HTTP/1.0 the end of the connection is the end of the body") {
  Source source;
  ServerThread server({}, source.handler());
  RawClient client(server.port());
  client.send("GET /a HTTP/1.0\r\n\r\n");
  CHECK(!contains(head_of(client), "chunked"));
  CHECK(client.receive(3) == "one");
  REQUIRE(server.eventually([&] { return source.asked == 1; }));
  server.on_loop([&] { std::exchange(source.go_on, nullptr)({.bytes = "end", .last = true}); });
  CHECK(client.receive(100) == "end");
  CHECK(client.at_end());
}
