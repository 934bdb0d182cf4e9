#include "net/http/request_serializer.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the bytes that the HTTP clients send for a request.

namespace graftd::http {

TEST_CASE("a request gets a host, a token, a user agent and a length") {
  const Request request{
      .method = "PUT", .target = "/k?a=[1]", .headers = {{"If-Match", "7"}}, .body = "v\r\n"};
  CHECK(serialize_request(request, "node0:80", "id.secret").value() ==
        "PUT /k?a=[1] HTTP/1.1\r\nHost: node0:80\r\nIf-Match: 7\r\n"
        "Authorization: Bearer id.secret\r\nUser-Agent: graftd\r\nContent-Length: 3\r\n\r\nv\r\n");
}

TEST_CASE("a request keeps its own token and user agent") {
  const Request request{.method = "GET",
                        .target = "/",
                        .headers = {{"authorization", "Bearer own"}, {"user-agent", "console"}}};
  CHECK(serialize_request(request, "a", "other").value() ==
        "GET / HTTP/1.1\r\nHost: a\r\nauthorization: Bearer own\r\nuser-agent: console\r\n\r\n");
}

TEST_CASE("no text of a request can inject a header") {
  const Request plain{.method = "GET", .target = "/"};
  for (const char line_end : {'\r', '\n', '\0'}) {
    const std::string text = {'a', line_end, 'b'};
    CHECK_FALSE(serialize_request({.method = text, .target = "/"}, "a").has_value());
    CHECK_FALSE(serialize_request({.method = "GET", .target = text}, "a").has_value());
    for (const Headers& headers : {Headers{{text, "1"}}, Headers{{"x", text}}}) {
      CHECK_FALSE(
          serialize_request({.method = "GET", .target = "/", .headers = headers}, "a").has_value());
    }
    CHECK_FALSE(serialize_request(plain, text).has_value());
    CHECK_FALSE(serialize_request(plain, "a", text).has_value());
  }
}

TEST_CASE("a header that is too long for Beast is an error") {
  const auto bytes =
      serialize_request({.method = "GET", .target = "/"}, "a", std::string(64 << 10, 't'));
  REQUIRE_FALSE(bytes.has_value());
  CHECK(bytes.error() == "the request's Authorization header is too long");
}

}  // namespace graftd::http
