#include "net/api/transaction.hpp"

#include "net/api/responses.hpp"
#include "test/net/api/fixture.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

using namespace graftd;
using namespace graftd::test;

namespace {

KeyTransaction transaction_of(const HttpRequest& request) {
  const ApiCall call = call_of(request);
  return std::get<TransactionRequest>(call.request.value()).transaction;
}

const Cell cell{"a", {"x", {7}, {{5}, 3}}};

}  // namespace

TEST_CASE("a transaction is read from JSON") {
  const KeyTransaction it = transaction_of(request_of("POST", "/v1/txn", R"({
    "if": [{"key":"a","mod_revision":7}, {"prefix":"l/","version":0},
           {"key":"b","value":"x","is":"!="}],
    "then": [{"put":"a","value":"1"}, {"put_base64":"/w==","value_base64":"AA=="}, {"delete":"b"}],
    "else": [{"get":"a"}, {"get_prefix":"l/","limit":3}, {"delete_prefix":""}]})"));
  CHECK(it.comparisons ==
        std::vector<Comparison>{{only("a"), KeyField::revision, Relation::equal, "", 7},
                                {beginning_with("l/"), KeyField::version, Relation::equal, "", 0},
                                {only("b"), KeyField::value, Relation::unequal, "x", 0}});
  CHECK(it.then == std::vector<Operation>{KeyValue{"a", "1"},
                                          KeyValue{"\xff", std::string(1, '\0')},
                                          EraseKeys{only("b")}});
  CHECK(it.otherwise == std::vector<Operation>{ReadKeys{only("a"), 0},
                                               ReadKeys{beginning_with("l/"), 3},
                                               EraseKeys{{"", std::nullopt}}});
}

