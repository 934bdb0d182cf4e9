#include "net/http/response_parser.hpp"

#include <boost/beast/http/error.hpp>
#include <doctest/doctest.h>

#include <string>
#include <string_view>

// Tests the incremental parser for HTTP responses.

namespace graftd::http {

TEST_CASE("a response that arrives byte by byte is parsed") {
  ResponseParser parser({});
  for (const char byte : std::string_view("HTTP/1.1 404 No\r\nContent-Length: 2\r\n\r\nab")) {
    CHECK_FALSE(parser.is_done());
    REQUIRE(parser.parse({&byte, 1}).has_value());
  }
  REQUIRE(parser.is_done());
  CHECK(parser.response().status == 404);
  CHECK(parser.response().headers.at(0).first == "content-length");
  CHECK(parser.response().body == "ab");
  CHECK(parser.can_reuse_connection());
}

TEST_CASE("a streamed response body is delivered before its chunk is complete") {
  std::string body;
  ResponseParser parser({.on_body = [&](std::string_view chunk) { body += chunk; }});
  CHECK(parser.parse("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nab").has_value());
  CHECK(body == "ab");
  CHECK(parser.response().body.empty());
  CHECK_FALSE(parser.feed_eof());
}

TEST_CASE("the response after an interim one is parsed from the buffered bytes") {
  ResponseParser parser({});
  CHECK(parser.parse("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\nab").has_value());
  CHECK(parser.response().status == 100);
  CHECK(parser.parse_next_response().has_value());
  CHECK_FALSE(parser.is_done());
  CHECK(parser.feed_eof());
  CHECK(parser.response().body == "ab");
  CHECK_FALSE(parser.can_reuse_connection());
}

TEST_CASE("a response body beyond the limit is an error") {
  ResponseParser parser({.max_body_bytes = 1});
  const auto parsed = parser.parse("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab");
  REQUIRE_FALSE(parsed.has_value());
  CHECK((parsed.error() == boost::beast::http::error::body_limit));
}

}  // namespace graftd::http
