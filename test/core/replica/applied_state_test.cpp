#include "core/replica/applied_state.hpp"

#include "core/kv/auth_key.hpp"
#include "test/core/replica/member_fixture.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

struct AppliedStateFixture : MemberFixture {
  AppliedState::Result apply(const Command& command, const std::optional<AuthGuard>& guard = {}) {
    return state.apply({state.index().next(), {1}, {}, encode_command(command, guard)});
  }

  const InSession write{{"client", 1}, {1, 1'000'000, 10}, Put{{{"k", "v"}}}};
};

}  // namespace

TEST_CASE_FIXTURE(AppliedStateFixture,
                  "K1: a duplicate in a session returns the first outcome and changes no key") {
  apply(write);
  CHECK(std::get<Applied>(apply(write).outcome).index == Index{1});
  CHECK(state.index() == Index{2});
  CHECK(state.store().revisions().revision == Revision{2});
}

TEST_CASE_FIXTURE(AppliedStateFixture,
                  "a write with a stale auth guard does not use up its sequence number") {
  apply(Put{{{std::string(roster_key), "users"}}});
  CHECK(error_code(apply(write, AuthGuard{}).outcome) == ErrorCode::auth_changed);
  CHECK(std::get<Applied>(apply(write, AuthGuard{{2}}).outcome).index == Index{3});
}

TEST_CASE_FIXTURE(AppliedStateFixture, "restoring a snapshot replaces the store and the sessions") {
  const Digest empty = state.digest();
  apply(write);
  const StateMachine replaced = state.restore({9}, {}, {}, start.mono);
  CHECK(replaced.size() == 1);
  CHECK(state.index() == Index{9});
  CHECK(state.digest() == empty);
}

}  // namespace graftd
