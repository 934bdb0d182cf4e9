#include "net/auth/key_access.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <variant>

// Tests that requests are kept away from the empty key.

namespace graftd::auth {
namespace {

// Returns a request with `txn` nested two levels deep, in a "then" branch and an "else" branch.
kv::Request nest_twice(kv::Txn txn) {
  kv::Txn middle;
  middle.else_ops.emplace_back(kv::NestedTxn{{std::move(txn)}});
  kv::TxnRequest request;
  request.txn.then_ops.emplace_back(kv::NestedTxn{{std::move(middle)}});
  return request;
}

bool is_accepted(kv::Request request) { return exclude_empty_key(request); }

}  // namespace

TEST_CASE("a request that names the empty key is rejected, also in a nested transaction") {
  for (const std::string& key : {std::string(), std::string("a")}) {
    const bool expected = key == "a";
    const kv::PutOp put{key, "v", {}};
    CHECK(is_accepted(kv::GetRequest{key}) == expected);
    CHECK(is_accepted(kv::DeleteRequest{key}) == expected);
    CHECK(is_accepted(kv::PutRequest{{kv::PutOp{"b", "v", {}}, put}}) == expected);
    kv::Txn txn;
    txn.then_ops.emplace_back(put);
    CHECK(is_accepted(nest_twice(txn)) == expected);
    txn.then_ops.front() = kv::UpdateOp{.key = key, .value = "v", .lease = {}};
    CHECK(is_accepted(nest_twice(txn)) == expected);
  }
}

TEST_CASE("every range skips the empty key, also in a nested transaction") {
  const kv::KeyRange all = kv::prefix_range("");
  kv::Txn txn;
  txn.comparisons.emplace_back().range = all;
  txn.then_ops.emplace_back(kv::RangeOp{.range = all});
  txn.else_ops.emplace_back(kv::DeleteRangeOp{.range = all});
  std::size_t range_count = 0;
  for (kv::Request request : {nest_twice(txn),
                              kv::Request(kv::RangeRequest{.range = all}),
                              kv::Request(kv::WatchRequest{.range = all})}) {
    REQUIRE(exclude_empty_key(request));
    const KeyAccess access = key_access_of(request);
    for (const auto* ranges : {&access.read_ranges, &access.write_ranges}) {
      for (const kv::KeyRange& range : *ranges) {
        CHECK(range.from == std::string(1, '\0'));
        ++range_count;
      }
    }
  }
  CHECK(range_count == 5);
}

}  // namespace graftd::auth
