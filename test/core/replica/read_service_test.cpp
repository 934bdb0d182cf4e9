#include "core/replica/read_service.hpp"

#include "core/kv/auth_key.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests how reads are confirmed and served.

namespace graftd::replica {

namespace {

struct ReadServiceFixture : MemberFixture {
  Lessor lessor{options, raft, state};
  ReadService reads{raft, state, pending, responder, lessor, proposer};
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
  execute(kv::Put{{{std::string(kv::auth_state_key), "users"}}});
  reads.serve(ctx, pending.add({.request = kv::GetRequest{"k"}, .guard = kv::AuthGuard{}}));
  CHECK(error_code(response()) == kv::ErrorCode::auth_changed);
}

}  // namespace graftd::replica
