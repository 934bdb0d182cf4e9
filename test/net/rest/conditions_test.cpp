#include "net/rest/routes.hpp"
#include "test/net/rest/fixture.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// Tests that every writing route evaluates a condition or refuses it.

namespace graftd::test {

namespace {

struct ConditionCase {
  http::Headers headers;
  bool applies_to_one_key = false;
};

std::vector<ConditionCase> all_conditions() {
  return {{{{"if-match", "\"7\""}}, true},
          {{{"if-match", "*"}}, true},
          {{{"if-none-match", "*"}}, true},
          {{{"if-match", ""}}},
          {{{"if-match", R"("7", "8")"}}},
          {{{"if-none-match", "\"7\""}}},
          {{{"if-match", "*"}, {"if-match", "\"7\""}}},
          {{{"if-none-match", "*"}, {"if-none-match", "\"7\""}}},
          {{{"if-match", "*"}, {"if-none-match", "*"}}},
          {{{"if-unmodified-since", "Sat, 29 Oct 1994 19:43:31 GMT"}}}};
}

http::Request request_for(const rest::RouteInfo& route, const ConditionCase& condition) {
  std::string path(route.pattern);
  std::ranges::replace(path, '*', 'a');
  http::Request request = make_request(std::string(route.method), path);
  request.headers = condition.headers;
  return request;
}

}  // namespace

TEST_CASE("every writing route evaluates a condition or refuses it") {
  constexpr auto writes_of_one_key =
      std::to_array<std::string_view>({"PUT /v1/kv/a", "DELETE /v1/kv/a", "DELETE /key/a"});
  for (const rest::RouteInfo& route : rest::list_routes()) {
    if (route.method == "GET") {
      continue;
    }
    for (const ConditionCase& condition : all_conditions()) {
      const http::Request request = request_for(route, condition);
      const std::string name = request.method + " " + request.path;
      INFO(name, " with ", condition.headers.back().first, ": ", condition.headers.back().second);
      if (condition.applies_to_one_key && std::ranges::contains(writes_of_one_key, name)) {
        const kv::Request write = parse_call(request).request.value_or(kv::TxnRequest{});
        CHECK(std::get<kv::TxnRequest>(write).txn.comparisons.size() == 1);
      } else {
        const http::Response response = expect_rejection(request);
        CHECK(response.status == 400);
        CHECK(response.body.contains("If-Match"));
      }
    }
  }
}

TEST_CASE("a read with a condition is served") {
  const http::Request read = with_header(make_request("GET", "/v1/kv/a"), "if-none-match", "\"7\"");
  CHECK(parse_call(read).route.kind == rest::RouteKind::get_raw);
}

TEST_CASE("a body that is not the whole, plain value is not stored") {
  const http::Request put = make_request("PUT", "/v1/kv/a", "x");
  CHECK(expect_rejection(with_header(put, "content-range", "bytes 4-4/5")).status == 400);
  const http::Request plain = with_header(put, "content-encoding", "identity");
  CHECK(expect_rejection(with_header(plain, "content-encoding", "gzip")).status == 415);
}

}  // namespace graftd::test
