#include "net/http/message.hpp"

#include "net/http/header_parser.hpp"
#include "net/http/syntax.hpp"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <string>
#include <string_view>

// Tests the HTTP message helpers: percent encoding, queries, headers, errors and host syntax.

using namespace graftd::http;
using namespace graftd;

TEST_CASE("percent decoding undoes percent encoding for every byte") {
  std::string all;
  for (int byte = 0; byte < 256; ++byte) {
    all.push_back(static_cast<char>(byte));
  }
  CHECK(percent_decode(percent_encode(all)) == all);
  CHECK(percent_encode("a/b c~") == "a%2Fb%20c~");
}

TEST_CASE("percent decoding rejects a percent sign without two hex digits") {
  for (const char* text : {"%", "%4", "a%", "a%4", "%zz", "%4g", "%%41", "%+1", "%-1", "% 1"}) {
    CAPTURE(text);
    CHECK_FALSE(percent_decode(text));
    CHECK_FALSE(is_valid_percent_encoding(text));
  }
  CHECK(percent_decode("%41%6a%6A+") == "Ajj+");
  CHECK(percent_decode("a+b", true) == "a b");
  CHECK(percent_decode("") == "");
}

TEST_CASE("a query is split into decoded pairs in order") {
  const Headers expected = {{"a", "1"}, {"b c", "d&e"}, {"flag", ""}, {"empty", ""}, {"a", "2"}};
  CHECK(split_query("a=1&b+c=d%26e&&flag&empty=&a=2") == expected);
  CHECK(split_query("") == Headers{});
  CHECK_FALSE(split_query("a=%"));
  Request request;
  request.query = "a=1&x=%20&a=2";
  CHECK(request.query_value("a") == "1");
  CHECK(request.query_value("x") == " ");
  CHECK_FALSE(request.query_value("y"));
}

TEST_CASE("a target may contain the characters that curl sends without escaping them") {
  for (const char c : std::string_view(R"([]{}|^"\<>)")) {
    CAPTURE(c);
    const std::string key = {'a', c, 'b'};
    const auto parsed = parse_request_header(
        fmt::format("GET /v1/kv/{0}?&prefix={0}& HTTP/1.1\r\nHost: a\r\n\r\n", key), {});
    REQUIRE(parsed.has_value());
    CHECK(percent_decode(parsed->request.path) == "/v1/kv/" + key);
    CHECK(split_query(parsed->request.query) == Headers{{"prefix", key}});
  }
}

TEST_CASE("headers are looked up by name, case-insensitively in a response") {
  Request request;
  request.headers = {{"host", "a"}, {"x", "1"}, {"x", "2"}};
  REQUIRE(request.header("x") != nullptr);
  CHECK(*request.header("x") == "1");
  CHECK(request.header("y") == nullptr);
  Response response;
  response.headers = {{"Retry-After", "1"}};
  REQUIRE(response.header("retry-after") != nullptr);
  CHECK(response.header("retry") == nullptr);
}

TEST_CASE("a JSON error contains the code, the message, the leader and the retryable flag") {
  const Response response =
      json_error(503, "no_quorum", "no \"leader\"", {.leader = "node1", .retryable = true});
  CHECK(response.status == 503);
  CHECK(response.body ==
        R"({"error":{"code":"no_quorum","message":"no \"leader\"","leader":"node1",)"
        R"("retryable":true}})"
        "\n");
  CHECK(json_error(400, "bad_request", "x").body ==
        R"({"error":{"code":"bad_request","message":"x","retryable":false}})"
        "\n");
}

TEST_CASE("a line break in a header value cannot inject another header") {
  Response response;
  response.headers.emplace_back("X-A", "1\r\nX-Evil: 2");
  std::string out;
  write_response_header(out, response, {}, {});
  CHECK(out ==
        "HTTP/1.1 200 OK\r\nX-A: 1  X-Evil: 2\r\nCache-Control: no-store\r\nContent-Length: "
        "0\r\n\r\n");
}

TEST_CASE("a host is a name or an address with an optional port") {
  for (const char* host :
       {"a", "node0:11000", "a_b-c.d:1", "10.0.0.1:65535", "[::1]", "[::1]:80", "[fe80::1]:1"}) {
    CAPTURE(host);
    CHECK(is_valid_host(host));
  }
  for (const char* host : {"",
                           ":80",
                           "a:",
                           "a:b",
                           "a:65536",
                           "a:123456",
                           "a b",
                           "a/b",
                           "a@b",
                           "a,b",
                           "[::1",
                           "::1",
                           "[]",
                           "[::1]x",
                           "[g]",
                           "a:80:80",
                           "[::1]80",
                           "a\tb"}) {
    CAPTURE(host);
    CHECK_FALSE(is_valid_host(host));
  }
}
