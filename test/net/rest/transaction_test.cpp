#include "net/rest/transaction.hpp"

#include "net/rest/responses.hpp"
#include "test/net/rest/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

// Tests the HTTP API for transactions, conditional writes, range reads and compaction.

using namespace graftd::rest;
using namespace graftd;
using namespace graftd::test;

namespace {

kv::Txn parse_as_txn(const http::Request& request) {
  const Call call = parse_call(request);
  return std::get<kv::TxnRequest>(call.request.value()).txn;
}

const kv::KeyValue sample_kv{"a", {"x", {7}, {{5}, 3}}};

}  // namespace

TEST_CASE("a transaction is parsed from JSON") {
  const kv::Txn txn = parse_as_txn(make_request("POST", "/v1/txn", R"({
    "if": [{"key":"a","mod_revision":7}, {"prefix":"l/","version":0},
           {"key":"b","value":"x","is":"!="}],
    "then": [{"put":"a","value":"1"}, {"put_base64":"/w==","value_base64":"AA=="}, {"delete":"b"}],
    "else": [{"get":"a"}, {"get_prefix":"l/","limit":3}, {"delete_prefix":""}]})"));
  CHECK(
      txn.comparisons ==
      std::vector<kv::Comparison>{
          {kv::single_key_range("a"), kv::CompareTarget::mod_revision, kv::Relation::equal, "", 7},
          {kv::prefix_range("l/"), kv::CompareTarget::version, kv::Relation::equal, "", 0},
          {kv::single_key_range("b"), kv::CompareTarget::value, kv::Relation::not_equal, "x", 0}});
  CHECK(txn.then_ops == std::vector<kv::Operation>{kv::PutOp{"a", "1"},
                                                   kv::PutOp{"\xff", std::string(1, '\0')},
                                                   kv::DeleteRangeOp{kv::single_key_range("b")}});
  CHECK(txn.else_ops == std::vector<kv::Operation>{kv::RangeOp{kv::single_key_range("a"), 0},
                                                   kv::RangeOp{kv::prefix_range("l/"), 3},
                                                   kv::DeleteRangeOp{{"", std::nullopt}}});
}

TEST_CASE("an invalid transaction is rejected with a message that names the problem") {
  for (const auto& row : std::vector<std::pair<std::string, std::string>>{
           {"{", "not valid JSON"},
           {"[]", "a transaction must be an object"},
           {R"({"when":[]})", "\"when\" is not a valid field"},
           {R"({"if":[{"key":"a","version":1}],"if":[]})", "a field appears twice"},
           {R"({"if":[{"key":"a","key":"b","version":1}]})", "a field appears twice"},
           {R"({"if":{}})", "\"if\" must be an array"},
           {R"({"if":[{"key":"a"}]})", "a condition must compare"},
           {R"({"if":[{"version":1}]})", "a condition needs"},
           {R"({"if":[{"key":"a","version":-1}]})", "0 or more"},
           {R"({"if":[{"key":"a","version":1,"is":"~"}]})", "one of"},
           {R"({"then":[{"put":"a"}]})", "a put needs"},
           {R"({"then":[{"put":"","value":"x"}]})", "a put needs"},
           {R"({"then":[{"get":"a","deep":1}]})", "\"deep\" is not a valid field"},
           {R"({"then":[{"put":"a","value_base64":"?"}]})", "must be padded base64"},
           {R"({"then":[{}]})", "an operation must be put"}}) {
    CAPTURE(row.first);
    const http::Response rejection = expect_rejection(make_request("POST", "/v1/txn", row.first));
    CHECK(rejection.status == 400);
    const std::string message(error_json(rejection).at("message").as_string());
    CHECK_MESSAGE(message.find(row.second) != std::string::npos, message);
  }
}

