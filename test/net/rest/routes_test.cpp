#include "net/rest/routes.hpp"

#include "net/rest/responses.hpp"
#include "test/net/rest/fixture.hpp"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

// Tests how HTTP requests are routed, validated and converted to replica requests.

using namespace graftd::rest;
using namespace graftd;
using namespace graftd::test;

namespace {

// Parses `request` and returns its replica request. Fails the test unless that has type T.
template <class T>
T parse_as(const http::Request& request, const Limits& limits = {}) {
  const Call call = parse_call(request, limits);
  REQUIRE(call.request.has_value());
  REQUIRE(std::holds_alternative<T>(*call.request));
  return std::get<T>(*call.request);
}

// Returns the status with which `request` is rejected, or 200 on success.
unsigned parse_status(const http::Request& request, const Limits& limits = {}) {
  const auto result = parse_request(request, limits);
  return result ? 200 : result.error().status;
}

http::Request with_idempotency_key(http::Request request, const std::string& key) {
  request.headers.emplace_back("idempotency-key", key);
  return request;
}

}  // namespace

TEST_CASE("each route produces the matching replica request") {
  const auto put =
      parse_as<kv::PutRequest>(make_request("POST", "/key", R"({"user":"kj","a":"b"})"));
  CHECK(put.pairs == std::vector<kv::PutOp>{{"user", "kj"}, {"a", "b"}});
  CHECK(parse_as<kv::GetRequest>(make_request("GET", "/key/user")).key == "user");
  CHECK(parse_as<kv::GetRequest>(make_request("HEAD", "/key/user")).key == "user");
  CHECK(parse_as<kv::DeleteRequest>(make_request("DELETE", "/key/user")).key == "user");
  const auto join = parse_as<kv::JoinRequest>(
      make_request("POST", "/join", R"({"addr":"10.0.0.2:12000","id":"node1"})"));
  CHECK(join.id.text == "node1");
  CHECK(join.raft_address == "10.0.0.2:12000");
  CHECK(join.http_address.empty());
  CHECK(join.storage_id.value == 0);
  const auto removal =
      parse_as<kv::MemberChangeRequest>(make_request("DELETE", "/v1/members/node2"));
  CHECK(removal.action == kv::MemberChangeRequest::Action::remove);
  CHECK(removal.name.text == "node2");
  parse_as<kv::MembersRequest>(make_request("GET", "/v1/members"));
  parse_as<kv::StatusRequest>(make_request("GET", "/v1/status"));
  parse_as<kv::StatusRequest>(make_request("GET", "/v1/leader"));
  CHECK(parse_call(make_request("GET", "/readyz")).route.kind == RouteKind::probe);
  CHECK(parse_as<kv::TransferRequest>(make_request("POST", "/v1/leader/transfer")).to ==
        std::nullopt);
  CHECK(parse_as<kv::TransferRequest>(make_request("POST", "/v1/leader/transfer?to=node2")).to ==
        NodeId{"node2"});
  CHECK_FALSE(parse_call(make_request("GET", "/livez")).request.has_value());
  CHECK_FALSE(parse_call(make_request("GET", "/version")).request.has_value());
}

TEST_CASE("PUT /v1/kv accepts arbitrary bytes and rejects unknown parameters") {
  const std::string bytes("\0\xff\r\n", 4);
  const auto put = parse_as<kv::PutRequest>(make_request("PUT", "/v1/kv/a/b%00", bytes));
  CHECK(put.pairs == std::vector<kv::PutOp>{{std::string("a/b\0", 4), bytes}});
  CHECK(parse_as<kv::DeleteRequest>(make_request("DELETE", "/v1/kv/a")).key == "a");
  CHECK(parse_status(make_request("PUT", "/v1/kv/a?cas=1", "x")) == 400);
  CHECK(parse_status(make_request("PUT", "/v1/kv/a?flags=1", "x")) == 400);
}

TEST_CASE("a compressed body is rejected with 415") {
  http::Request request = make_request("PUT", "/v1/kv/a", "\x1f\x8b");
  request.headers.emplace_back("content-encoding", "gzip");
  CHECK(parse_status(request) == 415);
  request.headers.back().second = "identity";
  CHECK(parse_status(request) == 200);
}

