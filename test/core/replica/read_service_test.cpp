#include "core/replica/reads/read_service.hpp"

#include "core/kv/response_size.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests how reads are confirmed and served.

namespace graftd::replica {

namespace {

struct ReadServiceFixture : MemberFixture {
  Lessor lessor{options, raft, state};
  ReadViews views{options, state, pending, responder};
  ReadService reads{raft, state, pending, responder, lessor, views};
};

}  // namespace

TEST_CASE_FIXTURE(ReadServiceFixture,
                  "a linearizable read is served once the leader is confirmed") {
  elect();
  execute(kv::Put{{{"k", "v"}}});
  reads.start_linearizable(ctx, add(kv::GetRequest{"k"}));
  commit();
  reads.serve_confirmed(ctx);
  CHECK(std::get<kv::GetResponse>(response()).value == "v");
}

TEST_CASE_FIXTURE(ReadServiceFixture, "large reads are rejected while too much is unsent") {
  elect();
  execute(kv::Put{{{"large", std::string(1 << 20, 'v')}, {"small", "v"}}});
  for (int read = 0; read < 96; ++read) {
    reads.serve(ctx, add(kv::GetRequest{"large"}));
    REQUIRE(std::holds_alternative<kv::GetResponse>(response()));
  }
  reads.serve(ctx, add(kv::GetRequest{"large"}));
  CHECK(error_code(response()) == kv::ErrorCode::busy);
  reads.serve(ctx, add(kv::GetRequest{"small"}));
  CHECK(std::holds_alternative<kv::GetResponse>(response()));
  responder.begin_step(Effects{});
  reads.serve(ctx, add(kv::GetRequest{"large"}));
  CHECK(std::holds_alternative<kv::GetResponse>(response()));
}

TEST_CASE_FIXTURE(ReadServiceFixture, "the size of a response is estimated without reading it") {
  elect();
  execute(kv::Put{{{"large", std::string(100'000, 'v')}}});
  const Revision before_delete = state.store().revisions().current;
  execute(kv::Delete{"large"});
  kv::Put many;
  for (int key = 0; key < 2000; ++key) {
    many.pairs.push_back({"many/" + std::to_string(key), "v"});
  }
  execute(many);
  const auto estimate = [&](const kv::Request& request) {
    return kv::estimate_response_bytes(state.store(), request);
  };
  constexpr std::uint64_t maximum = kv::StateMachine::range_bytes_max;
  const kv::KeyRange large = kv::single_key_range("large");
  const kv::KeyRange all = kv::prefix_range("many/");
  CHECK(estimate(kv::RangeRequest{.range = large}) == 0);
  CHECK(estimate(kv::RangeRequest{.range = large, .revision = before_delete}) > 100'000);
  CHECK(estimate(kv::RangeRequest{.range = all, .limit = 10}) < 1000);
  CHECK(estimate(kv::RangeRequest{.range = all}) == maximum);
  CHECK(estimate(kv::RangeRequest{.range = all, .mode = kv::RangeMode::count}) == 0);
  CHECK(estimate(kv::RangeRequest{
            .range = all, .revision = before_delete, .mode = kv::RangeMode::count}) == maximum);
  kv::TxnRequest txn;
  txn.txn.comparisons.push_back({.range = all, .value = {}});
  CHECK(estimate(txn) == maximum);
}

TEST_CASE_FIXTURE(ReadServiceFixture, "a range read fails at a compacted or a future revision") {
  elect();
  execute(kv::Put{{{"k", "v"}}});
  execute(kv::CompactHistory{});
  reads.serve(ctx, add(kv::RangeRequest{.range = kv::single_key_range("k"), .revision = {1}}));
  CHECK(error_code(response()) == kv::ErrorCode::compacted);
  reads.serve(ctx, add(kv::RangeRequest{.range = kv::single_key_range("k"), .revision = {3}}));
  CHECK(error_code(response()) == kv::ErrorCode::future_revision);
  reads.serve(ctx, add(kv::RangeRequest{.range = kv::single_key_range("k"), .revision = {2}}));
  CHECK(std::get<kv::RangeResponse>(response()).result.kvs.size() == 1);
}

TEST_CASE_FIXTURE(ReadServiceFixture,
                  "a read fails if users or roles have changed since it was authorized") {
  elect();
  execute(kv::SetAuth{{{1}, "users"}});
  reads.serve(ctx, pending.add({.request = kv::GetRequest{"k"}, .guard = kv::AuthGuard{}}));
  CHECK(error_code(response()) == kv::ErrorCode::auth_changed);
}

}  // namespace graftd::replica
