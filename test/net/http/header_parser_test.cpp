#include "test/net/http/fixture.hpp"

#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

#include <string>
#include <vector>

// Table-driven tests of how the HTTP server parses request lines, headers and body framing.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

namespace {

// A raw request and the status that the server must respond with. For any status other than 200 the
// server must also close the connection, because after an invalid request it cannot determine where
// the next one begins.
struct Row {
  std::string name;
  std::string bytes;
  unsigned status;
};

const std::string host_header = "Host: a\r\n";

std::string get_with(const std::string& headers) {
  return "GET /x HTTP/1.1\r\n" + headers + "\r\n";
}

std::string post(const std::string& headers, const std::string& body = "") {
  return "POST /x HTTP/1.1\r\nHost: a\r\n" + headers + "\r\n" + body;
}

std::string with_request_line(const std::string& request_line) {
  return request_line + "\r\nHost: a\r\n\r\n";
}

const std::vector<Row> request_line_rows = {
    {"plain", with_request_line("GET /x HTTP/1.1"), 200},
    {"query", with_request_line("GET /x?a=b HTTP/1.1"), 200},
    {"HTTP/1.0", with_request_line("GET /x HTTP/1.0"), 200},
    {"one empty line before", "\r\n" + with_request_line("GET /x HTTP/1.1"), 200},
    {"two empty lines before", "\r\n\r\n" + with_request_line("GET /x HTTP/1.1"), 400},
    {"no version", with_request_line("GET /x"), 400},
    {"no target", with_request_line("GET HTTP/1.1"), 400},
    {"only a method", with_request_line("GET"), 400},
    {"empty target", with_request_line("GET  HTTP/1.1"), 400},
    {"two spaces before the target", with_request_line("GET  /x HTTP/1.1"), 400},
    {"two spaces before the version", with_request_line("GET /x  HTTP/1.1"), 400},
    {"tab instead of space", with_request_line("GET\t/x HTTP/1.1"), 400},
    {"space at the end", with_request_line("GET /x HTTP/1.1 "), 400},
    {"space in the target", with_request_line("GET /x y HTTP/1.1"), 400},
    {"space in front", " " + with_request_line("GET /x HTTP/1.1"), 400},
    {"bare line feed", "GET /x HTTP/1.1\nHost: a\n\n", 400},
    {"bare carriage return", "GET /x HTTP/1.1\rHost: a\r\r\n\r\n", 400},
    {"line feed first", "\nGET /x HTTP/1.1\r\nHost: a\r\n\r\n", 400},
    {"TLS greeting", std::string("\x16\x03\x01\x02\x00\x01", 6), 400},
    {"NUL first", std::string("\0GET /x HTTP/1.1\r\n\r\n", 20), 400},
    {"version 0.9", with_request_line("GET /x HTTP/0.9"), 505},
    {"version 1.2", with_request_line("GET /x HTTP/1.2"), 505},
    {"version 2.0", with_request_line("GET /x HTTP/2.0"), 505},
    {"HTTP/2 preface", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 505},
    {"version of three digits", with_request_line("GET /x HTTP/1.10"), 400},
    {"version in lower case", with_request_line("GET /x http/1.1"), 400},
    {"another protocol", with_request_line("GET /x HTTPS/1.1"), 400},
    {"unknown method", with_request_line("BREW /x HTTP/1.1"), 501},
    {"method in lower case", with_request_line("get /x HTTP/1.1"), 501},
    {"TRACE", with_request_line("TRACE /x HTTP/1.1"), 501},
    {"CONNECT", with_request_line("CONNECT a:80 HTTP/1.1"), 501},
    {"method with a colon", with_request_line("GE:T /x HTTP/1.1"), 400},
    {"OPTIONS *", with_request_line("OPTIONS * HTTP/1.1"), 200},
    {"GET *", with_request_line("GET * HTTP/1.1"), 400},
    {"relative target", with_request_line("GET x HTTP/1.1"), 400},
    {"absolute target", with_request_line("GET http://a/x HTTP/1.1"), 200},
    {"absolute target without a path", with_request_line("GET http://a HTTP/1.1"), 200},
    {"absolute target of another host", with_request_line("GET http://b/x HTTP/1.1"), 400},
    {"absolute target without a host", with_request_line("GET http:///x HTTP/1.1"), 400},
    {"absolute target of another scheme", with_request_line("GET ftp://a/x HTTP/1.1"), 400},
    {"fragment", with_request_line("GET /x#y HTTP/1.1"), 400},
    {"percent at the end", with_request_line("GET /x% HTTP/1.1"), 400},
    {"percent and one digit", with_request_line("GET /x%4 HTTP/1.1"), 400},
    {"percent and no hex", with_request_line("GET /x%zz HTTP/1.1"), 400},
    {"percent in the query", with_request_line("GET /x?a=%q1 HTTP/1.1"), 400},
    {"encoded NUL is a byte of a key", with_request_line("GET /x%00 HTTP/1.1"), 200},
    {"raw NUL", std::string("GET /\0 HTTP/1.1\r\nHost: a\r\n\r\n", 28), 400},
    {"control character in the target", with_request_line("GET /\x01 HTTP/1.1"), 400},
    {"DEL in the target", with_request_line("GET /\x7f HTTP/1.1"), 400},
    {"byte above ASCII in the target", with_request_line("GET /\xc3\xa9 HTTP/1.1"), 400},
};

const std::vector<Row> header_rows = {
    {"no Host", get_with(""), 400},
    {"two Hosts", get_with("Host: a\r\nHost: b\r\n"), 400},
    {"the same Host twice", get_with("Host: a\r\nHost: a\r\n"), 400},
    {"no Host in HTTP/1.0", "GET /x HTTP/1.0\r\n\r\n", 200},
    {"two Hosts in HTTP/1.0", "GET /x HTTP/1.0\r\nHost: a\r\nHost: a\r\n\r\n", 400},
    {"absolute target and no Host", "GET http://a/x HTTP/1.0\r\n\r\n", 400},
    {"another site's page, no Host", "GET /x HTTP/1.0\r\nOrigin: http://b\r\n\r\n", 403},
    {"empty Host", get_with("Host:\r\n"), 400},
    {"Host with a path", get_with("Host: a/b\r\n"), 400},
    {"Host with a user", get_with("Host: u@a\r\n"), 400},
    {"two names in a Host", get_with("Host: a, b\r\n"), 400},
    {"Host with a bad port", get_with("Host: a:b\r\n"), 400},
    {"Host with a port that is too large", get_with("Host: a:65536\r\n"), 400},
    {"Host with an IPv6 address", get_with("Host: [::1]:80\r\n"), 200},
    {"folded line", get_with(host_header + "X-A: 1\r\n 2\r\n"), 400},
    {"folded line with a tab", get_with(host_header + "X-A: 1\r\n\t2\r\n"), 400},
    {"fold in the first line", get_with(" X-A: 1\r\n" + host_header), 400},
    {"space before the colon", get_with(host_header + "X-A : 1\r\n"), 400},
    {"no colon", get_with(host_header + "X-A\r\n"), 400},
    {"no name", get_with(host_header + ": 1\r\n"), 400},
    {"space in a name", get_with(host_header + "X A: 1\r\n"), 400},
    {"NUL in a name", get_with(host_header + std::string("X\0A: 1\r\n", 8)), 400},
    {"NUL in a value", get_with(host_header + std::string("X-A: \0\r\n", 8)), 400},
    {"control character in a value", get_with(host_header + "X-A: \x0b\r\n"), 400},
    {"carriage return in a value", get_with(host_header + "X-A: 1\r2\r\n"), 400},
    {"line feed in a value", get_with(host_header + "X-A: 1\nX-B: 2\r\n"), 400},
    {"byte above ASCII in a name", get_with(host_header + "X-\xe9: 1\r\n"), 400},
    {"byte above ASCII in a value", get_with(host_header + "X-A: \xe9\r\n"), 200},
    {"tab in a value", get_with(host_header + "X-A: 1\t2\r\n"), 200},
    {"empty value", get_with(host_header + "X-A:\r\n"), 200},
    {"Connection with a bad token", get_with(host_header + "Connection: a b\r\n"), 400},
    {"Upgrade that nobody asked for here",
     get_with(host_header + "Connection: Upgrade\r\nUpgrade: h2c\r\n"),
     200},
    {"Expect of something else", post("Content-Length: 1\r\nExpect: 200-ok\r\n", "x"), 417},
    {"two Expects", post("Content-Length: 1\r\nExpect: 100-continue\r\nExpect: a\r\n", "x"), 417},
};

const std::vector<Row> body_rows = {
    {"body", post("Content-Length: 3\r\n", "abc"), 200},
    {"empty body", post("Content-Length: 0\r\n"), 200},
    {"POST without a length", post(""), 200},
    {"PUT without a length", with_request_line("PUT /x HTTP/1.1"), 411},
    {"PATCH without a length", with_request_line("PATCH /x HTTP/1.1"), 411},
    {"DELETE without a length", with_request_line("DELETE /x HTTP/1.1"), 200},
    {"GET with a body", "GET /x HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nab", 200},
    {"equal lengths", post("Content-Length: 1\r\nContent-Length: 1\r\n", "x"), 200},
    {"list of equal lengths", post("Content-Length: 1, 1\r\n", "x"), 200},
    {"different lengths", post("Content-Length: 1\r\nContent-Length: 2\r\n", "xy"), 400},
    {"list of different lengths", post("Content-Length: 1, 2\r\n", "xy"), 400},
    {"plus sign", post("Content-Length: +3\r\n", "abc"), 400},
    {"negative", post("Content-Length: -1\r\n", "abc"), 400},
    {"hex", post("Content-Length: 0x3\r\n", "abc"), 400},
    {"space inside", post("Content-Length: 1 2\r\n", "abc"), 400},
    {"letters", post("Content-Length: abc\r\n", "abc"), 400},
    {"no digits", post("Content-Length:\r\n", "abc"), 400},
    {"fraction", post("Content-Length: 1.0\r\n", "abc"), 400},
    {"2^64", post("Content-Length: 18446744073709551616\r\n", "abc"), 400},
    {"2^64 - 1", post("Content-Length: 18446744073709551615\r\n", "abc"), 413},
    {"2^63", post("Content-Length: 9223372036854775808\r\n", "abc"), 413},
    {"chunked", post("Transfer-Encoding: chunked\r\n", "3\r\nabc\r\n0\r\n\r\n"), 200},
    {"chunked in capitals", post("Transfer-Encoding: CHUNKED\r\n", "0\r\n\r\n"), 200},
    {"gzip", post("Transfer-Encoding: gzip\r\n", "abc"), 400},
    {"xchunked", post("Transfer-Encoding: xchunked\r\n", "0\r\n\r\n"), 400},
    {"chunked, gzip", post("Transfer-Encoding: chunked, gzip\r\n", "0\r\n\r\n"), 400},
    {"gzip, chunked", post("Transfer-Encoding: gzip, chunked\r\n", "0\r\n\r\n"), 400},
    {"identity", post("Transfer-Encoding: identity\r\n", "abc"), 400},
    {"no coding", post("Transfer-Encoding:\r\n", "abc"), 400},
    {"chunked with a parameter", post("Transfer-Encoding: chunked;a=b\r\n", "0\r\n\r\n"), 400},
    {"length, then chunked",
     post("Content-Length: 3\r\nTransfer-Encoding: chunked\r\n", "0\r\n\r\n"),
     400},
    {"chunked, then length",
     post("Transfer-Encoding: chunked\r\nContent-Length: 3\r\n", "0\r\n\r\n"),
     400},
    {"length and gzip", post("Content-Length: 3\r\nTransfer-Encoding: gzip\r\n", "abc"), 400},
    {"length and xchunked",
     post("Content-Length: 3\r\nTransfer-Encoding: xchunked\r\n", "abc"),
     400},
    {"gzip and chunked in two fields",
     post("Transfer-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n", "0\r\n\r\n"),
     400},
    {"no coding and chunked in two fields",
     post("Transfer-Encoding:\r\nTransfer-Encoding: chunked\r\n", "0\r\n\r\n"),
     400},
    {"chunked twice",
     post("Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n", "0\r\n\r\n"),
     400},
    {"chunked in HTTP/1.0",
     "POST /x HTTP/1.0\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
     400},
    {"GET chunked", get_with(host_header + "Transfer-Encoding: chunked\r\n") + "0\r\n\r\n", 200},
    {"chunks that never end", post("Transfer-Encoding: chunked\r\n", "3\r\nabc\r\n"), 408},
    {"chunks without a length", post("Transfer-Encoding: chunked\r\n", "\r\nabc"), 400},
    {"chunk larger than a body", post("Transfer-Encoding: chunked\r\n", "ffffffff\r\n"), 413},
    {"long chunk extension",
     post("Transfer-Encoding: chunked\r\n",
          "1;" + std::string(100'000, 'e') + "\r\nx\r\n0\r\n\r\n"),
     400},
    {"header that never ends", "GET /x HTTP/1.1\r\nHost: a\r\nX-A: 1", 408},
    {"body that never ends", post("Content-Length: 10\r\n", "abc"), 408},
    {"request line that never ends", "GET /x", 408},
};

// Sends each row on a new connection and checks the status. For an error, also checks the JSON body
// and that the server closes the connection.
void check_rows(const std::vector<Row>& rows) {
  ServerOptions options;
  options.header_timeout = std::chrono::milliseconds(150);
  options.request_timeout = std::chrono::milliseconds(150);
  ServerThread impatient_server(options);
  ServerThread server;
  for (const Row& row : rows) {
    CAPTURE(row.name);
    RawClient client((row.status == 408 ? impatient_server : server).port());
    client.send(row.bytes);
    const std::string response = client.read_response();
    CHECK(status_of(response) == row.status);
    if (row.status == 200) {
      continue;
    }
    boost::system::error_code ec;
    const boost::json::value body = boost::json::parse(body_of(response), ec);
    REQUIRE_FALSE(ec);
    CHECK(body.at("error").at("message").as_string().size() > 10);
    CHECK(body.at("error").at("retryable") == false);
    CHECK(contains(response, "\r\nConnection: close\r\n"));
    CHECK(client.at_eof());
  }
}

}  // namespace

TEST_CASE("an invalid request line is rejected with the matching status") {
  check_rows(request_line_rows);
}

TEST_CASE("invalid headers are rejected with the matching status") { check_rows(header_rows); }

TEST_CASE("a body with invalid or ambiguous framing is rejected") { check_rows(body_rows); }

TEST_CASE("the tables of parser test cases do not shrink") {
  CHECK(request_line_rows.size() + header_rows.size() + body_rows.size() >= 120);
}

TEST_CASE("bytes after a rejected request are never parsed as another request") {
  ServerThread server;
  RawClient client(server.port());
  client.send(post("Transfer-Encoding: gzip\r\nContent-Length: 0\r\n") +
              with_request_line("GET /evil HTTP/1.1"));
  CHECK(status_of(client.read_response()) == 400);
  CHECK(client.at_eof());
}