TEST_CASE("a key is the percent-decoded rest of the path") {
  const std::array<std::pair<const char*, std::string>, 7> rows = {{
      {"/key/a%2Fb", "a/b"},
      {"/key/a/b", "a/b"},
      {"/key/a+b", "a+b"},
      {"/key/%C3%A9", "\xc3\xa9"},
      {"/key/%FF%00", std::string("\xff\0", 2)},
      {"/key/..", ".."},
      {"/key//", "/"},
  }};
  for (const auto& row : rows) {
    const auto& [target, key] = row;
    CAPTURE(row.first);
    CHECK(parse_as<kv::GetRequest>(make_request("GET", target)).key == key);
    CHECK(parse_as<kv::DeleteRequest>(make_request("DELETE", target)).key == key);
  }
  CHECK(parse_status(make_request("GET", "/key/")) == 400);
  CHECK(parse_status(make_request("DELETE", "/key/")) == 400);
  CHECK(parse_status(make_request("GET", "/key/%4")) == 400);
}

TEST_CASE("the error for removing a member distinguishes a missing ID from an invalid one") {
  const auto error_for = [](const char* path) {
    return expect_rejection(make_request("DELETE", path)).body;
  };
  CHECK(error_for("/v1/members/").find("ID is missing") != std::string::npos);
  CHECK(error_for("/v1/members/-a").find("ID is invalid") != std::string::npos);
}

TEST_CASE("an unknown path gets 404, and a wrong method gets 405 with an Allow header") {
  for (const char* path :
       {"/", "/keys", "/v1", "/v1/", "/Key", "/livez/", "/v1/leader/transfer/x", "*", "//key"}) {
    CAPTURE(path);
    const http::Response response = expect_rejection(make_request("POST", path));
    CHECK(response.status == 404);
    CHECK(error_json(response).at("code") == "not_found");
  }
  const std::array<std::array<const char*, 3>, 9> rows = {{
      {"GET", "/key", "POST"},
      {"PUT", "/key", "POST"},
      {"POST", "/key/user", "GET, HEAD, DELETE"},
      {"POST", "/v1/kv/a", "GET, HEAD, PUT, DELETE"},
      {"GET", "/join", "POST"},
      {"POST", "/v1/status", "GET, HEAD"},
      {"PATCH", "/v1/members", "GET, HEAD, POST"},
      {"PUT", "/v1/members/", "DELETE, POST"},
      {"GET", "/v1/leader/transfer", "POST"},
  }};
  for (const auto& row : rows) {
    const auto& [method, path, allowed] = row;
    CAPTURE(row[1]);
    const http::Response response = expect_rejection(make_request(method, path));
    CHECK(response.status == 405);
    CHECK(header_value(response, "Allow") == allowed);
  }
}

TEST_CASE("OPTIONS gets 204 with an Allow header, which HAProxy's health check relies on") {
  const std::array<std::array<const char*, 2>, 3> rows = {{
      {"/", "GET, HEAD, POST, PUT, DELETE"},
      {"*", "GET, HEAD, POST, PUT, DELETE"},
      {"/livez", "GET, HEAD"},
  }};
  for (const auto& [path, allowed] : rows) {
    const http::Response response = expect_rejection(make_request("OPTIONS", path));
    CHECK(response.status == 204);
    CHECK(header_value(response, "Allow") == allowed);
  }
  CHECK(expect_rejection(make_request("OPTIONS", "/nothing")).status == 404);
}

