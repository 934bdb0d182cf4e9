#include "core/replica/read_service.hpp"

#include "core/kv/auth_key.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

struct ReadServiceFixture : MemberFixture {
  Lessor lessor{options, raft, state};
  ReadService reads{raft, state, pending, responder, lessor, proposer};
};

}  // namespace

TEST_CASE_FIXTURE(ReadServiceFixture,
                  "a linearizable read is served once the leader is confirmed") {
  elect();
  execute(Put{{{"k", "v"}}});
  reads.start_linearizable(turn, add(GetRequest{"k"}));
  commit();
  reads.serve_confirmed(turn);
  CHECK(std::get<Found>(response()).value == "v");
}

TEST_CASE_FIXTURE(ReadServiceFixture, "a list fails at a compacted or a future revision") {
  elect();
  execute(Put{{{"k", "v"}}});
  execute(CompactHistory{});
  reads.serve(turn, add(ListRequest{.keys = only("k"), .at = {1}}));
  CHECK(error_code(response()) == ErrorCode::compacted);
  reads.serve(turn, add(ListRequest{.keys = only("k"), .at = {3}}));
  CHECK(error_code(response()) == ErrorCode::not_yet);
  reads.serve(turn, add(ListRequest{.keys = only("k"), .at = {2}}));
  CHECK(std::get<Listed>(response()).listing.cells.size() == 1);
}

TEST_CASE_FIXTURE(ReadServiceFixture,
                  "a read fails if users or roles have changed since it was authorized") {
  elect();
  execute(Put{{{std::string(roster_key), "users"}}});
  reads.serve(turn, pending.add({.request = GetRequest{"k"}, .guard = AuthGuard{}}));
  CHECK(error_code(response()) == ErrorCode::auth_changed);
}

}  // namespace graftd
