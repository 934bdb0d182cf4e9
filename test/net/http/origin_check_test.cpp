#include "net/http/origin_check.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

// Tests the Host and Origin checks that protect against cross-site requests and DNS rebinding.

using namespace graftd::http;
using namespace graftd;

namespace {

const OriginCheckOptions options = {.hosts = {"own.example"}, .ui_path_prefix = "/api/"};

// Returns the status with which validate_origin() rejects the request, or 200 on success.
unsigned origin_status(const std::string& method, const std::string& path, Headers headers) {
  Request request;
  request.method = method;
  request.path = path;
  request.headers = std::move(headers);
  const auto allowed = validate_origin(request, options);
  return allowed ? 200 : allowed.error().status;
}

std::string rejection_body(Headers headers) {
  Request request;
  request.path = "/";
  request.headers = std::move(headers);
  const auto allowed = validate_origin(request, options);
  REQUIRE_FALSE(allowed);
  return allowed.error().body;
}

struct OriginRow {
  std::string name;
  Headers headers;
  unsigned status;
};

// Each row applies to both GET and POST.
const std::vector<OriginRow> rows = {
    // Clients that are not browsers may use any host name.
    {"curl, an address", {{"host", "10.0.0.1:11000"}}, 200},
    {"curl, a container's name", {{"host", "node0:11000"}}, 200},
    {"curl, a name with dots", {{"host", "node0.prod.example:11000"}}, 200},
    {"Node.js, a name with dots",
     {{"host", "node0.prod.example"}, {"accept-language", "*"}, {"sec-fetch-mode", "cors"}},
     200},

    {"a balancer with HTTP/1.0", {}, 200},

    // Same-origin requests from the server's own pages.
    {"own page", {{"host", "localhost:8090"}, {"origin", "http://localhost:8090"}}, 200},
    {"own page, upper case", {{"host", "A:80"}, {"origin", "http://a:80"}}, 200},
    {"own page, another port outside",
     {{"host", "localhost:18090"}, {"origin", "http://localhost:18090"}},
     200},
    {"own page, IPv6", {{"host", "[::1]:8090"}, {"origin", "http://[::1]:8090"}}, 200},
    {"own page, TLS before it", {{"host", "a"}, {"origin", "https://a"}}, 200},
    {"own page, the browser says so",
     {{"host", "localhost:8090"},
      {"origin", "http://localhost:8090"},
      {"sec-fetch-site", "same-origin"}},
     200},
    {"own page behind a proxy that changes the Host",
     {{"host", "vizor:8090"}, {"origin", "https://a.example"}, {"sec-fetch-site", "same-origin"}},
     200},
    {"typed address", {{"host", "127.0.0.1:8090"}, {"sec-fetch-site", "none"}}, 200},
    {"own page that reads over plain HTTP", {{"host", "vizor"}, {"accept-language", "en"}}, 200},

    // Host names allowed with -host.
    {"given name", {{"host", "Own.Example:1"}, {"origin", "http://own.example:1"}}, 200},
    {"given name, only read", {{"host", "own.example"}, {"accept-language", "en"}}, 200},
    {"given name, a proxy drops the port",
     {{"host", "own.example"}, {"origin", "http://own.example:8080"}},
     200},
    {"page of a given name at another server",
     {{"host", "localhost"}, {"origin", "http://own.example"}, {"sec-fetch-site", "cross-site"}},
     200},

    // Cross-origin requests.
    {"another site", {{"host", "a"}, {"origin", "http://evil"}}, 403},
    {"another site with our name in its own",
     {{"host", "a:80"}, {"origin", "http://a:80.evil"}},
     403},
    {"a site below a given name",
     {{"host", "localhost"}, {"origin", "http://evil.own.example"}},
     403},
    {"another port", {{"host", "a:80"}, {"origin", "http://a:81"}}, 403},
    {"another port, the browser says so",
     {{"host", "localhost:8090"},
      {"origin", "http://localhost:3000"},
      {"sec-fetch-site", "same-site"}},
     403},
    {"a page without a site", {{"host", "a"}, {"origin", "null"}}, 403},
    {"a page without a site, and no Host", {{"origin", "null"}}, 403},
    {"an origin without a scheme", {{"host", "a"}, {"origin", "a"}}, 403},
    {"an origin with a path", {{"host", "a"}, {"origin", "http://a/"}}, 403},
    {"a picture on another site's page",
     {{"host", "127.0.0.1:8090"},
      {"sec-fetch-site", "cross-site"},
      {"sec-fetch-mode", "no-cors"},
      {"sec-fetch-dest", "image"}},
     403},
    {"a frame in another site's page",
     {{"host", "127.0.0.1:8090"},
      {"sec-fetch-site", "cross-site"},
      {"sec-fetch-mode", "navigate"},
      {"sec-fetch-dest", "iframe"}},
     403},

    // DNS rebinding: another site's name resolves to this server, so the browser considers the
    // request same-origin.
    {"rebound name",
     {{"host", "rebound.example:8090"}, {"origin", "http://rebound.example:8090"}},
     421},
    {"rebound name, the browser says so",
     {{"host", "rebound.example"}, {"sec-fetch-site", "same-origin"}},
     421},
    {"rebound name, only read", {{"host", "rebound.example"}, {"accept-language", "en"}}, 421},
    {"rebound name, header emptied", {{"host", "rebound.example"}, {"accept-language", ""}}, 421},
    {"name that begins like an address",
     {{"host", "127.0.0.1.evil.example"}, {"accept-language", "en"}},
     421},
    {"name that begins like localhost",
     {{"host", "localhost.evil.example:8090"}, {"accept-language", "en"}},
     421},
};

}  // namespace