TEST_CASE("POST /key accepts only a JSON object of strings") {
  for (const char* body : {"",
                           " ",
                           "{}",
                           "[]",
                           R"("user")",
                           "null",
                           "7",
                           R"({"user":7})",
                           R"({"user":-7})",
                           R"({"user":1.5})",
                           R"({"user":true})",
                           R"({"user":null})",
                           R"({"user":["kj"]})",
                           R"({"user":{"a":"b"}})",
                           R"([{"user":"kj"}])",
                           R"({"user":"kj"}x)",
                           R"({"user":"kj"}{"user":"kj"})",
                           R"({"user":"kj",})",
                           R"({"user" "kj"})",
                           R"({user:"kj"})",
                           R"({'user':'kj'})",
                           R"({"user":"kj")",
                           R"({"user":"kj)",
                           R"({"user")",
                           R"({"":"kj"})",
                           R"({"a":"1","a":"2"})",
                           R"({"a":"1","b":"2","a":"1"})",
                           R"({"a":"1","\u0061":"2"})",
                           "{\"a\":\"\xff\"}",
                           "{\"a\":\"line\nbreak\"}",
                           R"({"a":"\ud800"})",
                           R"({"a":"\x"})",
                           "{\"a\":\"b\"} /* comment */",
                           "user=kj"}) {
    CAPTURE(body);
    const http::Response response = expect_rejection(make_request("POST", "/key", body));
    CHECK(response.status == 400);
    CHECK(error_json(response).at("code") == "bad_request");
    CHECK(error_json(response).at("retryable") == false);
    CHECK(error_json(response).at("message").as_string().size() > 20);
  }
}

TEST_CASE("a body from a file may begin with a byte order mark") {
  const auto put =
      parse_as<kv::PutRequest>(make_request("POST", "/key", "\xef\xbb\xbf{\"a\":\"b\"}"));
  CHECK(put.pairs == std::vector<kv::PutOp>{{"a", "b"}});
}

TEST_CASE("any JSON string may be a key or a value") {
  const auto put = parse_as<kv::PutRequest>(make_request(
      "POST", "/key", " \r\n{ \"\\u0000\\\"\" :\t\"\", \"\xc3\xa9\" : \"\\ud83d\\ude00\" } \n"));
  CHECK(put.pairs == std::vector<kv::PutOp>{{std::string("\0\"", 2), ""}, {"é", "😀"}});
}

TEST_CASE("the limits on key size, value size and number of pairs are exact") {
  const auto post = [](std::size_t key, std::size_t value) {
    return make_request(
        "POST", "/key", "{\"" + std::string(key, 'k') + "\":\"" + std::string(value, 'v') + "\"}");
  };
  for (const auto& [key, value, status] :
       {std::tuple<std::size_t, std::size_t, unsigned>(2000, 1, 200),
        {1, (3 << 19) - 1, 200},
        {1, 3 << 19, 413},
        {(3 << 19) - 1, 1, 200},
        {3 << 19, 1, 413}}) {
    CHECK(parse_status(post(key, value)) == status);
    CHECK(parse_status(make_request(
              "PUT", "/v1/kv/" + std::string(key, 'k'), std::string(value, 'v'))) == status);
  }
  for (const auto& [count, status] :
       {std::pair<int, unsigned>(999, 200), {1000, 200}, {1001, 413}}) {
    std::string body = "{";
    for (int i = 0; i < count; ++i) {
      body += (i == 0 ? "\"" : ",\"") + std::to_string(i) + "\":\"\"";
    }
    CHECK(parse_status(make_request("POST", "/key", body + "}")) == status);
  }
  CHECK(error_json(expect_rejection(post(3 << 19, 1))).at("code") == "too_large");
}

TEST_CASE("a read is linearizable unless it requests level=local") {
  CHECK(parse_as<kv::GetRequest>(make_request("GET", "/key/a")).consistency ==
        kv::ReadConsistency::linearizable);
  CHECK(parse_as<kv::GetRequest>(make_request("GET", "/key/a?level=linearizable")).consistency ==
        kv::ReadConsistency::linearizable);
  CHECK(parse_as<kv::GetRequest>(make_request("GET", "/key/a?level=local")).consistency ==
        kv::ReadConsistency::local);
  CHECK(parse_status(make_request("GET", "/key/a?level=stale")) == 400);
  CHECK(parse_status(make_request("GET", "/key/a?level=")) == 400);
}

