#include "cmd/cli/cluster/cluster_client.hpp"

#include <doctest/doctest.h>

#include <deque>

// Tests the retry and failover rules of ClusterClient.

namespace graftd::cli {
namespace {

using namespace std::chrono_literals;

// Returns a response without the X-Graftd-Served-By header, as a proxy or an unrelated server sends
// it.
HttpResult proxy_response(unsigned code, const std::string& body = "") {
  http::Response response;
  response.status = code;
  response.body = body;
  return response;
}

HttpResult node_response(unsigned code, const std::string& body = "") {
  HttpResult result = proxy_response(code, body);
  result->headers.emplace_back("x-graftd-served-by", "node0");
  return result;
}

// A fake transport and clock for ClusterClient. Each request consumes the next step and advances
// the clock by its latency. The last step repeats forever.
struct ScriptedCluster {
  struct Step {
    HttpResult result;
    Duration latency = 1ms;
  };

  std::deque<Step> steps;
  std::vector<std::string> requests;  // "HOST METHOD PATH"
  std::vector<std::string> idempotency_keys;
  std::vector<Duration> timeouts;
  Instant now;
  // The results of requests for a session, which are not recorded. The last one repeats forever.
  std::deque<HttpResult> sessions = {node_response(201, "me")};

  ClientEnv env() {
    return {.call =
                [this](const HostPort& endpoint, const http::Request& request, Duration timeout) {
                  if (request.path == "/v1/sessions") {
                    const HttpResult result = sessions.front();
                    if (sessions.size() > 1) {
                      sessions.pop_front();
                    }
                    return result;
                  }
                  requests.push_back(endpoint.host + " " + request.method + " " + request.path);
                  timeouts.push_back(timeout);
                  const std::string* key = request.header("idempotency-key");
                  idempotency_keys.push_back(key == nullptr ? "" : *key);
                  const Step step = steps.front();
                  if (steps.size() > 1) {
                    steps.pop_front();
                  }
                  now += step.latency;
                  return step.result;
                },
            .now = [this] { return now; },
            .sleep = [this](Duration duration) { now += duration; }};
  }
};

// Returns a connection failure. `maybe_handled` means that the server may have received the
// request.
HttpResult transport_error(bool maybe_handled) {
  return std::unexpected(http::ClientError{.maybe_handled = maybe_handled, .message = "gone"});
}

const std::vector<HostPort> three_endpoints = {{"a", 1}, {"b", 2}, {"c", 3}};

// Sends one request to three endpoints, with a timeout of three seconds.
CallResult send_request(ScriptedCluster& script, RequestKind effect) {
  ClusterClient client(three_endpoints, 3s, script.env());
  return client.call("PUT", "/x", "", "", effect);
}

bool is_unknown(const CallResult& result) {
  return !result && result.error().kind == CallError::Kind::outcome_unknown;
}

bool is_unavailable(const CallResult& result) {
  return !result && result.error().kind == CallError::Kind::unavailable;
}

std::string unavailable_message(const CallResult& result) {
  REQUIRE(is_unavailable(result));
  return result.error().message;
}

TEST_CASE("a request that was definitely not applied is retried on the next endpoint") {
  ScriptedCluster script{
      .steps = {{transport_error(false)}, {node_response(503)}, {node_response(200)}}};
  CHECK(send_request(script, RequestKind::write).value().status == 200);
  CHECK(script.requests == std::vector<std::string>{"a PUT /x", "b PUT /x", "c PUT /x"});
}

TEST_CASE("after an unknown outcome, a read is retried and a write is not") {
  for (const HttpResult& ambiguous : {transport_error(true),
                                      node_response(500),
                                      node_response(504),
                                      proxy_response(200),
                                      proxy_response(502)}) {
    ScriptedCluster script{.steps = {{ambiguous}, {node_response(200)}}};
    CHECK(is_unknown(send_request(script, RequestKind::write)));
    CHECK(script.requests.size() == 1);
    ScriptedCluster read_script{.steps = {{ambiguous}, {node_response(200)}}};
    CHECK(send_request(read_script, RequestKind::read).has_value());
  }
}

TEST_CASE("K1: an idempotent write with an unknown outcome is retried with the same key") {
  for (const HttpResult& ambiguous : {transport_error(true),
                                      node_response(500),
                                      node_response(504),
                                      proxy_response(200),
                                      proxy_response(502)}) {
    ScriptedCluster script{.steps = {{ambiguous},
                                     {transport_error(false)},
                                     {node_response(503)},
                                     {ambiguous},
                                     {node_response(200)}}};
    CHECK(send_request(script, RequestKind::idempotent_write).value().status == 200);
    CHECK(script.idempotency_keys == std::vector<std::string>(5, "me:1"));
  }
}

TEST_CASE("an idempotent write reports an unknown outcome only at the timeout") {
  ScriptedCluster script{.steps = {{transport_error(true)}, {transport_error(false)}}};
  const CallResult result = send_request(script, RequestKind::idempotent_write);
  REQUIRE(is_unknown(result));
  CHECK(result.error().message == "a:1: gone");
  CHECK(script.now.time_since_epoch() >= 3s);
  CHECK(script.now.time_since_epoch() < 3100ms);
}

TEST_CASE("K3: a rejection after an ambiguous attempt leaves the outcome unknown") {
  ScriptedCluster script{.steps = {{transport_error(true)}, {node_response(409)}}};
  CHECK(is_unknown(send_request(script, RequestKind::idempotent_write)));
  ScriptedCluster first_attempt{.steps = {{node_response(503)}, {node_response(409)}}};
  CHECK(send_request(first_attempt, RequestKind::idempotent_write).value().status == 409);
}

TEST_CASE("only idempotent writes have an idempotency key, and each has its own") {
  ScriptedCluster script{.steps = {{node_response(200)}}};
  ClusterClient client(three_endpoints, 3s, script.env());
  CHECK(client.call("PUT", "/x", "", "", RequestKind::idempotent_write).has_value());
  CHECK(client.call("GET", "/x", "", "", RequestKind::read).has_value());
  CHECK(client.call("POST", "/x", "", "", RequestKind::write).has_value());
  CHECK(client.call("PUT", "/x", "", "", RequestKind::idempotent_write).has_value());
  CHECK(script.idempotency_keys == std::vector<std::string>{"me:1", "", "", "me:2"});
}

TEST_CASE("the first idempotent write goes to the endpoint that opened the session") {
  ScriptedCluster script{.steps = {{node_response(200)}},
                         .sessions = {transport_error(true), node_response(201, "me")}};
  CHECK(send_request(script, RequestKind::idempotent_write).has_value());
  CHECK(script.requests == std::vector<std::string>{"b PUT /x"});
}

TEST_CASE("K1: if a session is refused, a write with an unknown outcome is not retried") {
  ScriptedCluster script{.steps = {{transport_error(true)}, {node_response(200)}},
                         .sessions = {node_response(403)}};
  CHECK(is_unknown(send_request(script, RequestKind::idempotent_write)));
  CHECK(script.idempotency_keys == std::vector<std::string>{""});
}

TEST_CASE("a write is not sent if no node opens a session") {
  ScriptedCluster script{.steps = {{node_response(200)}}, .sessions = {transport_error(true)}};
  CHECK(is_unavailable(send_request(script, RequestKind::idempotent_write)));
  CHECK(script.requests.empty());
}

TEST_CASE("a node's 400, 404 or 409 response is returned to the caller") {
  for (const unsigned code : {400U, 404U, 409U}) {
    ScriptedCluster script{.steps = {{node_response(code)}}};
    CHECK(send_request(script, RequestKind::write).value().status == code);
  }
}

TEST_CASE("overloaded endpoints are retried until the timeout") {
  ScriptedCluster script{.steps = {{node_response(429)}}};
  CHECK(is_unavailable(send_request(script, RequestKind::write)));
  CHECK(script.now.time_since_epoch() >= 3s);
  CHECK(script.now.time_since_epoch() < 3100ms);
  CHECK(script.requests.size() > 30);
}

TEST_CASE("a node that is still starting is retried until it responds") {
  ScriptedCluster script{.steps = std::deque<ScriptedCluster::Step>(60, {transport_error(false)})};
  script.steps.push_back({node_response(200)});
  CHECK(send_request(script, RequestKind::write).value().status == 200);
}

TEST_CASE("when no endpoint responds, the error lists each endpoint's failure") {
  ScriptedCluster script{.steps = {{transport_error(false)}}};
  CHECK(unavailable_message(send_request(script, RequestKind::write)) ==
        "\n  a:1: gone\n  b:2: gone\n  c:3: gone");
  CHECK(script.now.time_since_epoch() >= 3s);
  ScriptedCluster slow{.steps = {{transport_error(false), 3s}}};
  CHECK(unavailable_message(send_request(slow, RequestKind::write)) ==
        "\n  a:1: gone\n  b:2: not tried before the timeout"
        "\n  c:3: not tried before the timeout");
}

TEST_CASE("a proxy's error is reported even if a later retry runs into the timeout") {
  ScriptedCluster script{.steps = {{proxy_response(502)},
                                   {proxy_response(502)},
                                   {proxy_response(502)},
                                   {transport_error(true), 3s}}};
  const std::string message = unavailable_message(send_request(script, RequestKind::read));
  CHECK(message.starts_with(
      "\n  a:1: not a graftd node, or a proxy that cannot reach one: HTTP 502"));
}

TEST_CASE("only a response from a graftd node is returned to the caller") {
  for (const unsigned code : {200U, 204U, 301U, 401U, 404U, 429U, 500U, 502U, 503U}) {
    CAPTURE(code);
    ScriptedCluster read_script{.steps = {{proxy_response(code)}, {node_response(404)}}};
    CHECK(send_request(read_script, RequestKind::read).value().status == 404);
    CHECK(read_script.requests.size() == 2);
    ScriptedCluster proxy_only{.steps = {{proxy_response(code, "<html>")}}};
    CHECK(is_unavailable(send_request(proxy_only, RequestKind::read)));
  }
  // A proxy that responds with 3xx or 4xx has not forwarded the request. After any other status, a
  // node may have applied the write.
  for (const auto& row : {std::pair(200U, true),
                          std::pair(302U, false),
                          std::pair(413U, false),
                          std::pair(503U, true)}) {
    const unsigned code = row.first;
    const bool forwarded = row.second;
    CAPTURE(code);
    ScriptedCluster script{.steps = {{proxy_response(code)}}};
    CHECK(is_unknown(send_request(script, RequestKind::write)) == forwarded);
  }
}

TEST_CASE("each endpoint gets a fair share of the time that is left") {
  ScriptedCluster script{.steps = {{transport_error(false), 1s},
                                   {transport_error(false), 200ms},
                                   {node_response(200)}}};
  CHECK(send_request(script, RequestKind::read).has_value());
  CHECK(script.timeouts == std::vector<Duration>{1s, 1s, 1800ms});
}

TEST_CASE("an error message comes from the response body, or else from the HTTP status") {
  CHECK(error_message(*node_response(503, R"({"error":{"code":"busy","message":"wait"}})")) ==
        "wait");
  for (const char* body : {"", "{", "[]", R"({"error":1})", R"({"error":{"message":1}})"}) {
    CHECK(error_message(*node_response(503, body)) == "HTTP status 503 Service Unavailable");
  }
}

}  // namespace
}  // namespace graftd::cli
