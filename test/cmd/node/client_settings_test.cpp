#include "cmd/node/serving/client_settings.hpp"

#include "test/net/http/fixture.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the Host and Origin checks of a node's HTTP server.

using namespace graftd::node;

namespace graftd::test {

TEST_CASE("cross-origin browser requests are rejected on every path of a node") {
  Options options;
  options.allowed_hosts = {"kv.example"};
  const ServerThread server(make_http_options(options));
  const auto status_for = [&](const std::string& method_and_path, const std::string& headers) {
    RawClient client(server.port());
    client.send(method_and_path + " HTTP/1.1\r\nContent-Length: 0\r\n" + headers + "\r\n");
    return status_of(client.read_response());
  };
  for (const char* request : {"POST /key",
                              "GET /key/a",
                              "DELETE /key/a",
                              "GET /v1/kv/a",
                              "PUT /v1/kv/a",
                              "DELETE /v1/kv/a",
                              "POST /join",
                              "GET /v1/status",
                              "GET /v1/members",
                              "POST /v1/members",
                              "DELETE /v1/members/node1",
                              "POST /v1/members/node1/promote",
                              "GET /v1/leader",
                              "POST /v1/leader/transfer",
                              "GET /livez",
                              "GET /readyz",
                              "GET /version",
                              "GET /chaos",
                              "POST /chaos",
                              "DELETE /chaos/1",
                              "GET /nothing",
                              "OPTIONS /key"}) {
    CAPTURE(request);
    CHECK(status_for(request, "Host: localhost\r\nOrigin: http://evil.example\r\n") == 403);
    CHECK(status_for(request, "Host: localhost\r\nSec-Fetch-Site: cross-site\r\n") == 403);
    CHECK(status_for(request, "Host: evil.example\r\nOrigin: http://evil.example\r\n") == 421);
    CHECK(status_for(request, "Host: evil.example\r\nAccept-Language: en\r\n") == 421);
    CHECK(status_for(request, "Host: node0.prod.example:11000\r\n") == 200);
    CHECK(status_for(request, "Host: kv.example\r\nOrigin: http://kv.example\r\n") == 200);
  }
}

}  // namespace graftd::test