TEST_CASE("the timeout parameter needs a unit and has a default and a maximum") {
  CHECK(parse_call(make_request("GET", "/key/a")).timeout == std::chrono::seconds(5));
  CHECK(parse_call(make_request("GET", "/key/a?timeout=250ms")).timeout ==
        std::chrono::milliseconds(250));
  CHECK(parse_call(make_request("GET", "/key/a?timeout=60s")).timeout == std::chrono::minutes(1));
  CHECK(parse_call(make_request("GET", "/key/a?timeout=1m")).timeout == std::chrono::minutes(1));
  CHECK(parse_call(make_request("GET", "/key/a?timeout=1m0.0s")).timeout ==
        std::chrono::minutes(1));
  for (const char* text : {"",
                           "2",
                           "s",
                           "0s",
                           "-1s",
                           "61s",
                           "60001ms",
                           "2 s",
                           "2h",
                           "2S",
                           "99999999999999999999s",
                           "1m30s"}) {
    CAPTURE(text);
    CHECK(parse_status(make_request("GET", "/key/a?timeout=" + std::string(text))) == 400);
  }
}

TEST_CASE("an unknown query parameter is rejected") {
  CHECK(parse_status(make_request("GET", "/key/a?levle=local")) == 400);
  CHECK(parse_status(make_request("POST", "/key?ttl=30s", R"({"a":"b"})")) == 400);
  CHECK(parse_status(make_request("DELETE", "/key/a?level=local")) == 400);
  CHECK(parse_status(make_request("GET", "/key/a?%zz")) == 400);
  CHECK(parse_status(make_request("GET", "/key/a?")) == 200);
}

TEST_CASE("a trace ID is accepted only if it is short and consists of visible ASCII characters") {
  const auto with_trace = [](std::string trace) {
    http::Request request = make_request("GET", "/key/a");
    request.headers.emplace_back("x-graftd-trace", std::move(trace));
    return request;
  };
  CHECK(parse_call(with_trace("op-1")).op_id == "op-1");
  CHECK(parse_call(make_request("GET", "/key/a")).op_id.empty());
  CHECK(parse_status(with_trace(std::string(127, 't'))) == 200);
  CHECK(parse_status(with_trace(std::string(128, 't'))) == 200);
  CHECK(parse_status(with_trace(std::string(129, 't'))) == 400);
  CHECK(parse_status(with_trace("a b")) == 400);
  CHECK(parse_status(with_trace("\xff")) == 400);
}

TEST_CASE("a malformed join request is rejected") {
  for (const char* body : {"",
                           "{}",
                           R"({"id":"node1"})",
                           R"({"addr":"a:1"})",
                           R"({"addr":"a:1","id":""})",
                           R"({"addr":"a:1","id":"-x"})",
                           R"({"addr":"a:1","id":"a b"})",
                           R"({"addr":"a:1","id":"<script>"})",
                           R"({"addr":"a","id":"n"})",
                           R"({"addr":"a:0","id":"n"})",
                           R"({"addr":"a:65536","id":"n"})",
                           R"({"addr":"http://a:1/x","id":"n"})",
                           R"({"addr":"a:1","id":"n","haddr":"x"})",
                           R"({"addr":"a:1","id":"n","storage_id":"xyz"})",
                           R"({"addr":"a:1","id":7})",
                           R"({"addr":"a:1","id":"n","id":"m"})",
                           R"({"addr":"a:1","id":"n","voter":"yes"})"}) {
    CAPTURE(body);
    CHECK(expect_rejection(make_request("POST", "/join", body)).status == 400);
  }
  for (const auto& [size, status] :
       {std::pair<std::size_t, unsigned>(63, 200), {64, 200}, {65, 400}}) {
    CHECK(parse_status(make_request(
              "POST", "/join", R"({"addr":"a:1","id":")" + std::string(size, 'n') + "\"}")) ==
          status);
  }
}