TEST_CASE("a conditional write becomes a transaction") {
  const kv::Txn put =
      parse_as_txn(with_header(make_request("PUT", "/v1/kv/a", "x"), "if-match", "\"7\""));
  CHECK(put.comparisons == std::vector<kv::Comparison>{{kv::single_key_range("a"),
                                                        kv::CompareTarget::mod_revision,
                                                        kv::Relation::equal,
                                                        "",
                                                        7}});
  CHECK(put.then_ops == std::vector<kv::Operation>{kv::PutOp{"a", "x"}});
  const kv::Txn absent =
      parse_as_txn(with_header(make_request("PUT", "/v1/kv/a", "x"), "if-none-match", "*"));
  CHECK(absent.comparisons ==
        std::vector<kv::Comparison>{
            {kv::single_key_range("a"), kv::CompareTarget::version, kv::Relation::equal, "", 0}});
  const kv::Txn delete_txn =
      parse_as_txn(with_header(make_request("DELETE", "/v1/kv/a"), "if-match", "*"));
  CHECK(delete_txn.comparisons ==
        std::vector<kv::Comparison>{
            {kv::single_key_range("a"), kv::CompareTarget::version, kv::Relation::greater, "", 0}});
  for (const char* tag : {"7", "\"\"", "\"x\"", "\"0\"", "W/\"7\"", "\"7\", \"8\""}) {
    CAPTURE(tag);
    CHECK(expect_rejection(with_header(make_request("PUT", "/v1/kv/a", "x"), "if-match", tag))
              .status == 400);
  }
  const http::Request both =
      with_header(with_header(make_request("PUT", "/v1/kv/a", "x"), "if-match", "\"7\""),
                  "idempotency-key",
                  "c:1");
  CHECK(std::get<kv::TxnRequest>(parse_call(both).request.value()).session ==
        kv::SessionKey{"c", 1});
}

TEST_CASE("a failed precondition gets 412 with the key's current ETag") {
  const http::Request put = with_header(make_request("PUT", "/v1/kv/a", "x"), "if-match", "\"6\"");
  const http::Response succeeded =
      render_for(put, kv::TxnResponse{{40}, {9}, {true, {kv::OperationResult{}}}});
  CHECK(succeeded.status == 200);
  CHECK(header_value(succeeded, "ETag") == "\"9\"");
  CHECK(header_value(succeeded, "X-Graftd-Index") == "40");
  const http::Response mismatch =
      render_for(put, kv::TxnResponse{{40}, {9}, {false, {kv::RangeResult{{sample_kv}, false}}}});
  CHECK(mismatch.status == 412);
  CHECK(header_value(mismatch, "ETag") == "\"7\"");
  const http::Response missing =
      render_for(put, kv::TxnResponse{{40}, {9}, {false, {kv::RangeResult{}}}});
  CHECK(missing.status == 412);
  CHECK(header_value(missing, "ETag") == "(none)");
  CHECK(render_for(put, kv::TxnResponse{{40}, {9}, {false, {}}}).status ==
        412);  // No correct replica omits the result of the else branch.
}

TEST_CASE("keys are listed as one JSON document or as NDJSON") {
  const kv::RangeResponse range_response{{{sample_kv, {"\xff", {"\xfe", {8}, {{8}, 1}}}}, true},
                                         {9}};
  const http::Response all =
      render_for(make_request("GET", "/v1/kv?prefix=a&limit=2"), range_response);
  CHECK(all.body == R"({"revision":9,"keys":[{"key":"a","value":"x",)"
                    R"("mod_revision":7,"create_revision":5,"version":3},)"
                    R"({"key_base64":"/w==","value_base64":"/g==",)"
                    R"("mod_revision":8,"create_revision":8,"version":1}],)"
                    R"("more":true})"
                    "\n");
  CHECK(header_value(all, "X-Graftd-Revision") == "9");
  const http::Response lines =
      render_for(with_header(make_request("GET", "/v1/kv?keys"), "accept", "application/x-ndjson"),
                 range_response);
  CHECK(lines.body ==
        "{\"key\":\"a\",\"mod_revision\":7,\"create_revision\":5,\"version\":3}\n"
        "{\"key_base64\":\"/w==\",\"mod_revision\":8,\"create_revision\":8,\"version\":1}\n");
  CHECK(header_value(lines, "X-Graftd-More") == "true");
}

