#include "test/stress/modelcheck/model.hpp"

#include "test/stress/modelcheck/fixture.hpp"

#include <doctest/doctest.h>

// Tests the sequential model of etcd's KV service.

namespace graftd::modelcheck {
namespace {

// Executes `request` at revision 7 on a state with the keys a, b and c.
Execution on_three_keys(const std::string& request, const std::string& observed = "") {
  State state;
  for (const char* text : {"key:'a' create_revision:2 mod_revision:6 version:2 value:'z'",
                           "key:'b' create_revision:3 mod_revision:3 version:1 value:'y'",
                           "key:'c' create_revision:4 mod_revision:4 version:1 value:'x'"}) {
    const auto kv = parse<pb::KeyValue>(text);
    state[kv.key()] = kv;
  }
  return execute(parse<pb::RequestOp>(request), state, 7, parse<pb::ResponseOp>(observed));
}

// Reads all three keys with `options`. Returns the returned keys, "+" if there are more, and the
// count, for example "ab+3".
std::string list(const std::string& options, const std::string& observed = "") {
  const pb::RangeResponse response =
      on_three_keys("request_range { key:'a' range_end:'d' " + options + " }", observed)
          .response.response_range();
  std::string keys;
  for (const pb::KeyValue& kv : response.kvs()) {
    keys += kv.key();
  }
  return keys + (response.more() ? "+" : "") + std::to_string(response.count());
}

bool succeeds(const std::string& compare) {
  return on_three_keys("request_txn { compare { " + compare + " } }")
      .response.response_txn()
      .succeeded();
}

TEST_CASE("a range counts, then filters, sorts and limits") {
  CHECK(list("") == "abc3");
  CHECK(list("limit:2") == "ab+3");
  CHECK(list("limit:1 count_only:true") == "3");
  CHECK(list("limit:2 min_mod_revision:4") == "ac3");
  CHECK(list("max_create_revision:3") == "ab3");
  CHECK(list("sort_target:VALUE") == "cba3");
  CHECK(list("limit:2 sort_target:MOD sort_order:DESCEND") == "ac+3");
}

TEST_CASE("keys with equal sort values may come in any order") {
  const std::string options = "limit:1 sort_target:VERSION sort_order:ASCEND";
  CHECK(list(options, "response_range { kvs { key:'b' } }") == "b+3");
  CHECK(list(options, "response_range { kvs { key:'c' } }") == "c+3");
  CHECK(list(options, "response_range { kvs { key:'a' } }") == "b+3");
}

TEST_CASE("a compare holds for all keys of its range, and never for the value of a missing key") {
  CHECK(succeeds("key:'a' range_end:'d' target:MOD result:GREATER mod_revision:2"));
  CHECK(!succeeds("key:'a' range_end:'d' target:MOD result:GREATER mod_revision:3"));
  CHECK(succeeds("key:'x' target:VERSION result:EQUAL version:0"));
  CHECK(!succeeds("key:'x' target:VALUE result:NOT_EQUAL value:'1'"));
}

TEST_CASE("reads in a transaction see its writes, but nested compares do not") {
  const Execution execution = on_three_keys(R"(request_txn {
    success { request_delete_range { key:'c' } }
    success { request_txn { compare { key:'c' target:VERSION result:EQUAL version:1 }
                            success { request_put { key:'a' value:'new' } } } }
    success { request_range { key:'a' range_end:'d' count_only:true } } })");
  CHECK(execution.response.response_txn().responses(2).response_range().count() == 2);
  REQUIRE(execution.events.size() == 2);
  CHECK(execution.events[0].kv().SerializeAsString() ==
        parse<pb::KeyValue>("key:'c' mod_revision:7").SerializeAsString());
  CHECK(execution.events[1].kv().SerializeAsString() ==
        parse<pb::KeyValue>("key:'a' create_revision:2 mod_revision:7 version:3 value:'new'")
            .SerializeAsString());
}

}  // namespace
}  // namespace graftd::modelcheck
