#include "core/replica/base/applied_state.hpp"

#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

// Tests how AppliedState applies entries and restores snapshots.

namespace graftd::replica {

namespace {

struct AppliedStateFixture : MemberFixture {
  AppliedState::Result apply(const kv::Command& command,
                             const std::optional<kv::AuthGuard>& guard = {}) {
    const Entry entry{state.index().next(), {1}, {}, kv::encode_command(command, guard)};
    auto unlimited = kv::WorkBudget::blocking();
    return state.apply(entry, {1, 2}, unlimited, true).value();
  }

  const kv::OpenSession open{"client", {1, 1'000'000, 10}};
  const kv::SessionWrite write{{"client-1", 1}, open.stamp, kv::Put{{{"k", "v"}}}};
};

}  // namespace

TEST_CASE_FIXTURE(AppliedStateFixture,
                  "K1: a duplicate in a session returns the first outcome and changes no key") {
  apply(open);
  apply(write);
  CHECK(std::get<kv::AppliedResponse>(apply(write).response).index == Index{2});
  CHECK(state.index() == Index{3});
  CHECK(state.store().revisions().current == Revision{2});
}

TEST_CASE_FIXTURE(AppliedStateFixture,
                  "a write with a stale auth guard does not use up its sequence number") {
  apply(open);
  apply(kv::SetAuth{{{1}, "users"}});
  CHECK(error_code(apply(write, kv::AuthGuard{}).response) == kv::ErrorCode::auth_changed);
  CHECK(std::get<kv::AppliedResponse>(apply(write, kv::AuthGuard{{1}}).response).index == Index{4});
}

TEST_CASE_FIXTURE(AppliedStateFixture, "restoring a snapshot replaces the store and the sessions") {
  const Digest empty = state.state_hash();
  apply(open);
  apply(write);
  const Digest written = state.state_hash();
  CHECK(state.release().size() == 1);
  CHECK(state.state_hash() == written);
  state.restore({{.position = {{9}, {}, {}}}, {}, {}}, start_time.mono);
  CHECK(state.index() == Index{9});
  CHECK(state.state_hash() == empty);
}

TEST_CASE("a user cannot write in the session of another") {
  MemberFixture member;
  member.elect();
  const auto succeeds = [&](const kv::Command& command, kv::OwnerId user) {
    member.raft.propose(member.ctx, kv::encode_command(command, kv::AuthGuard{.owner = user}), "");
    return !error_code(member.commit().response);
  };
  const kv::SessionStamp stamp{.time_us = 1, .ttl_us = 1000, .sessions_max = 10};
  REQUIRE(succeeds(kv::OpenSession{"s", stamp}, {1}));
  const kv::SessionKey key{kv::session_id("s", member.state.index()), 1};
  CHECK_FALSE(succeeds(kv::SessionWrite{key, stamp, kv::Delete{"theirs"}}, {3}));
  CHECK(succeeds(kv::SessionWrite{key, stamp, kv::Delete{"mine"}}, {1}));
}

}  // namespace graftd::replica