TEST_CASE("what is wrong in a transaction is named, and nothing is written") {
  for (const auto& row : std::vector<std::pair<std::string, std::string>>{
           {"{", "not valid JSON"},
           {"[]", "a transaction must be an object"},
           {R"({"when":[]})", "\"when\" is not a valid field"},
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
    const HttpResponse refusal = refusal_of(request_of("POST", "/v1/txn", row.first));
    CHECK(refusal.status == 400);
    const std::string message(error_of(refusal).at("message").as_string());
    CHECK_MESSAGE(message.find(row.second) != std::string::npos, message);
  }
}

TEST_CASE("a write with a condition is a small transaction") {
  const KeyTransaction put =
      transaction_of(with(request_of("PUT", "/v1/kv/a", "x"), "if-match", "\"7\""));
  CHECK(put.comparisons ==
        std::vector<Comparison>{{only("a"), KeyField::revision, Relation::equal, "", 7}});
  CHECK(put.then == std::vector<Operation>{KeyValue{"a", "x"}});
  const KeyTransaction absent =
      transaction_of(with(request_of("PUT", "/v1/kv/a", "x"), "if-none-match", "*"));
  CHECK(absent.comparisons ==
        std::vector<Comparison>{{only("a"), KeyField::version, Relation::equal, "", 0}});
  const KeyTransaction erase =
      transaction_of(with(request_of("DELETE", "/v1/kv/a"), "if-match", "*"));
  CHECK(erase.comparisons ==
        std::vector<Comparison>{{only("a"), KeyField::version, Relation::greater, "", 0}});
  for (const char* tag : {"7", "\"\"", "\"x\"", "\"0\"", "W/\"7\"", "\"7\", \"8\""}) {
    CAPTURE(tag);
    CHECK(refusal_of(with(request_of("PUT", "/v1/kv/a", "x"), "if-match", tag)).status == 400);
  }
  const HttpRequest both =
      with(with(request_of("PUT", "/v1/kv/a", "x"), "if-match", "\"7\""), "idempotency-key", "c:1");
  CHECK(std::get<TransactionRequest>(call_of(both).request.value()).session == SessionKey{"c", 1});
}

TEST_CASE("a failed condition tells what there is") {
  const HttpRequest put = with(request_of("PUT", "/v1/kv/a", "x"), "if-match", "\"6\"");
  const HttpResponse done = render(put, Decided{{40}, {9}, {true, {OperationResult{}}}});
  CHECK(done.status == 200);
  CHECK(header_of(done, "ETag") == "\"9\"");
  CHECK(header_of(done, "X-Graftd-Index") == "40");
  const HttpResponse other = render(put, Decided{{40}, {9}, {false, {Listing{{cell}, false}}}});
  CHECK(other.status == 412);
  CHECK(header_of(other, "ETag") == "\"7\"");
  const HttpResponse none = render(put, Decided{{40}, {9}, {false, {Listing{}}}});
  CHECK(none.status == 412);
  CHECK(header_of(none, "ETag") == "(none)");
  CHECK(render(put, Decided{{40}, {9}, {false, {}}}).status == 412);  // no member says that
}

TEST_CASE("keys are listed as one document or a line each") {
  const Listed listed{{{cell, {"\xff", {"\xfe", {8}, {{8}, 1}}}}, true}, {9}};
  const HttpResponse all = render(request_of("GET", "/v1/kv?prefix=a&limit=2"), listed);
  CHECK(all.body == R"({"revision":9,"keys":[{"key":"a","value":"x",)"
                    R"("mod_revision":7,"create_revision":5,"version":3},)"
                    R"({"key_base64":"/w==","value_base64":"/g==",)"
                    R"("mod_revision":8,"create_revision":8,"version":1}],)"
                    R"("more":true})"
                    "\n");
  CHECK(header_of(all, "X-Graftd-Revision") == "9");
  const HttpResponse lines =
      render(with(request_of("GET", "/v1/kv?keys"), "accept", "application/x-ndjson"), listed);
  CHECK(lines.body ==
        "{\"key\":\"a\",\"mod_revision\":7,\"create_revision\":5,\"version\":3}\n"
        "{\"key_base64\":\"/w==\",\"mod_revision\":8,\"create_revision\":8,\"version\":1}\n");
  CHECK(header_of(lines, "X-Graftd-More") == "true");
}

TEST_CASE("a range is a prefix, from behind a key on, as it is or was") {
  const auto list = [](const std::string& query) {
    return std::get<ListRequest>(*call_of(request_of("GET", "/v1/kv" + query)).request);
  };
  CHECK(list("").keys == beginning_with(""));
  CHECK(list("?prefix=app%2F").keys == beginning_with("app/"));
  CHECK(list("?prefix=app/&after=app/b").keys.from == std::string("app/b\0", 6));
  CHECK(list("?prefix=b&after=a").keys.from == "b");
  CHECK(list("?limit=3&revision=7&level=local").keys_max == 3);
  CHECK(list("?revision=7").at == Revision{7});
  CHECK(refusal_of(request_of("GET", "/v1/kv?limit=0")).status == 400);
  CHECK(refusal_of(request_of("GET", "/v1/kv?revision=x")).status == 400);
  CHECK(refusal_of(request_of("DELETE", "/v1/kv")).status == 400);
  CHECK(transaction_of(request_of("DELETE", "/v1/kv?prefix=")).then ==
        std::vector<Operation>{EraseKeys{beginning_with("")}});
}

TEST_CASE("one key is told with all that is known of it, or as it was") {
  const Listed listed{{{cell}, false}, {9}};
  const HttpResponse json = render(request_of("GET", "/v1/kv/a?json"), listed);
  CHECK(json.body ==
        "{\"key\":\"a\",\"value\":\"x\",\"mod_revision\":7,\"create_revision\":5,\"version\":3}\n");
  const HttpResponse raw = render(request_of("GET", "/v1/kv/a?revision=8"), listed);
  CHECK(raw.body == "x");
  CHECK(header_of(raw, "ETag") == "\"7\"");
  CHECK(render(request_of("GET", "/v1/kv/a?revision=8"), Listed{{}, {9}}).status == 404);
  CHECK(render(request_of("GET", "/v1/kv/a?revision=8"), Refused{ErrorCode::compacted, "forgotten"})
            .status == 410);
}

TEST_CASE("a put tells what the key was, if it is asked to") {
  const HttpRequest request = request_of("PUT", "/v1/kv/a?prev", "new");
  CHECK(transaction_of(request).then ==
        std::vector<Operation>{ReadKeys{only("a"), 0}, KeyValue{"a", "new"}});
  const auto answer_after = [&](Listing before) {
    return render(request, Decided{{9}, {8}, {.held = true, .results = {std::move(before), {}}}});
  };
  const HttpResponse was_there = answer_after({.cells = {cell}});
  CHECK(was_there.body ==
        "{\"prev_kv\":{\"key\":\"a\",\"value\":\"x\",\"mod_revision\":7,\"create_revision\":5,"
        "\"version\":3}}\n");
  CHECK(header_of(was_there, "ETag") == "\"8\"");
  CHECK(answer_after({}).body == "{\"prev_kv\":null}\n");
}

TEST_CASE("keys are counted without being told") {
  const HttpRequest request = request_of("GET", "/v1/kv?prefix=a&count");
  CHECK(std::get<ListRequest>(call_of(request).request.value()).extent == Extent::count);
  CHECK(render(request, Listed{{.count = 12}, {8}}).body == "{\"revision\":8,\"count\":12}\n");
}

TEST_CASE("the past is forgotten up to a revision, or all of it") {
  const auto asked = [](const char* target) {
    return std::get<CompactRequest>(call_of(request_of("POST", target)).request.value()).to;
  };
  CHECK(asked("/v1/compact?revision=7") == Revision{7});
  CHECK(asked("/v1/compact") == std::nullopt);
  CHECK(refusal_of(request_of("POST", "/v1/compact?revision=x")).status == 400);
}