TEST_CASE("browsers are served only for allowed origins and hosts, other clients always") {
  for (const OriginRow& row : rows) {
    CAPTURE(row.name);
    CHECK(origin_status("GET", "/key/a", row.headers) == row.status);
    CHECK(origin_status("POST", "/key", row.headers) == row.status);
  }
}

TEST_CASE("only requests with a browser header need the origin check") {
  for (const OriginRow& row : rows) {
    CAPTURE(row.name);
    const bool from_browser =
        std::any_of(row.headers.begin(), row.headers.end(), [](const auto& header) {
          return is_browser_header(header.first);
        });
    CHECK((from_browser || row.status == 200));
  }
}

TEST_CASE("a cross-site link is allowed, but a cross-site form post is not") {
  const Headers headers = {{"host", "localhost:8090"},
                           {"sec-fetch-site", "cross-site"},
                           {"sec-fetch-mode", "navigate"},
                           {"sec-fetch-dest", "document"}};
  CHECK(origin_status("GET", "/", headers) == 200);
  CHECK(origin_status("POST", "/log", headers) == 403);
}

TEST_CASE("on web UI paths the Host header is checked for every client") {
  for (const char* host :
       {"localhost:8090", "127.0.0.1", "[::1]:8090", "vizor:8090", "Own.Example:1"}) {
    CAPTURE(host);
    CHECK(origin_status("GET", "/api/status", {{"host", host}}) == 200);
  }
  for (const char* host :
       {"evil.example", "localhost.evil.example:8090", "127.0.0.1.evil.example"}) {
    CAPTURE(host);
    CHECK(origin_status("GET", "/api/status", {{"host", host}}) == 421);
    CHECK(origin_status("GET", "/apis", {{"host", host}}) == 200);
  }
}

TEST_CASE("a rejection names the flag that would allow the request") {
  CHECK(rejection_body({{"host", "a"}, {"origin", "http://b.example:3000"}}) ==
        R"({"error":{"code":"forbidden","message":"cross-origin requests from the site b.example )"
        R"(are not allowed, and this server sends no CORS headers; serve the page and this API )"
        R"(from one origin through a reverse proxy, and start this server with -host=b.example",)"
        R"("retryable":false}})"
        "\n");
  CHECK(rejection_body({{"host", "a"}, {"origin", "null"}}) ==
        R"({"error":{"code":"forbidden","message":"cross-origin requests from other sites )"
        R"(are not allowed, and this server sends no CORS headers; serve the page and this API )"
        R"(from one origin through a reverse proxy, and start this server with -host=HOST",)"
        R"("retryable":false}})"
        "\n");
  CHECK(rejection_body({{"host", "b.example:80"}, {"origin", "http://b.example:80"}}) ==
        R"({"error":{"code":"misdirected_request","message":"the host name )"
        R"(\"b.example\" is not allowed (DNS rebinding protection); use an IP address, )"
        R"(or start the server with -host=b.example","retryable":false}})"
        "\n");
}

TEST_CASE("is_local_host accepts only localhost, 127.x.y.z, [::1] and the configured names") {
  const std::vector<std::string> hosts = {"vizor.example"};
  for (const char* host :
       {"LocalHost:8090", "127.0.0.1", "127.9.9.9:1", "[::1]:8090", "vizor.example:8090"}) {
    CAPTURE(host);
    CHECK(is_local_host(host, hosts));
  }
  for (const char* host : {"vizor:8090",
                           "10.0.0.1",
                           "[::2]",
                           "127.evil.example",
                           "",
                           "0.0.0.0",
                           "localhost.evil",
                           "evil"}) {
    CAPTURE(host);
    CHECK_FALSE(is_local_host(host, hosts));
  }
}