TEST_CASE("the addresses in a join request are normalized to host:port") {
  const auto join = parse_as<kv::JoinRequest>(make_request(
      "POST", "/join", R"({"addr":"http://a_1:12000/","haddr":"http://[::1]:11000","id":"n"})"));
  CHECK(join.raft_address == "a_1:12000");
  CHECK(join.http_address == "[::1]:11000");
}

TEST_CASE("a route without a body has a body limit of zero, and key routes use the default") {
  CHECK(body_limit_for("/v1/leader/transfer") == 0);
  CHECK_FALSE(body_limit_for("/key"));
  CHECK_FALSE(body_limit_for("/key/a"));
  CHECK_FALSE(body_limit_for("/nothing"));
}

TEST_CASE("K1: an Idempotency-Key identifies the client and the write") {
  const http::Request post = make_request("POST", "/key", R"({"user":"kj"})");
  CHECK(parse_as<kv::PutRequest>(post).session == std::nullopt);
  CHECK(parse_as<kv::PutRequest>(with_idempotency_key(post, "shop:7")).session ==
        kv::SessionKey{"shop", 7});
  CHECK(parse_as<kv::PutRequest>(
            with_idempotency_key(make_request("PUT", "/v1/kv/a", "x"), "urn:x-y.z_@:12"))
            .session == kv::SessionKey{"urn:x-y.z_@", 12});
  CHECK(parse_as<kv::DeleteRequest>(with_idempotency_key(make_request("DELETE", "/key/a"), "c:1"))
            .session == kv::SessionKey{"c", 1});
  CHECK(parse_as<kv::DeleteRequest>(
            with_idempotency_key(make_request("DELETE", "/v1/kv/a"), "c:9223372036854775807"))
            .session == kv::SessionKey{"c", 9223372036854775807U});
  CHECK(parse_as<kv::PutRequest>(with_idempotency_key(post, std::string(64, 'n') + ":1"))
            .session.has_value());
}

TEST_CASE("a malformed or repeated Idempotency-Key is rejected") {
  const http::Request post = make_request("POST", "/key", R"({"user":"kj"})");
  for (const std::string key : {"",
                                ":",
                                "shop",
                                "shop:",
                                ":1",
                                "7",
                                "shop:0",
                                "shop:-1",
                                "shop:+1",
                                "shop: 1",
                                "shop:1 ",
                                "shop:1x",
                                "shop:0x1",
                                "shop:1.0",
                                "sh op:1",
                                "sh\top:1",
                                "sh\xc3\xb6p:1",
                                "shop:9223372036854775808",
                                "shop:99999999999999999999"}) {
    CAPTURE(key);
    CHECK(parse_status(with_idempotency_key(post, key)) == 400);
    CHECK(parse_status(with_idempotency_key(make_request("DELETE", "/key/a"), key)) == 400);
  }
  CHECK(parse_status(with_idempotency_key(post, std::string(65, 'n') + ":1")) == 400);
  CHECK(parse_status(with_idempotency_key(with_idempotency_key(post, "a:1"), "a:1")) == 400);
  CHECK(expect_rejection(with_idempotency_key(post, "shop")).body.find("/v1/sessions") !=
        std::string::npos);
}

TEST_CASE("a boolean parameter honors false, and rejects other text") {
  // Each row has a target that ends with the parameter, and a test for its effect.
  using Effect = bool (*)(const Call&);
  const std::vector<std::tuple<const char*, std::string, Effect>> rows = {
      {"GET", "/v1/kv?keys", [](const Call& call) { return call.route.format.keys_only; }},
      {"GET", "/v1/kv?count", [](const Call& call) { return call.route.format.count_only; }},
      {"GET", "/v1/kv/a?json", [](const Call& call) { return call.route.format.json; }},
      {"PUT", "/v1/kv/a?prev", [](const Call& call) { return call.route.format.prev_kv; }},
      {"GET",
       "/v1/history?key=a&deletes",
       [](const Call& call) {
         return std::get<kv::RangeRequest>(*call.request).mode != kv::RangeMode::changes;
       }},
      {"GET", "/v1/watch?prev_kv", [](const Call& call) {
         return std::get<kv::WatchRequest>(*call.request).prev_kv;
       }}};
  for (const auto& [method, target, has_effect] : rows) {
    const std::string row(target);
    INFO(row);
    for (const char* value : {"", "=", "=true", "=True", "=1"}) {
      CHECK(has_effect(parse_call(make_request(method, target + value))));
    }
    for (const char* value : {"=false", "=False", "=0"}) {
      CHECK(!has_effect(parse_call(make_request(method, target + value))));
    }
    CHECK(parse_status(make_request(method, target + "=maybe")) == 400);
  }
}