TEST_CASE("a range request supports the parameters prefix, after, limit and revision") {
  const auto list = [](const std::string& query) {
    return std::get<kv::RangeRequest>(*parse_call(make_request("GET", "/v1/kv" + query)).request);
  };
  CHECK(list("").range == kv::prefix_range(""));
  CHECK(list("?prefix=app%2F").range == kv::prefix_range("app/"));
  CHECK(list("?prefix=app/&after=app/b").range.from == std::string("app/b\0", 6));
  CHECK(list("?prefix=b&after=a").range.from == "b");
  CHECK(list("?limit=3&revision=7&level=local").limit == 3);
  CHECK(list("?revision=7").revision == Revision{7});
  CHECK(expect_rejection(make_request("GET", "/v1/kv?limit=0")).status == 400);
  CHECK(expect_rejection(make_request("GET", "/v1/kv?revision=x")).status == 400);
  CHECK(expect_rejection(make_request("DELETE", "/v1/kv")).status == 400);
  CHECK(parse_as_txn(make_request("DELETE", "/v1/kv?prefix=")).then_ops ==
        std::vector<kv::Operation>{kv::DeleteRangeOp{kv::prefix_range("")}});
}

TEST_CASE("a key can be read with its metadata or at a past revision") {
  const kv::RangeResponse range_response{{{sample_kv}, false}, {9}};
  const http::Response json = render_for(make_request("GET", "/v1/kv/a?json"), range_response);
  CHECK(json.body ==
        "{\"key\":\"a\",\"value\":\"x\",\"mod_revision\":7,\"create_revision\":5,\"version\":3}\n");
  const http::Response raw = render_for(make_request("GET", "/v1/kv/a?revision=8"), range_response);
  CHECK(raw.body == "x");
  CHECK(header_value(raw, "ETag") == "\"7\"");
  CHECK(render_for(make_request("GET", "/v1/kv/a?revision=8"), kv::RangeResponse{{}, {9}}).status ==
        404);
  CHECK(render_for(make_request("GET", "/v1/kv/a?revision=8"),
                   kv::Error{kv::ErrorCode::compacted, "forgotten"})
            .status == 410);
}

TEST_CASE("a put with the prev parameter returns the previous value") {
  const http::Request request = make_request("PUT", "/v1/kv/a?prev", "new");
  CHECK(
      parse_as_txn(request).then_ops ==
      std::vector<kv::Operation>{kv::RangeOp{kv::single_key_range("a"), 0}, kv::PutOp{"a", "new"}});
  const auto response_with_prev = [&](kv::RangeResult previous) {
    return render_for(
        request,
        kv::TxnResponse{{9}, {8}, {.succeeded = true, .results = {std::move(previous), {}}}});
  };
  const http::Response existed = response_with_prev({.kvs = {sample_kv}});
  CHECK(existed.body ==
        "{\"prev_kv\":{\"key\":\"a\",\"value\":\"x\",\"mod_revision\":7,\"create_revision\":5,"
        "\"version\":3}}\n");
  CHECK(header_value(existed, "ETag") == "\"8\"");
  CHECK(response_with_prev({}).body == "{\"prev_kv\":null}\n");
}

TEST_CASE("a count request returns the number of keys without the keys") {
  const http::Request request = make_request("GET", "/v1/kv?prefix=a&count");
  CHECK(std::get<kv::RangeRequest>(parse_call(request).request.value()).mode ==
        kv::RangeMode::count);
  CHECK(render_for(request, kv::RangeResponse{{.count = 12}, {8}}).body ==
        "{\"revision\":8,\"count\":12}\n");
}

TEST_CASE("a compact request has an optional revision") {
  const auto compact_revision = [](const char* target) {
    return std::get<kv::CompactRequest>(parse_call(make_request("POST", target)).request.value())
        .revision;
  };
  CHECK(compact_revision("/v1/compact?revision=7") == Revision{7});
  CHECK(compact_revision("/v1/compact") == std::nullopt);
  CHECK(expect_rejection(make_request("POST", "/v1/compact?revision=x")).status == 400);
}
