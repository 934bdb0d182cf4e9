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
    REQUIRE_FALSE(parser.feed({&byte, 1}).failed());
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
  CHECK_FALSE(parser.feed("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nab").failed());
  CHECK(body == "ab");
  CHECK(parser.response().body.empty());
  CHECK_FALSE(parser.feed_eof());
}

TEST_CASE("the response after an interim one is parsed from the buffered bytes") {
  ResponseParser parser({});
  CHECK_FALSE(parser.feed("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\nab").failed());
  CHECK(parser.response().status == 100);
  CHECK_FALSE(parser.start_next_response().failed());
  CHECK_FALSE(parser.is_done());
  CHECK(parser.feed_eof());
  CHECK(parser.response().body == "ab");
  CHECK_FALSE(parser.can_reuse_connection());
}

TEST_CASE("a response body beyond the limit is an error") {
  ResponseParser parser({.max_body_bytes = 1});
  const auto error = parser.feed("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab");
  CHECK((error == boost::beast::http::error::body_limit));
}

}  // namespace graftd::http
