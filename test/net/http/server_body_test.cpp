#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests how the HTTP server reads request bodies: Expect, chunked encoding, and rejected uploads.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

TEST_CASE("Expect: 100-continue gets an interim response only if the body is still needed") {
  ServerOptions options;
  options.body_bytes_max = 10;
  ServerThread server(options);
  RawClient client(server.port());
  const std::string headers = "POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-Continue\r\n";
  client.send(headers + "Content-Length: 3\r\n\r\n");
  CHECK(client.read_response() == "HTTP/1.1 100 Continue\r\n\r\n");
  client.send("abc");
  CHECK(body_of(client.read_response()) == "POST /? abc");
  // The server sends no 100 Continue if the body has already arrived or will be rejected.
  client.send(headers + "Content-Length: 3\r\n\r\nabc");
  CHECK(status_of(client.read_response()) == 200);
  client.send(headers + "Content-Length: 11\r\n\r\n");
  CHECK(status_of(client.read_response()) == 413);
  CHECK(client.at_eof());
}

TEST_CASE("a chunked body can be followed by a pipelined request") {
  ServerThread server;
  RawClient client(server.port());
  const std::string headers = "PUT /x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n";
  const std::string next_request = "GET /y HTTP/1.1\r\nHost: a\r\n\r\n";
  client.send(headers + "\r\n3\r\nabc\r\n1;e\r\nd\r\n0\r\nT: 1\r\n\r\n" + next_request);
  CHECK(body_of(client.read_response()) == "PUT /x? abcd");
  CHECK(body_of(client.read_response()) == "GET /y? ");
  client.send(headers + "Expect: 100-continue\r\n\r\n");
  CHECK(client.read_response() == "HTTP/1.1 100 Continue\r\n\r\n");
  const std::string big(200'000, 'b');
  client.send("30d40\r\n" + big + "\r\n");
  client.send("0\r\n\r\n" + next_request);
  CHECK(body_of(client.read_response()) == "PUT /x? " + big);
  CHECK(body_of(client.read_response()) == "GET /y? ");
  CHECK(server.eventually([&] { return server.server().in_flight_bytes() == 0; }));
}

TEST_CASE("a client that sends a whole oversized body before reading still receives the 413") {
  constexpr std::size_t sent_bytes = 50'000'000;
  ServerOptions options;
  options.body_bytes_max = 10;
  ServerThread server(options);
  const std::string headers = "POST / HTTP/1.1\r\nHost: a\r\n";
  for (const std::string& framing :
       {"Content-Length: " + std::to_string(sent_bytes) + "\r\n\r\n",
        std::string("Transfer-Encoding: chunked\r\n\r\n2faf080\r\n")}) {
    CAPTURE(framing);
    RawClient client(server.port());
    CHECK(client.send(headers + framing + std::string(sent_bytes, 'b')));
    CHECK(status_of(client.read_response()) == 413);
    CHECK(client.at_eof());
  }
}

TEST_CASE("the server discards only a limited amount of a rejected body") {
  ServerOptions options;
  options.discard_bytes_max = 1 << 20;
  ServerThread server(options);
  RawClient client(server.port());
  client.send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000000\r\n\r\n");
  CHECK_FALSE(client.send(std::string(50'000'000, 'b')));
}
